package interop;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** Each type of message that a gRPC producer sends, and what a proxy refuses. */
final class SendCases {
  private SendCases() {}

  static void addTo(Trials trials) {
    trials.add("normal", "NORMAL", SendCases::normal);
    trials.add("asynchronous", "NORMAL", SendCases::asynchronous);
    trials.add("largest_body", "NORMAL", SendCases::largestBody);
    trials.add("fifo", "FIFO", SendCases::fifo);
    trials.add("delayed", "DELAY", SendCases::delayed);
    trials.add("recall", "DELAY", SendCases::recall);
    trials.add("priority", "PRIORITY", SendCases::priority);
    trials.add("commit_and_rollback", "TRANSACTION", SendCases::commitAndRollback);
    trials.add("transaction_checks", "TRANSACTION", SendCases::transactionChecks);
    trials.add("missing_topic_is_refused", "NORMAL", t -> expectWords(missingTopic(t), "40402"));
    trials.add("missing_topic_names_the_command", "NORMAL",
        t -> expectWords(missingTopic(t), "mqadmin updateTopic", t.topic + "_missing"));
    trials.add("wrong_type_is_refused", "NORMAL", SendCases::wrongTypeIsRefused);
    trials.add("wrong_type_names_the_command", "NORMAL",
        t -> expectWords(wrongType(t), "mqadmin updateTopic", t.topic, "message.type=FIFO"));
    // The default timeout of 3 s is too short for a JVM that starts all other cases.
    trials.addLast("first_program", "NORMAL", SendCases::firstProgram);
  }

  /** Nothing is configured but the endpoint, and the group is new to the broker. */
  private static void firstProgram(Trial trial) throws Exception {
    try (Producer producer = Trial.CLIENTS.newProducerBuilder()
            .setClientConfiguration(Trial.defaults()).setTopics(trial.topic).build();
        var consumer = Trial.CLIENTS.newSimpleConsumerBuilder()
            .setClientConfiguration(Trial.defaults()).setConsumerGroup(trial.group + "_new")
            .setAwaitDuration(Trial.POLL)
            .setSubscriptionExpressions(Map.of(trial.topic, FilterExpression.SUB_ALL)).build()) {
      SendReceipt receipt = producer.send(trial.message(0).build());
      MessageView view = Check.retry(trial.deadlineMillis, () -> {
        List<MessageView> views = consumer.receive(1, Trial.LONG_LEASE);
        Check.equal(1, views.size(), "messages");
        return views.get(0);
      });
      Check.equal(receipt.getMessageId(), view.getMessageId(), "id");
      trial.expectIntact(Delivery.of(view));
      consumer.ack(view);
    }
  }

  private static void normal(Trial trial) throws Exception {
    long began = System.currentTimeMillis();
    Inbox inbox = trial.receive();
    List<String> ids = trial.send(40);
    for (Delivery delivery : inbox.awaitAll(40)) {
      Check.equal(ids.get(delivery.number()), delivery.id(), "id");
      Check.equal(1, delivery.attempt(), "attempt");
      Check.equal(List.of("color", "number"),
          delivery.properties().keySet().stream().sorted().toList(), "properties");
      MessageView view = delivery.view();
      long born = view.getBornTimestamp();
      Check.that(began <= born && born <= delivery.at(), "born at %d, sent after %d", born, began);
      Check.that(!view.getBornHost().isEmpty(), "no born host");
      Check.equal(Optional.empty(), view.getMessageGroup(), "message group");
      Check.equal(Optional.empty(), view.getDeliveryTimestamp(), "time of delivery");
    }
    trial.awaitNoLag();
  }

  private static void asynchronous(Trial trial) throws Exception {
    Producer producer = trial.producer();
    List<CompletableFuture<SendReceipt>> sends = IntStream.range(0, 200)
        .mapToObj(number -> producer.sendAsync(trial.message(number).build())).toList();
    for (var send : sends) send.get();
    trial.receive().awaitAll(200);
    trial.awaitNoLag();
  }

  private static void largestBody(Trial trial) throws Exception {
    trial.bodyBytes = 4 << 20;
    trial.send(2);
    trial.receive().awaitAll(2);
    trial.awaitNoLag();
  }

  /** Two members consume five message groups. */
  private static void fifo(Trial trial) throws Exception {
    Inbox inbox = trial.push(delivery -> true);
    trial.push(inbox, FilterExpression.SUB_ALL, delivery -> true);
    Producer producer = trial.producer();
    for (int number = 0; number < 100; number++) {
      producer.send(trial.message(number).setMessageGroup("group" + number % 5).build());
    }
    int[] next = {0, 1, 2, 3, 4};
    for (Delivery delivery : inbox.awaitAll(100)) {
      int group = delivery.number() % 5;
      Check.equal(Optional.of("group" + group), delivery.view().getMessageGroup(), "message group");
      Check.equal(next[group], delivery.number(), "next of group" + group);
      next[group] += 5;
    }
    trial.awaitNoLag();
  }

