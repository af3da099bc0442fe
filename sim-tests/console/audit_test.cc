// The Console's audit shows the changes of all tools. Rules: spec/wire/changes.md.
#include "access/signature.h"
#include "apps/mqadmin/mqadmin.h"
#include "base/text.h"
#include "console/desk.h"
#include "runtime/replace_file.h"
#include "scenarios/replica_scenario.h"
#include "wire/changes.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;
using wire::RequestCode;
using wire::ResponseCode;

access::Credentials Ann() {
  return {"ann", "ann-s3cret"};
}

// A replica group, and the operator Ann with mqadmin on the test's machine.
struct OperatedGroup : ReplicaScenario {
  OperatedGroup(Context& context, sim::Simulation& simulation, GroupMode mode, int size)
      : ReplicaScenario(context, simulation,
                        {.mode = mode,
                         .size = size,
                         .keys = {{"initAuthenticationUser",
                                   R"({"username":"ann","password":"ann-s3cret"})"}}}),
        ctx(context),
        sim(simulation),
        master(Begin()) {}

  // `line` is split at blanks.
  void Mqadmin(std::string_view line) {
    std::string said;
    mqadmin::Shell shell{.name_servers = name_servers().name_server_list(), .credentials = Ann()};
    while (!line.empty()) shell.arguments.emplace_back(TakePart(line, ' '));
    shell.out = [&](std::string_view text) { said += text; };
    shell.err = [&](std::string_view text) { said += text; };
    EXPECT_EQ(mqadmin::RunMqadmin(ctx, sim.runtime(), shell), 0) << said;
  }
  wire::RemotingCommand Call(const std::string& address, RequestCode code,
                             const KeyValues& fields = {}, std::string_view body = {}) {
    wire::RemotingCommand request = wire::MakeRequest(code);
    for (const auto& [key, value] : fields) request.ext_fields.Set(key, value);
    request.body = Bytes::Copy(body);
    access::SignerFor(Ann())(request);
    return client().Call(ctx, address, std::move(request)).value();
  }
  // Reads page after page, and leaves the cursor behind the last one in `query`.
  std::vector<wire::ChangeEntry> List(const std::string& address, wire::ChangeQuery& query) {
    std::vector<wire::ChangeEntry> entries;
    for (bool more = true; more;) {
      const auto response = Call(address, RequestCode::kListChanges, {}, wire::ToJson(query));
      const auto page = wire::FromJson<wire::ChangePage>(response.body).value();
      EXPECT_LE(std::ssize(page.changes), query.max_count);
      entries.insert(entries.end(), page.changes.begin(), page.changes.end());
      query.cursor = page.cursor;
      more = page.has_more;
    }
    return entries;
  }
  std::string At(int member) { return group().broker_at(member).address; }
  std::string NameServer() { return name_servers().name_server_address(0); }

  Context& ctx;
  sim::Simulation& sim;
  const int master;
};

// The entries from servers that have `text` anywhere.
Answer Reported(Desk& desk, std::string_view text) {
  return desk.Get(fmt::format("audit?source=servers&q={}", text));
}

void ExpectChangeOutlastsFailover(OperatedGroup& g) {
  g.Mqadmin(fmt::format("updateTopic -b {} -t refunds -r 2 -w 2", g.At(g.master)));
  g.Mqadmin(fmt::format("updateTopic -b {} -t refunds -r 5 -w 2", g.At(g.master)));
  g.group().Kill(g.master);
  const int next = g.AwaitMaster();
  ASSERT_GE(next, 0);

  Desk desk(g.ctx, g.name_servers());
  desk.Watch(seconds(10));
  const Answer audit = Reported(desk, "refunds");
  ASSERT_THAT(audit.Each("items", "action"),
              ElementsAre("UPDATE_AND_CREATE_TOPIC", "UPDATE_AND_CREATE_TOPIC"));
  EXPECT_EQ(audit["items.0.user"], "ann");
  EXPECT_THAT(audit["items.0.from"], StartsWith(g.sim.test_machine().ip().ToString()));
  EXPECT_EQ(audit["items.0.server"], "broker-a " + g.At(g.master));
  EXPECT_EQ(audit["items.0.before.Topic:refunds readQueueNums"], "2");
  EXPECT_EQ(audit["items.0.after.Topic:refunds readQueueNums"], "5");
  EXPECT_EQ(audit["items.0.before.Topic:refunds writeQueueNums"], "absent");
  EXPECT_EQ(audit["items.0.ok"], "true");
  EXPECT_EQ(audit["items.1.before"], "null");
  EXPECT_THAT(audit["items.1.after.Topic:refunds"], HasSubstr(R"("readQueueNums":2)"));
}

