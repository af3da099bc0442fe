package interop;

import apache.rocketmq.v2.ClientType;
import apache.rocketmq.v2.Code;
import apache.rocketmq.v2.FilterExpression;
import apache.rocketmq.v2.FilterType;
import apache.rocketmq.v2.HeartbeatRequest;
import apache.rocketmq.v2.MessageQueue;
import apache.rocketmq.v2.ReceiveMessageRequest;
import apache.rocketmq.v2.ReceiveMessageResponse;
import apache.rocketmq.v2.Resource;
import apache.rocketmq.v2.Settings;
import apache.rocketmq.v2.TelemetryCommand;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.java.route.Endpoints;
import org.apache.rocketmq.client.java.rpc.RpcClientImpl;
import org.apache.rocketmq.shaded.com.google.protobuf.util.Durations;
import org.apache.rocketmq.shaded.io.grpc.Metadata;
import org.apache.rocketmq.shaded.io.grpc.stub.StreamObserver;

/**
 * What a simple consumer is to a proxy: a TLS connection, a Telemetry stream, heartbeats and a long
 * poll. It uses the client's own transport, without the threads of a whole consumer. A failure
 * ends the program.
 */
final class IdleConsumer implements StreamObserver<TelemetryCommand> {
  private static final ScheduledExecutorService THREADS = Executors.newScheduledThreadPool(2);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Resource GROUP = Resource.newBuilder().setName("idle").build();
  private static final FilterExpression ALL =
      FilterExpression.newBuilder().setType(FilterType.TAG).setExpression("*").build();

  final CompletableFuture<Void> started = new CompletableFuture<>();
  private final RpcClientImpl rpc;
  private final Resource topic;
  private final int number;

  IdleConsumer(String endpoint, String topicName, int number) throws Exception {
    this.number = number;
    rpc = new RpcClientImpl(new Endpoints(endpoint), true);
    topic = Resource.newBuilder().setName(topicName).build();
    var settings = Settings.newBuilder().setClientType(ClientType.SIMPLE_CONSUMER)
        .setRequestTimeout(Durations.fromSeconds(3));
    settings.getSubscriptionBuilder().setGroup(GROUP).addSubscriptionsBuilder().setTopic(topic)
        .setExpression(ALL);
    rpc.telemetry(headers(), THREADS, Duration.ofDays(1), this)
        .onNext(TelemetryCommand.newBuilder().setSettings(settings).build());
  }

  private Metadata headers() {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("x-mq-client-id", Metadata.ASCII_STRING_MARSHALLER),
        "bench@1@" + number + "@idle");
    headers.put(Metadata.Key.of("x-mq-language", Metadata.ASCII_STRING_MARSHALLER), "JAVA");
    return headers;
  }

  @Override
  public void onNext(TelemetryCommand echo) {
    if (!started.complete(null)) return;
    var beat = HeartbeatRequest.newBuilder().setGroup(GROUP)
        .setClientType(ClientType.SIMPLE_CONSUMER).build();
    THREADS.scheduleWithFixedDelay(
        () -> rpc.heartbeat(headers(), beat, THREADS, TIMEOUT), 1, 10, TimeUnit.SECONDS);
    poll();
  }

  private void poll() {
    var queue = MessageQueue.newBuilder().setTopic(topic);
    queue.getBrokerBuilder().setName("broker-a");
    var request = ReceiveMessageRequest.newBuilder().setGroup(GROUP).setMessageQueue(queue)
        .setFilterExpression(ALL).setBatchSize(16).setInvisibleDuration(Durations.fromSeconds(30))
        .setLongPollingTimeout(Durations.fromSeconds(20)).build();
    var answer = rpc.receiveMessage(headers(), request, THREADS, TIMEOUT);
    answer.addListener(() -> {
      try {
        for (ReceiveMessageResponse part : answer.get()) {
          if (part.hasStatus()) {
            Check.equal(Code.MESSAGE_NOT_FOUND, part.getStatus().getCode(), "status of a poll");
          }
        }
        poll();
      } catch (Exception | AssertionError e) {
        onError(e);
      }
    }, THREADS);
  }

  @Override
  public void onError(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  @Override
  public void onCompleted() {
    onError(new IllegalStateException("the proxy has ended a Telemetry stream"));
  }
}
