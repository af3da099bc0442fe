package interop;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/** Cases that run side by side, since most of their time is waiting. They begin in their order. */
final class Trials {
  interface Body {
    void run(Trial trial) throws Exception;
  }

  /**
   * Apache's proxy gives a broker 2 s, which no key changes. With the threads of all cases runnable
   * at once, its own wait longer than that for a processor, and a client repeats a stored send.
   */
  private static final int CASES_AT_A_TIME = 5;

  private final Pattern wanted =
      Pattern.compile(System.getenv().getOrDefault("INTEROP_CASES", ""));
  private final Cluster cluster;
  private final Report report = new Report();
  private final List<Runnable> cases = new ArrayList<>();
  private final List<Runnable> lastCases = new ArrayList<>();
  private final List<Trial> passed = new CopyOnWriteArrayList<>();

  private Trials(Cluster cluster) {
    this.cluster = cluster;
  }

  /** The whole of a program that runs the cases which `source` adds. */
  static void runAndHalt(String[] args, Consumer<Trials> source) {
    int failed = 1;
    try {
      Trials trials = new Trials(new Cluster(Settings.parse(args)));
      source.accept(trials);
      failed = trials.run();
    } catch (Exception e) {
      e.printStackTrace();
    }
    System.out.flush();
    // To shut down the clients would take longer than most cases.
    Runtime.getRuntime().halt(failed == 0 ? 0 : 1);
  }

  /** Adds a case whose topic has the message type `type`. */
  void add(String name, String type, Body body) {
    if (wanted.matcher(name).find()) cases.add(() -> run(name, type, body));
  }

  /** Adds a case that runs alone, after the others. */
  void addLast(String name, String type, Body body) {
    if (wanted.matcher(name).find()) lastCases.add(() -> run(name, type, body));
  }

  private void run(String name, String type, Body body) {
    report.run(name, () -> {
      Trial trial = new Trial(cluster, name);
      trial.create(type);
      body.run(trial);
      trial.expectNoMore();
      passed.add(trial);
      return "";
    });
  }

  /** Returns how many have failed. */
  private int run() throws InterruptedException {
    // Each wait of a case has its own deadline.
    Executors.newFixedThreadPool(CASES_AT_A_TIME)
        .invokeAll(cases.stream().map(Executors::callable).toList());
    lastCases.forEach(Runnable::run);
    if (!passed.isEmpty()) {
      report.run("nothing_comes_once_more", () -> {
        passed.forEach(Trial::expectNoMore);
        return passed.size() + " cases";
      });
    }
    return report.failed();
  }
}
