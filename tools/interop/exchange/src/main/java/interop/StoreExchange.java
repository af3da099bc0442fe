package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.util.Set;

/**
 * Fills brokers with messages and takes inventories, as the script interchange asks for on standard
 * input. A command is a line of words, the answer a line "done ..." or "failed: reason".
 *
 * <ul>
 *   <li>{@code write NAMESRV BROKER STAGE LEDGER FEATURES}
 *   <li>{@code load NAMESRV BROKER STAGE LEDGER}: goes on until the broker dies; answers at once
 *   <li>{@code acknowledged}: how many messages of the load
 *   <li>{@code join}: waits for the end of the load
 *   <li>{@code inventory BROKER FILE KIND}: KIND is "ours" or a version of Apache's
 *   <li>{@code wait NAMESRV BROKER STAGE}: leaves messages that wait to the next broker
 *   <li>{@code waited NAMESRV BROKER}: demands all of them
 * </ul>
 */
public final class StoreExchange {
  private Workload load = null;
  private SendLedger loadLedger = null;
  private Thread loader = null;
  private Waiting waiting = null;

  private StoreExchange() {}

  public static void main(String[] args) throws Exception {
    var exchange = new StoreExchange();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String answer;
      try {
        answer = "done " + exchange.carryOut(line.split(" "));
      } catch (Exception e) {
        e.printStackTrace();
        String reason = e instanceof Check.Failed ? e.getMessage() : e.toString();
        answer = "failed: " + reason.replaceAll("\\s+", " ");
      }
      System.out.println(answer);
      System.out.flush();
    }
    Runtime.getRuntime().halt(0);
  }

  private String carryOut(String[] words) throws Exception {
    switch (words[0]) {
      case "write" -> {
        Set<String> features = Set.of(words[5].split(","));
        int stage = Integer.parseInt(words[3]);
        try (var ledger = new SendLedger(Path.of(words[4]));
            var workload = new Workload(words[1], words[2], stage, features, ledger)) {
          workload.run();
          return ledger.count() + " messages";
        }
      }
      case "load" -> {
        loadLedger = new SendLedger(Path.of(words[4]));
        int stage = Integer.parseInt(words[3]);
        load = new Workload(words[1], words[2], stage, Set.of(), loadLedger);
        loader = new Thread(load::runUntilItFails);
        loader.start();
        return "";
      }
      case "acknowledged" -> {
        return String.valueOf(loadLedger.count());
      }
      case "join" -> {
        loader.join();
        load.close();
        loadLedger.close();
        return loadLedger.count() + " messages";
      }
      case "inventory" -> {
        Inventory.take(words[1], Path.of(words[2]), !words[3].equals("ours"));
        return "";
      }
      case "wait" -> {
        if (words[3].equals("1")) waiting = new Waiting();
        waiting.next(words[1], words[2]);
        return "";
      }
      case "waited" -> {
        return waiting.end(words[1], words[2]);
      }
      default -> throw new Check.Failed("no such command: " + words[0]);
    }
  }
}
