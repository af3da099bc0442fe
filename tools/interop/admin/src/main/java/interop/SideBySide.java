package interop;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Gives the same command lines to Apache's mqadmin and to ours, and demands the same lines of both,
 * with the same widths of columns.
 *
 * <p>Usage: SideBySide --namesrv HOST:PORT --topic-prefix X, with our program in $MQADMIN. The
 * cluster has one broker.
 */
public final class SideBySide {
  /** What differs between two runs of one program. With it go the blanks that fill its column. */
  private static final String VOLATILE =
      "(?<=rt=)\\d+|\\b\\d{13}(\\d{4})?\\b| *(?<![\\d.])\\d+\\.\\d+(E-\\d+)?(?![\\d.]) *";

  private static final String IDS = "\\b[0-9A-F]{32,}\\b|(?<=queueOffset=)\\d+|(?<=Mills=)\\d+";
  private static final Pattern JAVA_MAP = Pattern.compile("\\{([A-Z]\\w*=[^{}]*)}");

  private final Settings settings;
  private final Mqadmin apaches;
  private final Report report = new Report();
  private final Path directory = Files.createTempDirectory("mqadmin");

  private SideBySide(Settings settings) throws Exception {
    this.settings = settings;
    apaches = new Mqadmin(settings.namesrv());
  }

  public static void main(String[] args) throws Exception {
    SideBySide both = new SideBySide(Settings.parse(args));
    try (Traffic traffic = new Traffic(both.settings)) {
      both.runAll(traffic);
    }
    try (var files = Files.walk(both.directory)) {
      files.sorted((a, b) -> b.compareTo(a)).forEach(file -> file.toFile().delete());
    }
    System.out.flush();
    Runtime.getRuntime().halt(both.report.failed() == 0 ? 0 : 1);
  }

  private void runAll(Traffic traffic) throws Exception {
    String[] row = ours("clusterList").get(1).split(" +");
    String cluster = " -c " + row[0];
    String name = row[1];
    String broker = " -b " + row[3];
    String topic = " -t " + traffic.topic;
    String group = " -g " + traffic.group;
    String spare = settings.topic("spare");
    Path topics = Files.writeString(directory.resolve("t"), "[{\"topicName\":\"" + spare + "\"}]");
    Path groups = Files.writeString(directory.resolve("g"), "[{\"groupName\":\"" + spare + "\"}]");

    same("updateTopic -r 3 -w 3" + topic + cluster);
    same("updateOrderConf -m put -v other:1 -t " + spare);
    same("updateTopic -o true -a +message.type=FIFO -t " + spare + broker);
    same("updateTopicList -f " + topics + broker);
    same("updateSubGroup -r 5 -d true -p {\"type\":\"EXPONENTIAL\"}" + group + cluster);
    same("updateSubGroupList -f " + groups + broker);
    Check.retry(settings.deadlineMillis(), () -> ours("topicRoute" + topic));
    traffic.send();
    traffic.consume(settings.deadlineMillis());
    String member = ours("consumerConnection" + group).get(1).split(" +")[0];
    String byId = "queryMsgById -i " + traffic.sent.get(1).getOffsetMsgId() + topic;
    // Apache's finds the brokers of a group by its retry topic.
    Check.retry(settings.deadlineMillis(), () -> ours("topicRoute -t %RETRY%" + traffic.group));

    same("clusterList", "\\d+(?=,|ms)|  +\\d+(?=  )");
    same("clusterList -m", " +\\d+");
    same("brokerStatus" + broker, "(?<=: ).*");
    same("getBrokerConfig" + cluster);
    same("updateBrokerConfig -k fileReservedTime -v 72" + cluster);
    same("haStatus" + broker, "(?<=Offset\t)\\d+");
    same("cleanExpiredCQ" + broker);
    same("cleanUnusedTopic" + cluster);
    same("getNamesrvConfig");
    same("updateNamesrvConfig -k orderMessageEnable -v false");
    same("updateKvConfig -s space -k key -v value");
    sameDeletion("deleteKvConfig -s space -k key", "updateKvConfig -s space -k key -v value");
    same("addWritePerm -b " + name);
    same("updateOrderConf -m get -t " + spare);
    sameDeletion(
        "updateOrderConf -m delete -t " + spare, "updateOrderConf -m put -v other:1 -t " + spare);
    same("updateTopicPerm -p 6" + topic + cluster);
    same("topicList");
    same("topicList -c");
    same("topicRoute" + topic);
    same("topicRoute -l" + topic);
    same("topicStatus" + topic);
    same("topicClusterList" + topic);
    same("allocateMQ -i a" + topic, "(?<=queueId\":)\\d");
    same("getConsumerConfig" + group);
    same("setConsumeMode -m PULL" + group + topic + broker);
    same("consumerConnection" + group);
    same("consumerStatus -i " + member + group, "^%RETRY%.*");
    same("consumerStatus" + group, " +\\S+(?=/)");
    same("producerConnection -g " + traffic.producerGroup + topic);
    same("consumerProgress" + group + topic);
    same("consumerProgress -s true" + group + topic);
    same("consumerProgress", "^(?!#|" + traffic.group + " ).*");
    same("brokerConsumeStats" + broker);
    same("statsAll" + topic, " +\\d+ +\\d+$");
    same(byId + " -f UTF-8");
    same("queryMsgByUniqueKey -i " + traffic.sent.get(1).getMsgId() + topic);
    same("queryMsgByKey -k key1" + topic);
    same("queryMsgByOffset -i 1 -o 2 -b " + name + topic);
    same("queryCq -q 0 -i 1 -c 2" + topic + group);
    same("printMsg" + topic);
    same("printMsgByQueue -i 0 -p true -f true -a " + name + topic);
    same("consumeMessage -i 1 -b " + name + topic);
    same(byId + " -d " + member + group, IDS);

    traffic.stopConsumer();
    same(byId);
    same("resetOffsetByTime -s 2020-01-01#00:00:00:000" + group + topic);
    same("resetOffsetByTime -s now -q 0 -o 2" + group + topic + broker);
    same("cloneGroupOffset -d " + spare + " -s " + traffic.group + topic);
    same("skipAccumulatedMessage" + group + topic);
    same("sendMessage -p hello -i 2 -b " + name + topic, IDS);
    same("sendMsgStatus -c 2 -b " + name, IDS);
    same("checkMsgSendRT -a 3" + topic, " \\d+$");
    sameDeletion("deleteSubGroup -r true" + group + cluster, "updateSubGroup" + group + cluster);
    sameDeletion("deleteSubGroup -g " + spare + broker, "updateSubGroup -g " + spare + broker);
    sameDeletion("deleteTopic -t " + spare + cluster, "updateTopic -t " + spare + cluster);
    sameDeletion("deleteTopic" + topic + cluster, "updateTopic" + topic + cluster);
  }

