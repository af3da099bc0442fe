// What holds for all subcommands of mqadmin: usage, exit codes, JSON, silent brokers, foreign text.
#include "apps/mqadmin/text.h"
#include "apps/mqadmin/times.h"
#include "base/version.h"
#include "scenarios/mqadmin_desk.h"
#include "wire/json.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::Not;

std::set<std::string> SubcommandsIn(std::string_view overview) {
  std::set<std::string> names;
  while (!overview.empty()) {
    std::string_view line = TakePart(overview, '\n');
    if (TakePart(line, ' ').empty() && !line.empty()) names.emplace(TakePart(line, ' '));
  }
  return names;
}

// MQADMIN-1, MQADMIN-2, MQADMIN-9. No cluster is there.
SIM_TEST(MqadminUsage, NamesWhatIsWrong) {
  const std::pair<const char*, const char*> kCases[] = {
      {"topicLst", "mqadmin: there is no subcommand topicLst; did you mean topicList?\n"},
      {"addBroker -c x", "Apache's addBroker is not in this mqadmin: our brokers run in no"},
      {"-n a:1 topicList", "the subcommand comes before -n"},
      {"topicList", "give -n HOST:PORT, or set NAMESRV_ADDR"},
      {"topicList -n nowhere", "-n: 'nowhere' is not host:port"},
      {"topicStatus", "mqadmin topicStatus: -t (--topic) is missing\n"},
      {"topicStatus --topik a", "there is no flag --topik; did you mean --topic?"},
      {"topicStatus -topik a", "there is no flag -topik; did you mean --topic?"},
      {"topicStatus -t a -x", "there is no flag -x"},
      {"updateTopic -t a", "-b (--brokerAddr) or -c (--clusterName) is missing"},
      {"updateTopic -t a -b broker-a",
       "-b (--brokerAddr) takes an address, host:port, not 'broker-a'"},
      {"updateTopic -t a -b b:1 -r 4x", "-r (--readQueueNums) takes a number"},
      {"updateTopic -t a -b b:1 -o yes", "takes true or false, not 'yes'"},
      {"updateTopic -t a -b b:1 -p 9", "-p (--perm) takes 2"},
      {"updateTopic -t a -b b:1 -a x=y", "attribute 'x=y'"},
      {"updateTopic -t a/b -b b:1", "a/b"},
      {"updateTopic -t a -b b:1 -o true", "give -n"},
      {R"(updateSubGroup -g a -b b:1 -p {"type":"LINEAR"})", "or CUSTOMIZED, not 'LINEAR'"},
      {"sendMessage -t a -p hello world", "'world' belongs to no flag"},
      {"printMsg -n a:1 -t a -c Klingon", "there is no charset Klingon"},
      {"resetOffsetByTime -g g -t a -s 2025-02-30#10:00:00:000", "-s (--timestamp) takes now, "},
      {"resetOffsetByTime -n a:1 -g g -t a -o 5", "-o needs -q"},
      {"printMsg -t a -b 1709164805", "looks like seconds: write 1709164805000"},
      {"queryMsgByKey -t a -k k -e 1709164805007000",
       "looks like microseconds: write 1709164805007 "},
      {"consumeMessage -t a -s 1709164805007000000",
       "looks like nanoseconds: write 1709164805007 "},
      {"printMsg -t a -b 20240229080005", "looks like a date: write 2024-02-29#08:00:05\n"},
      {"printMsg -t a -b 2024022908", "looks like a date: write 2024-02-29#08:00:00\n"},
      {"printMsg -t a -b 20240229", "looks like a date: write 2024-02-29#00:00:00\n"},
      {"printMsg -t a -b 3600", "3600 would be 1970-01-01 00:00:03"},
      {"printMsg -t a -b 2024-03-01 -e 2024-02-01", "-e (--endTimestamp) is before -b"},
      {"queryMsgByKey -t a -k b -l c", "-l (--lastKey) is not supported"},
      {"completion fish", "bash or zsh"}};
  for (const auto& [line, expected] : kCases) {
    const MqadminRun run = RunMqadmin(ctx, sim, "", line);
    EXPECT_EQ(run.code, 2) << line;
    EXPECT_EQ(run.out, "") << line;
    EXPECT_EQ(std::ranges::count(run.err, '\n'), 1) << line;
    EXPECT_THAT(run.err, HasSubstr(expected)) << line;
  }
}

SIM_TEST(MqadminUsage, PrintsItsVersion) {
  const MqadminRun run = RunMqadmin(ctx, sim, "", "--version");
  EXPECT_EQ(run.code, 0);
  EXPECT_EQ(run.out, "mqadmin " + std::string(kVersion) + "\n");
}

