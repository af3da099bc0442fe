package interop;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/**
 * Messages that a listener fails to consume: they come back to its group after a delay, and end as
 * dead letters.
 */
final class RetryCases {
  private static final int CONSUMER_SEND_MSG_BACK = 36;

  private RetryCases() {}

  static void addTo(Trials trials) {
    trials.addLong("retry_comes_after_levels_3_4_5", RetryCases::comesAfterRisingLevels);
    trials.add("retry_keeps_the_message", RetryCases::keepsTheMessage);
    trials.add("retry_of_a_compressed_message", RetryCases::ofACompressedMessage);
    trials.add("retry_at_the_level_of_the_listener", t -> atLevelOfListener(t, 4, 4));
    trials.addLong("retry_at_a_level_above_the_last", t -> atLevelOfListener(t, 99, 18));
    trials.add("retry_of_a_part_of_a_batch", RetryCases::ofAPartOfABatch);
    trials.add("retry_for_its_group_alone", RetryCases::forItsGroupAlone);
    trials.add("retry_with_a_subscription_by_tag", RetryCases::withASubscriptionByTag);
    trials.add("retry_finds_the_next_member", RetryCases::findsTheNextMember);
    trials.add("retry_when_a_pull_consumer_sends_back", RetryCases::whenAPullConsumerSendsBack);
    trials.add("retry_when_the_client_sends_anew", RetryCases::whenTheClientSendsAnew);
    trials.add("retry_not_when_broadcasting", RetryCases::notWhenBroadcasting);
    trials.add("retry_not_for_retryQueueNums_0", RetryCases::notWithoutRetryQueues);
    trials.add("retry_by_the_policy_of_the_group", RetryCases::byPolicy);
    trials.addLong("dead_letter_after_16_retries", RetryCases::deadAfterSixteenRetries);
    trials.add("dead_letter_after_own_maximum", RetryCases::deadAfterOwnMaximum);
    trials.add("dead_letter_at_once_for_level_minus_1", RetryCases::deadAtOnce);
    trials.add("dead_letter_reaches_a_consumer", RetryCases::deadLetterReachesAConsumer);
    trials.add("dead_letter_after_the_groups_maximum", RetryCases::deadAfterTheGroupsMaximum);
    trials.add("send_back_of_an_unknown_place", RetryCases::ofAnUnknownPlace);
  }

  // --- retries ---

  private static String comesAfterRisingLevels(Trial trial) throws Exception {
    Inbox inbox = trial.listen(Trial.failing(3));
    trial.send(trial.message(1));
    long wait = trial.waits.level(3) + trial.waits.level(4) + trial.waits.level(5);
    List<Delivery> got = inbox.await(4, trial.within(wait));
    for (int retry = 1; retry <= 3; ++retry) {
      Check.equal(retry, got.get(retry).times(), "reconsume times");
      Check.equal(String.valueOf(2 + retry), got.get(retry).property("DELAY"), "DELAY");
      Waits.expectDue(got.get(retry), got.get(retry - 1).at(), trial.waits.level(2 + retry));
    }
    return "after levels 3, 4 and 5";
  }

  private static String keepsTheMessage(Trial trial) throws Exception {
    Inbox inbox = trial.listen((delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      return Trial.failing(2).take(delivery, context);
    });
    SendResult sent = trial.send(trial.message(1));
    List<Delivery> got = inbox.await(3, trial.within(2 * trial.waits.level(1)));
    Delivery first = got.get(0);
    for (Delivery retry : got) {
      trial.expectIntact(retry, 1);
      trial.expectFlag(retry, 1);
      Check.equal(sent.getMsgId(), retry.message().getMsgId(), "message id");
      Check.equal(
          first.message().getBornTimestamp(), retry.message().getBornTimestamp(), "born timestamp");
      Check.equal(first.message().getBornHost(), retry.message().getBornHost(), "born host");
      trial.sawProperties("properties of delivery " + retry.times(), retry);
    }
    for (Delivery retry : got.subList(1, 3)) {
      Check.equal("%RETRY%" + trial.group, retry.queue().getTopic(), "topic of the queue");
      Check.equal(trial.topic, retry.property("RETRY_TOPIC"), "RETRY_TOPIC");
      Check.equal(
          sent.getOffsetMsgId(), retry.property("ORIGIN_MESSAGE_ID"), "ORIGIN_MESSAGE_ID");
    }
    return "twice";
  }

