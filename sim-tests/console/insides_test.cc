// The store, the NameServers' keys, allocation, retry policies, timers, filters, several clusters.
#include "console/desk.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// CONSOLE-31, CONSOLE-32.
SIM_TEST(Store, ListsItsFilesAndAUnitLeadsToItsRecord) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SendNumbered(s, 3);
  Desk desk(s);
  const std::string broker = "brokers/" + s.cluster().broker_address(0);

  const Answer store = desk.Get(broker + "/store?topic=orders&queue=0");
  const Answer units = desk.Get(broker + "/units?topic=orders&offset=1");
  const Answer record = desk.Get(broker + "/records/" + units["units.0.position"]);

  EXPECT_THAT(store.Each("directories", "kind"), ElementsAre("commitlog", "index", "consumequeue"));
  EXPECT_EQ(store["directories.0.files.0.name"], "00000000000000000000");
  EXPECT_EQ(store["directories.2.files.0.name"], "00000000000000000000");
  EXPECT_EQ(record["place"], "broker-a/orders/0/1");
  EXPECT_EQ(std::stoll(record["next"]),
            std::stoll(units["units.0.position"]) + std::stoll(units["units.0.size"]));
  EXPECT_EQ(record["fields.1.hex"], "daa320a7");
  EXPECT_EQ(record["fields.15.hex"], "6d31");
  EXPECT_EQ(record["fields.17.hex"], "6f7264657273");
  EXPECT_EQ(record["fields.20.name"], "recordChecksum");
  EXPECT_EQ(record.Number("fields.20.at") + record.Number("fields.20.size"),
            units.Number("units.0.size"));
  EXPECT_EQ(desk.Get(broker + "/records/1").status(), 404);
  EXPECT_THAT(desk.Get(broker + "/store?topic=..&queue=0").Each("directories", "kind"),
              ElementsAre("commitlog", "index"));
}

// CONSOLE-37.
SIM_TEST(KeyValues, ANameServerThatMissedAChangeIsNamedAndDiffers) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("PUT", "kv", R"({"namespace": "ours", "key": "a/b", "value": "1"})");
  s.cluster().KillNameServer(1);

  const Answer put = desk.Call("PUT", "kv", R"({"namespace": "ours", "key": "a/b", "value": ""})");
  s.cluster().StartNameServer(1);
  s.SleepFor(seconds(10));

  EXPECT_THAT(put.Each("results", "ok"), ElementsAre("true", "false"));
  EXPECT_THAT(desk.Get("kv").Each("namespaces"), Contains("ours"));
  EXPECT_THAT(desk.Get("kv?namespace=ours").Each("items.0.values"), ElementsAre("", "1"));
  EXPECT_EQ(desk.Call("DELETE", "kv", R"({"namespace": "ours", "key": "a/b"})")["ok"], "true");
  EXPECT_THAT(desk.Get("kv?namespace=ours").Each("items"), IsEmpty());
}

// CONSOLE-38.
SIM_TEST(Allocation, IsWhatRealMembersDoAndDiffersByCircle) {
  Scenario s(ctx, sim, {});
  s.Begin();
  const Reader one(s, {.group = "billing"});
  const Reader two(s, {.group = "billing"});
  Desk desk(s);
  desk.Watch(seconds(60));

  const Answer usual = desk.Get("groups/billing/allocation");
  const std::vector<std::string> ids = usual.Each("members");

  ASSERT_EQ(ids.size(), 2U);
  EXPECT_EQ(usual.Each("queues", "planned"), usual.Each("queues", "owner"));
  EXPECT_THAT(
      desk.Get("groups/billing/allocation?strategy=circle&members=3").Each("queues", "planned"),
      ElementsAre(ids[0], ids[1], "new-1", ids[0]));
}

// CONSOLE-39.
SIM_TEST(RetryPolicy, TheFirstWaitOfTheListIsThatOfTheFirstRetry) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Reader reader(s, {.group = "billing"},
                [](Context&, const client::MessageExt&) { return client::ConsumeResult::kRetry; });
  Desk desk(s);
  desk.Watch(seconds(40));
  desk.Call("PUT", "groups/billing/retries",
            R"({"type": "CUSTOMIZED", "waits": [100000, 900000]})");
  desk.Call("PATCH", "groups/billing", R"({"retryMaxTimes": 5})");

  SendNumbered(s, 1);
  s.SleepFor(seconds(90));
  EXPECT_EQ(reader.bodies.size(), 1U);
  s.SleepFor(seconds(60));
  EXPECT_EQ(reader.bodies.size(), 2U);
  EXPECT_THAT(desk.Get("groups/billing/retries").Each("waits"), ElementsAre("100000", "900000"));
  EXPECT_EQ(
      desk.Call("PUT", "groups/billing/retries", R"({"type": "CUSTOMIZED", "waits": ["soon"]})")
          .status(),
      400);
}

