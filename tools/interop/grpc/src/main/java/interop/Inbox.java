package interop;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** What the consumers of one group were given, in order. */
final class Inbox {
  private final Trial trial;
  private final List<Delivery> deliveries = new ArrayList<>();
  private int expected = 0;
  private Throwable error;

  Inbox(Trial trial) {
    this.trial = trial;
  }

  synchronized Delivery add(Delivery delivery) {
    deliveries.add(delivery);
    return delivery;
  }

  /** Makes the case fail with an error of a consumer's thread. */
  synchronized void fail(Throwable cause) {
    cause.printStackTrace();
    if (error == null) error = cause;
  }

  private synchronized List<Delivery> all() {
    Check.that(error == null, "the consumer has failed: %s", error);
    return List.copyOf(deliveries);
  }

  /** Waits until there are `count` deliveries in all, and returns them. */
  List<Delivery> await(int count) throws Exception {
    synchronized (this) {
      expected = count;
    }
    Check.eventually(trial.deadlineMillis, () -> all().size() >= count,
        () -> "got " + all().size() + " of " + count + " deliveries");
    return all().subList(0, count);
  }

  /** Waits for the messages with these numbers, in any order. They must be intact. */
  List<Delivery> awaitExactly(int... numbers) throws Exception {
    List<Delivery> got = await(numbers.length);
    Check.equal(Arrays.stream(numbers).sorted().boxed().toList(),
        got.stream().map(Delivery::number).sorted().toList(), "messages");
    got.forEach(trial::expectIntact);
    return got;
  }

  /** The same for ascending numbers, each of which may come more than once. */
  void awaitAtLeastOnce(List<Integer> numbers) throws Exception {
    Check.retry(trial.deadlineMillis, () -> {
      List<Delivery> got = all();
      Check.equal(
          numbers, got.stream().map(Delivery::number).distinct().sorted().toList(), "messages");
      return got;
    }).forEach(trial::expectIntact);
  }

  /** Waits for the messages 0 to `count` - 1. */
  List<Delivery> awaitAll(int count) throws Exception {
    return awaitExactly(IntStream.range(0, count).toArray());
  }

  /** Waits for deliveries in this order, each written as "number/attempt". */
  List<Delivery> awaitInOrder(String... wanted) throws Exception {
    List<Delivery> got = await(wanted.length);
    Check.equal(List.of(wanted), describe(got), "deliveries");
    got.forEach(trial::expectIntact);
    return got;
  }

  synchronized void expectNoMore() {
    List<String> more = describe(all().stream().skip(expected).toList());
    Check.that(more.isEmpty(), "%s also got %s", trial.name, more);
  }

  private static List<String> describe(List<Delivery> deliveries) {
    return deliveries.stream().map(one -> one.number() + "/" + one.attempt()).toList();
  }
}
