package shop;

import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.messaging.Message;

/** The table of orders. An order's message is committed if and only if its row exists. */
@RocketMQTransactionListener
public class Orders implements RocketMQLocalTransactionListener {
  private final JdbcTemplate database;

  Orders(JdbcTemplate database) {
    this.database = database;
  }

  boolean contains(String id) {
    return !database.queryForList("select id from orders where id = ?", id).isEmpty();
  }

  @Override
  public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object argument) {
    Payment order = (Payment) argument;
    database.update("insert into orders values (?, ?)", order.id(), order.cents());
    return RocketMQLocalTransactionState.COMMIT;
  }

  /** Waits for an order that is being placed, because its row may be about to appear. */
  @Override
  public synchronized RocketMQLocalTransactionState checkLocalTransaction(Message message) {
    String header =
        Bug.WRONG_CHECKER.isPlanted() ? RocketMQHeaders.TRANSACTION_ID : RocketMQHeaders.KEYS;
    return contains(message.getHeaders().get(RocketMQHeaders.PREFIX + header, String.class))
        ? RocketMQLocalTransactionState.COMMIT
        : RocketMQLocalTransactionState.ROLLBACK;
  }
}
