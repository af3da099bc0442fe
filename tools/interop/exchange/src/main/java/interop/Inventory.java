package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.zip.CRC32;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.RemotingSerializable;
import org.apache.rocketmq.remoting.protocol.RequestCode;
import org.apache.rocketmq.remoting.protocol.body.ConsumerOffsetSerializeWrapper;
import org.apache.rocketmq.remoting.protocol.body.SubscriptionGroupWrapper;
import org.apache.rocketmq.remoting.protocol.body.TopicConfigSerializeWrapper;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;

/**
 * All that a broker says about its store, one fact a line, so that two brokers that hold the same
 * print the same. The first words of a line say what it is about.
 */
final class Inventory {
  // A group that every broker has from the start.
  private static final String GROUP = "TOOLS_CONSUMER";
  private static final int WITH_SUBSCRIPTION = 4;
  private static final int TAGS_OF_A_TOPIC = 4;
  // Asking for all would take long; what is asked for must not depend on what else there is.
  private static final int TIMES_OF_A_QUEUE = 40;
  private static final int ONE_KEY_OF = 4;

  private final Remote broker;
  private final PrintWriter out;
  private final boolean isApaches;
  private final Map<String, TreeMap<Integer, List<ByteBuffer>>> found = new TreeMap<>();

  private Inventory(Remote broker, PrintWriter out, boolean isApaches) {
    this.isApaches = isApaches;
    this.broker = broker;
    this.out = out;
  }

  static void take(String address, Path file, boolean isApaches) throws Exception {
    try (Remote broker = new Remote(address);
        PrintWriter out = new PrintWriter(Files.newBufferedWriter(file))) {
      new Inventory(broker, out, isApaches).all();
    }
  }

  private void all() throws Exception {
    Map<String, TopicConfig> topics = topics(broker);
    topics.forEach((name, config) -> out.printf("topic %s %s%n", name, describe(config)));
    groups();
    offsets();
    for (TopicConfig topic : topics.values()) {
      int queues = Math.max(topic.getReadQueueNums(), topic.getWriteQueueNums());
      for (int queue = 0; queue < queues; ++queue) queue(topic.getTopicName(), queue);
    }
    for (String topic : found.keySet()) {
      tags(topic);
      times(topic);
    }
    keys();
  }

  // --- tables ---

  static Map<String, TopicConfig> topics(Remote broker) throws Exception {
    RemotingCommand answer = broker.ask(RequestCode.GET_ALL_TOPIC_CONFIG, Map.of());
    return new TreeMap<>(
        RemotingSerializable.decode(answer.getBody(), TopicConfigSerializeWrapper.class)
            .getTopicConfigTable());
  }

  private static String describe(TopicConfig topic) {
    return String.format(
        "read=%d write=%d perm=%d filter=%s flag=%d order=%b attributes=%s",
        topic.getReadQueueNums(), topic.getWriteQueueNums(), topic.getPerm(),
        topic.getTopicFilterType(), topic.getTopicSysFlag(), topic.isOrder(),
        new TreeMap<>(topic.getAttributes()));
  }

  private void groups() throws Exception {
    RemotingCommand answer = broker.ask(RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, Map.of());
    Map<String, SubscriptionGroupConfig> groups =
        RemotingSerializable.decode(answer.getBody(), SubscriptionGroupWrapper.class)
            .getSubscriptionGroupTable();
    new TreeMap<>(groups)
        .forEach((name, group) -> out.printf("group %s %s%n", name, describe(group)));
  }

  private static String describe(SubscriptionGroupConfig group) {
    return String.format(
        "enable=%b min=%b broadcast=%b orderly=%b retries=%d queues=%d broker=%d slowly=%d"
            + " notify=%b flag=%d timeout=%d attributes=%s",
        group.isConsumeEnable(), group.isConsumeFromMinEnable(), group.isConsumeBroadcastEnable(),
        group.isConsumeMessageOrderly(), group.getRetryMaxTimes(), group.getRetryQueueNums(),
        group.getBrokerId(), group.getWhichBrokerWhenConsumeSlowly(),
        group.isNotifyConsumerIdsChangedEnable(), group.getGroupSysFlag(),
        group.getConsumeTimeoutMinute(), new TreeMap<>(group.getAttributes()));
  }

  /** The table of all offsets, and the answer to the question that a consumer asks. */
  private void offsets() throws Exception {
    RemotingCommand answer = broker.ask(RequestCode.GET_ALL_CONSUMER_OFFSET, Map.of());
    // Fastjson writes queue ids without quotes and does not read them back.
    String json = new String(answer.getBody(), UTF_8).replaceAll("([{,])\\s*(\\d+):", "$1\"$2\":");
    var table =
        RemotingSerializable.fromJson(json, ConsumerOffsetSerializeWrapper.class).getOffsetTable();
    for (var entry : new TreeMap<>(table).entrySet()) {
      int at = entry.getKey().indexOf('@');
      for (var offset : new TreeMap<>(entry.getValue()).entrySet()) {
        long asked =
            broker.number(
                RequestCode.QUERY_CONSUMER_OFFSET,
                Map.of("consumerGroup", entry.getKey().substring(at + 1),
                    "topic", entry.getKey().substring(0, at), "queueId", offset.getKey()),
                "offset");
        out.printf("offset %s %d: %d, asked %d%n", entry.getKey(), offset.getKey(),
            offset.getValue(), asked);
      }
    }
  }

