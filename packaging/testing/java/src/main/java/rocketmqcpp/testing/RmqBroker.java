package rocketmqcpp.testing;

/** A NameServer, a broker and a proxy without faults, on free ports and with an empty store. */
public final class RmqBroker extends RmqCluster {
  public RmqBroker() {
    this("");
  }

  /**
   * @param flags any number of {@code --topic NAME[:TYPE[:QUEUES]]}, {@code --consumer-group
   *     NAME[:fifo]} and {@code --broker-key KEY=VALUE}
   */
  public RmqBroker(String flags) {
    super("broker", flags);
  }
}
