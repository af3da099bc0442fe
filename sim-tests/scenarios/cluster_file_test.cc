// exportCluster, compareCluster and applyCluster in front of a closed cluster of several brokers.
#include "harness/cluster/simulated_tls.h"
#include "harness/retry.h"
#include "scenarios/mqadmin_desk.h"
#include "wire/json.h"

namespace rmq::simtest {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kShopFile = R"(
topics:
  - name: orders
    queues: 2
    attributes: {message.type: FIFO, reserve.time: 72}
  - name: ledger
    order: true
    brokers: [broker-a, {name: broker-b, queues: 1}]
  - name: audit
    perm: 4
    brokers: [broker-b]
consumerGroups:
  - name: billing
    consumeMessageOrderly: true
    groupRetryPolicy: {type: EXPONENTIAL, exponentialRetryPolicy: {initial: 100}}
    attributes: {priority.factor: 1}
    consumeModes: [{topic: audit, mode: POP}]
  - name: mail
users:
  - name: alice
    passwordFile: alice
    policies:
      - {resources: ["Topic:orders*", "Group:billing"], actions: [Pub, Sub], decision: Allow}
      - {resources: ["Topic:orders-eu"], actions: [Pub], decision: Deny, sourceIps: [10.9.0.0/16]}
  - name: ops
    userType: Super
    passwordEnv: OPS_PASSWORD
)";
constexpr const char* kApplyShop = "applyCluster -c sim -f /files/shop.yaml";
constexpr const char* kCompareShop = "compareCluster -c sim -f /files/shop.yaml --ignoreExtra";

// broker-a and broker-b run; broker-c can be added. mqadmin signs as the inner user. It
// compares passwords, so the servers take TLS.
class FileDesk : private SimulatedTls, public Scenario {
 public:
  FileDesk(Context& own, sim::Simulation& simulation, KeyValues keys = {})
      : SimulatedTls(simulation, {.encrypts_all = false}),
        Scenario(own, simulation, {.brokers = 3, .broker_keys = std::move(keys), .closed = true}) {
    for (const int number : {0, 1}) cluster().StartNameServer(number);
    SleepFor(seconds(1));
    for (const int number : {0, 1}) Add(number);
    Save("shop.yaml", kShopFile);
    Save("alice", "\xef\xbb\xbfsecret-of-alice\r\n");
  }

  void Add(int broker) {
    cluster().StartBroker(broker);
    EXPECT_TRUE(WaitUntil(ctx(), seconds(30), [&] { return cluster().BrokerServes(broker); }));
    SleepFor(seconds(2));
  }
  void Save(const std::string& name, std::string_view text) {
    SaveForMqadmin(ctx(), sim(), name, text);
  }
  // CLUSTER-FILE-7: no run of these three prints a password.
  MqadminRun Run(Context& own, const std::string& line) {
    const auto environment = [](const std::string& name) {
      return name == "OPS_PASSWORD" ? "secret-of-ops" : "";
    };
    const MqadminRun run =
        RunMqadminWithTls(own, sim(), cluster().name_server_list(), line, caller, environment);
    EXPECT_THAT(run.out + run.err, Not(HasSubstr("secret"))) << line;
    return run;
  }
  MqadminRun Run(const std::string& line) { return Run(ctx(), line); }
  std::string Ok(const std::string& line) {
    const MqadminRun run = Run(line);
    EXPECT_EQ(run.code, 0) << line << ": " << run.out << run.err;
    return run.out;
  }
  std::string Export() { return Ok("exportCluster -c sim"); }

  // These ask one broker without the subcommands under test.
  Result<wire::TopicConfig> TopicAt(int broker, const std::string& topic) {
    return client::FetchTopicConfig(ctx(), client(), cluster().broker_address(broker), topic);
  }
  bool Admits(int broker, const access::Credentials& user) {
    const auto own =
        client::ClientInstance::Create(
            sim().runtime(), {.name_servers = cluster().name_server_list(), .credentials = user})
            .value();
    const auto topic =
        client::FetchTopicConfig(ctx(), *own, cluster().broker_address(broker), "orders");
    own->Close(ctx());
    return topic.has_value() || topic.error().code() == ErrorCode::kNotFound;
  }

  access::Credentials caller = SimulatedInnerUser();
};