// CONSOLE-25.
SIM_TEST(Timers, ARecalledMessageIsNotDelivered) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"recallMessageEnable", "true"}}});
  s.Begin();
  Desk desk(s);
  for (const std::string_view body : {"recalled", "kept"}) {
    desk.Call("POST", "topics/orders/messages",
              fmt::format(R"({{"body": "{}", "deliverAt": {}}})", body,
                          sim.runtime().clock().WallNow().ms + 100'000));
  }
  desk.Watch(seconds(5));
  EXPECT_THAT(desk.Get("waiting").Each("due", "waiting"), ElementsAre("0", "2", "0", "0"));

  const std::string first = "messages/broker-a/rmq_sys_wheel_timer/0/0";
  EXPECT_EQ(desk.Call("POST", first + "/check").status(), 409);
  EXPECT_EQ(desk.Call("POST", first + "/recall")["ok"], "true");
  s.SleepFor(seconds(120));

  EXPECT_THAT(desk.Get("topics/orders/messages").Each("items", "text"), ElementsAre("kept"));
}

// CONSOLE-26.
SIM_TEST(FilterSteps, HaveEachPartWithItsValuesAndShowAHashThatCollides) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const std::string steps =
      "messages/" +
      desk.Call("POST", "topics/orders/messages",
                R"({"body": "b", "tag": "Aa", "properties": {"a": 3}})")["sent.0.place"] +
      "/steps?";

  const Answer tree =
      desk.Get(steps + "sql=" + http::PercentEncode("a BETWEEN 1 AND 5 AND (b = 'é' OR a > 7)"));

  EXPECT_THAT(tree.Each("steps", "text"),
              ElementsAre("a BETWEEN 1 AND 5 AND (b = 'é' OR a > 7)", "a BETWEEN 1 AND 5",
                          "(b = 'é' OR a > 7)", "b = 'é'", "a > 7"));
  EXPECT_THAT(tree.Each("steps", "depth"), ElementsAre("0", "1", "1", "2", "2"));
  EXPECT_THAT(tree.Each("steps", "holds"), ElementsAre("null", "true", "null", "null", "false"));
  EXPECT_EQ(tree["steps.4.values.a"], "3");
  EXPECT_THAT(desk.Get(steps + "tag=BB").Each("steps", "holds"),
              ElementsAre("false", "false", "true"));
}

// CONSOLE-35. Nothing listens at the second one's address.
SIM_TEST(Clusters, EachHasItsOwnStateAndRulesAndTheAuditNamesIt) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  WriteTestFile(ctx, sim.files(), "/clusters",
                "# ours\r\nprod = " + s.cluster().name_server_list() + "\r\ntest=127.0.0.1:9\r\n");
  Desk desk(s, {.clusters_file = "/clusters"});

  desk.Call("DELETE", "alerts/rule?cluster=test", R"({"name": "errors"})");

  EXPECT_THAT(desk.Get("session").Each("clusters"), ElementsAre("prod", "test"));
  EXPECT_EQ(desk.Get("topics/orders").status(), 200);
  EXPECT_EQ(desk.Get("topics/orders?cluster=test").status(), 404);
  EXPECT_EQ(desk.Call("DELETE", "topics/orders?cluster=prd")["error.cause"],
            "there is no cluster prd");
  EXPECT_THAT(desk.Get("alerts?cluster=prod").Each("rules", "name"), ElementsAre("errors"));
  EXPECT_THAT(desk.Get("audit").Each("items", "cluster"), ElementsAre("test"));

  WriteTestFile(ctx, sim.files(), "/clusters", "a=127.0.0.1:9\na=127.0.0.1:9");
  desk.Restart();
  EXPECT_THAT(desk.ended().error().message(), HasSubstr("/clusters:2: a is there twice"));
}

// CONSOLE-18.
SIM_TEST(Audit, OneHugeChangePushesNoOtherOut) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");

  // Each of these bytes is no UTF-8, and takes three in the entry.
  desk.Call("POST", "groups/billing/resend",
            R"({"places": [")" + std::string(3 << 20, '\xff') + "\"]}");

  EXPECT_THAT(desk.Get("audit").Each("items", "action"),
              ElementsAre("group.resend", "group.create"));
}

}  // namespace
}  // namespace rmq::simtest
