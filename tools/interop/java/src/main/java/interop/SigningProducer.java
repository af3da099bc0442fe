package interop;

import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * SigningProducer NAMESRV TOPIC sends with credentials until it is killed. For each send it prints
 * "sent" and the master in its route, or "failed" and the reason. For tools/interop/access.
 *
 * <p>It fetches its route before each send, so it meets every moment of a transfer of leadership.
 */
public final class SigningProducer {
  private SigningProducer() {}

  @SuppressWarnings("deprecation")
  public static void main(String[] args) throws Exception {
    var producer = new DefaultMQProducer("signing", AccessClient.hook(User.APP));
    producer.setNamesrvAddr(args[0]);
    producer.setSendMsgTimeout(30_000);
    producer.setMqClientApiTimeout(30_000);
    producer.start();
    AccessClient.awaitRoute(producer, args[1]);
    var instance = producer.getDefaultMQProducerImpl().getMqClientFactory();
    for (; ; Thread.sleep(20)) {
      try {
        instance.updateTopicRouteInfoFromNameServer(args[1]);
      } catch (IllegalStateException e) {
        // The NameServer restarts. The client's own poll keeps the old route too.
        System.err.println("no route: " + e);
      }
      try {
        SendStatus status = producer.send(new Message(args[1], new byte[100])).getSendStatus();
        Check.equal(SendStatus.SEND_OK, status, "the status");
        System.out.println("sent " + instance.findBrokerAddressInPublish("broker-a"));
      } catch (Exception e) {
        System.out.println(("failed " + e + " " + e.getCause()).replaceAll("\\s+", " "));
      }
    }
  }
}
