package interop;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The client of tools/bench_proxy. Each line of its input is "send", "receive" or "idle", a topic
 * and a count. It prints "done" after each. A failure ends it.
 */
public final class BenchClient {
  private static final int IN_FLIGHT = 64;
  private static final int BATCH = 32;

  private final Semaphore window = new Semaphore(IN_FLIGHT);
  private final List<IdleConsumer> idle = new ArrayList<>();
  private Producer producer;
  private SimpleConsumer consumer;

  private BenchClient() {}

  public static void main(String[] args) {
    BenchClient client = new BenchClient();
    try (Scanner input = new Scanner(System.in)) {
      while (input.hasNext()) {
        client.run(input.next(), input.next(), input.nextInt());
        System.out.println("done");
      }
    } catch (Exception | AssertionError e) {
      fail(e);
    }
    Runtime.getRuntime().halt(0);
  }

  private static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private static ClientConfiguration configuration() {
    var builder = ClientConfiguration.newBuilder().setEndpoints(System.getenv("INTEROP_GRPC"))
        .setRequestTimeout(Duration.ofMinutes(1));
    String user = System.getenv().getOrDefault("ROCKETMQ_ACCESS_KEY", "");
    if (!user.isEmpty()) {
      builder.setCredentialProvider(
          new StaticSessionCredentialsProvider(user, System.getenv("ROCKETMQ_SECRET_KEY")));
    }
    return builder.build();
  }

  private void run(String what, String topic, int count) throws Exception {
    switch (what) {
      case "send" -> send(topic, count);
      case "receive" -> receive(topic, count);
      case "idle" -> addIdle(topic, count);
      default -> throw new IllegalArgumentException(what);
    }
    take(IN_FLIGHT);
    window.release(IN_FLIGHT);
  }

  private void take(int places) throws InterruptedException {
    Check.that(window.tryAcquire(places, 2, TimeUnit.MINUTES), "a call has no answer");
  }

  private void begin(Supplier<CompletableFuture<?>> call) throws InterruptedException {
    take(1);
    call.get().whenComplete((result, error) -> {
      if (error != null) fail(error);
      window.release();
    });
  }

  private void send(String topic, int count) throws Exception {
    if (producer == null) {
      producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration())
          .setTopics(topic).build();
    }
    byte[] body = new byte[1024];
    new Random(1).nextBytes(body);
    for (int i = 0; i < count; i++) {
      begin(() -> producer.sendAsync(
          Trial.CLIENTS.newMessageBuilder().setTopic(topic).setBody(body).build()));
    }
  }

  private void receive(String topic, int count) throws Exception {
    if (consumer == null) {
      consumer = Trial.CLIENTS.newSimpleConsumerBuilder()
          .setClientConfiguration(configuration()).setConsumerGroup("bench")
          .setAwaitDuration(Trial.POLL)
          .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build();
    }
    for (int left = count; left > 0; ) {
      List<MessageView> views = consumer.receive(Math.min(left, BATCH), Trial.LONG_LEASE);
      Check.that(!views.isEmpty(), "%d messages do not come", left);
      left -= views.size();
      for (MessageView view : views) begin(() -> consumer.ackAsync(view));
    }
  }

  private void addIdle(String topic, int count) throws Exception {
    for (int i = 0; i < count; i++) {
      IdleConsumer added = new IdleConsumer(System.getenv("INTEROP_GRPC"), topic, idle.size());
      idle.add(added);
      begin(() -> added.started);
    }
  }
}
