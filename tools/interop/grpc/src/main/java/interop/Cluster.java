package interop;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageRequestMode;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/** The one broker of the cluster under test, reached over remoting and past any proxy. */
final class Cluster {
  static final int QUEUES = 4;
  static final int TIMEOUT_MILLIS = 30_000;
  private static final int SEND = 10;
  private static final int PULL = 11;
  private static final int UPDATE_TOPIC = 17;
  private static final int GET_MAX_OFFSET = 30;
  private static final int GET_ROUTE = 105;
  private static final int UPDATE_GROUP = 200;
  private static final int PULL_WITH_SUBSCRIPTION = 4;

  final Settings settings;
  final DefaultMQProducer producer;
  final String brokerAddress;
  private final Remote broker;
  private final Remote nameServer;

  Cluster(Settings settings) throws Exception {
    this.settings = settings;
    producer = startProducer(new DefaultMQProducer(settings.group("all")), settings.namesrv());
    brokerAddress = api().getTopicRouteInfoFromNameServer("TBW102", TIMEOUT_MILLIS)
        .getBrokerDatas().get(0).selectBrokerAddr();
    broker = new Remote(brokerAddress);
    nameServer = new Remote(settings.namesrv());
  }

  /** Gives a remoting client a name of its own, so that it shares no connection. */
  static void configure(ClientConfig client, String namesrv, String instance) {
    client.setNamesrvAddr(namesrv);
    client.setInstanceName(instance);
    client.setMqClientApiTimeout(TIMEOUT_MILLIS);
    client.setHeartbeatBrokerInterval(2_000);
    client.setPollNameServerInterval(2_000);
  }

  static <P extends DefaultMQProducer> P startProducer(P producer, String namesrv)
      throws MQClientException {
    configure(producer, namesrv, producer.getProducerGroup());
    // A retry after a time-out may store a message twice.
    producer.setSendMsgTimeout(TIMEOUT_MILLIS);
    producer.start();
    return producer;
  }

  private MQClientAPIImpl api() {
    return producer.getDefaultMQProducerImpl().getMqClientFactory().getMQClientAPIImpl();
  }

  /** Returns once the NameServer has a route. */
  void createTopic(String topic, String type) throws Exception {
    expectSuccess(broker.ask(UPDATE_TOPIC, Map.of(
        "topic", topic, "defaultTopic", "TBW102", "readQueueNums", QUEUES, "writeQueueNums", QUEUES,
        "perm", 6, "topicFilterType", "SINGLE_TAG", "order", false,
        "attributes", "+message.type=" + type)));
    Check.eventually(
        settings.deadlineMillis(),
        () -> nameServer.ask(GET_ROUTE, Map.of("topic", topic)).getCode() == 0,
        () -> topic + " has no route");
  }

  /** The group has `retries` retries, each after `backoffMillis`. */
  void createGroup(String group, boolean orderly, int retries, long backoffMillis)
      throws Exception {
    String config = """
        {"groupName": "%s", "consumeMessageOrderly": %b, "retryMaxTimes": %d, "groupRetryPolicy":
         {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [%d]}}}"""
        .formatted(group, orderly, retries, backoffMillis);
    expectSuccess(broker.ask(UPDATE_GROUP, Map.of(), config.getBytes(StandardCharsets.UTF_8)));
  }

  /** The request of `mqadmin setConsumeMode -m POP`. */
  void setPopMode(String topic, String group) throws Exception {
    api().setMessageRequestMode(
        brokerAddress, topic, group, MessageRequestMode.POP, 0, TIMEOUT_MILLIS);
  }

  /** One attempt at queue 0, whatever the route says. */
  void sendToBroker(Message message) throws Exception {
    expectSuccess(broker.ask(SEND, Map.of(
        "producerGroup", producer.getProducerGroup(), "topic", message.getTopic(), "queueId", 0,
        "defaultTopic", "TBW102", "defaultTopicQueueNums", QUEUES, "sysFlag", 0, "flag", 0,
        "bornTimestamp", 0, "properties",
        MessageDecoder.messageProperties2String(message.getProperties())), message.getBody()));
  }

  /** How many messages of the topic the group has not acknowledged. */
  long lag(String topic, String group) throws Exception {
    return lagAt(brokerAddress, topic, group);
  }

  long lagAt(String address, String topic, String group) throws Exception {
    var stats = api().getConsumeStats(address, group, topic, TIMEOUT_MILLIS);
    Check.equal(QUEUES, stats.getOffsetTable().size(), "queues in the progress of " + group);
    return stats.computeTotalDiff();
  }

  /** Waits until the topic holds `count` messages, and pulls them. More are a failure. */
  List<MessageExt> awaitStored(String topic, int count) throws Exception {
    Check.eventually(
        settings.deadlineMillis(), () -> size(topic) >= count,
        () -> topic + " holds " + size(topic) + " of " + count + " messages");
    List<MessageExt> messages = new ArrayList<>();
    for (int queue = 0; queue < QUEUES; queue++) {
      long end = maxOffset(topic, queue);
      for (long offset = 0; offset < end; offset++) messages.add(pull(topic, queue, offset));
    }
    Check.equal(count, messages.size(), "messages in " + topic);
    return messages;
  }

  private long size(String topic) throws Exception {
    long sum = 0;
    for (int queue = 0; queue < QUEUES; queue++) sum += maxOffset(topic, queue);
    return sum;
  }

  private long maxOffset(String topic, int queue) throws Exception {
    return broker.number(GET_MAX_OFFSET, Map.of("topic", topic, "queueId", queue), "offset");
  }

  private MessageExt pull(String topic, int queue, long offset) throws Exception {
    Map<String, Object> fields = new HashMap<>(Map.of(
        "consumerGroup", "TOOLS_CONSUMER", "topic", topic, "queueId", queue, "queueOffset", offset,
        "maxMsgNums", 1, "sysFlag", PULL_WITH_SUBSCRIPTION, "subscription", "*"));
    fields.putAll(Map.of("commitOffset", 0, "suspendTimeoutMillis", 0, "subVersion", 0));
    RemotingCommand answer = broker.ask(PULL, fields);
    expectSuccess(answer);
    return MessageDecoder.decodes(ByteBuffer.wrap(answer.getBody())).get(0);
  }

  static void expectSuccess(RemotingCommand answer) {
    Check.that(answer.getCode() == 0, "code %d: %s", answer.getCode(), answer.getRemark());
  }
}
