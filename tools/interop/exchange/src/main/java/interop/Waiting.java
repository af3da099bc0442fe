package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.protocol.RequestCode;

/**
 * Messages that wait while their store goes from broker to broker: for a delay level, a timer, a
 * retry or a commit. Knows of each whether it comes, and from when on.
 *
 * <p>Each broker gets messages that it delivers itself, some that the next one has to, and some for
 * the one after that. The three delay levels of the brokers are these waits.
 */
final class Waiting {
  private static final long[] WAITS_MILLIS = {1_000, 20_000, 40_000};
  private static final int OF_EACH = 5;
  private static final String TOPIC = "waiting";
  private static final String GROUP = "exchange_waiting";
  private static final String RETRIES = "%RETRY%" + GROUP;
  private static final int COMMIT = 8;
  private static final long POLL_MILLIS = 200;
  private static final long DEADLINE_MILLIS = 60_000;
  /** Within this time brokers write down how far they are, Java's from their tenth second on. */
  private static final long QUIET_MILLIS = 3_000;
  private static final long FIRST_NOTE_MILLIS = 10_000;

  /** A message that comes, if at all, not before a time, and not before so many brokers. */
  private record Expected(long since, int stage, boolean comes) {}

  private final Map<String, Expected> expected = new TreeMap<>();
  private final Map<String, SendResult> toRecall = new TreeMap<>();
  private int stage = 0;

  /** A new broker has the store: what was left open for it is decided, and more is sent. */
  void next(String namesrv, String address) throws Exception {
    ++stage;
    long began = System.currentTimeMillis();
    TransactionMQProducer producer = producer(namesrv);
    try (Remote broker = new Remote(address)) {
      Workload.create(producer, broker, TOPIC, "");
      recall(producer);
      for (int wait = 0; wait < WAITS_MILLIS.length; ++wait) send(producer, broker, wait);
      settle(broker, began + FIRST_NOTE_MILLIS);
    } finally {
      producer.shutdown();
    }
  }

  private TransactionMQProducer producer(String namesrv) throws Exception {
    var producer = new TransactionMQProducer(GROUP);
    Workload.configure(producer, namesrv, "waiting" + stage);
    producer.setTransactionListener(new Outcomes(stage));
    producer.start();
    return producer;
  }

  /** Recalls timer messages that the broker before this one has taken. */
  private void recall(DefaultMQProducer producer) throws Exception {
    forgetRecallsThatAreTooLate();
    for (SendResult sent : toRecall.values()) {
      producer.recallMessage(TOPIC, sent.getRecallHandle());
    }
    toRecall.clear();
  }

  /** On a busy machine a broker may take so long that messages come which the next should recall. */
  private void forgetRecallsThatAreTooLate() {
    long soon = System.currentTimeMillis() + QUIET_MILLIS;
    toRecall.keySet().removeIf(key -> {
      Expected one = expected.get(key);
      if (one.since() > soon) return false;
      expected.put(key, new Expected(one.since(), one.stage(), true));
      return true;
    });
  }

  private void send(DefaultMQProducer producer, Remote broker, int wait) throws Exception {
    for (int i = 0; i < OF_EACH; ++i) {
      String number = stage + "-" + wait + "-" + i;
      long due = System.currentTimeMillis() + WAITS_MILLIS[wait];

      Message delayed = message("level-" + number);
      delayed.setDelayTimeLevel(wait + 1);
      send(producer, delayed, due, true);

      Message timed = message("timer-" + number);
      timed.setDelayTimeMs(WAITS_MILLIS[wait]);
      boolean recalled = wait > 0 && i == 0;
      SendResult sent = send(producer, timed, due, !recalled);
      if (recalled && wait == 1) producer.recallMessage(TOPIC, sent.getRecallHandle());
      if (recalled && wait == 2) toRecall.put(TOPIC + " " + timed.getKeys(), sent);

      String retried = "retry-" + number;
      giveBack(broker, send(producer, message(retried), 0, true), wait + 1);
      expected.put(RETRIES + " " + retried, new Expected(due, stage, true));

      Message half = message("half-" + number);
      MessageAccessor.putProperty(half, "TRAN_MSG", "true");
      MessageAccessor.putProperty(half, "PGROUP", GROUP);
      boolean committed = wait == 0 || Outcomes.isCommitted(half);
      expected.put(TOPIC + " " + half.getKeys(), new Expected(0, stage + wait, committed));
      sent = producer.send(half);
      if (wait == 0) commit(broker, sent);
    }
  }

  private static Message message(String key) {
    return new Message(TOPIC, "Tag", key, key.getBytes(UTF_8));
  }

  private SendResult send(DefaultMQProducer producer, Message message, long due, boolean comes)
      throws Exception {
    expected.put(TOPIC + " " + message.getKeys(), new Expected(due, stage, comes));
    return producer.send(message);
  }

