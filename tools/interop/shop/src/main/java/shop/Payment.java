package shop;

import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;

/** An order, or a refund with a negative amount. It is the body of both topics' messages. */
public record Payment(String id, int cents) {
  Message<Payment> toMessage() {
    return MessageBuilder.withPayload(this).setHeader(RocketMQHeaders.KEYS, id).build();
  }
}
