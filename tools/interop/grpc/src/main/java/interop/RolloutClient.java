package interop;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/**
 * RolloutClient TOPIC KIND=ADDRESS… runs a client of each kind, as the user app and with default
 * settings, until it is killed. A kind is "grpc", "consumer", or any other word for a remoting producer.
 * It prints "acked KIND N", "failed KIND N" with the reason, and "consumed KIND N". For the system
 * test helm.
 */
public final class RolloutClient {
  private static final Duration PAUSE = Duration.ofMillis(100);
  private static final AclClientRPCHook HOOK =
      new AclClientRPCHook(new SessionCredentials(User.APP.name(), User.APP.secret()));

  private interface Sender {
    void send(byte[] body) throws Exception;
  }

  private RolloutClient() {}

  public static void main(String[] args) throws Exception {
    String topic = args[0];
    for (int i = 1; i < args.length; i++) {
      String kind = args[i].split("=")[0];
      String address = args[i].split("=")[1];
      if (kind.equals("consumer")) {
        consume(address, topic);
      } else {
        Sender sender = kind.equals("grpc") ? grpc(address, topic) : remoting(kind, address, topic);
        new Thread(() -> keepSending(kind, sender)).start();
      }
    }
  }

  private static void keepSending(String kind, Sender sender) {
    for (int number = 0; ; number++) {
      String key = kind + " " + number;
      try {
        Thread.sleep(PAUSE.toMillis());
        sender.send(key.getBytes(StandardCharsets.UTF_8));
        System.out.println("acked " + key);
      } catch (Exception | AssertionError e) {
        System.out.println(("failed " + key + " " + e + " " + e.getCause()).replaceAll("\\s+", " "));
      }
    }
  }

  private static Sender remoting(String group, String address, String topic) throws MQClientException {
    var producer = new DefaultMQProducer(group, HOOK);
    producer.setNamesrvAddr(address);
    producer.start();
    producer.fetchPublishMessageQueues(topic);
    return body -> Check.equal(
        SendStatus.SEND_OK, producer.send(new Message(topic, body)).getSendStatus(), "the status");
  }

  private static Sender grpc(String address, String topic) throws ClientException {
    var user = new StaticSessionCredentialsProvider(User.APP.name(), User.APP.secret());
    var configuration =
        ClientConfiguration.newBuilder().setEndpoints(address).setCredentialProvider(user).build();
    var producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(topic).build();
    return body ->
        producer.send(Trial.CLIENTS.newMessageBuilder().setTopic(topic).setBody(body).build());
  }

  private static void consume(String address, String topic) throws MQClientException {
    var consumer = new DefaultMQPushConsumer(topic, HOOK);
    consumer.setNamesrvAddr(address);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      for (var message : messages) {
        System.out.println("consumed " + new String(message.getBody(), StandardCharsets.UTF_8));
      }
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }
}
