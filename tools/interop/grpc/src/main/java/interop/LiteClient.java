package interop;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.LiteSimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The client of tools/system_tests/test_lite_topics.py, with default settings. It sends numbers to
 * five lite topics in turn. The groups "push" and "simple" subscribe to all but the last. It prints
 * "sent", "push" or "simple" with lite topic and number, until its input ends.
 */
public final class LiteClient {
  private static final int CHATS = 5;
  private static final long PAUSE_NANOS = 10_000_000;

  private LiteClient() {}

  /** Arguments: endpoints, parent topic. */
  public static void main(String[] args) {
    int code = 1;
    try {
      run(ClientConfiguration.newBuilder().setEndpoints(args[0]).build(), args[1]);
      code = 0;
    } catch (Exception e) {
      System.out.println(e);
    }
    System.out.flush();
    Runtime.getRuntime().halt(code);
  }

  private static void run(ClientConfiguration configuration, String parent) throws Exception {
    LitePushConsumer push = Trial.CLIENTS.newLitePushConsumerBuilder()
        .setClientConfiguration(configuration).setConsumerGroup("push").bindTopic(parent)
        .setMessageListener(view -> {
          print("push", view);
          return ConsumeResult.SUCCESS;
        }).build();
    LiteSimpleConsumer simple = Trial.CLIENTS.newLiteSimpleConsumerBuilder()
        .setClientConfiguration(configuration).setConsumerGroup("simple").bindTopic(parent)
        .setAwaitDuration(Trial.POLL).build();
    for (int chat = 0; chat < CHATS - 1; chat++) {
      push.subscribeLite("chat" + chat);
      simple.subscribeLite("chat" + chat);
    }
    Producer producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(parent).build();
    new Thread(() -> consume(simple)).start();
    new Thread(() -> send(producer, parent)).start();
    System.in.readAllBytes();
  }

  private static void print(String group, MessageView view) {
    System.out.println(group + " " + view.getLiteTopic().orElse("none") + " "
        + StandardCharsets.UTF_8.decode(view.getBody()));
  }

  private static void send(Producer producer, String parent) {
    for (int number = 0; true; LockSupport.parkNanos(PAUSE_NANOS)) {
      String chat = "chat" + number % CHATS;
      try {
        producer.send(Trial.CLIENTS.newMessageBuilder().setTopic(parent).setLiteTopic(chat)
            .setBody(Integer.toString(number).getBytes(StandardCharsets.UTF_8)).build());
        System.out.println("sent " + chat + " " + number++);
      } catch (ClientException | RuntimeException e) {
        System.out.println("failed " + e);
      }
    }
  }

  /** What a failure leaves unacknowledged comes again when its lease ends. */
  private static void consume(LiteSimpleConsumer consumer) {
    while (true) {
      try {
        for (MessageView view : consumer.receive(16, Trial.SHORT_LEASE)) {
          print("simple", view);
          consumer.ack(view);
        }
      } catch (ClientException | RuntimeException e) {
        System.out.println("failed " + e);
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
  }
}