// CHANGE-1, CHANGE-5, CHANGE-7.
SIM_TEST(ClusterAudit, AChangeByMqadminOutlastsAFailoverInControllerMode) {
  OperatedGroup g(ctx, sim, GroupMode::kController, 2);
  ExpectChangeOutlastsFailover(g);
}

SIM_TEST(ClusterAudit, AChangeByMqadminOutlastsAFailoverInADLedgerGroup) {
  OperatedGroup g(ctx, sim, GroupMode::kDLedger, 3);
  ExpectChangeOutlastsFailover(g);
}

// CHANGE-2, CHANGE-3, CHANGE-6.
SIM_TEST(ClusterAudit, HasTheOldValuesOfEachKindOfServer) {
  OperatedGroup g(ctx, sim, GroupMode::kController, 2);
  g.SendMany(g.master, "m", 3);
  ASSERT_EQ(g.Commit(g.master, 2), ResponseCode::kSuccess);
  const KeyValues billing = {{"topic", "orders"}, {"group", "billing"}};
  g.Call(g.At(g.master), RequestCode::kInvokeBrokerToResetOffset,
         {billing[0], billing[1], {"timestamp", "0"}, {"isForce", "true"}});
  g.Call(g.At(g.master), RequestCode::kUpdateAndGetGroupForbidden,
         {billing[0], billing[1], {"readable", "false"}});
  g.Call(g.At(g.master), RequestCode::kUpdateAndGetGroupForbidden, billing);  // It only reads.
  g.Call(g.At(g.master), RequestCode::kPurgeTopic, {billing[0]});
  g.Call(g.At(1 - g.master), RequestCode::kUpdateBrokerConfig, {}, "traceOn=false");
  g.Call(g.group().controllers().address(0), RequestCode::kUpdateControllerConfig, {},
         "enableElectUncleanMaster=true");
  for (const char* value : {"blue", "green"}) {
    g.Call(g.NameServer(), RequestCode::kPutKvConfig,
           {{"namespace", "shop"}, {"key", "colour"}, {"value", value}});
    g.SleepFor(milliseconds(5));
  }

  Desk desk(ctx, g.name_servers());
  desk.Watch(seconds(10));
  EXPECT_EQ(Reported(desk, "RESET_OFFSET")["items.0.before.Offset:orders@billing queue 0"], "2");
  const Answer forbidden = Reported(desk, "FORBIDDEN");
  EXPECT_EQ(forbidden["total"], "1");
  EXPECT_EQ(forbidden["items.0.before.Group:billing readable Topic:orders"], "true");
  EXPECT_EQ(Reported(desk, "PURGE")["items.0.before.Topic:orders messages"], "3");
  EXPECT_EQ(Reported(desk, "traceOn")["items.0.before.traceOn"], "true");
  EXPECT_EQ(Reported(desk, "Unclean")["items.0.before.enableElectUncleanMaster"], "false");
  EXPECT_THAT(Reported(desk, "colour").Each("items", "before.shop colour"), Contains("blue"));
  EXPECT_THAT(desk.Get("audit?source=all").Each("missing"), IsEmpty());
}