// CLUSTER-FILE-14.
SIM_TEST(ClusterFile, ComparingAndAPreviewChangeNothingAndNeitherDoesASecondApply) {
  FileDesk desk(ctx, sim);
  const std::string before = desk.Export();
  const MqadminRun compared = desk.Run(kCompareShop);
  EXPECT_EQ(compared.code, 3);
  EXPECT_THAT(compared.out, HasSubstr("create consumerGroup mail at broker-a, broker-b\n"));
  const std::string preview = desk.Ok(std::string(kApplyShop) + " --preview");
  EXPECT_THAT(preview, EndsWith("\n18 changes to make; 7 extras left in place\n"));
  EXPECT_EQ(desk.Export(), before);

  EXPECT_THAT(desk.Ok(kApplyShop), EndsWith("\n18 changes made; 7 extras left in place\n"));
  EXPECT_EQ(desk.TopicAt(1, "orders").value().attributes.at("message.type"), "FIFO");
  EXPECT_EQ(desk.TopicAt(1, "ledger").value().write_queue_nums, 1);
  EXPECT_FALSE(desk.TopicAt(0, "audit").has_value());
  EXPECT_THAT(desk.Ok("updateOrderConf -t ledger -m get"), HasSubstr("[broker-a:8;broker-b:1]"));
  EXPECT_TRUE(desk.Admits(1, {"alice", "secret-of-alice"}));
  EXPECT_FALSE(desk.Admits(1, {"alice", "other"}));

  desk.SleepFor(minutes(1));
  EXPECT_EQ(desk.Ok(kCompareShop), "no differences\n");
  EXPECT_THAT(desk.Ok(kApplyShop), HasSubstr("\nno changes made"));
  const MqadminRun extras = desk.Run("compareCluster -c sim -f /files/shop.yaml --json");
  EXPECT_EQ(extras.code, 3);
  EXPECT_TRUE(wire::ParseJson(extras.out).has_value());
  EXPECT_THAT(extras.out, HasSubstr(R"({"server":"broker-b","action":"extra","kind":"user",)"));
}

// ACCESS-82.
SIM_TEST(ClusterFile, PasswordsAreNeitherComparedNorCopiedInPlainText) {
  FileDesk desk(ctx, sim);
  desk.Save("alice.yaml", "users: [{name: alice, passwordFile: alice}]");
  desk.Ok("applyCluster -c sim -f /files/alice.yaml");
  const auto in_plain_text = [&](const std::string& line) {
    return RunMqadmin(ctx, sim, desk.cluster().name_server_list(), line, desk.caller);
  };
  const std::string compare = "compareCluster -c sim -f /files/alice.yaml --ignoreExtra";
  const std::string copy =
      fmt::format("copyUser -u alice -f {} -t {}", desk.cluster().broker_address(0),
                  desk.cluster().broker_address(1));
  EXPECT_THAT(in_plain_text(compare).err, HasSubstr("only over TLS"));
  EXPECT_EQ(in_plain_text(compare + " --ignorePasswords").code, 0);
  EXPECT_THAT(in_plain_text(copy).err, HasSubstr("only over TLS"));
  desk.Ok(copy);
}

// CLUSTER-FILE-12.
SIM_TEST(ClusterFile, AnExportGivesAnEmptyClusterTheSameTables) {
  FileDesk desk(ctx, sim);
  desk.Ok(std::string(kApplyShop) + " --prune users");
  desk.Ok("updateOrderConf -t ledger -m put -v broker-b:1;broker-a:2");
  const MqadminRun exported = desk.Run("exportCluster -c sim -f /out/all.yaml");
  EXPECT_EQ(exported.out + exported.err, "export /out/all.yaml success\n");
  EXPECT_EQ(desk.Ok("compareCluster -c sim -f /out/all.yaml"), "no differences\n");
  const std::string before = desk.Export();
  const auto group = [&] {
    return WithRetries(ctx, [&] {
      return client::FetchGroupConfig(ctx, desk.client(), desk.cluster().broker_address(1),
                                      "billing");
    });
  };
  const wire::SubscriptionGroupConfig billing = group().value();

  desk.Ok("updateOrderConf -t ledger -m delete");
  for (const int broker : {0, 1}) {
    desk.cluster().LoseDisk(broker);
    desk.Add(broker);
  }
  EXPECT_THAT(desk.Export(), HasSubstr("topics: []\n\nconsumerGroups: []\n"));
  EXPECT_THAT(before, HasSubstr("\nlimits: []\n"));
  const std::string apply = "applyCluster -c sim -f /out/all.yaml --prune users";
  EXPECT_THAT(desk.Run(apply).err, HasSubstr("name: alice is new at broker-a and needs"));
  EXPECT_THAT(desk.Run(apply + " --passwordDir /files").err, HasSubstr("no password for ops"));
  desk.Save("ops", "secret-of-ops");
  desk.Ok(apply + " --passwordDir /files");
  EXPECT_EQ(desk.Export(), before);
  EXPECT_EQ(group().value(), billing);
  EXPECT_TRUE(desk.Admits(0, {"ops", "secret-of-ops"}));
}

