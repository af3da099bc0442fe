package interop;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.exception.RemotingException;

/**
 * Sends messages that still wait at the broker when it is killed: delayed ones, timers, and
 * transactions that only a check decides. Each has to come in the end, unless it was rolled back.
 */
final class FailoverWaits implements TransactionListener {
  private static final String[] KINDS = {"delay", "timer", "commit", "rollback"};

  private final Cluster cluster;
  private final String topic;
  private final TransactionMQProducer transactions;
  private final Set<String> owed = new HashSet<>();
  private final CompletableFuture<Void> sent;

  /** Sends until `end` is done. */
  FailoverWaits(Cluster cluster, Future<?> end) throws Exception {
    this.cluster = cluster;
    topic = cluster.settings.topic("waits");
    cluster.createTopic(topic, 1);
    transactions = new TransactionMQProducer(cluster.settings.group("waits"));
    cluster.configure(transactions, "producer");
    transactions.setTransactionListener(this);
    transactions.start();
    sent = CompletableFuture.runAsync(() -> sendUntil(end), work -> new Thread(work).start());
  }

  private void sendUntil(Future<?> end) {
    try {
      for (int i = 0; !end.isDone(); ++i) {
        send(KINDS[i % KINDS.length], i);
        Thread.sleep(20);
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private void send(String kind, int number) throws InterruptedException {
    Message message = Sent.message(topic, kind, number);
    if (kind.equals("delay")) message.setDelayTimeLevel(2);
    if (kind.equals("timer")) message.getProperties().put("TIMER_DELAY_SEC", "3");
    try {
      var result = kind.equals("delay") || kind.equals("timer")
          ? cluster.producer.send(message) : transactions.sendMessageInTransaction(message, null);
      if (result.getSendStatus() == SendStatus.SEND_OK && !rollsBack(message.getKeys())) {
        owed.add(message.getKeys());
      }
    } catch (MQClientException | MQBrokerException | RemotingException failed) {
      // Nothing is promised of this message.
    }
  }

  private static boolean rollsBack(String key) {
    return key.contains("rollback");
  }

  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
    return LocalTransactionState.UNKNOW;
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    return rollsBack(message.getKeys())
        ? LocalTransactionState.ROLLBACK_MESSAGE : LocalTransactionState.COMMIT_MESSAGE;
  }

  String check(Reader reader) throws Exception {
    sent.get();
    Set<String> held = new HashSet<>();
    Check.eventually(cluster.settings.deadlineMillis(), () -> {
      reader.read(topic).forEach(message -> held.add(message.getKeys()));
      return held.containsAll(owed);
    }, () -> "these never came: " + owed.stream().filter(key -> !held.contains(key)).toList());
    Check.that(held.stream().noneMatch(FailoverWaits::rollsBack), "one that was rolled back came");
    Check.that(!owed.isEmpty(), "no message that waits was acknowledged");
    return owed.size() + " that waited";
  }
}
