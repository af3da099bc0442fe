package interop;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Runs a local transaction with an immunity of ten minutes, and commits it when a line comes on the
 * input. Its checker says rollback, as one does that finds no trace of a running transaction. Then
 * the message must be there once. For tools/restarts, which restarts brokers meanwhile.
 *
 * <p>A second transaction stays open, and "checked" is printed for each check of it. So it shows
 * when a broker has gone through its open transactions with this producer connected.
 */
public final class ImmunityClient implements TransactionListener {
  private static final String SLOW = Sent.key("slow", 0);

  private final BufferedReader input =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
  private final AtomicInteger earlyChecks = new AtomicInteger();

  private ImmunityClient() {}

  public static void main(String[] args) throws Exception {
    Cluster cluster = new Cluster(Settings.parse(args));
    Report report = new Report();
    report.run("immunity", () -> new ImmunityClient().run(cluster));
    System.out.flush();
    Runtime.getRuntime().halt(report.failed() == 0 ? 0 : 1);
  }

  private String run(Cluster cluster) throws Exception {
    String topic = cluster.settings.topic("immunity");
    cluster.createTopic(topic, 1);
    var producer = new TransactionMQProducer(cluster.settings.group("immunity"));
    cluster.configure(producer, "producer");
    producer.setSendMsgTimeout(15_000);
    producer.setTransactionListener(this);
    producer.start();
    producer.sendMessageInTransaction(Sent.message(topic, "undecided", 0), null);
    Message slow = Sent.message(topic, "slow", 0);
    slow.putUserProperty("CHECK_IMMUNITY_TIME_IN_SECONDS", "600");
    producer.sendMessageInTransaction(slow, null);

    Check.equal(0, earlyChecks.get(), "checks within the immunity");
    cluster.awaitStored(topic, 1);
    List<MessageExt> held = new Reader(cluster).read(topic);
    Check.equal(List.of(SLOW), held.stream().map(MessageExt::getKeys).toList(), "messages");
    return "committed once";
  }

  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
    if (!message.getKeys().equals(SLOW)) return LocalTransactionState.UNKNOW;
    System.out.println("prepared");
    try {
      input.readLine();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return LocalTransactionState.COMMIT_MESSAGE;
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    if (!message.getKeys().equals(SLOW)) {
      System.out.println("checked");
      return LocalTransactionState.UNKNOW;
    }
    earlyChecks.incrementAndGet();
    return LocalTransactionState.ROLLBACK_MESSAGE;
  }
}