  // --- messages ---

  private long bound(int code, String topic, int queue) throws Exception {
    return broker.number(code, Map.of("topic", topic, "queueId", queue), "offset");
  }

  private void queue(String topic, int queue) throws Exception {
    long min = bound(RequestCode.GET_MIN_OFFSET, topic, queue);
    long max = bound(RequestCode.GET_MAX_OFFSET, topic, queue);
    if (max == 0) return;
    long earliest =
        broker.number(
            RequestCode.GET_EARLIEST_MSG_STORETIME, Map.of("topic", topic, "queueId", queue),
            "timestamp");
    out.printf("queue %s %d min=%d max=%d earliest=%d%n", topic, queue, min, max, earliest);
    List<ByteBuffer> records = pull(broker, topic, queue, "*", min, max);
    found.computeIfAbsent(topic, t -> new TreeMap<>()).put(queue, records);
    for (ByteBuffer record : records) message(topic, queue, record);
  }

  /** All records of a queue that match. */
  static List<ByteBuffer> pull(
      Remote broker, String topic, int queue, String expression, long from, long end)
      throws Exception {
    List<ByteBuffer> records = new ArrayList<>();
    while (from < end) {
      var fields = new TreeMap<String, Object>();
      fields.putAll(Map.of("consumerGroup", GROUP, "topic", topic, "queueId", queue,
          "queueOffset", from, "maxMsgNums", 32, "sysFlag", WITH_SUBSCRIPTION));
      fields.putAll(Map.of("commitOffset", 0, "suspendTimeoutMillis", 0, "subscription", expression,
          "subVersion", 0, "expressionType", "TAG"));
      RemotingCommand answer = broker.ask(RequestCode.PULL_MESSAGE, fields);
      if (answer.getCode() == 0) records.addAll(split(answer.getBody()));
      String next = answer.getExtFields() == null ? null
          : answer.getExtFields().get("nextBeginOffset");
      Check.that(next != null && Long.parseLong(next) > from, "%s queue %d stops at %d: code %d %s",
          topic, queue, from, answer.getCode(), answer.getRemark());
      from = Long.parseLong(next);
    }
    return records;
  }

  private static List<ByteBuffer> split(byte[] body) {
    List<ByteBuffer> records = new ArrayList<>();
    ByteBuffer rest = ByteBuffer.wrap(body);
    while (rest.hasRemaining()) {
      int size = rest.getInt(rest.position());
      records.add(rest.slice(rest.position(), size));
      rest.position(rest.position() + size);
    }
    return records;
  }

  /** MSG-12: only our broker leaves it out. Java's client must see the same properties with it. */
  private ByteBuffer withoutRecordChecksum(ByteBuffer record) {
    if (!isApaches) return record;
    int size = record.remaining() - 16;
    if (record.getShort(size) != 0x0223 || record.getShort(size + 14) != 0x0102) return record;
    MessageExt stored = MessageDecoder.decode(record.duplicate(), true, false);
    int bodySizeAt = 84 + 12 * Integer.bitCount(stored.getSysFlag() & 0x30);
    int topicSize = stored.getTopic().getBytes(UTF_8).length;
    int propertiesSizeAt =
        bodySizeAt + 4 + record.getInt(bodySizeAt) + (topicSize > 127 ? 2 : 1) + topicSize;
    ByteBuffer shorter = ByteBuffer.wrap(bytes(record.slice(0, size)));
    shorter.putInt(0, size).putShort(propertiesSizeAt, (short) (size - propertiesSizeAt - 2));
    MessageExt plain = MessageDecoder.decode(shorter.duplicate(), true, false);
    Check.that(stored.getProperties().equals(plain.getProperties()),
        "the record checksum shows in %s", stored.getProperties());
    return shorter;
  }

