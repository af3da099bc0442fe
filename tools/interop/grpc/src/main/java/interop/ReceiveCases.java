package interop;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.producer.Producer;

/** Simple and push consumers over gRPC: filters, leases, retries and dead letters. */
final class ReceiveCases {
  private static final FilterExpression ALL = FilterExpression.SUB_ALL;
  private static final FilterExpression TAGS = new FilterExpression("Tag0 || Tag2");
  private static final FilterExpression SQL =
      new FilterExpression("number > 3 AND TAGS <> 'Tag1'", FilterExpressionType.SQL92);
  /** Longer than the 60 s that the lease of a push consumer lasts without a renewal. */
  private static final long SLOW_LISTENER_MILLIS = 70_000;

  private ReceiveCases() {}

  static void addTo(Trials trials) {
    trials.add("push_renewal", "NORMAL", ReceiveCases::renewal);
    trials.add("push_two_members", "NORMAL", ReceiveCases::twoMembers);
    trials.add("push_tags", "NORMAL",
        t -> filtered(t, t.push(t.inbox(), TAGS, delivery -> true), 0, 2, 3, 5, 6, 8));
    trials.add("push_sql", "NORMAL",
        t -> filtered(t, t.push(t.inbox(), SQL, delivery -> true), 5, 6, 8));
    trials.add("push_retry", "NORMAL", ReceiveCases::retry);
    trials.add("push_dead_letter", "NORMAL", ReceiveCases::deadLetter);
    trials.add("push_fifo_dead_letter", "FIFO", ReceiveCases::fifoDeadLetter);
    trials.add("simple_tags", "NORMAL",
        t -> filtered(t, t.receive(TAGS, 16, Trial.LONG_LEASE, Trial.ACK), 0, 2, 3, 5, 6, 8));
    trials.add("simple_sql", "NORMAL",
        t -> filtered(t, t.receive(SQL, 16, Trial.LONG_LEASE, Trial.ACK), 5, 6, 8));
    trials.add("simple_empty_poll", "NORMAL", ReceiveCases::emptyPoll);
    trials.add("simple_redelivery", "NORMAL", ReceiveCases::redelivery);
    trials.add("simple_fifo_redelivery", "FIFO", ReceiveCases::fifoRedelivery);
    trials.add("simple_shorter_lease", "NORMAL",
        t -> changedLease(t, Trial.LONG_LEASE, Duration.ofSeconds(2)));
    trials.add("simple_longer_lease", "NORMAL",
        t -> changedLease(t, Trial.SHORT_LEASE, Duration.ofSeconds(20)));
    trials.add("simple_ack_after_a_change", "NORMAL", ReceiveCases::ackAfterChange);
    trials.add("simple_dead_letter", "NORMAL", ReceiveCases::simpleDeadLetter);
  }

  private static void filtered(Trial trial, Inbox inbox, int... numbers) throws Exception {
    trial.send(9);
    inbox.awaitExactly(numbers);
    trial.awaitNoLag();
  }

  private static void twoMembers(Trial trial) throws Exception {
    Inbox inbox = trial.push(delivery -> true);
    trial.push(inbox, ALL, delivery -> true);
    trial.send(200);
    inbox.awaitAll(200);
    trial.awaitNoLag();
  }

  /** The consumer's other threads would get the message if its lease ended. */
  private static void renewal(Trial trial) throws Exception {
    var done = new CompletableFuture<Boolean>();
    Inbox inbox = trial.push(
        delivery -> done.completeOnTimeout(true, SLOW_LISTENER_MILLIS, TimeUnit.MILLISECONDS).join());
    trial.send(1);
    inbox.awaitInOrder("0/1");
    done.join();
    trial.awaitNoLag();
  }

  private static void retry(Trial trial) throws Exception {
    Inbox inbox = trial.push(delivery -> delivery.attempt() == 3);
    String id = trial.send(1).get(0);
    List<Delivery> got = inbox.awaitInOrder("0/1", "0/2", "0/3");
    for (int i = 1; i < got.size(); i++) {
      got.get(i).expectNotBefore(got.get(i - 1).at() + Trial.BACKOFF_MILLIS);
      Check.equal(id, got.get(i).id(), "id");
    }
    trial.awaitNoLag();
  }

