package interop;

import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.exception.RemotingException;

/**
 * SteadyClient NAMESRV TOPIC runs a producer, a push consumer and two orderly consumers of one group,
 * all with default settings. It sends each number until that is acknowledged, and runs until it is
 * killed. It prints "acked N", "consumed N", "ordered N", and "overlap" if both orderly consumers
 * work on one queue. With -Dinterop.signs=true they sign as the user "app".
 */
public final class SteadyClient {
  private static final Set<Integer> BUSY_QUEUES = ConcurrentHashMap.newKeySet();

  private SteadyClient() {}

  public static void main(String[] args) throws MQClientException, InterruptedException {
    var pushed = consumer("pushed", args);
    pushed.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      messages.forEach(message -> print("consumed", message));
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    pushed.start();
    startOrderly(args);
    startOrderly(args);

    var producer = new DefaultMQProducer("steady", signer());
    producer.setNamesrvAddr(args[0]);
    producer.start();
    for (int number = 0; ; Thread.sleep(20)) {
      try {
        var message = new Message(args[1], Integer.toString(number).getBytes(StandardCharsets.UTF_8));
        if (producer.send(message).getSendStatus() == SendStatus.SEND_OK) {
          System.out.println("acked " + number++);
        }
      } catch (MQClientException | MQBrokerException | RemotingException failed) {
        System.out.println("failed " + number);
      }
    }
  }

  private static RPCHook signer() {
    return Boolean.getBoolean("interop.signs") ? AccessClient.hook(User.APP) : null;
  }

  private static DefaultMQPushConsumer consumer(String group, String[] args) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(group, signer(), new AllocateMessageQueueAveragely());
    consumer.setNamesrvAddr(args[0]);
    consumer.subscribe(args[1], "*");
    return consumer;
  }

  private static void startOrderly(String[] args) throws MQClientException {
    var consumer = consumer("ordered", args);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      int queue = context.getMessageQueue().getQueueId();
      if (!BUSY_QUEUES.add(queue)) System.out.println("overlap");
      LockSupport.parkNanos(10_000_000);
      messages.forEach(message -> print("ordered", message));
      BUSY_QUEUES.remove(queue);
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
  }

  private static void print(String what, MessageExt message) {
    System.out.println(what + " " + new String(message.getBody(), StandardCharsets.UTF_8));
  }
}
