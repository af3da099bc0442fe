package interop;

import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * The remoting client of tools/bench_proxy. Each line of its input is "send", a topic and a count.
 * It prints "done" after each. A failure ends it.
 */
public final class BenchProducer implements SendCallback {
  private static final int IN_FLIGHT = 64;

  private final Semaphore window = new Semaphore(IN_FLIGHT);

  private BenchProducer() {}

  public static void main(String[] args) {
    BenchProducer bench = new BenchProducer();
    var producer = new DefaultMQProducer("bench");
    try (Scanner input = new Scanner(System.in)) {
      producer.start();
      while (input.hasNext()) {
        Check.equal("send", input.next(), "the command");
        bench.send(producer, input.next(), input.nextInt());
        System.out.println("done");
      }
    } catch (Exception | AssertionError e) {
      bench.onException(e);
    }
    Runtime.getRuntime().halt(0);
  }

  private void send(DefaultMQProducer producer, String topic, int count) throws Exception {
    byte[] body = new byte[1024];
    new Random(1).nextBytes(body);
    for (int i = 0; i < count; i++) {
      take(1);
      producer.send(new Message(topic, body), this);
    }
    take(IN_FLIGHT);
    window.release(IN_FLIGHT);
  }

  private void take(int places) throws InterruptedException {
    Check.that(window.tryAcquire(places, 2, TimeUnit.MINUTES), "a send has no answer");
  }

  @Override
  public void onSuccess(SendResult result) {
    if (result.getSendStatus() != SendStatus.SEND_OK) onException(new AssertionError(result));
    window.release();
  }

  @Override
  public void onException(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }
}