// CLUSTER-FILE-4, CLUSTER-FILE-7.
SIM_TEST(ClusterFile, AnAddedBrokerGetsUsersAndGroupsButNoQueues) {
  FileDesk desk(ctx, sim);
  desk.Ok(kApplyShop);
  desk.Ok("exportCluster -c sim -f /out/all.yaml");
  desk.Add(2);
  EXPECT_THAT(desk.Run("exportCluster -c sim").err, HasSubstr("create user ops"));
  desk.Ok("applyCluster -c sim -f /out/all.yaml");
  EXPECT_TRUE(desk.Admits(2, {"alice", "secret-of-alice"}));
  EXPECT_THAT(desk.Ok(kApplyShop), HasSubstr("\nno changes made"));
  EXPECT_FALSE(desk.TopicAt(2, "orders").has_value());

  desk.Save("all.yaml", "topics: [{name: orders, brokers: all}]");
  EXPECT_THAT(desk.Ok("applyCluster -c sim -f /files/all.yaml"), HasSubstr("ordered keys move"));
  EXPECT_EQ(desk.TopicAt(2, "orders").value(), desk.TopicAt(0, "orders").value());
}

// CLUSTER-FILE-2, CLUSTER-FILE-7. Each fault comes behind entries that could be applied.
SIM_TEST(ClusterFile, ABadFileChangesNothing) {
  FileDesk desk(ctx, sim);
  const std::string before = desk.Export();
  desk.Save("two-lines", "secret\nsecret");
  const std::pair<const char*, const char*> cases[] = {
      {"users: [{name: u, passwordEnv: NONE}]",
       "3: passwordEnv: no password for u: the variable NONE"},
      {"users: [{name: u, passwordEnv: my-secret}]", "3: passwordEnv: no password for u"},
      {"users: [{name: u, passwordFile: none}]", "3: passwordFile: no password for u"},
      {"users: [{name: u, passwordFile: two-lines}]", "two-lines must be one line"},
      {"users: [{name: inner}]", "3: name: inner is the inner user of broker-a"},
      {"- {name: z, brokers: [broker-c]}", "3: brokers: the cluster has no broker broker-c"},
      {"- {name: sim_REPLY_TOPIC}", "3: name: sim_REPLY_TOPIC is a system topic"},
      {"- {name: z, attributes: {message.type: MIXED}}", "3: message.type: broker-a: MIXED"}};
  for (const auto& [fault, expected] : cases) {
    desk.Save("bad.yaml", std::string("topics:\n- name: good\n") + fault);
    const MqadminRun run = desk.Run("applyCluster -c sim -f /files/bad.yaml");
    EXPECT_EQ(run.code, 2) << fault;
    EXPECT_THAT(run.err, HasSubstr("mqadmin applyCluster: /files/bad.yaml:3: "));
    EXPECT_THAT(run.err, HasSubstr(expected));
  }
  EXPECT_THAT(desk.Run(std::string(kApplyShop) + " --prune topic").err, HasSubstr("not 'topic'"));
  EXPECT_EQ(desk.Run("exportCluster -c sim -f /dev/null").code, 2);
  EXPECT_EQ(desk.Export(), before);
}

// CLUSTER-FILE-10.
SIM_TEST(ClusterFile, NothingIsChangedOrExportedWhileABrokerIsSilent) {
  FileDesk desk(ctx, sim);
  sim.Pause(desk.cluster().broker(1), seconds(20));
  for (const char* line : {kApplyShop, kCompareShop, "exportCluster -c sim"}) {
    const MqadminRun run = desk.Run(line);
    EXPECT_EQ(run.code, 1) << line;
    EXPECT_EQ(run.out, "") << line;
    EXPECT_THAT(run.err, HasSubstr("broker-b")) << line;
  }
  EXPECT_FALSE(desk.TopicAt(0, "orders").has_value());
}