// MQADMIN-9.
SIM_TEST(MqadminUsage, TakesTheUsualNumbersForTheBeginningAndTheEndOfTime) {
  MqadminDesk desk(ctx, sim);
  desk.Put("one");
  for (const std::string range : {"-b 0 -e 9223372036854775807", "-b 1 -e 9999999999999"}) {
    EXPECT_THAT(desk.Ok("printMsg -t orders " + range), HasSubstr("BODY: one"));
  }
}

// MQADMIN-7.
SIM_TEST(MqadminUsage, HelpAndCompletionKnowEverySubcommand) {
  const auto out = [&](const std::string& line) { return RunMqadmin(ctx, sim, "", line).out; };
  const std::set<std::string> names = SubcommandsIn(out("help"));
  ASSERT_TRUE(names.contains("topicRoute"));
  const std::string bash = out("completion bash");
  const std::string zsh = out("completion zsh");
  for (const std::string& name : names) {
    EXPECT_THAT(out("help " + name), HasSubstr("usage: mqadmin " + name));
    EXPECT_THAT(bash, HasSubstr(" " + name + ") words='--"));
    EXPECT_THAT(zsh, HasSubstr(" " + name + ") _arguments"));
  }
  EXPECT_EQ(out("UPDATETOPIC -h"), out("help updateTopic"));
  EXPECT_THAT(out("help updateTopic"),
              HasSubstr("updateTopic (-b HOST:PORT | -c NAME) -t NAME [FLAGS]\n"));
}

SIM_TEST(MqadminUsage, ABrokersAddressIsEnoughAndAWordBehindASwitchIsNoted) {
  MqadminDesk desk(ctx, sim);
  EXPECT_EQ(RunMqadmin(ctx, sim, "", desk.With("updateTopic --brokerAddr=$A -topic bills")).code,
            0);
  EXPECT_THAT(desk.Refused(0, "topicList -c sim"), HasSubstr("'sim' has no effect"));
}

