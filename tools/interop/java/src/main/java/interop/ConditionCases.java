package interop;

import java.util.stream.IntStream;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/** Subscriptions by condition (SQL92). */
final class ConditionCases {
  private static final int OFFERS = 6;

  private ConditionCases() {}

  static void addTo(Trials trials) {
    trials.add("condition_on_numbers", t -> selects(t, "price BETWEEN 1 AND 2 OR price > 4.5", 1, 2, 5));
    trials.add("condition_on_a_decimal", t -> comparesAsNumbers(t, "99.5"));
    trials.add("condition_beyond_32_bits", t -> comparesAsNumbers(t, "4100000000"));
    trials.add("condition_on_texts", t -> selects(t, "region IN ('eu') AND TAGS = 'TagA'", 0, 3));
    trials.add("condition_on_what_is_missing", t -> selects(t, "region IS NULL", 2, 5));
    trials.add("condition_that_is_null", t -> selects(t, "NOT (region = 'eu')", 1, 4));
    trials.add("condition_that_is_none", ConditionCases::thatIsNone);
    trials.add("condition_and_batch", ConditionCases::andBatch);
    trials.add("condition_and_delay", ConditionCases::andDelay);
    trials.add("condition_and_retry", ConditionCases::andRetry);
    trials.add("condition_in_order", ConditionCases::inOrder);
    trials.add("condition_of_a_lite_pull", ConditionCases::ofALitePull);
  }

  /** Its price is its number; its region is eu, us or none, in turn. */
  static Message offer(Trial trial, int number) {
    Message message = trial.message(number);
    message.putUserProperty("price", String.valueOf(number));
    if (number % 3 < 2) message.putUserProperty("region", number % 3 == 0 ? "eu" : "us");
    return message;
  }

  private static void sendOffers(Trial trial) throws Exception {
    for (int i = 0; i < OFFERS; ++i) trial.send(offer(trial, i));
  }

  private static DefaultMQPushConsumer where(Trial trial, String condition) throws Exception {
    DefaultMQPushConsumer consumer = trial.consumer();
    consumer.subscribe(trial.topic, MessageSelector.bySql(condition));
    return consumer;
  }

  private static String selects(Trial trial, String condition, int... numbers) throws Exception {
    Inbox inbox = trial.listen(where(trial, condition), Trial.failing(0));
    sendOffers(trial);
    inbox.awaitExactly(trial, numbers);
    return condition;
  }

  private static String comparesAsNumbers(Trial trial, String price) throws Exception {
    Inbox inbox = trial.listen(where(trial, "price > 10"), Trial.failing(0));
    String[] prices = {"9.5", price, "11"};
    for (int i = 0; i < prices.length; ++i) {
      Message message = trial.message(i);
      message.putUserProperty("price", prices[i]);
      trial.send(message);
    }
    inbox.awaitExactly(trial, 1, 2);
    return price + " > 10";
  }

  private static String thatIsNone(Trial trial) throws Exception {
    DefaultMQPushConsumer consumer = where(trial, "price >");
    trial.cluster.configure(consumer, trial.name); // A start checks all conditions of its client.
    try {
      trial.listen(consumer, Trial.failing(0));
    } catch (MQClientException refused) {
      consumer.shutdown();
      Check.equal(23, refused.getResponseCode(), "code");
      return "";
    }
    throw new Check.Failed("the consumer has started");
  }

  private static String andBatch(Trial trial) throws Exception {
    Inbox inbox = trial.listen(where(trial, "region = 'us'"), Trial.failing(0));
    trial.cluster.producer.send(IntStream.range(0, OFFERS).mapToObj(i -> offer(trial, i)).toList());
    inbox.awaitExactly(trial, 1, 4);
    return "";
  }

  private static String andDelay(Trial trial) throws Exception {
    Inbox inbox = trial.listen(where(trial, "price >= 4"), Trial.failing(0));
    for (int i = 0; i < OFFERS; ++i) {
      Message message = offer(trial, i);
      message.setDelayTimeLevel(1);
      trial.send(message);
    }
    inbox.awaitExactly(trial, 4, 5);
    return "";
  }

  private static String andRetry(Trial trial) throws Exception {
    Inbox inbox = trial.listen(where(trial, "price = 3"), Trial.failing(1));
    sendOffers(trial);
    inbox.awaitExactly(trial, 3, 3);
    return "";
  }

  private static String inOrder(Trial trial) throws Exception {
    Inbox inbox = trial.listenInOrder(where(trial, "price < 2"), (d, c) -> ConsumeOrderlyStatus.SUCCESS);
    sendOffers(trial);
    inbox.awaitExactly(trial, 0, 1);
    return "";
  }

  private static String ofALitePull(Trial trial) throws Exception {
    sendOffers(trial);
    var consumer = new DefaultLitePullConsumer(trial.group);
    trial.cluster.configure(consumer, trial.name);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(trial.topic, MessageSelector.bySql("price > 3"));
    consumer.start();
    Inbox inbox = trial.inbox(trial.group);
    Check.retry(trial.within(0), () -> {
      consumer.poll(100).forEach(message -> inbox.add(null, message));
      Check.that(inbox.all().size() >= 2, "fewer than 2 messages");
      return null;
    });
    inbox.awaitExactly(trial, 4, 5);
    return "";
  }
}
