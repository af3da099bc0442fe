// What the Console shows of a broker's status table. The tables are made up, and come as a
// recording.
#include "console/desk.h"
#include "console/recording.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using StatusTable = std::map<std::string, std::string>;

constexpr int64_t kFirstTableAt = 1'800'000'000'000;

// The broker at 10.0.0.1:10911 answers with each table at its minute.
console::ConsoleOptions WithStatusTables(Context& ctx, sim::Simulation& sim,
                                         const std::map<int64_t, StatusTable>& tables) {
  console::Recording recording{.format = console::Recording::kFormat};
  for (const auto& [minute, table] : tables) {
    const int64_t at = kFirstTableAt + minute * 60'000;
    const wire::BrokerSurvey survey{
        .version = "1", .now = at, .name = "broker-a", .permission = 6, .status = table};
    recording.frames.push_back({at, {{.address = "10.0.0.1:10911", .survey = survey}}});
  }
  WriteTestFile(ctx, sim.files(), "/run", recording.ToText());
  return {.recording = "/run"};
}

Answer GetAtMinute(Desk& desk, std::string_view path, int64_t minute) {
  return desk.Get(fmt::format("{}?at={}", path, kFirstTableAt + minute * 60'000));
}

StatusTable Drops(int given_up, int unreadable, int64_t started = 1) {
  return {{"bootTimestamp", fmt::to_string(started)},
          {"droppedMessages", fmt::to_string(2 * given_up + unreadable)},
          {"droppedMessages.dead_lettered", fmt::to_string(given_up)},  // is in no finding
          {"droppedMessages.transaction_given_up", fmt::to_string(given_up)},
          {"droppedMessages.unreadable", fmt::to_string(unreadable)}};
}

// CONSOLE-46.
SIM_TEST(DroppedMessages, AreCountedByReasonAlsoByOneThatIsNotKnown) {
  Scenario s(ctx, sim, {.brokers = 0});
  const StatusTable table = {{"droppedMessages", "5"},
                             {"droppedMessages.brand_new", "2"},
                             {"droppedMessages.unreadable", "3"}};
  Desk desk(s, WithStatusTables(ctx, sim, {{0, {}}, {1, table}}));

  EXPECT_EQ(GetAtMinute(desk, "brokers/10.0.0.1:10911", 0)["dropped"], "null");
  const Answer broker = GetAtMinute(desk, "brokers/10.0.0.1:10911", 1);
  EXPECT_EQ(broker["dropped.total"], "5");
  EXPECT_THAT(broker.Each("dropped.reasons", "reason"), ElementsAre("brand_new", "unreadable"));
  EXPECT_THAT(broker.Each("dropped.reasons", "count"), ElementsAre("2", "3"));
  EXPECT_THAT(broker.Each("dropped.reasons", "meaning"), ElementsAre("null", HasSubstr("corrupt")));
}

// CONSOLE-46.
SIM_TEST(DroppedMessages, AreAFindingForTenMinutesAfterTheCountHasGrown) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(
      s, WithStatusTables(
             ctx, sim, {{0, Drops(7, 0)}, {1, Drops(9, 0)}, {5, Drops(9, 1)}, {16, Drops(9, 1)}}));

  EXPECT_THAT(GetAtMinute(desk, "overview", 0).Each("alarms"), IsEmpty());
  EXPECT_THAT(GetAtMinute(desk, "overview", 1).Each("alarms", "level"), ElementsAre("warning"));
  const Answer lost = GetAtMinute(desk, "overview", 5);
  EXPECT_THAT(lost.Each("alarms", "level"), ElementsAre("error"));
  EXPECT_EQ(lost["alarms.0.code"], "dropped_messages");
  EXPECT_EQ(lost["alarms.0.text"],
            "broker-a has dropped 3 messages in the last 10 minutes: transaction_given_up 2, "
            "unreadable 1.");
  EXPECT_THAT(lost["alarms.0.remedy"], HasSubstr("log has their topics and keys"));
  EXPECT_THAT(GetAtMinute(desk, "overview", 16).Each("alarms"), IsEmpty());
}

// CONSOLE-46.
SIM_TEST(DroppedMessages, CountFromZeroAfterARestartOfTheBroker) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithStatusTables(ctx, sim, {{0, Drops(2, 0)}, {1, Drops(2, 0, kFirstTableAt)}}));

  EXPECT_THAT(GetAtMinute(desk, "overview", 1)["alarms.0.text"], HasSubstr("dropped 2 messages"));
}

SIM_TEST(Console, ShowsTheReleaseOfABrokerBesideItsProtocolVersion) {
  Scenario s(ctx, sim, {.brokers = 0});
  const StatusTable apache = {{"brokerVersionDesc", "V5_5_0"}};
  const StatusTable ours = {{"brokerVersionDesc", "V5_4_0"}, {"serverVersion", "7.8.9"}};
  Desk desk(s, WithStatusTables(ctx, sim, {{0, apache}, {1, ours}}));

  EXPECT_EQ(GetAtMinute(desk, "brokers", 0)["items.0.serverVersion"], "null");
  EXPECT_EQ(GetAtMinute(desk, "brokers", 1)["items.0.serverVersion"], "7.8.9");
  EXPECT_EQ(GetAtMinute(desk, "brokers", 1)["items.0.version"], "V5_4_0");
}

}  // namespace
}  // namespace rmq::simtest