  private void message(String topic, int queue, ByteBuffer pulled) throws Exception {
    ByteBuffer record = withoutRecordChecksum(pulled);
    MessageExt stored = MessageDecoder.decode(record.duplicate(), true, false);
    MessageExt read = MessageDecoder.decode(record.duplicate(), true, true);
    Check.that(stored != null && read != null, "a record of %s is no message", topic);
    byte[] body = stored.getBody() == null ? new byte[0] : stored.getBody();
    out.printf(
        "message %s %d %d at=%d size=%d magic=%x sys=%x flag=%x born=%d@%s stored=%d@%s"
            + " again=%d prepared=%d body=%d/%08x text=%08x record=%08x topic=%s properties=%s%n",
        topic, queue, stored.getQueueOffset(), stored.getCommitLogOffset(), record.remaining(),
        record.getInt(4), stored.getSysFlag(), stored.getFlag(), stored.getBornTimestamp(),
        stored.getBornHost(), stored.getStoreTimestamp(), stored.getStoreHost(),
        stored.getReconsumeTimes(), stored.getPreparedTransactionOffset(), body.length, crc(body),
        crc(read.getBody()), crc(bytes(record)), stored.getTopic(),
        new TreeMap<>(stored.getProperties()));
    RemotingCommand view =
        broker.ask(
            RequestCode.VIEW_MESSAGE_BY_ID,
            Map.of("topic", topic, "offset", stored.getCommitLogOffset()));
    out.printf("view %s %d: code %d, %08x%n", topic, stored.getCommitLogOffset(), view.getCode(),
        crc(view.getCode() != 0 ? view.getBody()
            : bytes(withoutRecordChecksum(ByteBuffer.wrap(view.getBody())))));
  }

  private static byte[] bytes(ByteBuffer record) {
    byte[] bytes = new byte[record.remaining()];
    record.duplicate().get(bytes);
    return bytes;
  }

  static long crc(byte[] bytes) {
    CRC32 crc = new CRC32();
    if (bytes != null) crc.update(bytes);
    return crc.getValue();
  }

  // --- ways to find messages ---

  /** What the broker lets through for a tag: it compares the tag codes of the ConsumeQueue. */
  private void tags(String topic) throws Exception {
    var tags = new TreeSet<String>();
    each(topic, record -> {
      String tag = decode(record).getTags();
      if (tag != null) tags.add(tag);
    });
    for (String tag : tags.stream().limit(TAGS_OF_A_TOPIC).toList()) {
      for (int queue : found.get(topic).keySet()) {
        long min = bound(RequestCode.GET_MIN_OFFSET, topic, queue);
        long max = bound(RequestCode.GET_MAX_OFFSET, topic, queue);
        List<Long> offsets = pull(broker, topic, queue, tag, min, max).stream()
            .map(record -> decode(record).getQueueOffset()).toList();
        out.printf("tag %s %d %s: %s%n", topic, queue, tag, offsets);
      }
    }
  }

  private void times(String topic) throws Exception {
    for (var queue : found.get(topic).entrySet()) {
      var times = new TreeSet<Long>();
      for (ByteBuffer record : queue.getValue()) {
        long time = decode(record).getStoreTimestamp();
        times.addAll(List.of(time - 1, time, time + 1));
      }
      for (long time : thinned(times)) {
        long offset =
            broker.number(
                RequestCode.SEARCH_OFFSET_BY_TIMESTAMP,
                Map.of("topic", topic, "queueId", queue.getKey(), "timestamp", time), "offset");
        out.printf("time %s %d %d: %d%n", topic, queue.getKey(), time, offset);
      }
    }
  }

  private record Key(String topic, String key, boolean unique) {}

  private void keys() throws Exception {
    var keys = new TreeMap<String, Key>();
    for (String topic : found.keySet()) {
      each(topic, record -> {
        MessageExt message = decode(record);
        String unique = message.getProperty("UNIQ_KEY");
        if (unique != null) keys.put(topic + " " + unique, new Key(topic, unique, true));
        if (message.getKeys() == null) return;
        for (String key : message.getKeys().split(" ")) {
          keys.put(topic + " " + key, new Key(topic, key, false));
        }
      });
    }
    for (Key key : keys.values()) {
      if (Math.floorMod(key.key().hashCode(), ONE_KEY_OF) != 0) continue;
      RemotingCommand answer =
          broker.ask(
              RequestCode.QUERY_MESSAGE,
              Map.of("topic", key.topic(), "key", key.key(), "maxNum", 64, "beginTimestamp", 0,
                  "endTimestamp", Long.MAX_VALUE, "_UNIQUE_KEY_QUERY", key.unique()));
      List<Long> places = new ArrayList<>();
      if (answer.getCode() == 0) {
        for (ByteBuffer record : split(answer.getBody())) {
          places.add(decode(record).getCommitLogOffset());
        }
      }
      // Java puts the message at its index's end in twice when it starts again.
      out.printf("key %s %s: %s%n", key.topic(), key.key(),
          places.stream().sorted().distinct().toList());
    }
  }

  private interface Each {
    void see(ByteBuffer record);
  }

  private void each(String topic, Each each) {
    for (List<ByteBuffer> queue : found.get(topic).values()) queue.forEach(each::see);
  }

  private static MessageExt decode(ByteBuffer record) {
    return decode(record, false);
  }

  static MessageExt decode(ByteBuffer record, boolean withBody) {
    return MessageDecoder.decode(record.duplicate(), withBody, withBody);
  }

  private static List<Long> thinned(TreeSet<Long> all) {
    List<Long> kept = new ArrayList<>();
    int place = 0;
    int step = Math.max(1, all.size() / TIMES_OF_A_QUEUE);
    for (long one : all) {
      if (place++ % step == 0) kept.add(one);
    }
    return kept;
  }
}
