package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/**
 * AdminShell NAMESRV runs each line of its input as a command of mqadmin, which signs with the user
 * in $ROCKETMQ_HOME/conf/tools.yml. An answer ends with the line "done", or with "failed" and the
 * reason. For tools/interop/java_programs.py.
 */
public final class AdminShell {
  private AdminShell() {}

  public static void main(String[] args) throws Exception {
    var mqadmin = new Mqadmin(args[0]);
    // The first request loads many classes, which may outlast its timeout on a busy machine.
    Check.retry(120_000, () -> mqadmin.run("topicList"));
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      try {
        mqadmin.run(line.split(" ")).lines().forEach(System.out::println);
        System.out.println("done");
      } catch (Check.Failed e) {
        System.out.println("failed " + e.getMessage());
      }
    }
    Runtime.getRuntime().halt(0);
  }
}