// CLUSTER-FILE-6, CLUSTER-FILE-8, CLUSTER-FILE-13.
SIM_TEST(ClusterFile, PruningSparesTheSystemDeadLettersAndTheCaller) {
  FileDesk desk(ctx, sim);
  desk.Ok(kApplyShop);
  desk.Ok("updateTopic -c sim -t %DLQ%billing");
  desk.Save("none.yaml", "{topics: [], consumerGroups: [], users: []}");
  desk.caller = {"ops", "secret-of-ops"};
  const std::string before = desk.Export();
  desk.Ok("applyCluster -c sim -f /files/none.yaml");
  desk.Ok("applyCluster -c sim -f /files/none.yaml --prune all --preview");
  EXPECT_EQ(desk.Export(), before);

  desk.Ok("applyCluster -c sim -f /files/none.yaml --prune all");
  EXPECT_EQ(desk.Ok("compareCluster -c sim -f /files/none.yaml"), "no differences\n");
  EXPECT_THAT(desk.Export(), EndsWith(".\n - name: ops\n userType: Super\n\nlimits: []\n"));
  EXPECT_FALSE(desk.Admits(1, {"alice", "secret-of-alice"}));
  EXPECT_EQ(desk.Run("updateOrderConf -t ledger -m get").code, 1);
  const std::string topics = desk.Ok("topicList");
  EXPECT_THAT(topics, Not(HasSubstr("orders")));
  for (const char* kept : {"%DLQ%billing\n", "TBW102\n", "broker-a\n"}) {
    EXPECT_THAT(topics, HasSubstr(kept));
  }
}

// CLUSTER-FILE-8: the broker shows the password of an inner user that is also its first user.
SIM_TEST(ClusterFile, KnowsAnInnerUserThatIsTheFirstUser) {
  FileDesk desk(ctx, sim,
                {{"initAuthenticationUser", R"({"username":"inner","password":"inner-secret"})"}});
  EXPECT_THAT(desk.Export(), Not(HasSubstr("inner")));
}

// CLUSTER-FILE-5, CLUSTER-FILE-10. Each round interrupts the command a little later, runs it again,
// and empties the cluster.
SIM_TEST(ClusterFile, ARunThatWasInterruptedAnywhereIsFinishedByTheNext) {
  FileDesk desk(ctx, sim);
  desk.Add(2);
  desk.Save("none.yaml", "{topics: [], consumerGroups: [], users: []}");
  const std::string empty = "applyCluster -c sim -f /files/none.yaml --prune all";
  desk.Ok(empty);
  const Tick start = ctx.Now();
  desk.Ok(kApplyShop);
  const nanoseconds whole = ctx.Now() - start;
  const std::string expected = desk.Export();
  constexpr int kRounds = 24;
  int halfway = 0;
  for (int round = 1; round <= kRounds; ++round) {
    desk.Ok(empty);
    Context cut = ctx.WithTimeout(whole * round / kRounds);
    const MqadminRun first = desk.Run(cut, kApplyShop);
    halfway += first.code == 1 && first.err.contains("run the command again") ? 1 : 0;
    desk.Ok(kApplyShop);
    ASSERT_EQ(desk.Export(), expected) << round;
  }
  EXPECT_GT(halfway, kRounds / 2);
}

// CLUSTER-FILE-11. Each run finds changes made that it has planned, as when brokers pass them on.
SIM_TEST_SEEDS(ClusterFile, AChangeThatABrokerHasGotMeanwhileIsNoError, 3) {
  FileDesk desk(ctx, sim);
  desk.Save(
      "less.yaml",
      "{topics: [{name: orders}], consumerGroups: [{name: billing}], users: [{name: alice}]}");
  for (const std::string file : {"shop", "less"}) {
    const std::string flags = fmt::format(" -c sim -f /files/{}.yaml", file);
    const auto apply = [&](Context& own) {
      const MqadminRun run = desk.Run(own, "applyCluster --prune all" + flags);
      EXPECT_EQ(run.code, 0) << run.err;
    };
    runtime::TaskGroup both(ctx);
    both.Spawn("first", apply);
    both.Spawn("second", apply);
    both.Wait();
    EXPECT_EQ(desk.Ok("compareCluster" + flags), "no differences\n");
  }
}

