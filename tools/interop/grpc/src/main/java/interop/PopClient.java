package interop;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;

/** Judges a broker with Apache's remoting push consumer in POP mode. `--count` has no meaning. */
public final class PopClient {
  /** Levels of the client's own table for POP. */
  private static final int AFTER_10_SECONDS = 0;
  private static final int AFTER_10_MINUTES = 11;
  /** The least that the client takes. */
  private static final long SHORT_LEASE_MILLIS = 5_000;

  private PopClient() {}

  public static void main(String[] args) {
    Trials.runAndHalt(args, trials -> {
      trials.add("pop_two_members", "NORMAL", PopClient::twoMembers);
      trials.add("pop_tags", "NORMAL",
          t -> filtered(t, MessageSelector.byTag("Tag0 || Tag2"), 0, 2, 3, 5, 6, 8));
      trials.add("pop_sql", "NORMAL",
          t -> filtered(t, MessageSelector.bySql("number > 3 AND TAGS <> 'Tag1'"), 5, 6, 8));
      trials.add("pop_compressed", "NORMAL", PopClient::compressed);
      trials.add("pop_retry", "NORMAL", PopClient::retry);
      trials.add("pop_lease_ends", "NORMAL", PopClient::leaseEnds);
      trials.add("pop_lag", "NORMAL", PopClient::lag);
    });
  }

  private static DefaultMQPushConsumer member(Trial trial, String name) throws Exception {
    trial.cluster.setPopMode(trial.topic, trial.group);
    var consumer = trial.remotingConsumer(trial.cluster.settings.namesrv(), name);
    consumer.setClientRebalance(false);
    return consumer;
  }

  private static Inbox listen(Trial trial, DefaultMQPushConsumer member,
      Predicate<Delivery> succeeds) throws Exception {
    return Trial.listen(member, trial.inbox(), AFTER_10_SECONDS, succeeds);
  }

  private static void finish(Trial trial, List<Delivery> deliveries) throws Exception {
    for (Delivery delivery : deliveries) {
      Check.that(delivery.properties().containsKey("POP_CK"), "%s was pulled", delivery.keys());
    }
    trial.awaitNoLag();
  }

  private static void twoMembers(Trial trial) throws Exception {
    Inbox inbox = listen(trial, member(trial, "a"), delivery -> true);
    Trial.listen(member(trial, "b"), inbox, AFTER_10_SECONDS, delivery -> true);
    trial.sendOverRemoting(500);
    finish(trial, inbox.awaitAll(500));
  }

  private static void filtered(Trial trial, MessageSelector selector, int... numbers)
      throws Exception {
    var member = member(trial, "a");
    member.subscribe(trial.topic, selector);
    trial.sendOverRemoting(9);
    finish(trial, listen(trial, member, delivery -> true).awaitExactly(numbers));
  }

  private static void compressed(Trial trial) throws Exception {
    trial.bodyBytes = 1 << 20;
    trial.sendOverRemoting(3);
    finish(trial, listen(trial, member(trial, "a"), delivery -> true).awaitAll(3));
  }

  private static void retry(Trial trial) throws Exception {
    Inbox inbox = listen(trial, member(trial, "a"), delivery -> delivery.attempt() == 2);
    String id = trial.sendOverRemoting(1).get(0);
    List<Delivery> got = inbox.awaitInOrder("0/1", "0/2");
    got.get(1).expectNotBefore(got.get(0).at() + 10_000);
    Check.equal(id, got.get(1).id(), "id");
    finish(trial, got);
  }

  /** The listener never returns from the first delivery. */
  private static void leaseEnds(Trial trial) throws Exception {
    var member = member(trial, "a");
    member.setPopInvisibleTime(SHORT_LEASE_MILLIS);
    Inbox inbox = listen(trial, member,
        delivery -> delivery.attempt() > 1 || new CompletableFuture<Boolean>().join());
    long sent = System.currentTimeMillis();
    trial.sendOverRemoting(1);
    List<Delivery> got = inbox.awaitInOrder("0/1", "0/2");
    got.get(1).expectNotBefore(sent + SHORT_LEASE_MILLIS);
    finish(trial, got);
  }

  /** The first three of twenty messages wait for a retry. */
  private static void lag(Trial trial) throws Exception {
    Inbox inbox = Trial.listen(
        member(trial, "a"), trial.inbox(), AFTER_10_MINUTES, delivery -> delivery.number() >= 3);
    trial.sendOverRemoting(20);
    inbox.awaitAll(20);
    Check.eventually(trial.deadlineMillis, () -> trial.cluster.lag(trial.topic, trial.group) <= 3,
        () -> "the lag is " + trial.cluster.lag(trial.topic, trial.group));
    List<String> totals = trial.mqadmin("consumerProgress", "-g", trial.group).lines()
        .filter(line -> line.contains("Total")).toList();
    Check.equal(List.of("Consume Diff Total: 3", "Consume Inflight Total: 3"), totals, "totals");
  }
}
