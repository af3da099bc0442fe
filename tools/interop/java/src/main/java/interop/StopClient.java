package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * StopClient NAMESRV TOPIC GROUP... runs a push consumer with default settings for each name, until
 * its input ends. For each message it prints "consumed GROUP QUEUE BODY". For tools/restarts.
 */
public final class StopClient {
  private StopClient() {}

  public static void main(String[] args) throws Exception {
    for (String group : List.of(args).subList(2, args.length)) {
      var consumer = new DefaultMQPushConsumer(group);
      consumer.setNamesrvAddr(args[0]);
      consumer.subscribe(args[1], "*");
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        for (MessageExt message : messages) {
          String body = new String(message.getBody(), StandardCharsets.UTF_8);
          System.out.println("consumed " + group + " " + message.getQueueId() + " " + body);
        }
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
      consumer.start();
    }
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
    Runtime.getRuntime().halt(0);
  }
}
