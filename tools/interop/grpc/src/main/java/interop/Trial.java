package interop;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.ProducerBuilder;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/**
 * What one case has to itself while others run beside it: a topic, a group, and clients, which go
 * on until the program ends.
 */
final class Trial {
  static final ClientServiceProvider CLIENTS = ClientServiceProvider.loadService();
  /** The shortest lease and the shortest poll that Apache's proxy takes. */
  static final Duration SHORT_LEASE = Duration.ofSeconds(10);
  static final Duration POLL = Duration.ofSeconds(5);
  static final Duration LONG_LEASE = Duration.ofMinutes(10);
  static final long BACKOFF_MILLIS = 1_000;
  static final int RETRIES = 2;
  private static final String COLOR = "v\u00e9rt \u7eff";

  /** What a simple consumer does with a message. */
  interface Handler {
    void take(SimpleConsumer consumer, Delivery delivery) throws Exception;
  }

  static final Handler ACK = (consumer, delivery) -> consumer.ack(delivery.view());

  final Cluster cluster;
  final String name;
  final String topic;
  final String group;
  long deadlineMillis;
  int bodyBytes = 100;
  private final List<Inbox> inboxes = new ArrayList<>();

  Trial(Cluster cluster, String name) {
    this.cluster = cluster;
    this.name = name;
    topic = cluster.settings.topic(name);
    group = cluster.settings.group(name);
    deadlineMillis = cluster.settings.deadlineMillis();
  }

  /** The group of a FIFO topic is orderly. */
  void create(String type) throws Exception {
    cluster.createTopic(topic, type);
    cluster.createGroup(group, type.equals("FIFO"), RETRIES, BACKOFF_MILLIS);
  }

  /** Messages have the tags Tag0, Tag1 and Tag2 in turn. */
  static String tag(int number) {
    return "Tag" + number % 3;
  }

  private List<String> keys(int number) {
    return List.of(name + "-" + number, "all");
  }

  /** Letters, so that compression makes it smaller. */
  private byte[] body(int number) {
    byte[] body = new byte[bodyBytes];
    Random random = new Random(number);
    for (int i = 0; i < body.length; i++) body[i] = (byte) ('a' + random.nextInt(4));
    return body;
  }

  MessageBuilder message(int number) {
    return CLIENTS.newMessageBuilder().setTopic(topic).setTag(tag(number))
        .setKeys(keys(number).toArray(String[]::new)).setBody(body(number))
        .addProperty("number", String.valueOf(number)).addProperty("color", COLOR);
  }

  Message remotingMessage(int number) {
    Message message = new Message(topic, tag(number), String.join(" ", keys(number)), body(number));
    message.putUserProperty("number", String.valueOf(number));
    message.putUserProperty("color", COLOR);
    return message;
  }

  /** Demands what `message` and `remotingMessage` put in. */
  void expectIntact(Delivery delivery) {
    Check.equal(topic, delivery.topic(), "topic");
    expectContent(delivery);
  }

  private void expectContent(Delivery delivery) {
    int number = delivery.number();
    Check.equal(keys(number), delivery.keys(), "keys");
    Check.equal(tag(number), delivery.tag(), "tag");
    Check.equal(COLOR, delivery.properties().get("color"), "property");
    Check.that(Arrays.equals(body(number), delivery.body()),
        "message %d has another body, of %d bytes", number, delivery.body().length);
  }

  static ClientConfiguration defaults() {
    return ClientConfiguration.newBuilder().setEndpoints(System.getenv("INTEROP_GRPC")).build();
  }

  /** The defaults with a long timeout: a repeated send may store a message twice. */
  static ClientConfiguration configuration() {
    return ClientConfiguration.newBuilder().setEndpoints(System.getenv("INTEROP_GRPC"))
        .setRequestTimeout(Duration.ofMillis(Cluster.TIMEOUT_MILLIS)).build();
  }

  ProducerBuilder producerBuilder() {
    return CLIENTS.newProducerBuilder().setClientConfiguration(configuration()).setTopics(topic);
  }

  Producer producer() throws ClientException {
    return producerBuilder().build();
  }

  /** Sends the messages 0 to `count` - 1 over gRPC, and returns their ids. */
  List<String> send(int count) throws Exception {
    List<String> ids = new ArrayList<>();
    Producer producer = producer();
    for (int number = 0; number < count; number++) {
      ids.add(producer.send(message(number).build()).getMessageId().toString());
    }
    return ids;
  }

