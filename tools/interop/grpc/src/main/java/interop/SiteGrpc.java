package interop;

import interop.SiteClient.Kind;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** The gRPC clients of SiteClient. */
final class SiteGrpc implements SiteClient.Protocol {
  private final ClientConfiguration configuration;
  private final Producer producer;

  SiteGrpc(String proxy) throws ClientException {
    configuration = ClientConfiguration.newBuilder().setEndpoints(proxy)
        .setCredentialProvider(
            new StaticSessionCredentialsProvider(User.APP.name(), User.APP.secret()))
        .build();
    producer = Trial.CLIENTS.newProducerBuilder().setClientConfiguration(configuration)
        .setTopics(topic(Kind.TRANSACTIONAL))
        .setTransactionChecker(view -> SiteClient.commits(keyOf(view))
            ? TransactionResolution.COMMIT : TransactionResolution.ROLLBACK)
        .build();
  }

  @Override
  public String name() {
    return "grpc";
  }

  @Override
  public void send(Kind kind, String key) throws ClientException {
    var message =
        Trial.CLIENTS.newMessageBuilder().setTopic(topic(kind)).setKeys(key).setBody(new byte[100]);
    switch (kind) {
      case PLAIN -> producer.send(message.build());
      case ORDERED ->
          producer.send(message.setMessageGroup("group" + SiteClient.messageGroupOf(key)).build());
      case TIMED -> producer.send(
          message.setDeliveryTimestamp(System.currentTimeMillis() + SiteClient.DELAY_MILLIS).build());
      case TRANSACTIONAL -> sendInTransaction(message.build(), key);
    }
  }

  private void sendInTransaction(Message message, String key) throws ClientException {
    Transaction transaction = producer.beginTransaction();
    producer.send(message, transaction);
    if (SiteClient.staysOpen(key)) return;
    if (SiteClient.commits(key)) {
      transaction.commit();
    } else {
      transaction.rollback();
    }
  }

  @Override
  public void consume(String application, Kind kind) throws ClientException {
    Trial.CLIENTS.newPushConsumerBuilder().setClientConfiguration(configuration)
        .setConsumerGroup(application + "-" + topic(kind))
        .setSubscriptionExpressions(Map.of(topic(kind), FilterExpression.SUB_ALL))
        .setMessageListener(view -> {
          SiteClient.received(application, keyOf(view));
          return ConsumeResult.SUCCESS;
        })
        .build();
  }

  private static String keyOf(MessageView view) {
    return view.getKeys().iterator().next();
  }
}