  private static void delayed(Trial trial) throws Exception {
    Inbox inbox = trial.receive();
    Producer producer = trial.producer();
    long due = System.currentTimeMillis() + 8_000;
    producer.send(trial.message(0).setDeliveryTimestamp(due).build());
    Delivery delivery = inbox.awaitAll(1).get(0);
    delivery.expectNotBefore(due);
    Check.equal(Optional.of(due), delivery.view().getDeliveryTimestamp(), "time of delivery");
  }

  /** The recalled message would be due before the other one. */
  private static void recall(Trial trial) throws Exception {
    Inbox inbox = trial.receive();
    Producer producer = trial.producer();
    long due = System.currentTimeMillis() + 25_000;
    SendReceipt receipt = producer.send(trial.message(0).setDeliveryTimestamp(due).build());
    Check.equal(receipt.getMessageId(),
        producer.recallMessage(trial.topic, receipt.getRecallHandle()).getMessageId(), "id");
    producer.send(trial.message(1).setDeliveryTimestamp(due + 2_000).build());
    inbox.awaitExactly(1);
    trial.cluster.awaitStored(trial.topic, 1);
  }

  private static void priority(Trial trial) throws Exception {
    Producer producer = trial.producer();
    for (int number = 0; number < 8; number++) {
      producer.send(trial.message(number).setPriority(number % Cluster.QUEUES).build());
    }
    trial.cluster.awaitStored(trial.topic, 8);
    List<Integer> priorities = new ArrayList<>();
    for (Delivery delivery
        : trial.receive(FilterExpression.SUB_ALL, 1, Trial.LONG_LEASE, Trial.ACK).awaitAll(8)) {
      priorities.add(delivery.view().getPriority().orElse(-1));
    }
    Check.equal(List.of(3, 3, 2, 2, 1, 1, 0, 0), priorities, "priorities");
  }

  private static Transaction prepare(Trial trial, Producer producer, int number) throws Exception {
    Transaction transaction = producer.beginTransaction();
    producer.send(trial.message(number).build(), transaction);
    return transaction;
  }

  private static void commitAndRollback(Trial trial) throws Exception {
    Inbox inbox = trial.receive();
    Producer producer =
        trial.producerBuilder().setTransactionChecker(view -> TransactionResolution.UNKNOWN).build();
    Transaction open = prepare(trial, producer, 0);
    prepare(trial, producer, 1).rollback();
    prepare(trial, producer, 2).commit();
    inbox.awaitExactly(2);
    trial.cluster.awaitStored(trial.topic, 1);
    open.commit();
    inbox.awaitExactly(2, 0);
  }

  /** The checks roll back message 0, and commit message 1 when they are asked a second time. */
  private static void transactionChecks(Trial trial) throws Exception {
    Inbox inbox = trial.receive();
    List<Delivery> checks = new CopyOnWriteArrayList<>();
    Producer producer = trial.producerBuilder().setTransactionChecker(view -> {
      Delivery check = Delivery.of(view);
      checks.add(check);
      if (check.number() == 0) return TransactionResolution.ROLLBACK;
      return checks.stream().filter(one -> one.number() == 1).count() >= 2
          ? TransactionResolution.COMMIT : TransactionResolution.UNKNOWN;
    }).build();
    prepare(trial, producer, 0);
    prepare(trial, producer, 1);
    Delivery delivery = inbox.awaitExactly(1).get(0);
    checks.forEach(trial::expectIntact);
    Delivery first = checks.stream().min(Comparator.comparing(Delivery::number)).orElseThrow();
    Check.equal(0, first.number(), "lowest checked message");
    delivery.expectNotBefore(
        checks.stream().filter(one -> one.number() == 1).skip(1).findFirst().orElseThrow().at());
  }

  private static String missingTopic(Trial trial) {
    return refusal(() -> trial.producerBuilder().setTopics(trial.topic + "_missing").build());
  }

  private static String wrongType(Trial trial) throws Exception {
    Producer producer = trial.producer();
    return refusal(() -> producer.send(trial.message(1).setMessageGroup("group").build()));
  }

  private static void wrongTypeIsRefused(Trial trial) throws Exception {
    expectWords(wrongType(trial), "FIFO", "NORMAL");
    trial.send(1);
    trial.receive().awaitExactly(0);
    trial.cluster.awaitStored(trial.topic, 1);
  }

  /** The texts of the exception that `call` throws, and of its causes. */
  static String refusal(Callable<?> call) {
    try {
      call.call();
    } catch (Exception e) {
      StringBuilder text = new StringBuilder();
      for (Throwable cause = e; cause != null; cause = cause.getCause()) text.append(cause + "; ");
      return text.toString();
    }
    throw new Check.Failed("it was not refused");
  }

  static void expectWords(String text, String... words) {
    for (String word : words) Check.that(text.contains(word), "no '%s' in: %s", word, text);
  }
}
