package interop;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.SessionCredentials;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.java.exception.UnauthorizedException;

/**
 * GrpcAccessClient ENDPOINTS PREFIX plain|tls tries users with and without rights. A case has the
 * topic and the group PREFIX_CASE. For tools/interop/access.
 */
public final class GrpcAccessClient {
  private static final long DEADLINE_MILLIS = 150_000;

  private final String endpoints;
  private final String topic;
  private final boolean tls;

  private GrpcAccessClient(String[] args, String name) {
    endpoints = args[0];
    topic = args[1] + "_" + name;
    tls = args[2].equals("tls");
  }

  public static void main(String[] args) {
    Report report = new Report();
    report.run("retry", new GrpcAccessClient(args, "retry")::retry);
    report.run("refused", new GrpcAccessClient(args, "refused")::refused);
    Runtime.getRuntime().halt(report.failed());
  }

  private String retry() throws Exception {
    producer(configuration(User.APP)).send(message());
    List<Integer> attempts = new CopyOnWriteArrayList<>();
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(configuration(User.APP))
        .setConsumerGroup(topic).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
        .setMessageListener(view -> {
          attempts.add(view.getDeliveryAttempt());
          return view.getDeliveryAttempt() == 1 ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
        }).build();
    Check.eventually(DEADLINE_MILLIS, () -> attempts.size() >= 2, () -> "attempts " + attempts);
    Check.equal(List.of(1, 2), attempts, "attempts");
    return "";
  }

  /**
   * A client is refused its first route, so the calls behind that are tried by clients that start
   * with the right and then change their user. In the end the one message is still untouched.
   */
  private String refused() throws Exception {
    var current = new AtomicReference<>(User.APP);
    var changing = builder().setCredentialProvider(
        () -> new SessionCredentials(current.get().name(), current.get().secret())).build();
    Producer producer = producer(changing);
    SimpleConsumer consumer = consumer(changing);
    producer.send(message());
    for (User user : User.REFUSED) {
      expectRefusal(user, "a producer's start", () -> producer(configuration(user)));
      expectRefusal(user, "a consumer's start", () -> consumer(configuration(user)));
      current.set(user.signs() ? user : new User(user.role(), "unknown", "any-secret"));
      expectRefusal(user, "a send", () -> producer.send(message()));
      expectRefusal(user, "a receive", () -> consumer.receive(16, Trial.LONG_LEASE));
    }
    current.set(User.APP);
    List<MessageView> views = new ArrayList<>();
    Check.eventually(
        DEADLINE_MILLIS, () -> views.addAll(consumer.receive(16, Trial.LONG_LEASE)), () -> "nothing");
    Check.equal(
        List.of(1), views.stream().map(MessageView::getDeliveryAttempt).toList(), "attempts");
    consumer.ack(views.get(0));
    return "";
  }

  private static void expectRefusal(User user, String what, Callable<?> call) {
    Object outcome;
    try {
      outcome = call.call();
    } catch (Exception e) {
      for (Throwable cause = e; cause != null; cause = cause.getCause()) {
        if (cause instanceof UnauthorizedException) return;
      }
      e.printStackTrace();
      outcome = e;
    }
    throw new Check.Failed(what + " of " + user.role() + " ends with " + outcome);
  }

  private ClientConfigurationBuilder builder() {
    return ClientConfiguration.newBuilder().setEndpoints(endpoints).enableSsl(tls)
        .setRequestTimeout(Duration.ofMillis(Cluster.TIMEOUT_MILLIS));
  }

  private ClientConfiguration configuration(User user) {
    if (!user.signs()) return builder().build();
    return builder()
        .setCredentialProvider(new StaticSessionCredentialsProvider(user.name(), user.secret())).build();
  }

  private Message message() {
    return Trial.CLIENTS.newMessageBuilder().setTopic(topic).setBody(new byte[100]).build();
  }

  private Producer producer(ClientConfiguration configuration) throws ClientException {
    return Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(topic).build();
  }

  private SimpleConsumer consumer(ClientConfiguration configuration) throws ClientException {
    return Trial.CLIENTS.newSimpleConsumerBuilder().setClientConfiguration(configuration)
        .setConsumerGroup(topic).setAwaitDuration(Trial.POLL)
        .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build();
  }
}
