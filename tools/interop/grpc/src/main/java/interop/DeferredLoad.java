package interop;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** Timers, recalls and transactions beside the load of LoadClient, with a push consumer. */
final class DeferredLoad {
  private static final long PAUSE_MILLIS = 100;
  private static final long DELAY_MILLIS = 10_000;
  private static final long PRECISION_MILLIS = 1_000; // The broker's timerPrecisionMs.

  /** Sends one message with this key, and notes whether it must arrive. */
  private interface Step {
    void run(String key) throws ClientException;
  }

  // Keys of messages.
  private final Set<String> expected = ConcurrentHashMap.newKeySet();
  private final Set<String> forbidden = ConcurrentHashMap.newKeySet();
  private final Set<String> received = ConcurrentHashMap.newKeySet();
  private final Set<String> early = ConcurrentHashMap.newKeySet();

  private final Map<String, Step> steps = Map.of(
      "timer", this::sendTimer,
      "recalled", this::recallTimer,
      "committed", key -> prepare(key, expected).commit(),
      "rolledBack", key -> prepare(key, forbidden).rollback(),
      "committedAtCheck", key -> prepare(key, expected),
      "rolledBackAtCheck", key -> prepare(key, forbidden));
  private final Set<String> succeeded = ConcurrentHashMap.newKeySet();
  private final ScheduledExecutorService senders = Executors.newScheduledThreadPool(steps.size());
  private final AtomicInteger serial = new AtomicInteger();
  private final AtomicInteger failedCalls = new AtomicInteger();
  private final String timers;
  private final String transactions;
  private final Producer producer;

  /** Starts the load. */
  DeferredLoad(ClientConfiguration configuration, String group, String timers, String transactions)
      throws ClientException {
    this.timers = timers;
    this.transactions = transactions;
    producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(timers, transactions).setTransactionChecker(this::check).build();
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(configuration)
        .setConsumerGroup(group).setMessageListener(this::receive)
        .setSubscriptionExpressions(
            Map.of(timers, FilterExpression.SUB_ALL, transactions, FilterExpression.SUB_ALL))
        .build();
    for (String kind : steps.keySet()) {
      senders.scheduleWithFixedDelay(() -> send(kind), 0, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  /** Stops sending, waits for what must arrive, and returns the verdict. */
  String finish(long deadlineMillis) throws Exception {
    senders.shutdown();
    Check.that(senders.awaitTermination(deadlineMillis, TimeUnit.MILLISECONDS), "a send hangs");
    for (String kind : steps.keySet()) {
      Check.that(succeeded.contains(kind), "no step '%s' has succeeded", kind);
    }
    // These two arrive after the messages that must not.
    sendTimer("lastTimer");
    prepare("lastTransaction", expected);
    Check.eventually(deadlineMillis, () -> received.containsAll(expected),
        () -> "lost: " + expected.stream().filter(key -> !received.contains(key)).toList());
    List<String> unwanted = forbidden.stream().filter(received::contains).toList();
    Check.that(unwanted.isEmpty(), "delivered after a recall or a rollback: %s", unwanted);
    Check.that(early.isEmpty(), "delivered early: %s", early);
    return "%d timers and transactions delivered, %d recalled or rolled back, %d calls failed"
        .formatted(expected.size(), forbidden.size(), failedCalls.get());
  }

  private void send(String kind) {
    try {
      steps.get(kind).run(kind + serial.incrementAndGet());
      succeeded.add(kind);
    } catch (ClientException | RuntimeException e) {
      failedCalls.incrementAndGet();
    }
  }

  private static MessageBuilder message(String topic, String key) {
    return Trial.CLIENTS.newMessageBuilder().setTopic(topic).setKeys(key).setBody(new byte[100]);
  }

  private SendReceipt schedule(String key, long due) throws ClientException {
    return producer.send(message(timers, key).setDeliveryTimestamp(due).build());
  }

  private void sendTimer(String key) throws ClientException {
    schedule(key, System.currentTimeMillis() + DELAY_MILLIS);
    expected.add(key);
  }

  private void recallTimer(String key) throws ClientException {
    long due = System.currentTimeMillis() + DELAY_MILLIS;
    producer.recallMessage(timers, schedule(key, due).getRecallHandle());
    if (System.currentTimeMillis() < due - PRECISION_MILLIS) forbidden.add(key);
  }

  /** Sends a half message, and adds its key to `outcome`. After a failed send it is rolled back. */
  private Transaction prepare(String key, Set<String> outcome) throws ClientException {
    Transaction transaction = producer.beginTransaction();
    try {
      producer.send(message(transactions, key).build(), transaction);
    } catch (ClientException | RuntimeException e) {
      forbidden.add(key);
      throw e;
    }
    outcome.add(key);
    return transaction;
  }

  private TransactionResolution check(MessageView view) {
    if (expected.contains(keyOf(view))) return TransactionResolution.COMMIT;
    if (forbidden.contains(keyOf(view))) return TransactionResolution.ROLLBACK;
    return TransactionResolution.UNKNOWN;
  }

  private ConsumeResult receive(MessageView view) {
    long due = view.getDeliveryTimestamp().orElse(0L);
    if (System.currentTimeMillis() < due) early.add(keyOf(view));
    received.add(keyOf(view));
    return ConsumeResult.SUCCESS;
  }

  private static String keyOf(MessageView view) {
    return view.getKeys().iterator().next();
  }
}
