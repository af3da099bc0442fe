package rocketmqcpp.testing;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A simulated cluster with faults, which is emptied before each test. If the variable {@code
 * RMQ_SIM_URL} is set, the tests use that cluster, and the flags have no effect.
 */
public final class RmqSim extends RmqCluster {
  private static final Duration CALL = Duration.ofMinutes(10);
  private static final List<String> NOT_MESSAGES = List.of("faults", "violations");
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();

  private final List<String> failOn;
  private boolean testHasBegun;

  /**
   * @param flags the flags of {@code rmq-sim serve}
   * @param failOn the lists of the report in which an entry fails the test
   */
  public RmqSim(String flags, String... failOn) {
    super("sim", flags);
    this.failOn = List.of(failOn);
  }

  /** Calls the API, as in {@code post("/faults/kill-leader?seconds=5")}. A refusal throws. */
  public JsonObject post(String path) throws IOException, InterruptedException {
    return call("POST", path);
  }

  /** Returns the report since the start of the test. */
  public JsonObject report() throws IOException, InterruptedException {
    return call("GET", "/report");
  }

  @Override
  List<String> outerAddresses() {
    var variables = System.getenv();
    var url = variables.getOrDefault("RMQ_SIM_URL", "");
    if (url.isEmpty()) return null;
    return List.of(
        variables.getOrDefault("NAMESRV_ADDR", ""), variables.getOrDefault("ROCKETMQ_ENDPOINTS", ""), url);
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException, InterruptedException {
    testHasBegun = false;
    super.beforeEach(context);
    post("/reset");
    var report = report();
    var lists =
        report.keySet().stream()
            .filter(name -> report.get(name).isJsonArray() && !NOT_MESSAGES.contains(name))
            .toList();
    for (var name : failOn) {
      if (lists.contains(name)) continue;
      throw new ExtensionConfigurationException(
          "The report has no list of messages " + name + ", but " + String.join(", ", lists));
    }
    testHasBegun = true;
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException, InterruptedException {
    try {
      if (testHasBegun) checkReport();
    } finally {
      super.afterEach(context);
    }
  }

  private void checkReport() throws IOException, InterruptedException {
    var report = report();
    var found = new ArrayList<String>();
    for (var name : failOn) {
      for (var element : report.getAsJsonArray(name)) {
        var entry = element.getAsJsonObject();
        var keys = entry.get("keys").getAsString();
        var message = keys.isEmpty() ? entry.get("id").getAsString() : keys;
        found.add(name + ": " + message + ": " + entry.get("cause").getAsString());
      }
    }
    if (!found.isEmpty()) Assertions.fail(String.join("\n", found));
  }

  private JsonObject call(String method, String path) throws IOException, InterruptedException {
    var request =
        HttpRequest.newBuilder(URI.create(address(2) + path))
            .timeout(CALL)
            .method(method, HttpRequest.BodyPublishers.noBody())
            .build();
    var response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IOException(method + " " + path + ": " + response.body().strip());
    }
    return JsonParser.parseString(response.body()).getAsJsonObject();
  }
}