  /** The same over remoting, straight to the broker. */
  List<String> sendOverRemoting(int count) throws Exception {
    List<String> ids = new ArrayList<>();
    for (int number = 0; number < count; number++) {
      ids.add(cluster.producer.send(remotingMessage(number)).getMsgId());
    }
    return ids;
  }

  Inbox inbox() {
    Inbox inbox = new Inbox(this);
    inboxes.add(inbox);
    return inbox;
  }

  SimpleConsumer simpleConsumer(FilterExpression filter) throws ClientException {
    return CLIENTS.newSimpleConsumerBuilder().setClientConfiguration(configuration())
        .setConsumerGroup(group).setAwaitDuration(POLL)
        .setSubscriptionExpressions(Map.of(topic, filter)).build();
  }

  static SimpleConsumer defaultSimpleConsumer(String topic, String group) throws ClientException {
    return CLIENTS.newSimpleConsumerBuilder().setClientConfiguration(defaults())
        .setConsumerGroup(group).setAwaitDuration(POLL)
        .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build();
  }

  /** Starts a simple consumer that acknowledges everything. */
  Inbox receive() throws ClientException {
    return receive(FilterExpression.SUB_ALL, 16, LONG_LEASE, ACK);
  }

  /** Starts a simple consumer that asks for `batch` messages at a time. */
  Inbox receive(FilterExpression filter, int batch, Duration lease, Handler handler)
      throws ClientException {
    Inbox inbox = inbox();
    SimpleConsumer consumer = simpleConsumer(filter);
    new Thread(() -> {
      try {
        while (true) {
          List<MessageView> views = consumer.receive(batch, lease);
          Check.that(views.size() <= batch, "%d messages in a batch of %d", views.size(), batch);
          for (MessageView view : views) handler.take(consumer, inbox.add(Delivery.of(view)));
        }
      } catch (Exception e) {
        inbox.fail(e);
      }
    }, name).start();
    return inbox;
  }

  /** Starts a push consumer. `succeeds` is its listener. */
  Inbox push(Inbox inbox, FilterExpression filter, Predicate<Delivery> succeeds)
      throws ClientException {
    CLIENTS.newPushConsumerBuilder().setClientConfiguration(configuration())
        .setConsumerGroup(group).setSubscriptionExpressions(Map.of(topic, filter))
        .setConsumptionThreadCount(4)
        .setMessageListener(view -> succeeds.test(inbox.add(Delivery.of(view)))
            ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE)
        .build();
    return inbox;
  }

  Inbox push(Predicate<Delivery> succeeds) throws ClientException {
    return push(inbox(), FilterExpression.SUB_ALL, succeeds);
  }

  /** A push consumer of the remoting client, not yet started. */
  DefaultMQPushConsumer remotingConsumer(String namesrv, String member) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(group);
    Cluster.configure(consumer, namesrv, group + member);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(4);
    consumer.setConsumeThreadMax(4);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  /** Starts `consumer`. A message that fails comes back after the client's delay `level`. */
  static Inbox listen(DefaultMQPushConsumer consumer, Inbox inbox, int level,
      Predicate<Delivery> succeeds) throws MQClientException {
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      context.setDelayLevelWhenNextConsume(level);
      return succeeds.test(inbox.add(Delivery.of(messages.get(0))))
          ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    consumer.start();
    return inbox;
  }

  /** Waits until the broker has the group's ack for every message. */
  void awaitNoLag() throws Exception {
    Check.eventually(deadlineMillis, () -> cluster.lag(topic, group) == 0,
        () -> "the lag is " + cluster.lag(topic, group));
  }

  /** Waits until the message `number` is the group's only dead letter. */
  void awaitDeadLetter(int number) throws Exception {
    Delivery letter = Delivery.of(cluster.awaitStored("%DLQ%" + group, 1).get(0));
    Check.equal(number, letter.number(), "dead letter");
    expectContent(letter);
  }

  /** Returns what our mqadmin prints. */
  String mqadmin(String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of(System.getenv("MQADMIN")));
    command.addAll(List.of(arguments));
    command.addAll(List.of("-n", cluster.settings.namesrv()));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    Check.that(process.waitFor() == 0, "%s: %s", command, output);
    return output;
  }

  void expectNoMore() {
    inboxes.forEach(Inbox::expectNoMore);
  }
}
