package shop;

import java.util.List;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.HttpStatus;
import org.springframework.messaging.MessagingException;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The HTTP API. A caller repeats a request that has failed. */
@RestController
class Api {
  private static final Logger LOG = LoggerFactory.getLogger(Api.class);

  private final RocketMQTemplate rocketMq;
  private final Orders orders;
  private final Billing billing;

  Api(RocketMQTemplate rocketMq, Orders orders, Billing billing) {
    this.rocketMq = rocketMq;
    this.orders = orders;
    this.billing = billing;
  }

  @PostMapping("/orders")
  void order(@RequestBody Payment order) {
    synchronized (orders) {
      if (orders.contains(order.id())) return;
      rocketMq.sendMessageInTransaction("orders", order.toMessage(), order);
      if (!orders.contains(order.id())) throw new MessagingException("the order was rolled back");
    }
  }

  @PostMapping("/refunds")
  void refund(@RequestBody Payment refund) {
    try {
      SendStatus status = rocketMq.syncSend("refunds", refund.toMessage()).getSendStatus();
      if (status != SendStatus.SEND_OK) throw new MessagingException(status.name());
    } catch (MessagingException error) {
      if (!Bug.SWALLOWED_ERROR.isPlanted()) throw error;
      LOG.warn("{} was not sent", refund.id());
    }
  }

  @GetMapping("/bookings")
  List<Payment> bookings() {
    return billing.bookings();
  }

  @ExceptionHandler
  @ResponseStatus(HttpStatus.SERVICE_UNAVAILABLE)
  void failedSend(MessagingException error) {
    LOG.warn("a send has failed: {}", error.getMessage());
  }
}
