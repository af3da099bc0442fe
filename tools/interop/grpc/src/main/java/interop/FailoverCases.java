package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;

/**
 * The cases of tools/failover_features. Each line of input has the leader's address and starts a
 * round. A round prints a verdict for each case, and then "done".
 * The clients that live through the rounds have default settings.
 */
final class FailoverCases {
  static final int ROUNDS = 3;

  /** What a case does in each round. Rounds count from 0. */
  interface Round {
    void run(int round, String leader) throws Exception;
  }

  /** Starts the clients of a case, which serve all its rounds. */
  interface Setup {
    Round run(Trial trial) throws Exception;
  }

  private final Cluster cluster;
  private final Map<String, Round> cases = new LinkedHashMap<>();

  private FailoverCases(Cluster cluster) {
    this.cluster = cluster;
  }

  public static void main(String[] args) {
    try {
      var cases = new FailoverCases(new Cluster(Settings.parse(args)));
      PopFailoverCases.addTo(cases);
      ClientFailoverCases.addTo(cases);
      var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      int round = 0;
      for (String leader = input.readLine(); leader != null; leader = input.readLine()) {
        cases.run(round++, leader);
      }
    } catch (Exception e) {
      e.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  /** Adds a case whose topic has the message type `type`. */
  void add(String name, String type, Setup setup) throws Exception {
    Trial trial = new Trial(cluster, name);
    trial.create(type);
    cases.put(name, setup.run(trial));
  }

  private void run(int round, String leader) throws InterruptedException {
    var report = new Report();
    List<Runnable> tasks = cases.keySet().stream().<Runnable>map(name -> () ->
        report.run(name, () -> {
          cases.get(name).run(round, leader);
          return "";
        })).toList();
    Executors.newCachedThreadPool().invokeAll(tasks.stream().map(Executors::callable).toList());
    System.out.println("done");
  }
}
