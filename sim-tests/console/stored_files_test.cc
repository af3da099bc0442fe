// The Console opens the files of each release. testdata/ keeps them as that release has left them.
//
// release-0.1 was written by mqconsole of 679797f: --add-user three times, a start with --login,
// and the three changes of the audit through the API, the last one with --clusters.
//
// release-0.2 has the one kind of file that 95bc147 added. Of the four dead letters of billing, its
// mqconsole resent the first two and dismissed the last.
//
// release-0.4 has the audit of d5a3c7e1, which also holds the changes that servers report. Its
// mqconsole created the topic refunds, and then mqadmin gave that topic two queues.

#include <filesystem>
#include <fstream>
#include <iterator>

#include "base/source_path_for_test.h"
#include "console/desk.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;

// To the directory that a Desk gives its Console.
void CopyFilesOfFirstRelease(sim::Disk& disk) {
  for (const auto& entry :
       std::filesystem::directory_iterator(SourcePath("sim-tests/console/testdata/release-0.1"))) {
    std::ifstream file(entry.path(), std::ios::binary);
    disk.WriteFile("/console/" + entry.path().filename().string(),
                   std::string(std::istreambuf_iterator<char>(file), {}));
  }
}

SIM_TEST(FilesOfTheFirstRelease, KeepThePasswordsAndRolesOfUsers) {
  Scenario s(ctx, sim, {.brokers = 0});
  CopyFilesOfFirstRelease(sim.disk());
  Desk desk(s, {.users_file = "/console/users"});
  const auto log_in = [&](std::string_view user, std::string_view password) {
    return desk.Call("POST", "session",
                     fmt::format(R"({{"user": "{}", "password": "{}"}})", user, password));
  };

  EXPECT_EQ(log_in("ann", "password of ann")["role"], "admin");
  EXPECT_EQ(log_in("bob", "password of bob")["role"], "operator");
  EXPECT_EQ(log_in("eve", "password of eve")["role"], "viewer");
  EXPECT_EQ(log_in("eve", "password of ann").status(), 401);
}

SIM_TEST(FilesOfTheFirstRelease, KeepTheTokenValid) {
  Scenario s(ctx, sim, {.brokers = 0});
  CopyFilesOfFirstRelease(sim.disk());
  Desk desk(s, {.login = true});
  const std::string token = "b99458620fb6df26228fcd08a2bd05e392867749";

  EXPECT_EQ(desk.token(), "");
  EXPECT_EQ(desk.Get("audit").status(), 401);
  EXPECT_EQ(desk.Get("audit", {{"Authorization", "Bearer " + token}}).status(), 200);
}

SIM_TEST(FilesOfTheFirstRelease, KeepTheAuditAndTakeNewEntries) {
  Scenario s(ctx, sim, {.brokers = 0});
  CopyFilesOfFirstRelease(sim.disk());
  Desk desk(s);
  desk.Call("DELETE", "alerts/rule", R"({"name": "errors"})");
  desk.Restart();

  const Answer audit = desk.Get("audit");
  EXPECT_THAT(audit.Each("items", "subject"), ElementsAre("errors", "disk", "积压", "refunds"));
  EXPECT_EQ(audit["items.1.cluster"], "prod");
  EXPECT_EQ(audit["items.3.at"], "1798309417687");
  EXPECT_EQ(audit["items.3.user"], "bob");
  EXPECT_EQ(audit["items.3.action"], "topic.create");
  EXPECT_EQ(audit["items.3.after.name"], "refunds");
}

SIM_TEST(FilesOfTheFirstRelease, KeepTheAlertRules) {
  Scenario s(ctx, sim, {.brokers = 0});
  CopyFilesOfFirstRelease(sim.disk());
  Desk desk(s);

  const Answer alerts = desk.Get("alerts");
  EXPECT_THAT(alerts.Each("rules", "name"), ElementsAre("errors", "积压"));
  EXPECT_THAT(alerts.Each("rules", "when"), ElementsAre("error", "lag"));
  EXPECT_THAT(alerts.Each("rules", "subject"), ElementsAre("*", "bill*"));
  EXPECT_THAT(alerts.Each("rules", "above"), ElementsAre("0", "10"));
  EXPECT_THAT(alerts.Each("rules", "forSeconds"), ElementsAre("60", "600"));
}

SIM_TEST(FilesOfTheFirstRelease, KeepTheAlertRulesOfANamedCluster) {
  Scenario s(ctx, sim, {.brokers = 0});
  CopyFilesOfFirstRelease(sim.disk());
  WriteTestFile(ctx, sim.files(), "/clusters", "prod=" + s.cluster().name_server_list());
  Desk desk(s, {.clusters_file = "/clusters"});

  EXPECT_THAT(desk.Get("alerts?cluster=prod").Each("rules", "name"), ElementsAre("disk", "errors"));
}

SIM_TEST(FilesOfTheSecondRelease, KeepTheMarksOfDeadLetters) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  {
    const Reader billing(s, {.group = "billing", .max_reconsume = 0},
                         [](Context&, const auto&) { return client::ConsumeResult::kRetry; });
    SendNumbered(s, 4);
    desk.Watch(seconds(10));
  }
  const std::string letters = "topics/%25DLQ%25billing/messages?from=oldest";
  // The marks hold only for the message that was stored at this time.
  const std::string anchor_time = "1798963027783";
  std::ifstream file(SourcePath("sim-tests/console/testdata/release-0.2/dead-letters.json"),
                     std::ios::binary);
  std::string marks(std::istreambuf_iterator<char>(file), {});
  marks.replace(marks.find(anchor_time), anchor_time.size(), desk.Get(letters)["items.3.stored"]);
  sim.disk().WriteFile("/console/dead-letters.json", marks);
  desk.Restart();

  EXPECT_THAT(desk.Get(letters).Each("items", "mark"),
              ElementsAre("resent", "resent", "open", "dismissed"));
}

SIM_TEST(FilesOfTheFourthRelease, KeepTheConsolesChangesApartFromThoseOfOtherTools) {
  Scenario s(ctx, sim, {.brokers = 0});
  std::ifstream file(SourcePath("sim-tests/console/testdata/release-0.4/audit.jsonl"),
                     std::ios::binary);
  sim.disk().WriteFile("/console/audit.jsonl",
                       std::string(std::istreambuf_iterator<char>(file), {}));
  Desk desk(s);

  EXPECT_THAT(desk.Get("audit?source=console").Each("items", "action"),
              ElementsAre("topic.create"));
  const Answer reported = desk.Get("audit?source=servers");
  EXPECT_THAT(reported.Each("items", "action"), ElementsAre("UPDATE_AND_CREATE_TOPIC"));
  EXPECT_EQ(reported["items.0.user"], "root");
  EXPECT_EQ(reported["items.0.server"], "broker-a 127.0.0.1:22195");
  EXPECT_EQ(reported["items.0.before.Topic:refunds readQueueNums"], "8");
  EXPECT_EQ(reported["items.0.after.Topic:refunds readQueueNums"], "2");
}

}  // namespace
}  // namespace rmq::simtest
