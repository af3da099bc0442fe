package interop;

import interop.FailoverCases.Round;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.AckStatus;
import org.apache.rocketmq.client.impl.mqclient.DoNothingClientRemotingProcessor;
import org.apache.rocketmq.client.impl.mqclient.MQClientAPIExt;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.CommandCustomHeader;
import org.apache.rocketmq.remoting.netty.NettyClientConfig;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.RequestCode;
import org.apache.rocketmq.remoting.protocol.header.NotificationRequestHeader;
import org.apache.rocketmq.remoting.protocol.header.PeekMessageRequestHeader;
import org.apache.rocketmq.remoting.protocol.header.PollingInfoRequestHeader;
import org.apache.rocketmq.remoting.protocol.header.PopMessageRequestHeader;

/**
 * Requests of POP that no consumer class makes, through the API on which Apache's proxy is built.
 * They go to the first leader in each round.
 */
final class PopFailoverCases {
  private static final int ALL_QUEUES = -1;
  private static final int MAX_BATCH = 32;
  private static final int PER_ROUND = 6;
  private static final int POLL_MILLIS = 50_000;

  private final MQClientAPIExt api = new MQClientAPIExt(new ClientConfig(),
      new NettyClientConfig(), new DoNothingClientRemotingProcessor(null), null);

  private PopFailoverCases() {}

  static void addTo(FailoverCases cases) throws Exception {
    var pop = new PopFailoverCases();
    pop.api.start();
    cases.add("batch_ack", "NORMAL", pop::batchAck);
    cases.add("peek", "NORMAL", pop::peek);
    cases.add("notification", "NORMAL", pop::notification);
    cases.add("pop_reset", "NORMAL", pop::reset);
  }

  /** All handles are from the first leader. */
  private Round batchAck(Trial trial) throws Exception {
    int count = PER_ROUND * FailoverCases.ROUNDS;
    trial.sendOverRemoting(count);
    List<String> handles = pop(trial, count).stream().map(m -> m.getProperty("POP_CK")).toList();
    return (round, leader) -> {
      int acked = round * PER_ROUND;
      Check.equal(count - acked, lag(trial, leader), "lag before the ack");
      Check.equal(AckStatus.OK, api.batchAckMessageAsync(trial.cluster.brokerAddress, trial.topic,
          trial.group, handles.subList(acked, acked + PER_ROUND), Cluster.TIMEOUT_MILLIS)
          .get().getStatus(), "ack");
      Check.equal(count - acked - PER_ROUND, lag(trial, leader), "lag after the ack");
      Check.equal(List.of(), pop(trial, MAX_BATCH), "a pop while all are leased or acknowledged");
    };
  }

  /** A peek shows the messages that no leader has handed out. */
  private Round peek(Trial trial) throws Exception {
    int count = PER_ROUND * (FailoverCases.ROUNDS + 1);
    trial.sendOverRemoting(count);
    var left = new ArrayList<>(IntStream.range(0, count).boxed().toList());
    var header = new PeekMessageRequestHeader();
    header.setTopic(trial.topic);
    header.setConsumerGroup(trial.group);
    header.setQueueId(ALL_QUEUES);
    header.setMaxMsgNums(MAX_BATCH);
    return (round, leader) -> {
      left.removeAll(numbers(pop(trial, PER_ROUND)));
      Check.equal(count - PER_ROUND * (round + 1), left.size(), "messages that were not popped");
      byte[] records = ask(trial.cluster.brokerAddress, RequestCode.PEEK_MESSAGE, header).getBody();
      Check.equal(left, numbers(MessageDecoder.decodes(ByteBuffer.wrap(records))), "peek");
    };
  }

  /** The messages of earlier rounds are leased, so a notification waits for a new one. */
  private Round notification(Trial trial) {
    return (round, leader) -> {
      Check.that(!notify(trial, 0).get(), "notified without a message");
      var notified = notify(trial, POLL_MILLIS);
      Check.eventually(trial.deadlineMillis, () -> waiting(trial, leader) == 1,
          () -> "no notification waits at the leader");
      trial.cluster.sendToBroker(trial.remotingMessage(round));
      Check.that(notified.get(), "not notified of a message");
      Check.equal(List.of(round), numbers(pop(trial, MAX_BATCH)), "pop");
    };
  }

  /** A round ends with a reset, and the next leader must hand out all messages again. */
  private Round reset(Trial trial) throws Exception {
    trial.sendOverRemoting(PER_ROUND);
    return (round, leader) -> {
      Check.equal(PER_ROUND, pop(trial, MAX_BATCH).size(), "popped messages");
      api.invokeBrokerToResetOffset(
          leader, trial.topic, trial.group, 1, true, Cluster.TIMEOUT_MILLIS);
    };
  }

  private List<MessageExt> pop(Trial trial, int count) throws Exception {
    var header = new PopMessageRequestHeader();
    header.setTopic(trial.topic);
    header.setConsumerGroup(trial.group);
    header.setQueueId(ALL_QUEUES);
    header.setMaxMsgNums(count);
    header.setInvisibleTime(Trial.LONG_LEASE.toMillis());
    List<MessageExt> found = api.popMessageAsync(trial.cluster.brokerAddress, "broker-a", header,
        Cluster.TIMEOUT_MILLIS).get().getMsgFoundList();
    return found == null ? List.of() : found;
  }

  private CompletableFuture<Boolean> notify(Trial trial, long pollMillis) {
    var header = new NotificationRequestHeader();
    header.setTopic(trial.topic);
    header.setConsumerGroup(trial.group);
    header.setQueueId(ALL_QUEUES);
    header.setPollTime(pollMillis);
    header.setBornTime(System.currentTimeMillis());
    return api.notification(
        trial.cluster.brokerAddress, header, pollMillis + Cluster.TIMEOUT_MILLIS);
  }

  private int waiting(Trial trial, String leader) throws Exception {
    var header = new PollingInfoRequestHeader();
    header.setTopic(trial.topic);
    header.setConsumerGroup(trial.group);
    header.setQueueId(ALL_QUEUES);
    return Integer.parseInt(
        ask(leader, RequestCode.POLLING_INFO, header).getExtFields().get("pollingNum"));
  }

  private int lag(Trial trial, String leader) throws Exception {
    return (int) trial.cluster.lagAt(leader, trial.topic, trial.group);
  }

  /** For requests that have a header class and no method. */
  private RemotingCommand ask(String broker, int code, CommandCustomHeader header)
      throws Exception {
    RemotingCommand answer = api.getRemotingClient().invokeSync(
        broker, RemotingCommand.createRequestCommand(code, header), Cluster.TIMEOUT_MILLIS);
    Cluster.expectSuccess(answer);
    return answer;
  }

  private static List<Integer> numbers(List<MessageExt> messages) {
    return messages.stream().map(Delivery::of).map(Delivery::number).sorted().toList();
  }
}