  private static long place(SendResult sent) throws Exception {
    return MessageDecoder.decodeMessageId(sent.getOffsetMsgId()).getOffset();
  }

  private static void giveBack(Remote broker, SendResult sent, int level) throws Exception {
    var answer = broker.ask(
        RequestCode.CONSUMER_SEND_MSG_BACK,
        Map.of("offset", place(sent), "group", GROUP, "delayLevel", level, "originTopic", TOPIC,
            "unitMode", false));
    Check.equal(0, answer.getCode(), "code for a message given back");
  }

  private static void commit(Remote broker, SendResult half) throws Exception {
    var answer = broker.ask(
        RequestCode.END_TRANSACTION,
        Map.of("topic", TOPIC, "producerGroup", GROUP, "commitOrRollback", COMMIT,
            "tranStateTableOffset", half.getQueueOffset(), "commitLogOffset", place(half),
            "fromTransactionCheck", false, "msgId", half.getMsgId(),
            "transactionId", half.getTransactionId()));
    Check.equal(0, answer.getCode(), "code for a commit");
  }

  /** Leaves a half message open that a later broker is to ask about. */
  private record Outcomes(int stage) implements TransactionListener {
    static boolean isCommitted(Message half) {
      return (half.getKeys().charAt(half.getKeys().length() - 1) - '0') % 2 == 0;
    }

    @Override
    public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
      return LocalTransactionState.UNKNOW;
    }

    @Override
    public LocalTransactionState checkLocalTransaction(MessageExt half) {
      String[] words = half.getKeys().split("-");
      if (Integer.parseInt(words[1]) + Integer.parseInt(words[2]) > stage) {
        return LocalTransactionState.UNKNOW;
      }
      return isCommitted(half)
          ? LocalTransactionState.COMMIT_MESSAGE
          : LocalTransactionState.ROLLBACK_MESSAGE;
    }
  }

  /** Waits until all that is due has come a while ago, and nothing else is about to. */
  private void settle(Remote broker, long notBefore) throws Exception {
    Check.retry(DEADLINE_MILLIS, () -> {
      Thread.sleep(POLL_MILLIS);
      forgetRecallsThatAreTooLate();
      long now = System.currentTimeMillis();
      long newest = Math.max(notBefore, judge(broker, now));
      Check.that(now - newest > QUIET_MILLIS, "messages go on coming");
      for (Expected one : expected.values()) {
        Check.that(Math.abs(one.since() - now) > QUIET_MILLIS, "messages are about to come");
      }
      return null;
    });
  }

  /** The last broker: waits until all has come that ever will, and demands that nothing else did. */
  String end(String namesrv, String address) throws Exception {
    stage = 100; // Decides all transactions.
    TransactionMQProducer producer = producer(namesrv);
    try (Remote broker = new Remote(address)) {
      recall(producer);
      // The broker checks transactions only with a producer that has called it.
      send(producer, message("last"), 0, true);
      Check.retry(DEADLINE_MILLIS, () -> {
        Thread.sleep(POLL_MILLIS);
        judge(broker, Long.MAX_VALUE);
        return null;
      });
      return expected.size() + " messages";
    } finally {
      producer.shutdown();
    }
  }

  /**
   * Demands exactly the messages that are due by now, each once and none too early. Returns when the
   * last of them came.
   */
  private long judge(Remote broker, long now) throws Exception {
    long newest = 0;
    Map<String, Integer> times = new HashMap<>();
    for (String topic : List.of(TOPIC, RETRIES)) {
      for (MessageExt message : read(broker, topic)) {
        String key = topic + " " + message.getKeys();
        Expected one = expected.get(key);
        Check.that(one != null && one.comes() && one.stage() <= stage, "%s should not come", key);
        newest = Math.max(newest, message.getStoreTimestamp());
        long early = one.since() - message.getStoreTimestamp();
        Check.that(early <= 0, "%s came %d ms too early", key, early);
        Check.that(times.merge(key, 1, Integer::sum) == 1, "%s came twice", key);
        Check.equal(message.getKeys(), new String(message.getBody(), UTF_8), "body");
      }
    }
    List<String> missing = new ArrayList<>();
    expected.forEach((key, one) -> {
      boolean due = one.comes() && one.since() <= now && one.stage() <= stage;
      if (due && !times.containsKey(key)) missing.add(key);
    });
    Check.that(missing.isEmpty(), "missing %s", missing);
    return newest;
  }

  private static List<MessageExt> read(Remote broker, String topic) throws Exception {
    List<MessageExt> messages = new ArrayList<>();
    for (int queue = 0; queue < Workload.QUEUES; ++queue) {
      long end = broker.number(
          RequestCode.GET_MAX_OFFSET, Map.of("topic", topic, "queueId", queue), "offset");
      for (var record : Inventory.pull(broker, topic, queue, "*", 0, end)) {
        messages.add(Inventory.decode(record, true));
      }
    }
    return messages;
  }
}