  private static void deadLetter(Trial trial) throws Exception {
    Inbox inbox = trial.push(delivery -> false);
    trial.send(1);
    inbox.awaitInOrder("0/1", "0/2", "0/3");
    trial.awaitDeadLetter(0);
    trial.awaitNoLag();
  }

  private static void sendInOneGroup(Trial trial, int count) throws Exception {
    Producer producer = trial.producer();
    for (int number = 0; number < count; number++) {
      producer.send(trial.message(number).setMessageGroup("group").build());
    }
  }

  private static void fifoDeadLetter(Trial trial) throws Exception {
    Inbox inbox = trial.push(delivery -> delivery.number() != 1);
    sendInOneGroup(trial, 3);
    inbox.awaitInOrder("0/1", "1/1", "1/2", "1/3", "2/1");
    trial.awaitDeadLetter(1);
    trial.awaitNoLag();
  }

  private static void emptyPoll(Trial trial) throws Exception {
    SimpleConsumer consumer = trial.simpleConsumer(ALL);
    long began = System.nanoTime();
    Check.equal(List.of(), consumer.receive(16, Trial.LONG_LEASE), "messages");
    long held = (System.nanoTime() - began) / 1_000_000;
    Check.that(held > Trial.POLL.toMillis() - 1_000, "the poll was held for %d ms", held);
  }

  /** Message 0 is acknowledged. Its lease would end before that of message 1, which is not. */
  private static void redelivery(Trial trial) throws Exception {
    Inbox inbox = trial.receive(ALL, 16, Trial.SHORT_LEASE, (consumer, delivery) -> {
      if (delivery.number() == 0 || delivery.attempt() == 2) consumer.ack(delivery.view());
    });
    trial.send(1);
    inbox.awaitInOrder("0/1");
    Producer producer = trial.producer();
    long sent = System.currentTimeMillis();
    String id = producer.send(trial.message(1).build()).getMessageId().toString();
    Delivery again = inbox.awaitInOrder("0/1", "1/1", "1/2").get(2);
    again.expectNotBefore(sent + Trial.SHORT_LEASE.toMillis());
    Check.equal(id, again.id(), "id");
    trial.awaitNoLag();
  }

  private static void fifoRedelivery(Trial trial) throws Exception {
    sendInOneGroup(trial, 2);
    trial.receive(ALL, 1, Trial.SHORT_LEASE, (consumer, delivery) -> {
      if (delivery.number() == 1 || delivery.attempt() == 2) consumer.ack(delivery.view());
    }).awaitInOrder("0/1", "0/2", "1/1");
    trial.awaitNoLag();
  }

  private static void changedLease(Trial trial, Duration first, Duration changed) throws Exception {
    AtomicLong due = new AtomicLong();
    Inbox inbox = trial.receive(ALL, 16, first, (consumer, delivery) -> {
      if (delivery.attempt() == 1) {
        due.set(System.currentTimeMillis() + changed.toMillis());
        consumer.changeInvisibleDuration(delivery.view(), changed);
      } else {
        consumer.ack(delivery.view());
      }
    });
    trial.send(1);
    inbox.awaitInOrder("0/1", "0/2").get(1).expectNotBefore(due.get());
    trial.awaitNoLag();
  }

  private static void ackAfterChange(Trial trial) throws Exception {
    Inbox inbox = trial.receive(ALL, 16, Trial.LONG_LEASE, (consumer, delivery) -> {
      consumer.changeInvisibleDuration(delivery.view(), Trial.SHORT_LEASE);
      consumer.ack(delivery.view());
    });
    trial.send(1);
    inbox.awaitInOrder("0/1");
    trial.awaitNoLag();
  }

  private static void simpleDeadLetter(Trial trial) throws Exception {
    Inbox inbox = trial.receive(ALL, 16, Trial.LONG_LEASE, (consumer, delivery) ->
        consumer.changeInvisibleDuration(delivery.view(), Duration.ofSeconds(1)));
    trial.send(1);
    inbox.awaitInOrder("0/1", "0/2", "0/3");
    trial.awaitDeadLetter(0);
    trial.awaitNoLag();
  }
}
