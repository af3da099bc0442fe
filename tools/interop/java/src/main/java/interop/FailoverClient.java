package interop;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.exception.RemotingException;

/**
 * Sends one message after the other until its input ends, whatever happens to the brokers, and prints
 * a line for each SEND_OK, and for what an orderly consumer gets. Then all of those must be there, and
 * have been consumed, in their order. FailoverWaits runs beside it. For tools/failover.
 */
public final class FailoverClient {
  private FailoverClient() {}

  public static void main(String[] args) throws Exception {
    Cluster cluster = new Cluster(Settings.parse(args));
    Report report = new Report();
    report.run("failover", () -> run(cluster));
    System.out.flush();
    Runtime.getRuntime().halt(report.failed() == 0 ? 0 : 1);
  }

  private static String run(Cluster cluster) throws Exception {
    cluster.producer.setSendMsgTimeout(3_000); // The default.
    String topic = cluster.settings.topic("failover");
    cluster.createTopic(topic, 1);
    var inputEnded = CompletableFuture.runAsync(FailoverClient::readInput);
    Set<String> consumed = consume(cluster, topic);
    FailoverWaits waits = new FailoverWaits(cluster, inputEnded);
    List<String> acked = new ArrayList<>();
    for (int i = 0; !inputEnded.isDone(); ++i) {
      try {
        var sent = cluster.producer.send(Sent.message(topic, "failover", i));
        if (sent.getSendStatus() != SendStatus.SEND_OK) continue;
        acked.add(Sent.key("failover", i));
        System.out.println("acked " + i);
      } catch (MQClientException | MQBrokerException | RemotingException failed) {
        Thread.sleep(5); // The next message tries again.
      }
    }
    Set<String> owed = Set.copyOf(acked);
    Reader reader = new Reader(cluster);
    List<String> held = Check.retry(cluster.settings.deadlineMillis(), () ->
        reader.read(topic).stream().map(MessageExt::getKeys).filter(owed::contains).distinct().toList());
    Check.equal(acked.size(), held.size(), "acknowledged messages that are there");
    Check.that(acked.equals(held), "the messages have another order");
    Check.eventually(cluster.settings.deadlineMillis(), () -> consumed.containsAll(owed),
        () -> consumed.size() + " of " + owed.size() + " messages were consumed");
    synchronized (consumed) {
      Check.that(acked.equals(consumed.stream().filter(owed::contains).toList()),
          "the messages were consumed in another order");
    }
    return acked.size() + " messages; " + waits.check(reader);
  }

  /** Returns the keys in the order in which they first come. */
  private static Set<String> consume(Cluster cluster, String topic) throws MQClientException {
    Set<String> consumed = Collections.synchronizedSet(new LinkedHashSet<>());
    var consumer = new DefaultMQPushConsumer(cluster.settings.group("failover"));
    cluster.configure(consumer, "consumer");
    consumer.setHeartbeatBrokerInterval(30_000); // The default: a new leader gets none for long.
    consumer.setPollNameServerInterval(1_000);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      for (MessageExt message : messages) {
        if (consumed.add(message.getKeys())) System.out.println("consumed " + message.getKeys());
      }
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    return consumed;
  }

  private static void readInput() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
