// Whole served runs, whose clients follow a script in simulated time.
#include "serve/served_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/version.h"
#include "replay/run_record.h"
#include "serve/clients_for_test.h"
#include "serve/requests_for_test.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// SERVE-1, SERVE-7, SERVE-13.
TEST(ServedRun, ALostAnswerMakesADuplicateWhoseFaultTheReportNames) {
  ScriptedClients clients;
  clients.Http("POST /faults/lose-send-answer");
  const uint32_t first = clients.Ask(SendRequest("A", "one", "order-7"));
  const uint32_t second = clients.Ask(SendRequest("A", "one", "order-7"));
  clients.Ask(PullRequest(0));
  const uint32_t report_so_far = clients.Http("GET /report");
  const ServedReport report = clients.Run(SetupWith(Replication::kDLedger));

  EXPECT_TRUE(clients.WasReset(first));
  EXPECT_EQ(clients.answer(first), "");
  EXPECT_EQ(clients.command(second).response_code(), wire::ResponseCode::kSuccess);
  EXPECT_THAT(clients.answer(report_so_far),
              HasSubstr(R"("storedTwice":[{"id":"A","topic":"orders","keys":"order-7","count":2,)"
                        R"("fault":1,)"));
  EXPECT_THAT(report.ToText(), HasSubstr(R"(delivered twice: 1
  message "A" of topic orders, keys "order-7", group billing, 2 times
    it was stored twice, after fault 1 (lose-send-answer, )"));
  EXPECT_EQ(report.run.Verdict(), "passed");
}

// SERVE-5, SERVE-12.
TEST(ServedRun, EachModeSurvivesAllRandomFaults) {
  for (const Replication mode : {Replication::kDLedger, Replication::kController,
                                 Replication::kMasterSlave, Replication::kNone}) {
    SCOPED_TRACE(JsonNames(mode).at(static_cast<size_t>(mode)));
    ServedSetup setup = SetupWith(mode);
    for (size_t i = 0; i < RandomFaultNames().size(); ++i) {
      setup.faults.push_back(static_cast<FaultKind>(i));
    }
    setup.fault_interval_ms = 2000;
    setup.has_application = true;
    ScriptedClients clients;
    for (int i = 0; i < 300; ++i) {
      clients.Ask(SendRequest(fmt::format("M{}", i), "body"));
      // Faults pause for a consumer group that is behind, unless it has left.
      clients.Ask(PullRequest(i / 4, /*commits=*/true));
      if (i % 5 == 0) clients.Ask(LeaveRequest());
    }
    const ServedReport report = clients.Run(setup);
    EXPECT_EQ(report.run.Verdict(), "passed") << report.ToText();
    EXPECT_GT(report.messages.acknowledged, 10U);
    EXPECT_GE(report.run.faults.size(), 6U);
  }
}

// SERVE-19.
TEST(ServedRun, AdvancingTimeBringsADelayedMessage) {
  for (const auto& [level, delay] : {std::pair(5, seconds(60)), std::pair(18, seconds(7200))}) {
    ScriptedClients clients;
    clients.Ask(SendRequest("A", "at once"));
    wire::RemotingCommand delayed = SendRequest("B", "later");
    delayed.ext_fields.Set("i", PropertiesWith("B") + fmt::format("DELAY\1{}\2", level));
    clients.Ask(delayed);
    const uint32_t before = clients.Ask(PullRequest(1));
    const uint32_t advance = clients.Http(fmt::format("POST /advance?seconds={}", delay.count()));
    clients.Wait(delay + seconds(3));
    const uint32_t after = clients.Ask(PullRequest(1));
    const ServedReport report = clients.Run(SetupWith(Replication::kDLedger));

    EXPECT_EQ(clients.command(before).body.size(), 0U);
    EXPECT_THAT(clients.answer(advance), StartsWith("HTTP/1.1 200"));
    EXPECT_THAT(clients.answer(after), HasSubstr("later"));
    EXPECT_EQ(report.run.Verdict(), "passed");
    EXPECT_LT(report.run.run.steps, 100'000U);  // Two hours have far more.
  }
}

// SERVE-19. Python's client would not notice that its Telemetry stream has ended.
TEST(ServedRun, AJumpOfTimeClosesNoGrpcConnection) {
  using namespace std::string_literals;
  ScriptedClients clients;
  const uint32_t grpc = clients.Send(8081, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s);
  clients.Http("POST /advance?seconds=600");
  clients.Wait(seconds(620));
  clients.Run(SetupWith(Replication::kNone));
  EXPECT_NE(clients.answer(grpc), "");
  EXPECT_FALSE(clients.WasClosed(grpc));
}

// SERVE-6. The jump would pass the deadline by which the cluster has to settle.
TEST(ServedRun, AnAdvanceWaitsForAHeal) {
  ScriptedClients clients;
  clients.Http("POST /faults/pause?seconds=5");
  const uint32_t heal = clients.Http("POST /heal");
  clients.Http("POST /advance?seconds=3600");
  clients.Wait(seconds(3620));
  const ServedReport report = clients.Run(SetupWith(Replication::kMasterSlave));
  EXPECT_EQ(report.run.Verdict(), "passed");
  EXPECT_GT(report.faults.at(1).at, Tick{} + kStartUp + seconds(5));
  EXPECT_THAT(clients.answer(heal), HasSubstr("has settled"));
}

// SERVE-6.
TEST(ServedRun, TheApiSaysWhatIsWrongWithARequest) {
  ScriptedClients clients;
  std::vector<std::pair<uint32_t, std::string_view>> expected;
  for (const auto& [line, words] : std::to_array<std::pair<std::string_view, std::string_view>>({
           {"POST /faults/flood", "with the kinds kill-leader, "},
           {"GET /heal", "/heal takes POST"},
           {"POST /faults/pause?on=broker-z", "there are broker-a, broker-a-0, "},
           {"POST /faults/pause?seconds=61", "up to 60"},
           {"POST /faults/kill-proxy?on=all", "has no parameter"},
           {"POST /faults/kill-application", "the run has no --application"},
           {"POST /faults/lose-commit?seconds=1", "has no parameter"},
           {"POST /advance", "a number above 0"},
           {"POST /faults/partition?on=broker-a-1", R"("done":"fault 1 (partition, broker-a-1, )"},
           {"POST /faults/pause?on=all", "broker-a-1 has the fault partition already"},
       })) {
    expected.emplace_back(clients.Http(line), words);
  }
  expected.emplace_back(clients.Http("POST /heal", "Origin: http://page\r\n"), "403 Forbidden");
  EXPECT_EQ(clients.Run(SetupWith(Replication::kDLedger)).faults.size(), 1U);
  for (const auto& [connection, words] : expected) {
    EXPECT_THAT(clients.answer(connection), HasSubstr(words));
  }
}

class ServedRecording : public testing::Test {
 protected:
  void SetUp() override {
    const ServedSetup setup = SetupWith(Replication::kController, {FaultKind::kLoseSendAnswer});
    auto writer = RecordingWriter::Create(path_, setup).value();
    ScriptedClients clients;
    for (int i = 0; i < 12; ++i) clients.Ask(SendRequest("A", "one"));
    clients.Http("POST /faults/kill-leader");
    recorded_ = clients.Run(setup, &writer);
    std::ifstream file(path_, std::ios::binary);
    bytes_.assign(std::istreambuf_iterator<char>(file), {});
  }
  void TearDown() override { std::filesystem::remove(path_); }

  std::string RefusalOf(std::string_view bytes) {
    WriteWhole(path_, bytes).value();
    const auto opened = RecordedClients::Open(path_);
    return opened.has_value() ? "" : opened.error().message();
  }

  const std::string path_ = fmt::format("{}served-{}.run", testing::TempDir(), ::getpid());
  ServedReport recorded_;
  std::string bytes_;
};

// SERVE-2, SERVE-14.
TEST_F(ServedRecording, ReplaysToTheSameHashAndReport) {
  const auto clients = RecordedClients::Open(path_).value();
  const ServedReport replayed = RunServed(clients->setup(), *clients, {});
  EXPECT_EQ(replayed.run.run.hash, recorded_.run.run.hash);
  EXPECT_EQ(replayed.ToText(), recorded_.ToText());
  EXPECT_EQ(replayed.faults.size(), 2U);
}

// SERVE-16. Another seed stands in for another build.
TEST_F(ServedRecording, EndsAtTheFirstInputOfARunThatDiffers) {
  const auto clients = RecordedClients::Open(path_).value();
  ServedSetup other = clients->setup();
  ++other.seed;
  const ServedReport replayed = RunServed(other, *clients, {});
  EXPECT_EQ(replayed.messages.sent, 0U);
  EXPECT_LT(replayed.run.run.time, Tick{} + kStartUp + seconds(1));
}

// SERVE-15.
TEST_F(ServedRecording, IsRefusedIfCutChangedOrOfAnotherVersion) {
  EXPECT_EQ(RefusalOf(bytes_), "");
  for (size_t size = 1; size < bytes_.size(); size += 7) {
    ASSERT_THAT(RefusalOf(bytes_.substr(0, size)), HasSubstr("is cut off")) << size;
    ASSERT_TRUE(IsServedRecording(path_));
  }
  for (size_t at = 0; at < bytes_.size(); at += 7) {
    std::string changed = bytes_;
    changed[at] ^= 4;
    ASSERT_NE(RefusalOf(changed), "") << at;
  }
  std::string older = bytes_;
  older.replace(older.find(kVersion), std::string_view(kVersion).size(), "0.0.1");
  EXPECT_THAT(RefusalOf(older), HasSubstr(R"(recorded by "version 0.0.1, format 1")"));
}

}  // namespace
}  // namespace rmq::simtest
