package interop;

import java.util.List;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.compression.CompressionType;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.sysflag.MessageSysFlag;

/** Messages that cross between the two protocols, and remoting clients at the proxy's port. */
final class RemotingCases {
  private static final String PROXY = System.getenv("INTEROP_REMOTING");
  private static final int SHORTEST_DELAY_LEVEL = 1;

  private RemotingCases() {}

  static void addTo(Trials trials) {
    trials.add("grpc_to_remoting", "NORMAL", t -> toRemoting(t, 100));
    trials.add("grpc_to_remoting_large", "NORMAL", t -> toRemoting(t, 1 << 20));
    trials.add("remoting_to_grpc", "NORMAL", t -> expectIds(t.sendOverRemoting(10), t.receive()));
    for (CompressionType type : CompressionType.values()) {
      trials.add("remoting_to_grpc_" + type.name().toLowerCase(), "NORMAL", t -> compressed(t, type));
    }
    trials.add("remoting_port_retry", "NORMAL", RemotingCases::retry);
    trials.add("remoting_port_orderly", "NORMAL", RemotingCases::orderly);
    trials.add("remoting_port_transaction", "TRANSACTION", RemotingCases::transaction);
  }

  private static void expectIds(List<String> ids, Inbox inbox) throws Exception {
    for (Delivery delivery : inbox.awaitAll(ids.size())) {
      Check.equal(ids.get(delivery.number()), delivery.id(), "id");
    }
  }

  private static void toRemoting(Trial trial, int bodyBytes) throws Exception {
    trial.bodyBytes = bodyBytes;
    List<String> ids = trial.send(4);
    var consumer = trial.remotingConsumer(trial.cluster.settings.namesrv(), "");
    expectIds(ids, Trial.listen(consumer, trial.inbox(), 0, delivery -> true));
  }

  private static void compressed(Trial trial, CompressionType type) throws Exception {
    trial.bodyBytes = 100_000;
    var producer = new DefaultMQProducer(trial.group + "_sends");
    producer.setCompressType(type);
    Cluster.startProducer(producer, trial.cluster.settings.namesrv());
    String id = producer.send(trial.remotingMessage(0)).getMsgId();
    MessageExt stored = trial.cluster.awaitStored(trial.topic, 1).get(0);
    Check.that(stored.getStoreSize() < trial.bodyBytes, "the message is not stored compressed");
    Check.equal(type, MessageSysFlag.getCompressionType(stored.getSysFlag()), "compression");
    expectIds(List.of(id), trial.receive());
  }

  /** A producer that knows the proxy alone, and whose route names no broker's own port. */
  private static <P extends DefaultMQProducer> P throughProxy(Trial trial, P producer)
      throws Exception {
    var route = Cluster.startProducer(producer, PROXY).getDefaultMQProducerImpl()
        .getMqClientFactory().getMQClientAPIImpl()
        .getTopicRouteInfoFromNameServer(trial.topic, Cluster.TIMEOUT_MILLIS);
    Check.equal(PROXY, route.getBrokerDatas().get(0).selectBrokerAddr(), "address in the route");
    return producer;
  }

  private static void retry(Trial trial) throws Exception {
    var producer = throughProxy(trial, new DefaultMQProducer(trial.group + "_sends"));
    Inbox inbox = Trial.listen(trial.remotingConsumer(PROXY, ""), trial.inbox(),
        SHORTEST_DELAY_LEVEL, delivery -> delivery.number() != 3 || delivery.attempt() == 2);
    for (int number = 0; number < 5; number++) producer.send(trial.remotingMessage(number));
    inbox.awaitExactly(0, 1, 2, 3, 3, 4);
    trial.awaitNoLag();
  }

  private static void orderly(Trial trial) throws Exception {
    var producer = throughProxy(trial, new DefaultMQProducer(trial.group + "_sends"));
    for (int number = 0; number < 3; number++) {
      producer.send(trial.remotingMessage(number), (queues, message, key) -> queues.get(1), "");
    }
    Inbox inbox = trial.inbox();
    var consumer = trial.remotingConsumer(PROXY, "");
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      inbox.add(Delivery.of(messages.get(0)));
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    inbox.awaitInOrder("0/1", "1/1", "2/1");
    trial.awaitNoLag();
  }

  /** The commit is the answer to a check. */
  private static void transaction(Trial trial) throws Exception {
    var producer = new TransactionMQProducer(trial.group + "_sends");
    producer.setTransactionListener(new TransactionListener() {
      @Override
      public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
        return LocalTransactionState.UNKNOW;
      }

      @Override
      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        return LocalTransactionState.COMMIT_MESSAGE;
      }
    });
    // Apache's proxy may pass on no check to a group that has sent before its first heartbeat.
    var client = throughProxy(trial, producer).getDefaultMQProducerImpl().getMqClientFactory();
    Check.eventually(trial.deadlineMillis, () -> client.sendHeartbeatToBroker(0, "broker-a", PROXY),
        () -> "no heartbeat is answered");
    producer.sendMessageInTransaction(trial.remotingMessage(0), null);
    trial.receive().awaitExactly(0);
  }
}
