package interop;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;

/**
 * AccessClient NAMESRV PREFIX CASE... runs the named cases side by side, with access control on.
 * Each has the topic and the group PREFIX_CASE; the topic has one queue. For tools/interop/access.
 */
@SuppressWarnings("deprecation")
public final class AccessClient {
  private static final int NO_PERMISSION = 16;
  private static final int TIMEOUT_MILLIS = 30_000;
  private static final long DEADLINE_MILLIS = 150_000;

  private final String namesrv;
  private final String topic;
  private final List<String> received = new CopyOnWriteArrayList<>();

  private AccessClient(String namesrv, String topic) {
    this.namesrv = namesrv;
    this.topic = topic;
  }

  public static void main(String[] args) throws InterruptedException {
    Report report = new Report();
    List<Thread> threads = new ArrayList<>();
    for (String name : List.of(args).subList(2, args.length)) {
      var client = new AccessClient(args[0], args[1] + "_" + name);
      Map<String, Report.Scenario> cases = Map.of(
          "retry", client::retry, "orderly", client::orderly, "transaction", client::transaction,
          "query", client::query, "filtered", client::filtered, "refused", client::refused);
      threads.add(new Thread(() -> report.run(name, cases.get(name))));
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) thread.join();
    Runtime.getRuntime().halt(report.failed());
  }

  static RPCHook hook(User user) {
    if (!user.signs()) return null;
    return new AclClientRPCHook(new SessionCredentials(user.name(), user.secret()));
  }

  /** A send waits only 3 s for its first route, which a busy machine may take to load classes. */
  static void awaitRoute(DefaultMQProducer producer, String topic) throws Exception {
    Check.retry(DEADLINE_MILLIS, () -> {
      try {
        return producer.fetchPublishMessageQueues(topic);
      } catch (MQClientException e) {
        throw new Check.Failed("no route of " + topic + ": " + e.getCause());
      }
    });
  }

  private String retry() throws Exception {
    send(producer(User.APP), "again");
    var consumer = consumer(User.APP);
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      MessageExt message = messages.get(0);
      received.add(message.getKeys() + " " + message.getReconsumeTimes());
      // A message that can't be sent back is retried in the client, without this property.
      if (message.getProperty("RETRY_TOPIC") != null) received.add("from the broker");
      return message.getReconsumeTimes() == 0
          ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
    return await("again 0", "again 1", "from the broker");
  }

  private String orderly() throws Exception {
    var producer = producer(User.APP);
    for (String key : List.of("a", "b", "c")) send(producer, key);
    var consumer = consumer(User.APP);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      messages.forEach(message -> received.add(message.getKeys()));
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    return await("a", "b", "c");
  }