  private static String ofACompressedMessage(Trial trial) throws Exception {
    Inbox inbox = trial.listen((delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      return Trial.failing(1).take(delivery, context);
    });
    byte[] body = new byte[100_000];
    for (int i = 0; i < body.length; ++i) body[i] = (byte) (i / 100);
    trial.send(new Message(trial.topic, "TagA", "large", body));
    for (Delivery delivery : inbox.await(2, trial.within(trial.waits.level(1)))) {
      Check.that(
          java.util.Arrays.equals(body, delivery.message().getBody()), "the body is another one");
      trial.saw("system flag", delivery.message().getSysFlag());
    }
    return body.length + " bytes";
  }

  private static String atLevelOfListener(Trial trial, int asked, int level) throws Exception {
    Inbox inbox = trial.listen((delivery, context) -> {
      context.setDelayLevelWhenNextConsume(asked);
      return Trial.failing(1).take(delivery, context);
    });
    trial.send(trial.message(1));
    List<Delivery> got = inbox.await(2, trial.within(trial.waits.level(level)));
    Waits.expectDue(got.get(1), got.get(0).at(), trial.waits.level(level));
    return "after level " + level;
  }

  /** The listener takes the first two of four messages. */
  private static String ofAPartOfABatch(Trial trial) throws Exception {
    List<Message> batch = new ArrayList<>();
    for (int i = 0; i < 4; ++i) batch.add(trial.message(i));
    trial.cluster.producer.send(batch);
    DefaultMQPushConsumer consumer = trial.consumer();
    consumer.setConsumeMessageBatchMaxSize(4);
    Inbox inbox = trial.listen(consumer, (delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      if (delivery.times() == 0) context.setAckIndex(1);
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    List<Delivery> got = inbox.await(6, trial.within(trial.waits.level(1)));
    List<String> again =
        got.stream().filter(d -> d.times() == 1).map(d -> d.message().getKeys()).sorted().toList();
    Check.equal(
        List.of(Sent.key(trial.name, 2), Sent.key(trial.name, 3)), again, "messages that came back");
    return "2 of 4";
  }

  private static String forItsGroupAlone(Trial trial) throws Exception {
    Inbox other = trial.listen(trial.consumer(trial.group + "_other", trial.topic), Trial.failing(0));
    Inbox failing = trial.listen(Trial.failing(1));
    trial.send(trial.message(1));
    failing.await(2, trial.within(trial.waits.level(3)));
    other.await(1, trial.within(0));
    return "";
  }

  private static String withASubscriptionByTag(Trial trial) throws Exception {
    DefaultMQPushConsumer consumer = trial.consumer();
    consumer.subscribe(trial.topic, "TagA || TagC");
    Inbox inbox = trial.listen(consumer, (delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      return Trial.failing(1).take(delivery, context);
    });
    Message unwanted = trial.message(1);
    unwanted.setTags("TagB");
    trial.send(unwanted);
    trial.send(trial.message(2));
    for (Delivery delivery : inbox.await(2, trial.within(trial.waits.level(1)))) {
      trial.expectIntact(delivery, 2);
    }
    return "";
  }

  /** The member that failed leaves; the retry waits for its time, and then for a member. */
  private static String findsTheNextMember(Trial trial) throws Exception {
    DefaultMQPushConsumer leaving = trial.consumer();
    Inbox first = trial.listen(leaving, Trial.failing(1));
    trial.send(trial.message(1));
    Delivery failed = first.await(1, trial.within(0)).get(0);
    // The message has been sent back once the member's offset is beyond it.
    var offsets = leaving.getDefaultMQPushConsumerImpl().getOffsetStore();
    Check.eventually(
        trial.within(0),
        () -> offsets.cloneOffsetTable(trial.topic).getOrDefault(failed.queue(), 0L) == 1,
        () -> "the message is not sent back");
    leaving.shutdown();
    Inbox second = trial.listen(Trial.failing(1));
    Delivery retry = second.await(1, trial.within(trial.waits.level(3))).get(0);
    trial.expectIntact(retry, 1);
    Check.equal(1, retry.times(), "reconsume times");
    Waits.expectDue(retry, failed.at(), trial.waits.level(3));
    return "";
  }

  private static String whenAPullConsumerSendsBack(Trial trial) throws Exception {
    return whenAPullConsumerSendsBack(trial, true, 4);
  }

  /** Where it can't, Apache's client sends the message anew to the topic of its group's retries. */
  private static String whenTheClientSendsAnew(Trial trial) throws Exception {
    return whenAPullConsumerSendsBack(trial, false, 3);
  }

  /** The consumer asks for level 4. */
  @SuppressWarnings("deprecation")
  private static String whenAPullConsumerSendsBack(Trial trial, boolean knowsBroker, int level)
      throws Exception {
    Inbox inbox = trial.listen(Trial.failing(0));
    Check.eventually(
        trial.within(0), () -> !trial.reader.queues("%RETRY%" + trial.group).isEmpty(),
        () -> "the group has no topic for retries");
    trial.send(trial.message(1));
    var pull = new DefaultMQPullConsumer(trial.group);
    trial.cluster.configure(pull, "pull of " + trial.name);
    pull.start();
    long before;
    try {
      MessageExt message = trial.reader.await(trial.topic, 1, trial.within(0)).get(0);
      MessageQueue queue = trial.reader.queues(trial.topic).get(0);
      pull.pull(queue, "*", 0, 1); // Tells the client the broker's address.
      before = System.currentTimeMillis();
      pull.sendMessageBack(message, 4, knowsBroker ? queue.getBrokerName() : "no_such_broker");
    } finally {
      pull.shutdown();
    }
    // The original comes too, and may come again when the pull consumer leaves.
    Check.eventually(trial.within(trial.waits.level(level)),
        () -> inbox.all().stream().anyMatch(one -> one.times() > 0), () -> "no retry has come");
    Delivery retry = inbox.await(inbox.all().size(), trial.within(0)).stream()
        .filter(one -> one.times() > 0).findFirst().get();
    trial.expectIntact(retry, 1);
    Check.equal(1, retry.times(), "reconsume times");
    Waits.expectDue(retry, before, trial.waits.level(level));
    trial.sawProperties("properties", retry);
    return "after level " + level;
  }

  private static String notWhenBroadcasting(Trial trial) throws Exception {
    DefaultMQPushConsumer consumer = trial.consumer();
    Member.broadcast(consumer);
    Inbox inbox = trial.listen(consumer, Trial.failing(1));
    trial.send(trial.message(1));
    inbox.await(1, trial.within(0)); // That there is no retry shows when all cases have ended.
    return "";
  }

  private static String notWithoutRetryQueues(Trial trial) throws Exception {
    trial.updateGroup("\"retryQueueNums\":0");
    Inbox inbox = trial.listen(Trial.failing(1));
    trial.send(trial.message(1));
    inbox.await(1, trial.within(0));
    return "";
  }

  private static String byPolicy(Trial trial) throws Exception {
    trial.updateGroup("\"groupRetryPolicy\":{\"type\":\"CUSTOMIZED\","
        + "\"customizedRetryPolicy\":{\"next\":[1,1,12000]}}");
    Inbox inbox = trial.listen(Trial.failing(1));
    trial.send(trial.message(1));
    List<Delivery> got = inbox.await(2, trial.within(12_000));
    Waits.expectDue(got.get(1), got.get(0).at(), 12_000);
    return "";
  }

  // --- dead letters ---

  private static MessageExt awaitDeadLetter(Trial trial, int retries) throws Exception {
    String topic = "%DLQ%" + trial.group;
    MessageExt dead = trial.reader.await(topic, 1, trial.within(0)).get(0);
    trial.expectIntact(Delivery.now(null, withTopic(dead, trial.topic)), 1);
    Check.equal(retries, dead.getReconsumeTimes(), "reconsume times of the dead letter");
    Check.equal(trial.topic, dead.getProperty("RETRY_TOPIC"), "RETRY_TOPIC of the dead letter");
    trial.sawProperties("properties of the dead letter", Delivery.now(null, dead));
    return dead;
  }

  private static MessageExt withTopic(MessageExt message, String topic) {
    message.setTopic(topic);
    return message;
  }

  private static String deadAfterSixteenRetries(Trial trial) throws Exception {
    Inbox inbox = trial.listen(Trial.failing(100));
    trial.send(trial.message(1));
    long wait = 0;
    for (int level = 3; level < 3 + 16; ++level) wait += trial.waits.level(level);
    List<Delivery> got = inbox.await(17, trial.within(wait));
    for (int i = 0; i < got.size(); ++i) Check.equal(i, got.get(i).times(), "reconsume times");
    awaitDeadLetter(trial, 17);
    return "";
  }

  private static String deadAfterOwnMaximum(Trial trial) throws Exception {
    DefaultMQPushConsumer consumer = trial.consumer();
    consumer.setMaxReconsumeTimes(2);
    Inbox inbox = trial.listen(consumer, (delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      return ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    SendResult sent = trial.send(trial.message(1));
    inbox.await(3, trial.within(2 * trial.waits.level(1)));
    MessageExt dead = awaitDeadLetter(trial, 3);
    Check.equal(
        sent.getOffsetMsgId(), dead.getProperty("ORIGIN_MESSAGE_ID"), "ORIGIN_MESSAGE_ID");
    List<MessageQueue> queues = trial.reader.queues("%DLQ%" + trial.group);
    Check.equal(1, queues.size(), "queues to read of the dead letters' topic");
    // Only a topic that can be written to tells its queues to producers.
    trial.saw("queues to write", trial.cluster.queues("%DLQ%" + trial.group).size());
    return "after 2 retries";
  }

  private static String deadAtOnce(Trial trial) throws Exception {
    Inbox inbox = trial.listen((delivery, context) -> {
      context.setDelayLevelWhenNextConsume(-1);
      return ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    trial.send(trial.message(1));
    inbox.await(1, trial.within(0));
    awaitDeadLetter(trial, 1);
    return "";
  }

  /** Another group consumes the dead letters, and one that fails there comes back as well. */
  private static String deadLetterReachesAConsumer(Trial trial) throws Exception {
    deadAtOnce(trial);
    String dead = "%DLQ%" + trial.group;
    Inbox inbox = trial.listen(trial.consumer(trial.group + "_heir", dead), (delivery, context) -> {
      context.setDelayLevelWhenNextConsume(1);
      return Trial.failing(2).take(delivery, context);
    });
    List<Delivery> got = inbox.await(2, trial.within(trial.waits.level(1)));
    Check.equal(dead, got.get(0).message().getTopic(), "topic");
    for (Delivery delivery : got) trial.sawProperties("properties of the dead letter", delivery);
    return "";
  }

  // --- what a client of another kind may ask ---

  /** Java's consumers always name a maximum; without one, the group's own counts. */
  private static String deadAfterTheGroupsMaximum(Trial trial) throws Exception {
    Inbox inbox = trial.listen(Trial.failing(0));
    SendResult sent = trial.send(trial.message(1));
    inbox.await(1, trial.within(0));
    for (int maximum : new int[] {1, 0}) {
      trial.updateGroup("\"retryMaxTimes\":" + maximum);
      Check.equal(0, sendBack(trial, Sent.place(sent)).getCode(), "code");
    }
    awaitDeadLetter(trial, 1);
    inbox.await(2, trial.within(trial.waits.level(1)));
    return "";
  }

  private static String ofAnUnknownPlace(Trial trial) throws Exception {
    trial.updateGroup("\"retryQueueNums\":1"); // Makes the group.
    RemotingCommand refusal = sendBack(trial, 1_000_000_000_000L);
    Check.equal(1, refusal.getCode(), "code");
    trial.saw("remark", refusal.getRemark());
    return "code 1";
  }

  private static RemotingCommand sendBack(Trial trial, long place) throws Exception {
    return trial.broker.ask(CONSUMER_SEND_MSG_BACK, Map.of(
        "offset", place, "group", trial.group, "delayLevel", 1, "originTopic", trial.topic,
        "unitMode", false));
  }
}
