package interop;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The client of tools/balancers: a push consumer whose listener is slow at the first message of a
 * message group. It prints "working" when that message has come, and its verdict in the end.
 */
public final class SlowFifoClient {
  private static final int COUNT = 6;
  private static final long DRAIN_MILLIS = 90_000;
  /** For copies that wait in the consumer behind the last message. */
  private static final long SETTLE_MILLIS = 5_000;

  private final List<String> events = new CopyOnWriteArrayList<>();
  private final AtomicBoolean hasBegun = new AtomicBoolean();
  private final Duration work;

  private SlowFifoClient(Duration work) {
    this.work = work;
  }

  /** Arguments: endpoint, topic, group, and the seconds that the first message takes. */
  public static void main(String[] args) {
    int code = 1;
    try {
      var client = new SlowFifoClient(Duration.ofSeconds(Long.parseLong(args[3])));
      System.out.println(client.run(args[0], args[1], args[2]));
      code = 0;
    } catch (Exception | AssertionError e) {
      System.out.println(e);
    }
    System.out.flush();
    Runtime.getRuntime().halt(code);
  }

  private String run(String endpoint, String topic, String group) throws Exception {
    // The load balancers have no certificate.
    var configuration =
        ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false).build();
    Producer producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(topic).build();
    for (int number = 0; number < COUNT; number++) {
      producer.send(Trial.CLIENTS.newMessageBuilder().setTopic(topic).setMessageGroup("customer")
          .setBody(Integer.toString(number).getBytes(StandardCharsets.UTF_8)).build());
    }
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(configuration)
        .setConsumerGroup(group).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
        .setMessageListener(this::consume).build();

    List<String> expected = IntStream.range(0, COUNT).boxed()
        .flatMap(number -> List.of("begin " + number, "end " + number).stream()).toList();
    Check.eventually(work.toMillis() + DRAIN_MILLIS,
        () -> events.contains("end 0") && events.size() >= expected.size(), events::toString);
    Thread.sleep(SETTLE_MILLIS);
    Check.equal(expected, events, "the listener's calls");
    return COUNT + " messages have come once each, and in order";
  }

  private ConsumeResult consume(MessageView view) {
    String number = StandardCharsets.UTF_8.decode(view.getBody()).toString();
    events.add("begin " + number);
    if (!hasBegun.getAndSet(true)) {
      System.out.println("working");
      try {
        Thread.sleep(work.toMillis());
      } catch (InterruptedException e) {
        return ConsumeResult.FAILURE;
      }
    }
    events.add("end " + number);
    return ConsumeResult.SUCCESS;
  }
}