// CLUSTER-FILE-11. The caller may create one of the two topics, which go out as one list.
SIM_TEST(ClusterFile, ARefusalThatLastsEndsTheRunAndNamesTheChange) {
  FileDesk desk(ctx, sim);
  desk.Save("team.yaml", R"(
users:
  - name: team
    passwordEnv: OPS_PASSWORD
    policies:
      - {resources: ["Group:*"], actions: [Get, List], decision: Allow}
      - {resources: ["Group:a*"], actions: [Create], decision: Allow}
)");
  desk.Ok("applyCluster -c sim -f /files/team.yaml");
  desk.caller = {"team", "secret-of-ops"};
  desk.Save("two.yaml", "consumerGroups: [{name: a}, {name: b}]");
  const MqadminRun run = desk.Run("applyCluster -c sim -f /files/two.yaml");
  EXPECT_EQ(run.code, 1);
  EXPECT_EQ(run.out, "create consumerGroup a at broker-a\n");
  EXPECT_THAT(run.err, testing::AllOf(HasSubstr("broker-a: create "), HasSubstr("Group:b")));
  EXPECT_THAT(run.err, HasSubstr("NO_PERMISSION"));
}

// CLUSTER-FILE-15.
SIM_TEST(ClusterFile, TheListCommandsTakeAnExportOfMetadataWithTheQueuesOfOneBroker) {
  FileDesk desk(ctx, sim);
  desk.Ok(kApplyShop);
  desk.Ok("exportMetadata -c sim -f /out");
  desk.Add(2);
  const std::string added = desk.cluster().broker_address(2);
  for (const char* command : {"updateTopicList", "updateSubGroupList"}) {
    const MqadminRun run = desk.Run(fmt::format("{} -b {} -f /out/metadata.json", command, added));
    EXPECT_EQ(run.code, 0);
    EXPECT_EQ(run.err, "");
  }
  EXPECT_EQ(desk.TopicAt(2, "orders").value(), desk.TopicAt(0, "orders").value());
  EXPECT_EQ(desk.TopicAt(2, "ledger").value().read_queue_nums, 8);
  const auto group_at = [&](const std::string& address) {
    return client::FetchGroupConfig(ctx, desk.client(), address, "billing").value();
  };
  EXPECT_EQ(group_at(added), group_at(desk.cluster().broker_address(0)));

  desk.Save("apache.json", R"({"topicConfigTable":{"t":{"topicName":"t","readQueueNums":6}}})");
  EXPECT_THAT(desk.Run("updateTopicList -c sim -f /files/apache.json").err, HasSubstr("the sums"));
  EXPECT_EQ(desk.TopicAt(2, "t").value().read_queue_nums, 6);
  const MqadminRun wrong = desk.Run("updateSubGroupList -c sim -f /files/apache.json");
  EXPECT_EQ(wrong.code, 2);
  EXPECT_THAT(wrong.err, HasSubstr("nor an export with a subscriptionGroupTable"));
}

// CLUSTER-FILE-2. Only a broker knows the longest expiration.
SIM_TEST(ClusterFile, TheBrokersCheckTheTopicsBeforeAnythingChanges) {
  FileDesk desk(ctx, sim);
  desk.Save("long.yaml", R"(topics:
  - name: accounts
  - name: sessions
    attributes:
      lite.topic.expiration: 999999
      message.type: LITE
)");
  const std::string before = desk.Export();
  for (const std::string flag : {" --preview", ""}) {
    const MqadminRun run = desk.Run("applyCluster -c sim -f /files/long.yaml" + flag);
    EXPECT_EQ(run.code, 2);
    EXPECT_THAT(run.err,
                testing::AllOf(HasSubstr("/files/long.yaml:5: lite.topic.expiration: broker-"),
                               HasSubstr("must be -1 to")));
    EXPECT_EQ(desk.Export(), before);
  }
}

// CLUSTER-FILE-2.
SIM_TEST(ClusterFile, AUserWhoMayOnlyReadGetsAPreviewButChangesNothing) {
  FileDesk desk(ctx, sim);
  desk.Ok("createUser -c sim -u ci -p word-of-ci");
  desk.Ok("createAcl -c sim -s User:ci -r Topic:* -a Get,List -d Allow");
  desk.Ok("createAcl -c sim -s User:ci -r Topic:accounts -a Create,Get,List -d Allow");
  desk.Save("two.yaml", "topics: [{name: accounts}, {name: orders}]");
  desk.caller = {"ci", "word-of-ci"};

  const MqadminRun preview = desk.Run("applyCluster -c sim -f /files/two.yaml --preview");
  EXPECT_EQ(preview.code, 0) << preview.err;
  EXPECT_THAT(preview.err, HasSubstr("broker-a has not checked the topics"));
  EXPECT_THAT(desk.Run("applyCluster -c sim -f /files/two.yaml").err, HasSubstr("Topic:orders"));
  EXPECT_FALSE(desk.TopicAt(0, "accounts").has_value());
}

}  // namespace
}  // namespace rmq::simtest