// MQADMIN-4. Each line comes with a part of its answer.
SIM_TEST(MqadminJson, EverySubcommandPrintsOneValue) {
  MqadminDesk desk(ctx, sim, {{"traceTopicEnable", "true"}});
  desk.Save("t.json", R"([{"topicName":"a"}])");
  desk.Save("g.json", R"([{"groupName":"y"}])");
  desk.Save("c.yaml", "topics: [{name: c}]");
  const std::string sent =
      desk.Ok("sendMessage -t orders -p one -c red -k k1 -b broker-a -i 0 -m true");
  const std::string id = sent.substr(sent.size() - 33, 32);
  desk.Put("\xff");
  desk.StartMember();
  const std::pair<std::string, std::string> kCases[] = {
      {"clusterList", R"("address":"$B","answers":true)"},
      {"brokerStatus -b $A", R"("brokerActive":"true")"},
      {"getBrokerConfig -b $A", R"("brokerName":"broker-a")"},
      {"updateBrokerConfig -b $A -k fileReservedTime -v 7",
       R"("changed":{"fileReservedTime":"7"})"},
      {"haStatus -b $A", R"("master":true)"},
      {"cleanExpiredCQ", "$B"},
      {"cleanUnusedTopic", "$B"},
      {"diskUsage -b $A", R"("otherBytes":)"},
      {"deleteExpiredCommitLog", "$B"},
      {"getNamesrvConfig", R"("listenPort":"9876")"},
      {"updateNamesrvConfig -k orderMessageEnable -v false", "$M"},
      {"forgetBrokerGroup -c sim -b broker-z", "[]"},
      {"wipeWritePerm -b broker-b", R"("topicCount":)"},
      {"addWritePerm -b broker-b", R"("topicCount":)"},
      {"updateKvConfig -s s -k k -v v", R"("value":"v")"},
      {"deleteKvConfig -s s -k k", R"("key":"k")"},
      {"updateTopic -b $A -t b", R"("readQueueNums":8)"},
      {"updateTopicList -b $A -f /files/t.json", R"("topicCount":1)"},
      {"updateTopicPerm -b $A -t b -p 4", R"("permBefore":6,"perm":4)"},
      {"updateOrderConf -t b -m put -v x:1", R"("orderConf":"x:1")"},
      {"purgeTopic -b $A -t b", R"("purged":0)"},
      {"updateTopic -b $A -t p -a +message.type=LITE", "LITE"},
      {"updateSubGroup -b $A -g l --attributes +lite.bind.topic=p", "lite.bind.topic"},
      {"getBrokerLiteInfo -b $A", R"("topicMeta":{"p":-1})"},
      {"getParentTopicInfo -p p", R"("groups":["l"])"},
      {"getLiteTopicInfo -p p -l a", R"("liteTopic":"a")"},
      {"getLiteClientInfo -p p -g l -c me", R"("clientId":"me")"},
      {"getLiteGroupInfo -p p -g l", R"("totalLagCount":0)"},
      {"triggerLiteDispatch -p p -g l", R"("brokerName":"broker-a")"},
      {"deleteTopic -c sim -t b", R"("topic":"b")"},
      {"spreadTopics -c sim -b broker-b -t a --dryRun", R"("topics":["a"])"},
      {"drainBrokerGroup -c sim -b broker-b --undo", R"("draining":false)"},
      {"topicList", R"({"topic":"orders"})"},
      {"topicRoute -t orders", R"({"0":"$A"})"},
      {"topicStatus -t orders", R"("maxOffset":2)"},
      {"topicClusterList -t orders", "sim"},
      {"allocateMQ -t orders -i x", R"({"result":{"x":[)"},
      {"updateSubGroup -b $A -g x", R"("groupName":"x")"},
      {"updateSubGroupList -c sim -f /files/g.json", R"("groupCount":1)"},
      {"getConsumerConfig -g x", R"("retryMaxTimes":16)"},
      {"deleteSubGroup -b $A -g x", R"("group":"x")"},
      {"setConsumeMode -b $A -g billing -t orders -m PULL", R"("mode":"PULL")"},
      {"consumerConnection -g billing", R"("subString":"red")"},
      {"consumerStatus -g billing", R"("commitOffset":2)"},
      {"producerConnection -g senders -t orders", R"("language":"CPP")"},
      {"producer -b $A", R"("group":"senders")"},
      {"consumerProgress -g billing", R"("consumerOffset":2,"diff":0)"},
      {"brokerConsumeStats -b $A", R"("consumerOffset":2,"diff":0)"},
      {"statsAll -t orders", R"("in24Hours":2)"},
      {"cloneGroupOffset -s billing -d y -t orders", R"("offset":2)"},
      {"resetOffsetByTime -g y -t orders -s 0 -b $A", R"("offsetBefore":2,"offset":0,"diff":2)"},
      {"skipAccumulatedMessage -g billing -t orders", R"("offset":2)"},
      {"queryMsgById -t orders -i " + id, R"("body":"one","tracks":{"billing":"CONSUMED")"},
      {"queryMsgByUniqueKey -t orders -i " + id, R"("body":"one")"},
      {"queryMsgByKey -t orders -k k1", R"("body":"one")"},
      {"queryMsgByOffset -t orders -b broker-a -i 0 -o 1", R"("bodyHex":"ff")"},
      {"queryMsgTraceById -i " + id, R"("type":"Pub")"},
      {"queryCq -t orders -q 0 -i 0", R"("maxQueueIndex":2)"},
      {"printMsg -t orders -s none", "[]\n"},
      {"printMsgByQueue -t orders -a broker-a -i 0 -f true", R"({"tag":"red","count":2})"},
      {"consumeMessage -t orders", R"("body":"one")"},
      {"sendMessage -t orders -p x", R"("sendStatus":"SEND_OK")"},
      {"listDeadLetters -g billing", "[]\n"},
      {"resendDeadLetters -g billing --all", "[]\n"},
      {"sendMsgStatus -b broker-a -c 2", R"("rtMs":)"},
      {"checkMsgSendRT -t orders -a 2", R"("rtMs":)"},
      {"clusterRT -a 2 --rounds 1", R"("successCount":2)"},
      {"applyCluster -c sim -f /files/c.yaml", R"("action":"create","kind":"topic","name":"c")"},
      {"compareCluster -c sim -f /files/c.yaml --ignoreExtra", "[]\n"},
      {"exportCluster -c sim", R"({"yaml":")"},
      {"exportMetadata -b $A -t", "topic.json"},
      {"exportConfigs -c sim", "configs.json"}};
  std::set<std::string> tried;
  for (const auto& [line, part] : kCases) {
    const std::string out = desk.Ok(line + " --json");
    EXPECT_TRUE(wire::ParseJson(out).has_value()) << line << ": " << out;
    EXPECT_THAT(out, desk.Has(part)) << line;
    tried.insert(line.substr(0, line.find(' ')));
  }
  tried.insert("checkAcl");  // in tools/system_tests/test_access.py
  // These are tried in src/apps/mqadmin/access_test.cc.
  for (const std::string verb : {"create", "update", "delete", "get", "list", "copy"}) {
    tried.insert({verb + "User", verb + "Acl"});
  }
  // These are tried in src/apps/mqadmin/controllers_test.cc.
  tried.insert({"getControllerMetaData", "getSyncStateSet", "getBrokerEpoch", "electMaster",
                "cleanBrokerMetadata", "getControllerConfig", "updateControllerConfig"});
  // These are tried in src/apps/mqadmin/recovery_test.cc.
  tried.insert({"listRecoverable", "recoverMessages"});
  // These are tried in sites_test.cc.
  tried.insert({"siteStatus", "switchSite", "takeOverSite"});
  // These are tried in catalog_test.cc.
  tried.insert({"catalogStatus", "joinCatalog", "moveCatalog"});
  EXPECT_EQ(tried, SubcommandsIn(desk.Ok("help")));
  EXPECT_EQ(desk.Run("topicStatus -t none --json").out, "");
}

