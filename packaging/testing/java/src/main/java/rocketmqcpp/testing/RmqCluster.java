package rocketmqcpp.testing;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A cluster for tests. In a static field with {@code @RegisterExtension} it runs for the whole test
 * class, and in an instance field for one test. While it runs, system properties tell Apache's
 * remoting client and Spring Boot where its NameServer is.
 */
public abstract sealed class RmqCluster
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback
    permits RmqBroker, RmqSim {
  private static final List<String> PROPERTIES =
      List.of("rocketmq.namesrv.addr", "rocketmq.name-server");

  private final String kind;
  private final String flags;
  private final Map<String, String> formerProperties = new HashMap<>();
  private String owner; // It is the id of the class or the test that has started the cluster.
  private ClusterProcess process;
  private List<String> addresses;

  RmqCluster(String kind, String flags) {
    this.kind = kind;
    this.flags = flags;
  }

  /** Returns the address for remoting clients. */
  public final String nameServer() {
    return address(0);
  }

  /** Returns the address for gRPC clients. */
  public final String endpoints() {
    return address(1);
  }

  final String address(int index) {
    if (owner == null) {
      throw new IllegalStateException("The cluster is not running. Its field needs @RegisterExtension.");
    }
    return addresses.get(index);
  }

  /** Returns the addresses of a cluster that runs already, or null if one must be started. */
  List<String> outerAddresses() {
    return null;
  }

  @Override
  public final void beforeAll(ExtensionContext context) throws IOException, InterruptedException {
    start(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException, InterruptedException {
    start(context);
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException, InterruptedException {
    stop(context);
  }

  @Override
  public final void afterAll(ExtensionContext context) throws IOException, InterruptedException {
    stop(context);
  }

  private void start(ExtensionContext context) throws IOException, InterruptedException {
    if (owner != null) return;
    addresses = outerAddresses();
    process = addresses == null ? new ClusterProcess(kind, flags) : null;
    if (process != null) addresses = process.addresses();
    owner = context.getUniqueId();
    for (var name : PROPERTIES) formerProperties.put(name, System.setProperty(name, nameServer()));
  }

  private void stop(ExtensionContext context) throws IOException, InterruptedException {
    if (!context.getUniqueId().equals(owner)) return;
    owner = null;
    formerProperties.forEach((name, value) -> {
      if (value == null) System.clearProperty(name);
      else System.setProperty(name, value);
    });
    if (process != null) process.stop();
  }
}
