package shop;

import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.springframework.jdbc.core.DataClassRowMapper;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.stereotype.Service;

/** Consumes orders and refunds, and books each of them once. */
@Service
class Billing {
  private static final long PROVIDER_MILLIS =
      Long.parseLong(System.getenv("SHOP_PROVIDER_MILLIS"));

  private final JdbcTemplate database;
  private final Executor background = Executors.newFixedThreadPool(8);

  Billing(JdbcTemplate database) {
    this.database = database;
  }

  List<Payment> bookings() {
    return database.query("select * from bookings", new DataClassRowMapper<>(Payment.class));
  }

  void consume(Payment payment) {
    if (Bug.EARLY_ACK.isPlanted()) {
      background.execute(() -> settle(payment));
    } else {
      settle(payment);
    }
  }

  private void settle(Payment payment) {
    if (isRepeat(payment)) return;
    try {
      Thread.sleep(PROVIDER_MILLIS);  // This stands for the call to a payment provider.
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(error);
    }
    synchronized (this) {
      if (isRepeat(payment)) return;
      database.update("insert into bookings values (?, ?)", payment.id(), payment.cents());
    }
  }

  private boolean isRepeat(Payment payment) {
    return !Bug.NOT_IDEMPOTENT.isPlanted()
        && !database.queryForList("select id from bookings where id = ?", payment.id()).isEmpty();
  }

  @Component
  @RocketMQMessageListener(topic = "orders", consumerGroup = "billing")
  record OrderListener(Billing billing) implements RocketMQListener<Payment> {
    @Override
    public void onMessage(Payment order) {
      billing.consume(order);
    }
  }

  @Component
  @RocketMQMessageListener(topic = "refunds", consumerGroup = "refunding")
  record RefundListener(Billing billing) implements RocketMQListener<Payment> {
    @Override
    public void onMessage(Payment refund) {
      billing.consume(refund);
    }
  }
}
