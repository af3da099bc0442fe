package interop;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;

/**
 * SlaveConsumer NAMESRV TOPIC GROUP COUNT consumes until it has got so many different messages, and
 * commits them. For tools/failover, which has killed the master before.
 */
public final class SlaveConsumer {
  private SlaveConsumer() {}

  public static void main(String[] args) throws Exception {
    int count = Integer.parseInt(args[3]);
    Set<String> consumed = ConcurrentHashMap.newKeySet();
    var consumer = new DefaultMQPushConsumer(args[2]);
    consumer.setNamesrvAddr(args[0]);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setAwaitTerminationMillisWhenShutdown(60_000);
    consumer.subscribe(args[1], "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      messages.forEach(message -> consumed.add(message.getQueueId() + "@" + message.getQueueOffset()));
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
    Report report = new Report();
    report.run("consume_at_slave", () -> {
      Check.eventually(120_000, () -> consumed.size() == count,
          () -> consumed.size() + " of " + count + " messages were consumed");
      return count + " messages";
    });
    consumer.shutdown();
    System.exit(report.failed() == 0 ? 0 : 1);
  }
}
