package interop;

import java.util.Random;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * FloodingProducer NAMESRV TOPIC sends messages of 1 MB as fast as it can, until it is killed. For
 * each send it prints "sent", or "failed" and the reason. For test_byte_limits.py.
 */
public final class FloodingProducer {
  private FloodingProducer() {}

  public static void main(String[] args) throws Exception {
    var producer = new DefaultMQProducer("flooding", AccessClient.hook(User.APP));
    producer.setNamesrvAddr(args[0]);
    producer.setSendMsgTimeout(30_000);
    producer.setPollNameServerInterval(500);
    producer.setCompressMsgBodyOverHowmuch(Integer.MAX_VALUE);
    producer.start();
    AccessClient.awaitRoute(producer, args[1]);
    var body = new byte[1_000_000];
    new Random(1).nextBytes(body);
    while (true) {
      try {
        SendStatus status = producer.send(new Message(args[1], body)).getSendStatus();
        Check.equal(SendStatus.SEND_OK, status, "the status");
        System.out.println("sent");
      } catch (Exception e) {
        System.out.println(("failed " + e + " " + e.getCause()).replaceAll("\\s+", " "));
      }
    }
  }
}