// CHANGE-3.
SIM_TEST(ClusterAudit, HasUsersAndPoliciesButNoSecret) {
  OperatedGroup g(ctx, sim, GroupMode::kSyncMaster, 2);
  const std::string broker = g.At(g.master);
  g.Mqadmin(fmt::format("createUser -b {} -u bob -p first-s3cret", broker));
  g.Mqadmin(fmt::format("createAcl -b {} -s User:bob -r Topic:orders -a Pub -d Allow", broker));
  g.Mqadmin(fmt::format("updateUser -b {} -u bob -p second-s3cret", broker));
  g.Mqadmin(fmt::format("deleteUser -b {} -u bob", broker));
  g.Call(broker, RequestCode::kUpdateBrokerConfig, {}, "metricsGrpcExporterHeader=key:s3cret");
  g.Call(broker, RequestCode::kUpdateBrokerConfig, {}, "formerInnerSecretKey=s3cret");

  Desk desk(ctx, g.name_servers(), {.directory = "/console"});
  desk.Watch(seconds(10));
  EXPECT_EQ(Reported(desk, "AUTH_UPDATE_USER")["items.0.after.User:bob password"], "(hidden)");
  EXPECT_THAT(Reported(desk, "AUTH_DELETE_USER")
                  .Each("items", "before.User:bob Custom policy Topic:orders"),
              Contains("Allow Pub"));
  EXPECT_EQ(Reported(desk, "Exporter")["items.0.after.metricsGrpcExporterHeader"], "(hidden)");
  EXPECT_EQ(Reported(desk, "formerInner")["items.0.note"], "NO_PERMISSION");
  const std::string file = runtime::ReadWholeFile(ctx, sim.files(), "/console/audit.jsonl").value();
  EXPECT_THAT(file,
              AllOf(HasSubstr("User:bob"), Not(HasSubstr("s3cret")), Not(HasSubstr("ealed"))));
  EXPECT_THAT(g.group().LogOf(g.master), Not(HasSubstr("s3cret")));
}

// CHANGE-7, CHANGE-8.
SIM_TEST(ClusterAudit, ShowsEachChangeOnceAlsoAfterARestart) {
  OperatedGroup g(ctx, sim, GroupMode::kSyncMaster, 2);
  Desk desk(ctx, g.name_servers(), {.directory = "/console"});
  ASSERT_EQ(desk.Call("POST", "topics", R"({"name": "refunds"})")["ok"], "true");
  g.Mqadmin(fmt::format("updateTopic -b {} -t refunds -r 3 -w 3", g.At(g.master)));
  for (int run = 0; run < 2; ++run) {
    desk.Watch(seconds(10));
    EXPECT_THAT(desk.Get("audit?source=all&q=refunds").Each("items", "action"),
                ElementsAre("UPDATE_AND_CREATE_TOPIC", "topic.create"));
    EXPECT_THAT(desk.Get("audit").Each("items", "action"), ElementsAre("topic.create"));
    desk.Restart();
  }
  g.group().Kill(0);
  g.group().Kill(1);
  desk.Restart();
  EXPECT_THAT(Reported(desk, "refunds").Each("items", "user"), ElementsAre("ann"));
  EXPECT_EQ(desk.Get("audit?source=others").status(), 400);
}

// CHANGE-6.
SIM_TEST(ListChanges, GoesOnAtItsCursorOrBeginsAtATime) {
  OperatedGroup g(ctx, sim, GroupMode::kSyncMaster, 2);
  for (const std::string& server : {g.At(g.master), g.At(1 - g.master)}) {
    const auto set = [&](int hours) {
      g.SleepFor(seconds(1));
      g.Call(server, RequestCode::kUpdateBrokerConfig, {},
             fmt::format("fileReservedTime={}", hours));
    };
    wire::ChangeQuery query{.max_count = 2};
    g.List(server, query);
    for (int hours = 101; hours <= 105; ++hours) set(hours);
    const std::vector<wire::ChangeEntry> five = g.List(server, query);
    ASSERT_EQ(five.size(), 5U);
    EXPECT_EQ(five[4].values.items.at(0).before, "104");
    EXPECT_THAT(g.List(server, query), IsEmpty());
    query = {.since_ms = five[3].time_ms};
    EXPECT_EQ(g.List(server, query).size(), 2U);
    EXPECT_THAT(g.Call(server, RequestCode::kListChanges, {}, R"({"maxCount":0})").remark,
                HasSubstr("maxCount 0"));
  }
}

