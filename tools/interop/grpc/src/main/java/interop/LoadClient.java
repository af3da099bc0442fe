package interop;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.java.message.MessageViewImpl;

/**
 * The client of tools/failover_proxies: a producer and a simple consumer with default settings. It
 * prints "sent" and "acked" for each success, and its verdict after its input has ended. With
 * -Dinterop.signs=true they sign as the user "app".
 */
public final class LoadClient {
  private static final int RECEIVERS = 2;
  private static final long DRAIN_MILLIS = 120_000;
  private static final long PAUSE_MILLIS = Long.getLong("pause.millis", 0); // between sends

  private final Set<String> sent = ConcurrentHashMap.newKeySet();
  private final Set<String> consumed = ConcurrentHashMap.newKeySet();
  /** When the ack was answered. A repeated send leaves a second copy, with an ack of its own. */
  private final Map<String, Long> ackedCopies = new ConcurrentHashMap<>();
  private final List<String> returned = new CopyOnWriteArrayList<>();
  private final AtomicInteger failedSends = new AtomicInteger();
  private volatile boolean sending = true;

  private LoadClient() {}

  /** Arguments: endpoints, topic, group; for a DeferredLoad also its group and its two topics. */
  public static void main(String[] args) {
    int code = 1;
    try {
      System.out.println(new LoadClient().run(args));
      code = 0;
    } catch (Exception | AssertionError e) {
      System.out.println(e);
    }
    System.out.flush();
    Runtime.getRuntime().halt(code);
  }

  private String run(String[] args) throws Exception {
    var builder = ClientConfiguration.newBuilder().setEndpoints(args[0]);
    if (Boolean.getBoolean("interop.signs")) {
      builder.setCredentialProvider(
          new StaticSessionCredentialsProvider(User.APP.name(), User.APP.secret()));
    }
    var configuration = builder.build();
    String topic = args[1];
    String group = args[2];
    DeferredLoad deferred =
        args.length > 3 ? new DeferredLoad(configuration, args[3], args[4], args[5]) : null;
    Producer producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(topic).build();
    SimpleConsumer consumer = Trial.CLIENTS.newSimpleConsumerBuilder()
        .setClientConfiguration(configuration).setConsumerGroup(group).setAwaitDuration(Trial.POLL)
        .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build();
    for (int i = 0; i < RECEIVERS; i++) new Thread(() -> consume(consumer)).start();
    Thread sender = new Thread(() -> send(producer, topic));
    sender.start();
    System.in.readAllBytes();
    sending = false;
    sender.join();
    if (deferred != null) System.out.println(deferred.finish(DRAIN_MILLIS));

    Check.eventually(DRAIN_MILLIS, () -> consumed.containsAll(sent),
        () -> sent.stream().filter(id -> !consumed.contains(id)).count() + " messages are lost");
    // By then each lease that the broker has kept in spite of an ack is over.
    long until = System.nanoTime() + Trial.SHORT_LEASE.multipliedBy(2).toNanos();
    while (System.nanoTime() < until) receive(consumer);
    Check.that(returned.isEmpty(), "acknowledged messages have returned: %s", returned);
    return ("%d sends acknowledged and %d failed, none lost, %d stored twice; "
        + "no acknowledged message has returned")
        .formatted(sent.size(), failedSends.get(), Math.max(ackedCopies.size() - consumed.size(), 0));
  }

  private void send(Producer producer, String topic) {
    while (sending) {
      try {
        var message = Trial.CLIENTS.newMessageBuilder().setTopic(topic).setBody(new byte[100]);
        sent.add(producer.send(message.build()).getMessageId().toString());
        System.out.println("sent");
      } catch (ClientException | RuntimeException e) {
        failedSends.incrementAndGet();
      }
      LockSupport.parkNanos(PAUSE_MILLIS * 1_000_000);
    }
  }

  private void consume(SimpleConsumer consumer) {
    while (true) receive(consumer);
  }

  /** What a failure leaves unacknowledged comes again when its lease ends. */
  private void receive(SimpleConsumer consumer) {
    long began = System.nanoTime();
    try {
      List<MessageView> views = consumer.receive(16, Trial.SHORT_LEASE);
      for (MessageView view : views) {
        if (ackedCopies.getOrDefault(copyOf(view), Long.MAX_VALUE) < began) {
          returned.add(copyOf(view));
        }
        consumed.add(view.getMessageId().toString());
      }
      for (MessageView view : views) {
        consumer.ack(view);
        ackedCopies.putIfAbsent(copyOf(view), System.nanoTime());
        System.out.println("acked");
      }
    } catch (ClientException | RuntimeException e) {
      return;
    }
  }

  private static String copyOf(MessageView view) {
    String[] handle = ((MessageViewImpl) view).getReceiptHandle().split(" ");
    return view.getMessageId() + " in queue " + handle[6] + " at " + handle[7];
  }
}