// MQADMIN-3.
SIM_TEST(MqadminFailures, AHungBrokerCostsOneDeadlineAndTheRestIsPrinted) {
  MqadminDesk desk(ctx, sim);
  const std::string id = desk.Put("one").msg_id;
  desk.Commit(0);
  sim.Pause(desk.cluster().broker(1), minutes(10));
  const std::pair<std::string, std::string> kCases[] = {
      {"clusterList", "broker-b 0 $B NO_ANSWER "},
      {"topicStatus -t orders", "broker-a 0 0 1 "},
      {"topicList -c", "orders billing"},
      {"consumerProgress", "billing 0 OFFLINE 0 1"},
      {"consumerProgress -g billing -s true", "Diff Total: 1"},
      {"statsAll", "orders billing 1 "},
      {"printMsg -t orders", "BODY: one"},
      {"queryMsgById -t orders -i " + id + "," + id, "Tags: [red]"},
      {"skipAccumulatedMessage -g billing -t orders", "broker-a 0 1"},
      {"updateTopic -c sim -t bills", "create topic to $A success"}};
  for (const auto& [line, part] : kCases) {
    const Tick began = ctx.Now();
    const MqadminRun run = desk.Run(line + " --timeout 2000");
    EXPECT_EQ((ctx.Now() - began) / seconds(1), 2) << line;
    EXPECT_EQ(run.code, 1) << line;
    EXPECT_THAT(run.out, desk.Has(part)) << line;
    EXPECT_THAT(
        WithoutUndoHints(run.err),
        testing::MatchesRegex(desk.With("[^\n]*broker-b: [^\n]* at $B: no response in time\n")));
  }
  EXPECT_THAT(desk.Run("exportMetadata -c sim -f /out").err,
              HasSubstr("metadata.json is not written"));
  EXPECT_EQ(desk.Run("deleteTopic -c sim -t orders").out, "");
  EXPECT_THAT(desk.Ok("topicRoute -t orders"), HasSubstr("broker-b"));
}

// MQADMIN-3.
SIM_TEST(MqadminFailures, ADeletedTopicKeepsItsRouteToABrokerWithoutAMaster) {
  Scenario s(ctx, sim, {.shapes = {{.size = 2}}});
  s.Begin();
  ASSERT_TRUE(s.StopBroker(0));
  const std::string name_servers = s.cluster().name_server_list();

  EXPECT_THAT(RunMqadmin(ctx, sim, name_servers, "deleteTopic -c sim -t orders").err,
              HasSubstr("broker-a has no master"));

  EXPECT_THAT(RunMqadmin(ctx, sim, name_servers, "topicRoute -t orders").out,
              HasSubstr("broker-a"));
}

SIM_TEST(MqadminFailures, OneNameServerIsEnoughToLookButNotToChange) {
  MqadminDesk desk(ctx, sim);
  desk.cluster().KillNameServer(0);
  EXPECT_THAT(desk.Ok("topicList"), HasSubstr("orders"));
  EXPECT_THAT(desk.Refused(1, "wipeWritePerm -b broker-a"), desk.Has("$N"));
  EXPECT_THAT(desk.Refused(1, "topicList -n $N"), desk.Has("$N"));
}

