package interop;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.java.message.MessageViewImpl;

/**
 * Java's loads for the system tests served and failover_clients, which describes the output and the
 * constants. It prints "corrupt N" for a wrong key or body. A line on its input ends the sends, and it
 * prints "stopped".
 */
public final class HistoryClient {
  private static final long PAUSE_MILLIS = Long.getLong("pause.millis", 200);
  private static final int REFUSE_EVERY = 10;
  private static final int MESSAGE_GROUPS = 7;

  private interface Step {
    void run() throws ClientException;
  }

  private HistoryClient() {}

  /** Arguments: the names of the loads. */
  public static void main(String[] loads) {
    try {
      Producer producer = Trial.CLIENTS.newProducerBuilder()
          .setClientConfiguration(Trial.defaults()).setTopics(loads).build();
      for (String load : loads) {
        switch (load) {
          case "push" -> push(load, view -> true);
          case "simple" -> receiveAndAck(load);
          case "fifo_push" -> push(load, HistoryClient::accepts);
          case "dead_push" -> push(load, view -> false);
          case "fifo_simple" -> receiveInOrder(load);
          case "dead_simple" -> receiveAndRefuse(load);
          case "remoting_pop" -> pop(load);
          default -> throw new IllegalArgumentException(load);
        }
      }
      List<ExecutorService> senders = new ArrayList<>();
      for (String load : loads) senders.add(send(producer, load));
      if (System.in.read() >= 0) stop(senders);
    } catch (Exception e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void stop(List<ExecutorService> senders) throws InterruptedException {
    senders.forEach(ExecutorService::shutdown);
    for (ExecutorService sender : senders) {
      Check.that(sender.awaitTermination(1, TimeUnit.MINUTES), "a send does not end");
    }
    System.out.println("stopped");
  }

  private static ExecutorService repeat(Step step) {
    var executor = Executors.newSingleThreadScheduledExecutor();
    executor.scheduleWithFixedDelay(() -> {
      try {
        step.run();
      } catch (ClientException | RuntimeException e) {
        System.err.println(e);
      }
    }, 0, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
    return executor;
  }

  private static ExecutorService send(Producer producer, String load) {
    AtomicInteger serial = new AtomicInteger();
    return repeat(() -> {
      int number = serial.incrementAndGet();
      String text = String.valueOf(number);
      var message = Trial.CLIENTS.newMessageBuilder().setTopic(load).setKeys(text)
          .addProperty("number", text).setBody(text.getBytes(StandardCharsets.UTF_8));
      if (load.startsWith("fifo")) message.setMessageGroup("group" + number % MESSAGE_GROUPS);
      producer.send(message.build());
      System.out.println(load + " sent " + number);
    });
  }

  private static void record(String load, String word, Delivery delivery) {
    String text = String.valueOf(delivery.number());
    if (!delivery.keys().equals(List.of(text))
        || !text.equals(new String(delivery.body(), StandardCharsets.UTF_8))) {
      System.out.println("corrupt " + text);
    }
    String handle = delivery.view() instanceof MessageViewImpl view
        ? view.getReceiptHandle() : delivery.properties().get("POP_CK");
    System.out.println(
        "%s %s %d %d %s".formatted(load, word, delivery.number(), delivery.attempt(), handle));
  }

  private static boolean accepts(MessageView view) {
    return view.getDeliveryAttempt() > 1 || Delivery.of(view).number() % REFUSE_EVERY != 0;
  }

  private static void push(String load, Predicate<MessageView> succeeds) throws ClientException {
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(Trial.defaults())
        .setConsumerGroup(load).setSubscriptionExpressions(Map.of(load, FilterExpression.SUB_ALL))
        .setMessageListener(view -> {
          boolean success = succeeds.test(view);
          record(load, success ? "consumed" : "refused", Delivery.of(view));
          return success ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
        }).build();
  }

  private static void receiveAndAck(String load) throws ClientException {
    SimpleConsumer consumer = Trial.defaultSimpleConsumer(load, load);
    repeat(() -> {
      for (MessageView view : consumer.receive(16, Trial.SHORT_LEASE)) {
        record(load, "consumed", Delivery.of(view));
        consumer.ack(view);
      }
    });
  }

  /** After a refusal, the rest of that message group in the batch is refused too. */
  private static void receiveInOrder(String load) throws ClientException {
    SimpleConsumer consumer = Trial.defaultSimpleConsumer(load, load);
    repeat(() -> {
      Set<Optional<String>> blocked = new HashSet<>();
      for (MessageView view : consumer.receive(16, Trial.SHORT_LEASE)) {
        if (!accepts(view)) blocked.add(view.getMessageGroup());
        if (blocked.contains(view.getMessageGroup())) {
          record(load, "refused", Delivery.of(view));
        } else {
          record(load, "consumed", Delivery.of(view));
          consumer.ack(view);
          record(load, "acked", Delivery.of(view));
        }
      }
    });
  }

  private static void receiveAndRefuse(String load) throws ClientException {
    SimpleConsumer consumer = Trial.defaultSimpleConsumer(load, load);
    repeat(() -> {
      for (MessageView view : consumer.receive(16, Trial.SHORT_LEASE)) {
        record(load, "refused", Delivery.of(view));
        consumer.changeInvisibleDuration(view, Duration.ofMillis(Trial.BACKOFF_MILLIS));
      }
    });
  }

  /** The client takes its NameServer from NAMESRV_ADDR. A pulled message is not recorded. */
  private static void pop(String load) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(load);
    consumer.setClientRebalance(false);
    // Its first request also loads Netty, which takes over 3 s on a busy machine.
    consumer.setMqClientApiTimeout(30_000);
    consumer.subscribe(load, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      Delivery delivery = Delivery.of(messages.get(0));
      if (delivery.properties().containsKey("POP_CK")) record(load, "consumed", delivery);
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }
}