// CHANGE-4, CHANGE-6.
SIM_TEST(ListChanges, ANameServerKeepsTheLastThousandWithBoundedValues) {
  OperatedGroup g(ctx, sim, GroupMode::kSyncMaster, 2);
  for (int i = 0; i < 1005; ++i) {
    g.Call(g.NameServer(), RequestCode::kDeleteTopicInNamesrv, {{"topic", fmt::format("t{}", i)}});
  }
  g.Call(g.NameServer(), RequestCode::kPutKvConfig,
         {{"namespace", "n"}, {"key", "k"}, {"value", std::string(3000, 'v')}});
  wire::ChangeQuery query;
  const std::vector<wire::ChangeEntry> entries = g.List(g.NameServer(), query);
  ASSERT_EQ(entries.size(), 1000U);
  EXPECT_EQ(entries.front().subject, "topic t6");
  EXPECT_EQ(entries.back().values.items.at(0).after, std::string(1024, 'v') + "...");
}

// CHANGE-5.
SIM_TEST(ListChanges, AMasterWithoutItsSlaveRespondsWithinASecondAndStillListsTheChange) {
  OperatedGroup g(ctx, sim, GroupMode::kSyncMaster, 2);
  wire::ChangeQuery query;
  g.List(g.At(g.master), query);
  g.Isolate(1 - g.master);
  const Tick began = ctx.Now();
  EXPECT_EQ(
      g.Call(g.At(g.master), RequestCode::kUpdateBrokerConfig, {}, "traceOn=false").response_code(),
      ResponseCode::kSuccess);
  EXPECT_GE(ctx.Now() - began, seconds(1));
  EXPECT_LT(ctx.Now() - began, milliseconds(1500));
  const std::vector<wire::ChangeEntry> entries = g.List(g.At(g.master), query);
  ASSERT_THAT(entries, Not(IsEmpty()));
  EXPECT_EQ(entries.back().subject, "keys traceOn");
}

// CONSOLE-18.
SIM_TEST(Audit, APurgeARecoveryAndAnUndoAreFoundByNameAndHaveValues) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 3);
  const auto recover_newest = [&] {
    desk.Call("POST", "recoverable/broker-a/" + desk.Get("recoverable")["items.0.id"]);
  };
  desk.Call("POST", "groups", R"({"name": "billing"})");
  desk.Call("PUT", "groups/billing/offsets",
            R"({"queues": [{"topic": "orders", "broker": "broker-a", "queue": 0, "to": "2"}]})");
  recover_newest();
  const Answer undo = desk.Get("audit?q=billing");
  s.SleepFor(seconds(1));
  desk.Call("DELETE", "topics/orders/messages");
  recover_newest();
  const Answer audit = desk.Get("audit?q=orders");

  EXPECT_EQ(undo["items.0.action"] + " " + undo["items.0.subject"], "recovery.start billing");
  EXPECT_EQ(undo["items.0.before.queues.0.to"] + undo["items.0.after.queues.0.to"], "20");
  EXPECT_EQ(audit["items.0.subject"] + " " + audit["items.0.after.messages"], "orders 3");
  EXPECT_EQ(audit["items.1.action"] + " " + audit["items.1.before.messages"], "topic.purge 3");

  desk.Call("PUT", "groups/billing/marks",
            R"({"places": ["broker-a/%25DLQ%25billing/0/0"], "mark": "dismissed"})");
  EXPECT_EQ(desk.Get("audit?q=%25DLQ%25billing")["total"], "1");
}

}  // namespace
}  // namespace rmq::simtest
