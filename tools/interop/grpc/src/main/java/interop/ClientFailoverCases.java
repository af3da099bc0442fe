package interop;

import interop.FailoverCases.Round;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.MessageQueue;

/** Producers and consumers that live through changes of leader. They may repeat a message. */
final class ClientFailoverCases {
  private static final String STALE_NAMESRV = System.getenv("INTEROP_STALE_NAMESRV");
  private static final String REMOTING_PORT = System.getenv("INTEROP_REMOTING");
  private static final int PER_ROUND = 8;
  private static final IntPredicate ALL = number -> true;

  private interface Sender {
    Object send(int number) throws Exception;
  }

  private ClientFailoverCases() {}

  static void addTo(FailoverCases cases) throws Exception {
    cases.add("priority", "PRIORITY", ClientFailoverCases::priority);
    cases.add("changed_lease", "NORMAL", ClientFailoverCases::changedLease);
    cases.add("slow_listener", "NORMAL", ClientFailoverCases::slowListener);
    cases.add("tags", "NORMAL", t -> grpcPush(t, new FilterExpression("Tag0"), n -> n % 3 == 0));
    cases.add("sql", "NORMAL", t -> grpcPush(t,
        new FilterExpression("TAGS <> 'Tag1'", FilterExpressionType.SQL92), n -> n % 3 != 1));
    cases.add("remoting_port", "NORMAL", t -> remotingPush(t, REMOTING_PORT, false));
    cases.add("forwarded_pull", "NORMAL", t -> remotingPush(t, STALE_NAMESRV, false));
    cases.add("forwarded_pop", "NORMAL", t -> remotingPush(t, STALE_NAMESRV, true));
    cases.add("forwarded_lite_pull", "NORMAL", ClientFailoverCases::litePull);
    cases.add("send_limit", "NORMAL", ClientFailoverCases::sendLimit);
    cases.add("pull_limit", "NORMAL", ClientFailoverCases::pullLimit);
    // A gRPC consumer is never refused. It must get all messages under its limit.
    cases.add("receive_limit", "NORMAL", t -> grpcPush(t, FilterExpression.SUB_ALL, ALL));
  }

  /** Each round takes a part of what the first leader has stored. */
  private static Round priority(Trial trial) throws Exception {
    int count = PER_ROUND * FailoverCases.ROUNDS;
    Producer producer = trial.producer();
    for (int number = 0; number < count; number++) {
      producer.send(trial.message(number).setPriority(number % Cluster.QUEUES).build());
    }
    SimpleConsumer consumer = Trial.defaultSimpleConsumer(trial.topic, trial.group);
    List<Integer> priorities = new ArrayList<>();
    return (round, leader) -> {
      for (int i = 0; i < PER_ROUND; i++) {
        priorities.add(receiveOne(trial, consumer).getPriority().orElseThrow());
      }
      Check.equal(Cluster.QUEUES - 1, priorities.get(0), "first priority");
      Check.equal(priorities.stream().sorted(Comparator.reverseOrder()).toList(), priorities,
          "priorities");
    };
  }

  /** Each leader shortens the lease that the one before has given. */
  private static Round changedLease(Trial trial) throws Exception {
    trial.cluster.createGroup(trial.group, false, FailoverCases.ROUNDS, Trial.BACKOFF_MILLIS);
    trial.sendOverRemoting(1);
    SimpleConsumer consumer = Trial.defaultSimpleConsumer(trial.topic, trial.group);
    List<MessageView> views = new ArrayList<>(List.of(receiveOne(trial, consumer)));
    return (round, leader) -> {
      retry(trial,
          () -> consumer.changeInvisibleDurationAsync(views.get(round), Duration.ofSeconds(1)).get());
      views.add(receiveOne(trial, consumer));
      Check.equal(round + 2, views.get(round + 1).getDeliveryAttempt(), "attempt");
    };
  }

  /** A listener gets a message from the first leader, and returns under the last one. */
  private static Round slowListener(Trial trial) throws Exception {
    var release = new CompletableFuture<Void>();
    Inbox inbox = pushConsumer(trial, FilterExpression.SUB_ALL, release::join);
    trial.sendOverRemoting(1);
    return (round, leader) -> {
      inbox.awaitAtLeastOnce(List.of(0));
      awaitLag(trial, leader, 1);
      if (round < FailoverCases.ROUNDS - 1) return;
      release.complete(null);
      awaitLag(trial, leader, 0);
    };
  }

  private static Round grpcPush(Trial trial, FilterExpression filter, IntPredicate matches)
      throws Exception {
    Producer producer = producer(trial);
    return flow(trial, number -> producer.send(trial.message(number).build()),
        pushConsumer(trial, filter, () -> {}), matches);
  }

