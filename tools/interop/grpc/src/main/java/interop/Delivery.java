package interop;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A message as a consumer of either protocol got it, and when. `attempt` counts from 1. `view` is
 * null over remoting.
 */
record Delivery(long at, String id, String topic, List<String> keys, String tag, byte[] body,
    Map<String, String> properties, int attempt, MessageView view) {

  static Delivery of(MessageView view) {
    ByteBuffer buffer = view.getBody();
    byte[] body = new byte[buffer.remaining()];
    buffer.get(body);
    return new Delivery(System.currentTimeMillis(), view.getMessageId().toString(), view.getTopic(),
        List.copyOf(view.getKeys()), view.getTag().orElse(""), body, view.getProperties(),
        view.getDeliveryAttempt(), view);
  }

  static Delivery of(MessageExt message) {
    return new Delivery(System.currentTimeMillis(), message.getMsgId(), message.getTopic(),
        List.of(message.getKeys().split(" ")), message.getTags(), message.getBody(),
        Map.copyOf(message.getProperties()), message.getReconsumeTimes() + 1, null);
  }

  int number() {
    return Integer.parseInt(properties.get("number"));
  }

  void expectNotBefore(long due) {
    Check.that(at >= due, "message %d came %d ms early", number(), due - at);
  }
}