// MQADMIN-5.
SIM_TEST(MqadminText, NothingFromTheClusterSteersTheTerminal) {
  MqadminDesk desk(ctx, sim);
  const std::string wild = "\x1b[2J\r\n\xc2\x9b\xe2\x80\xae\xff\xc0\x9bé";
  client::Message message{.topic = MqadminDesk::kTopic, .body = Bytes::Copy(wild), .tags = wild};
  desk.producer().Send(ctx, message, {.queue = MqadminDesk::Queue()}).value();
  desk.SleepFor(seconds(1));
  for (const std::string line :
       {"printMsg -t orders", "queryMsgByOffset -t orders -b broker-a -i 0 -o 0 -f UTF-8"}) {
    EXPECT_THAT(desk.Ok(line), HasSubstr(R"(: \x1b[2J\r\n\u009b\u202e\xff\xc0\x9bé)"
                                         "\n"));
    for (const std::string& out : {desk.Ok(line), desk.Ok(line + " --json")}) {
      EXPECT_EQ(out.find_first_of("\x1b\r\x9b\xff"), std::string::npos) << line;
    }
  }
  EXPECT_THAT(desk.Refused(1, "queryMsgByKey -t orders -k \x1b[2J"), Not(HasSubstr("\x1b")));
}

// MQADMIN-5.
SIM_TEST(MqadminText, AClientIdNamesNoFileElsewhere) {
  MqadminDesk desk(ctx, sim);
  const auto odd = client::ClientInstance::Create(
                       sim.runtime(), {.name_servers = desk.cluster().name_server_list(),
                                       .instance_name = "/../../\x1bx"})
                       .value();
  desk.StartMember(odd.get());
  EXPECT_THAT(desk.Ok("consumerStatus -g billing"), HasSubstr("@_.._..__x\n"));
  desk.StopMember();
  odd->Close(ctx);
}

class ClockInShanghai : public runtime::Clock {
 public:
  Tick Now() const override { return {}; }
  WallTime WallNow() const override { return {42}; }
  seconds LocalOffset(WallTime) const override { return hours(8); }
};

TEST(MqadminText, TimesAreLocal) {
  const ClockInShanghai clock;
  EXPECT_EQ(mqadmin::MillisecondText(clock, 1'709'164'805'007), "2024-02-29 08:00:05,007");
  EXPECT_EQ(mqadmin::ParseTime(clock, "2024-02-29#08:00:05:007"), WallTime{1'709'164'805'007});
  EXPECT_EQ(mqadmin::ParseTime(clock, "2024-02-29 08:00"), WallTime{1'709'164'800'000});
  EXPECT_EQ(mqadmin::ParseTime(clock, "now"), WallTime{42});
  for (const char* wrong : {"", "2024-02", "2024-02-29#24:00", "2023-02-29", "yesterday", "-5"}) {
    EXPECT_EQ(mqadmin::ParseTime(clock, wrong), std::nullopt) << wrong;
  }
}

// MQADMIN-9.
TEST(MqadminText, DigitsAfterAPointAreAFractionOfASecond) {
  const ClockInShanghai clock;
  EXPECT_EQ(mqadmin::ParseTime(clock, "2024-02-29T08:00:05.5"), WallTime{1'709'164'805'500});
  EXPECT_EQ(mqadmin::ParseTime(clock, "2024-02-29 08:00:05,007999"), WallTime{1'709'164'805'007});
  EXPECT_EQ(mqadmin::ParseTime(clock, "2024-02-29#08:00:05:5"), WallTime{1'709'164'805'005});
}

// CLIENT-92: the forms of Apache's clients 4.4 to 5.5.
TEST(TraceRecords, AreReadInOldAndNewFormsAndRubbishIsLeftOut) {
  std::string body =
      "Pub|5|r|shop|orders|A|tag|k|h:1|9|3|0|false;Pub|6|r|shop|orders|B|null|k|h:1|9|3|0|OFF|true|"
      "10.0.0.9;"
      "Pub|soon|r;;Other|1;SubAfter|call|A|7|true|k;EndTransaction|8|r|shop|orders|C|t|k|h:1|2|C|"
      "COMMIT_MESSAGE|true;";
  std::ranges::replace(body, '|', '\x01');
  std::ranges::replace(body, ';', '\x02');
  const std::vector<client::TraceRecord> records = client::DecodeTraceRecords(body);
  ASSERT_EQ(records.size(), 4U);
  EXPECT_EQ(std::tie(records[0].msg_id, records[0].success, records[0].offset_msg_id),
            std::tuple("A", false, ""));
  EXPECT_EQ(std::tie(records[1].tags, records[1].offset_msg_id, records[1].client_host),
            std::tuple("", "OFF", "10.0.0.9"));
  EXPECT_EQ(std::tie(records[2].request_id, records[2].cost_ms), std::tuple("call", 7));
  EXPECT_EQ(records[3].transaction_state, "COMMIT_MESSAGE");
}

}  // namespace
}  // namespace rmq::simtest
