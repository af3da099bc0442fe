package interop;

import java.io.IOException;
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
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.exception.RemotingException;

/**
 * SteadyClient NAMESRV TOPIC runs a producer, a push consumer and two orderly consumers of one group,
 * all with default settings. It sends each number, as key and body, until that is acknowledged, and
 * runs until it is killed. It prints "acked N", "consumed N", "ordered N", "overlap" if both orderly
 * consumers work on one queue, and "corrupt N" if key and body differ. A line on its input ends the
 * sends, and it prints "stopped".
 *
 * <p>With -Dinterop.signs=true they sign as the user "app". With -Dinterop.refuses=true the push
 * consumer fails each time. -Dheartbeat.millis sets the interval of the consumers' heartbeats.
 */
public final class SteadyClient {
  private static final Set<MessageQueue> BUSY_QUEUES = ConcurrentHashMap.newKeySet();
  private static final boolean REFUSES = Boolean.getBoolean("interop.refuses");

  private SteadyClient() {}

  public static void main(String[] args) throws MQClientException, InterruptedException, IOException {
    var pushed = consumer("pushed", args);
    pushed.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      messages.forEach(message -> print("consumed", message));
      return REFUSES
          ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    pushed.start();
    startOrderly(args);
    startOrderly(args);

    var producer = new DefaultMQProducer("steady", signer());
    producer.setNamesrvAddr(args[0]);
    producer.start();
    for (int number = 0; System.in.available() == 0; number++) {
      send(producer, args[1], Integer.toString(number));
    }
    System.out.println("stopped");
  }

  /** All attempts send the same Message, so that its copies have one id. */
  private static void send(DefaultMQProducer producer, String topic, String key)
      throws InterruptedException {
    var message = new Message(topic, null, key, key.getBytes(StandardCharsets.UTF_8));
    for (boolean acked = false; !acked; Thread.sleep(20)) {
      try {
        acked = producer.send(message).getSendStatus() == SendStatus.SEND_OK;
        if (acked) System.out.println("acked " + key);
      } catch (MQClientException | MQBrokerException | RemotingException failed) {
        System.out.println("failed " + key);
      }
    }
  }

  private static RPCHook signer() {
    return Boolean.getBoolean("interop.signs") ? AccessClient.hook(User.APP) : null;
  }

  private static DefaultMQPushConsumer consumer(String group, String[] args) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(group, signer(), new AllocateMessageQueueAveragely());
    consumer.setNamesrvAddr(args[0]);
    consumer.setHeartbeatBrokerInterval(
        Integer.getInteger("heartbeat.millis", consumer.getHeartbeatBrokerInterval()));
    consumer.subscribe(args[1], "*");
    return consumer;
  }

  private static void startOrderly(String[] args) throws MQClientException {
    var consumer = consumer("ordered", args);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      MessageQueue queue = context.getMessageQueue();
      if (!BUSY_QUEUES.add(queue)) System.out.println("overlap");
      LockSupport.parkNanos(10_000_000);
      messages.forEach(message -> print("ordered", message));
      BUSY_QUEUES.remove(queue);
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
  }

  private static void print(String what, MessageExt message) {
    String body = new String(message.getBody(), StandardCharsets.UTF_8);
    String key = message.getKeys(); // Other senders give none.
    System.out.println(key == null || key.equals(body) ? what + " " + body : "corrupt " + key);
  }
}