  private static Round remotingPush(Trial trial, String namesrv, boolean pop) throws Exception {
    if (pop) trial.cluster.setPopMode(trial.topic, trial.group);
    Sender sender = remotingSender(trial, namesrv);
    var consumer = new DefaultMQPushConsumer(trial.group);
    consumer.setNamesrvAddr(namesrv);
    consumer.setClientRebalance(!pop);
    consumer.subscribe(trial.topic, "*");
    Inbox inbox = trial.inbox();
    Trial.listen(consumer, inbox, 0, delivery -> {
      if (delivery.properties().containsKey("POP_CK") != pop) {
        inbox.fail(new Check.Failed(delivery.keys() + (pop ? " was pulled" : " was popped")));
      }
      return true;
    });
    return flow(trial, sender, inbox, ALL);
  }

  private static Round litePull(Trial trial) throws Exception {
    Sender sender = remotingSender(trial, STALE_NAMESRV);
    var consumer = new DefaultLitePullConsumer(trial.group);
    consumer.setNamesrvAddr(STALE_NAMESRV);
    consumer.subscribe(trial.topic, "*");
    consumer.start();
    Inbox inbox = trial.inbox();
    new Thread(() -> {
      while (true) consumer.poll().forEach(message -> inbox.add(Delivery.of(message)));
    }, trial.name).start();
    return flow(trial, sender, inbox, ALL);
  }

  /** Each leader takes some sends and refuses others, forwarded ones too. */
  private static Round sendLimit(Trial trial) throws Exception {
    Producer grpc = producer(trial);
    DefaultMQProducer remoting = remotingProducer(trial, STALE_NAMESRV);
    return (round, leader) -> {
      expectLimit(trial, "sendRateLimits", () -> remoting.send(trial.remotingMessage(round)));
      expectLimit(trial, "TooManyRequests", () -> grpc.send(trial.message(round).build()));
    };
  }

  /** A pull by hand is refused. A push consumer gets all messages. */
  private static Round pullLimit(Trial trial) throws Exception {
    Round flow = remotingPush(trial, STALE_NAMESRV, false);
    var consumer = new DefaultMQPullConsumer(trial.group + "_by_hand");
    consumer.setNamesrvAddr(STALE_NAMESRV);
    consumer.start();
    MessageQueue queue = consumer.fetchSubscribeMessageQueues(trial.topic).iterator().next();
    return (round, leader) -> {
      flow.run(round, leader);
      expectLimit(trial, "pullRateLimits", () -> consumer.pull(queue, "*", 0, 1));
    };
  }

  private static void expectLimit(Trial trial, String word, Callable<?> call) throws Exception {
    retry(trial, call);
    retry(trial, () -> {
      SendCases.expectWords(SendCases.refusal(call), word);
      return null;
    });
  }

  /** Sends new messages. The matching ones must arrive, and the leader must learn of that. */
  private static Round flow(Trial trial, Sender sender, Inbox inbox, IntPredicate matches) {
    return (round, leader) -> {
      int end = (round + 1) * PER_ROUND;
      for (int number : IntStream.range(end - PER_ROUND, end).toArray()) {
        retry(trial, () -> sender.send(number));
      }
      inbox.awaitAtLeastOnce(IntStream.range(0, end).filter(matches).boxed().toList());
      awaitLag(trial, leader, 0);
    };
  }

  private static void awaitLag(Trial trial, String leader, long wanted) throws Exception {
    Callable<Long> lag = () -> trial.cluster.lagAt(leader, trial.topic, trial.group);
    Check.eventually(
        trial.deadlineMillis, () -> lag.call() == wanted, () -> "the lag is " + lag.call());
  }

  private static Producer producer(Trial trial) throws Exception {
    return retry(trial, trial.producerBuilder().setClientConfiguration(Trial.defaults())::build);
  }

  /** Returns once `namesrv` has the topic's route. */
  private static DefaultMQProducer remotingProducer(Trial trial, String namesrv) throws Exception {
    var producer = new DefaultMQProducer(trial.group);
    producer.setNamesrvAddr(namesrv);
    producer.start();
    retry(trial, () -> producer.fetchPublishMessageQueues(trial.topic));
    return producer;
  }

  private static Sender remotingSender(Trial trial, String namesrv) throws Exception {
    DefaultMQProducer producer = remotingProducer(trial, namesrv);
    return number -> producer.send(trial.remotingMessage(number));
  }

  private static Inbox pushConsumer(Trial trial, FilterExpression filter, Runnable work)
      throws ClientException {
    Inbox inbox = trial.inbox();
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(Trial.defaults())
        .setConsumerGroup(trial.group).setSubscriptionExpressions(Map.of(trial.topic, filter))
        .setMessageListener(view -> {
          inbox.add(Delivery.of(view));
          work.run();
          return ConsumeResult.SUCCESS;
        }).build();
    return inbox;
  }

  private static MessageView receiveOne(Trial trial, SimpleConsumer consumer) throws Exception {
    return retry(trial, () -> consumer.receive(1, Trial.LONG_LEASE).get(0));
  }

  /** Repeats a call that throws, as an application does during a failover. */
  private static <T> T retry(Trial trial, Callable<T> call) throws Exception {
    return Check.retry(trial.deadlineMillis, () -> {
      try {
        return call.call();
      } catch (Exception e) {
        throw new Check.Failed(e.toString());
      }
    });
  }
}