  private void same(String line) {
    same(line, "$^");
  }

  /** `masked` is a regular expression for what else may differ. */
  private void same(String line, String masked) {
    compare(line, masked, List.of());
  }

  /** Ours refuses to delete what does not exist, so `creation` restores what Apache's has deleted. */
  private void sameDeletion(String line, String creation) {
    compare(line, "$^", List.of(creation));
  }

  /** Runs Apache's with `line`, ours with each of `between`, and ours with `line`. */
  private void compare(String line, String masked, List<String> between) {
    report.run(
        line.split(" ")[0],
        () -> {
          List<String> expected = comparable(apaches.run(line.split(" ")).lines(), masked);
          for (String other : between) ours(other);
          List<String> found = comparable(ours(line), masked);
          Check.that(!expected.isEmpty(), "Apache's prints nothing for %s", line);
          List<String> missing = new ArrayList<>(expected);
          List<String> more = new ArrayList<>();
          for (String one : found) if (!missing.remove(one)) more.add(one);
          Check.that(
              missing.isEmpty() && more.isEmpty(),
              "%s: Apache's alone prints %s, ours alone %s",
              line,
              missing,
              more);
          return expected.size() + " lines";
        });
  }

  /** Apache's prints rows and properties in the order of hash tables, so order does not count. */
  private static List<String> comparable(List<String> lines, String masked) {
    return lines.stream()
        .map(line -> JAVA_MAP.matcher(line).replaceAll(map -> sorted(map.group(1))))
        .map(line -> line.replaceAll(masked, "").replaceAll(VOLATILE, "*").stripTrailing())
        .filter(line -> !line.isBlank())
        .toList();
  }

  private static String sorted(String pairs) {
    return Matcher.quoteReplacement(Arrays.stream(pairs.split(", ")).sorted().toList().toString());
  }

  /** What our program prints, without empty lines. It has to succeed. */
  private List<String> ours(String line) throws Exception {
    List<String> command = new ArrayList<>(List.of(System.getenv("MQADMIN")));
    command.addAll(List.of(line.split(" ")));
    Path errors = directory.resolve("stderr");
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().put("NAMESRV_ADDR", settings.namesrv());
    builder.environment().remove("TMPDIR");
    Process process = builder.redirectError(errors.toFile()).start();
    String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    int code = process.waitFor();
    Check.that(code == 0, "ours ends %s with %d: %s", line, code, Files.readString(errors));
    return text.lines().filter(one -> !one.isBlank()).toList();
  }
}