  /** A check leaves "committed" open, so the producer's own commit must count. */
  private String transaction() throws Exception {
    var producer = new TransactionMQProducer(topic, hook(User.APP));
    producer.setTransactionListener(new TransactionListener() {
      @Override
      public LocalTransactionState executeLocalTransaction(Message message, Object state) {
        return (LocalTransactionState) state;
      }

      @Override
      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        return message.getKeys().equals("checked")
            ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.UNKNOW;
      }
    });
    start(producer, User.APP);
    listen(consumer(User.APP), received);
    producer.sendMessageInTransaction(message("dropped"), LocalTransactionState.ROLLBACK_MESSAGE);
    producer.sendMessageInTransaction(message("committed"), LocalTransactionState.COMMIT_MESSAGE);
    await("committed");
    producer.sendMessageInTransaction(message("checked"), LocalTransactionState.UNKNOW);
    return await("committed", "checked");
  }

  private String query() throws Exception {
    var producer = producer(User.APP);
    send(producer, "wanted");
    Check.eventually(DEADLINE_MILLIS, () -> finds(producer), () -> "the key finds nothing");
    for (User user : User.REFUSED) {
      Check.that(!finds(producer(user)), "%s finds the message", user.role());
    }
    return "";
  }

  private boolean finds(DefaultMQProducer producer) throws InterruptedException {
    try {
      return !producer.queryMessage(topic, "wanted", 1, 0, Long.MAX_VALUE).getMessageList().isEmpty();
    } catch (MQClientException nothing) {
      return false;
    }
  }

  private String filtered() throws Exception {
    var producer = producer(User.APP);
    for (String price : List.of("5", "50")) {
      Message message = message(price);
      message.putUserProperty("price", price);
      producer.send(message);
    }
    var consumer = consumer(User.APP);
    consumer.subscribe(topic, "price > 10", "");
    listen(consumer, received);
    return await("50");
  }

  /** The refused consumers start first. The one with the right then gets its own message alone. */
  private String refused() throws Exception {
    var allowed = producer(User.APP);
    send(allowed, "private");
    MessageQueue queue = allowed.fetchPublishMessageQueues(topic).get(0);
    List<String> leaked = new CopyOnWriteArrayList<>();
    for (User user : User.REFUSED) {
      listen(consumer(user), leaked);
      var producer = producer(user);
      expectRefusal(user, "a send", () -> producer.send(message(user.role())));
      var puller = new DefaultMQPullConsumer(topic, hook(user));
      configure(puller, "puller", user);
      puller.start();
      expectRefusal(user, "a pull", () -> puller.pull(queue, "*", 0, 1, TIMEOUT_MILLIS));
    }
    send(allowed, "last");
    var consumer = consumer(User.APP);
    consumer.setConsumeThreadMin(1);
    listen(consumer, received);
    await("private", "last");
    Check.equal(List.of(), leaked, "messages of refused consumers");
    return "";
  }

  private static void expectRefusal(User user, String what, Callable<?> call) throws Exception {
    Object outcome;
    try {
      outcome = call.call();
    } catch (MQBrokerException | MQClientException e) {
      for (Throwable cause = e; cause != null; cause = cause.getCause()) {
        if (cause instanceof MQBrokerException b && b.getResponseCode() == NO_PERMISSION) return;
      }
      outcome = e;
    }
    throw new Check.Failed(what + " of " + user.role() + " ends with " + outcome);
  }

  private DefaultMQProducer producer(User user) throws Exception {
    return start(new DefaultMQProducer(topic, hook(user)), user);
  }

  /** Clients with one instance name share their connections, and the hook of the first. */
  private void configure(ClientConfig client, String kind, User user) {
    client.setNamesrvAddr(namesrv);
    client.setInstanceName(String.join("_", topic, kind, user.role()));
    client.setMqClientApiTimeout(TIMEOUT_MILLIS);
    // Checks of transactions wait for a heartbeat, and retries for a route: 30 s by default.
    client.setHeartbeatBrokerInterval(2_000);
    client.setPollNameServerInterval(2_000);
  }

  private DefaultMQProducer start(DefaultMQProducer producer, User user) throws Exception {
    configure(producer, "producer", user);
    producer.setSendMsgTimeout(TIMEOUT_MILLIS);
    producer.start();
    awaitRoute(producer, topic);
    return producer;
  }

  private DefaultMQPushConsumer consumer(User user) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(topic, hook(user), new AllocateMessageQueueAveragely());
    configure(consumer, "consumer", user);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  private static void listen(DefaultMQPushConsumer consumer, List<String> keys)
      throws MQClientException {
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      messages.forEach(message -> keys.add(message.getKeys()));
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }

  private Message message(String key) {
    return new Message(topic, "", key, key.getBytes(StandardCharsets.UTF_8));
  }

  private void send(DefaultMQProducer producer, String key) throws Exception {
    Check.equal(SendStatus.SEND_OK, producer.send(message(key)).getSendStatus(), "the send");
  }

  private String await(String... wanted) throws Exception {
    Check.eventually(DEADLINE_MILLIS, () -> received.size() >= wanted.length, () -> "got " + received);
    Check.equal(List.of(wanted), received, "deliveries");
    return "";
  }
}
