package interop;

import interop.SiteClient.Kind;
import java.util.List;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;

/** The remoting clients of SiteClient. */
final class SiteRemoting implements SiteClient.Protocol, TransactionListener {
  private final RPCHook signer =
      new AclClientRPCHook(new SessionCredentials(User.APP.name(), User.APP.secret()));
  private final TransactionMQProducer producer = new TransactionMQProducer("sites", signer);
  private final String namesrv;
  /** Fetched once, so that a message group keeps its queue whatever the routes say later. */
  private final List<MessageQueue> orderedQueues;

  SiteRemoting(String namesrv) throws MQClientException {
    this.namesrv = namesrv;
    producer.setNamesrvAddr(namesrv);
    producer.setTransactionListener(this);
    producer.start();
    orderedQueues = fetchOrderedQueues();
  }

  /** On a busy machine a JVM's first TLS handshake can outlast the client's default timeout. */
  private List<MessageQueue> fetchOrderedQueues() throws MQClientException {
    for (int attempt = 1; ; attempt++) {
      try {
        return producer.fetchPublishMessageQueues(topic(Kind.ORDERED));
      } catch (MQClientException e) {
        if (attempt == 5) throw e;
      }
    }
  }

  @Override
  public String name() {
    return "remoting";
  }

  @Override
  public void send(Kind kind, String key) throws Exception {
    var message = new Message(topic(kind), null, key, new byte[100]);
    if (kind == Kind.TIMED) message.setDelayTimeMs(SiteClient.DELAY_MILLIS);
    SendResult result = switch (kind) {
      case PLAIN, TIMED -> producer.send(message);
      case ORDERED -> producer.send(
          message, orderedQueues.get(SiteClient.messageGroupOf(key) % orderedQueues.size()));
      case TRANSACTIONAL -> producer.sendMessageInTransaction(message, null);
    };
    if (result.getSendStatus() != SendStatus.SEND_OK) {
      throw new IllegalStateException(result.getSendStatus().toString());
    }
  }

  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object unused) {
    return SiteClient.staysOpen(message.getKeys()) ? LocalTransactionState.UNKNOW : outcome(message);
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    return outcome(message);
  }

  private static LocalTransactionState outcome(Message message) {
    return SiteClient.commits(message.getKeys())
        ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.ROLLBACK_MESSAGE;
  }

  @Override
  public void consume(String application, Kind kind) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(
        application + "-" + topic(kind), signer, new AllocateMessageQueueAveragely());
    consumer.setNamesrvAddr(namesrv);
    consumer.subscribe(topic(kind), "*");
    if (kind == Kind.ORDERED) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
        messages.forEach(message -> SiteClient.received(application, message.getKeys()));
        return ConsumeOrderlyStatus.SUCCESS;
      });
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        messages.forEach(message -> SiteClient.received(application, message.getKeys()));
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
    }
    consumer.start();
  }
}
