package interop;

import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.protocol.heartbeat.MessageModel;

/**
 * One instance of an application for system tests. tools/lib/deployments.py describes the arguments
 * and the output. It is a member of several consumer groups, with the clients' default settings.
 */
public final class DeployedMember {
  private static final int REFUSE_EVERY = 7;
  private static final int BATCH_SIZE = 8;
  private static final String SQL = "sql:";

  private final String name;
  private final String kind;
  private final String start; // empty for the client's default
  private final String group;
  private final Map<String, String> filters = new LinkedHashMap<>(); // by topic

  private DeployedMember(String name, String[] words) {
    this.name = name;
    String[] kindAndStart = words[0].split(",");
    kind = kindAndStart[0];
    start = kindAndStart.length > 1 ? kindAndStart[1] : "";
    group = words[1];
    for (int i = 2; i < words.length; i += 2) filters.put(words[i], words[i + 1]);
  }

  public static void main(String[] args) {
    try {
      List<Thread> stops = new ArrayList<>();
      for (int i = 1; i < args.length; i++) {
        var member = new DeployedMember(args[0], args[i].split(";"));
        AutoCloseable consumer = member.start();
        member.print("started", 0);
        stops.add(new Thread(() -> close(consumer)));
      }
      System.in.transferTo(OutputStream.nullOutputStream());
      stops.forEach(Thread::start);
      for (Thread stop : stops) stop.join();
      System.exit(0);
    } catch (Exception e) {
      fail(e);
    }
  }

  private static void close(AutoCloseable consumer) {
    try {
      consumer.close();
    } catch (Exception e) {
      fail(e);
    }
  }

  private static void fail(Exception e) {
    e.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private AutoCloseable start() throws ClientException, MQClientException {
    return switch (kind) {
      case "push", "batch", "orderly", "pop", "relayed", "broadcasting" -> push();
      case "lite" -> litePull();
      case "grpc", "fifo" -> grpc();
      default -> throw new IllegalArgumentException(kind);
    };
  }

  /** One write for a line, because all instances append to one file. */
  private void print(String word, int number) {
    System.out.print(group + " " + name + " " + word + " " + number + "\n");
  }

  private boolean consume(String body, boolean mayRefuse) {
    int number = Integer.parseInt(body);
    boolean refused = number < 0 || mayRefuse && number % REFUSE_EVERY == 0;
    print(refused ? "refused" : "consumed", number);
    return !refused;
  }

  private boolean consume(MessageExt message, boolean mayRefuse) {
    return consume(new String(message.getBody(), StandardCharsets.UTF_8),
        mayRefuse && message.getReconsumeTimes() == 0);
  }

  private static MessageSelector selector(String filter) {
    return filter.startsWith(SQL)
        ? MessageSelector.bySql(filter.substring(SQL.length())) : MessageSelector.byTag(filter);
  }

  private void chooseStart(Consumer<ConsumeFromWhere> setWhere, Consumer<String> setTime) {
    if (start.equals("first")) {
      setWhere.accept(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    } else if (!start.isEmpty()) {
      setWhere.accept(ConsumeFromWhere.CONSUME_FROM_TIMESTAMP);
      setTime.accept(start);
    }
  }

  /** The client takes its NameServer from NAMESRV_ADDR. */
  private AutoCloseable push() throws MQClientException {
    var consumer = new DefaultMQPushConsumer(group);
    chooseStart(consumer::setConsumeFromWhere, consumer::setConsumeTimestamp);
    if (kind.equals("relayed")) consumer.setNamesrvAddr(System.getenv("INTEROP_RELAY"));
    if (kind.equals("pop")) consumer.setClientRebalance(false);
    if (kind.equals("broadcasting")) consumer.setMessageModel(MessageModel.BROADCASTING);
    for (var each : filters.entrySet()) consumer.subscribe(each.getKey(), selector(each.getValue()));
    if (kind.equals("orderly")) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
        consume(messages.get(0), false);
        return ConsumeOrderlyStatus.SUCCESS;
      });
    } else if (kind.equals("batch")) {
      consumer.setConsumeMessageBatchMaxSize(BATCH_SIZE);
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        int done = 0;
        while (done < messages.size() && consume(messages.get(done), true)) done++;
        context.setAckIndex(done - 1); // That is -1 if the first message was refused.
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
          consume(messages.get(0), true)
              ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
    }
    consumer.start();
    return consumer::shutdown;
  }

  private AutoCloseable litePull() throws MQClientException {
    var consumer = new DefaultLitePullConsumer(group);
    chooseStart(consumer::setConsumeFromWhere, consumer::setConsumeTimestamp);
    for (var each : filters.entrySet()) consumer.subscribe(each.getKey(), selector(each.getValue()));
    consumer.start();
    var stopping = new AtomicBoolean();
    var polls = new Thread(() -> {
      while (!stopping.get()) {
        for (MessageExt message : consumer.poll()) consume(message, false);
      }
    });
    polls.start();
    return () -> {
      stopping.set(true);
      polls.join();
      consumer.shutdown();
    };
  }

  private AutoCloseable grpc() throws ClientException {
    Map<String, FilterExpression> expressions = new LinkedHashMap<>();
    filters.forEach((topic, filter) -> expressions.put(topic, filter.startsWith(SQL)
        ? new FilterExpression(filter.substring(SQL.length()), FilterExpressionType.SQL92)
        : new FilterExpression(filter)));
    return Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(Trial.defaults())
        .setConsumerGroup(group).setSubscriptionExpressions(expressions)
        .setMessageListener(view -> {
          String body = StandardCharsets.UTF_8.decode(view.getBody()).toString();
          boolean mayRefuse = view.getDeliveryAttempt() == 1 && view.getMessageGroup().isEmpty();
          return consume(body, mayRefuse) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
        }).build();
  }
}
