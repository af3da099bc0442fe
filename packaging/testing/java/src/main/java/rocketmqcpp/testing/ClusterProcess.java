package rocketmqcpp.testing;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/** Runs the script {@code launch}, which serves a cluster until its stdin ends. */
final class ClusterProcess {
  private static final Duration START = Duration.ofSeconds(60);
  // The simulator checks the servers before it ends.
  private static final Duration STOP = Duration.ofSeconds(120);
  private static final Pattern WORD = Pattern.compile("'([^']*)'|\"([^\"]*)\"|(\\S+)");

  private final String description;
  private final Process process;
  private final List<String> addresses;

  /** Returns when the cluster serves. A word of {@code flags} may be in quotes. */
  ClusterProcess(String kind, String flags) throws IOException, InterruptedException {
    description = "The cluster (" + kind + " " + flags + ")";
    var command = new ArrayList<>(List.of("sh", Programs.launchScript().toString(), kind));
    WORD.matcher(flags).results().forEach(word -> command.add(
        word.group(1) != null ? word.group(1) : word.group(2) != null ? word.group(2) : word.group(3)));
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    var firstLine = new FutureTask<>(() -> process.inputReader().readLine());
    Thread.ofVirtual().start(firstLine);
    String line;
    try {
      line = firstLine.get(START.toSeconds(), TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException | InterruptedException e) {
      kill();
      throw new IOException(description + " has not started within " + START.toSeconds() + " s.", e);
    }
    if (line == null) throw failure("has not started", awaitExit());
    addresses = List.of(line.split(" "));
  }

  /** Returns the NameServer's address, the gRPC endpoint and, for the simulator, its URL. */
  List<String> addresses() {
    return addresses;
  }

  /** Fails if the cluster does not end cleanly. */
  void stop() throws IOException, InterruptedException {
    int code = awaitExit();
    if (code != 0) throw failure("has failed", code);
  }

  private int awaitExit() throws IOException, InterruptedException {
    process.getOutputStream().close();
    if (!process.waitFor(STOP)) kill();
    return process.waitFor();
  }

  private void kill() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }

  private IOException failure(String what, int code) {
    return new IOException(
        description + " " + what + ", with the exit code " + code + ". Its stderr has the reason.");
  }
}
