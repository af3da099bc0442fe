package interop;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/**
 * The load of tools/bench with Apache's remoting client: a run of sends for each window, and then a
 * read of all messages. It prints the lines of {@code mqbench --json --pause}, and needs its flags
 * --namesrv, --windows, --count, --seconds, --warmup and --server-pids. A failure ends it.
 */
public final class BenchLoad {
  private static final int TIMEOUT_SECONDS = 120;
  private static final int CONSUME_BATCH = 32; // as many as a pull returns

  private final Map<String, String> flags = new HashMap<>();
  private final String topic = "bench-" + System.currentTimeMillis();
  private final byte[] body = new byte[1024];
  private final DefaultMQProducer producer = new DefaultMQProducer("bench");
  private final long[] serverPids;
  private int sent;

  private record Clocks(long nanos, long serverCpuNanos, long clientCpuNanos) {}

  private BenchLoad(String[] args) {
    for (int i = 0; i < args.length; i++) {
      if (!args[i].equals("--pause")) flags.put(args[i], args[++i]);
    }
    serverPids = numbers("--server-pids");
    new Random(1).nextBytes(body);
  }

  public static void main(String[] args) {
    try {
      new BenchLoad(args).run();
    } catch (Exception e) {
      fail(e);
    }
    Runtime.getRuntime().halt(0);
  }

  private static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private long[] numbers(String flag) {
    Check.that(flags.containsKey(flag), "%s is missing", flag);
    return Arrays.stream(flags.get(flag).split(",")).mapToLong(Long::parseLong).toArray();
  }

  /** Each run is preceded by an unmeasured one of its kind, for the JVMs' compilers. */
  private void run() throws Exception {
    int count = (int) numbers("--count")[0];
    int warmup = (int) numbers("--warmup")[0];
    long seconds = numbers("--seconds")[0];
    producer.setNamesrvAddr(flags.get("--namesrv"));
    producer.setSendMsgTimeout(TIMEOUT_SECONDS * 1000);
    producer.start();
    send(1, 1, TIMEOUT_SECONDS); // It creates the topic.
    for (long window : numbers("--windows")) {
      send((int) window, warmup, 2 * seconds);
      pause("begin");
      Clocks begin = readClocks();
      long[] latencies = send((int) window, count, seconds);
      report("send", window, latencies.length, begin, readClocks(), latencies);
    }
    consume("warm-up", false);
    consume("measured", true);
  }

  /** Returns the latencies. One in flight is a synchronous send, as most applications make it. */
  private long[] send(int window, int count, long seconds) throws Exception {
    long[] latencies = new long[count];
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    Semaphore places = new Semaphore(window);
    int begun = 0;
    for (; begun < count && System.nanoTime() < end; begun++) {
      take(places, 1);
      SendCallback callback = callback(latencies, begun, places);
      if (window == 1) {
        callback.onSuccess(producer.send(new Message(topic, body)));
      } else {
        producer.send(new Message(topic, body), callback);
      }
    }
    take(places, window);
    sent += begun;
    return Arrays.copyOf(latencies, begun);
  }

  private static SendCallback callback(long[] latencies, int number, Semaphore places) {
    long begin = System.nanoTime();
    return new SendCallback() {
      @Override
      public void onSuccess(SendResult result) {
        latencies[number] = System.nanoTime() - begin;
        if (result.getSendStatus() != SendStatus.SEND_OK) fail(new AssertionError(result));
        places.release();
      }

      @Override
      public void onException(Throwable error) {
        fail(error);
      }
    };
  }

  private static void take(Semaphore places, int count) throws InterruptedException {
    Check.that(
        places.tryAcquire(count, TIMEOUT_SECONDS, TimeUnit.SECONDS), "a send has no response");
  }

  /** A new consumer group reads the topic. The clock runs from the first message to the last. */
  private void consume(String name, boolean measured) throws Exception {
    var consumer = new DefaultMQPushConsumer(topic + "-" + name);
    var begin = new AtomicReference<Clocks>();
    var delivered = new AtomicInteger();
    var done = new CountDownLatch(1);
    int expected = sent;
    MessageListenerConcurrently listener =
        (messages, context) -> {
          if (begin.get() == null) begin.compareAndSet(null, readClocks());
          if (delivered.addAndGet(messages.size()) >= expected) done.countDown();
          return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        };
    consumer.setNamesrvAddr(flags.get("--namesrv"));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeMessageBatchMaxSize(CONSUME_BATCH);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(listener);
    if (measured) pause("begin");
    consumer.start();
    boolean complete = done.await(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    Check.that(complete, "%d of %d messages were delivered", delivered.get(), expected);
    if (measured) report("consume", 0, expected, begin.get(), readClocks(), new long[0]);
    consumer.shutdown();
  }

  private Clocks readClocks() {
    return new Clocks(
        System.nanoTime(),
        Arrays.stream(serverPids).map(BenchLoad::cpuNanos).sum(),
        cpuNanos(ProcessHandle.current().pid()));
  }

  private static long cpuNanos(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().totalCpuDuration())
        .map(Duration::toNanos)
        .orElseThrow();
  }

  private static void pause(String event) throws Exception {
    System.out.println(event);
    for (int c = 0; c != -1 && c != '\n'; ) c = System.in.read();
  }

  private static void report(
      String phase, long window, int messages, Clocks begin, Clocks end, long[] latencies)
      throws Exception {
    pause("end");
    Arrays.sort(latencies);
    double seconds = (end.nanos() - begin.nanos()) / 1e9;
    System.out.printf(
        Locale.ROOT,
        "{\"phase\":\"%s\",\"window\":%d,\"messages\":%d,\"failed\":0,\"seconds\":%.3f,"
            + "\"per_second\":%.0f,\"p50_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f,"
            + "\"server_cpu_us\":%.2f,\"client_cpu_us\":%.2f}%n",
        phase,
        window,
        messages,
        seconds,
        messages / seconds,
        percentileMicros(latencies, 0.5),
        percentileMicros(latencies, 0.99),
        percentileMicros(latencies, 0.999),
        (end.serverCpuNanos() - begin.serverCpuNanos()) / 1e3 / messages,
        (end.clientCpuNanos() - begin.clientCpuNanos()) / 1e3 / messages);
  }

  private static double percentileMicros(long[] sorted, double part) {
    return sorted.length == 0 ? 0 : sorted[(int) (part * (sorted.length - 1))] / 1e3;
  }
}
