// Changes one bit in each byte of a small store, starts a single broker on it, and compares what
// that serves: STATE-3, MSG-11. The files of queues and index are left out. They have no checksums.
#include <fmt/format.h>

#include "broker/broker_for_test.h"

namespace rmq::broker {
namespace {

using wire::RequestCode;

constexpr int kMessages = 4;

// Warnings and errors.
struct Complaints final : sim::LogSink {
  void Write(Tick, std::string_view, runtime::LogLevel level, std::string_view,
             std::string_view line) override {
    if (level >= runtime::LogLevel::kWarn) lines.emplace_back(line);
  }
  std::vector<std::string> lines;
};

Complaints& TheComplaints() {
  static Complaints complaints;
  return complaints;
}

sim::SimulationOptions WithComplaints() {
  return {.log_sink = &TheComplaints()};
}

struct Served {
  std::string tables;
  std::vector<std::string> messages;  // by queue offset; empty: it is skipped
};

Served WhatIsServed(TestClient& client, const TestBroker& broker) {
  client.Disconnect(broker);
  Served served;
  for (const RequestCode code :
       {RequestCode::kGetAllTopicConfig, RequestCode::kGetAllSubscriptionGroupConfig,
        RequestCode::kGetAllConsumerOffset}) {
    served.tables += client.TextOf(broker, wire::MakeRequest(code));
  }
  for (int offset = 0; offset < kMessages; ++offset) {
    const auto answer = client.Ask(broker, PullRequestOf({.offset = offset, .count = 1}));
    served.messages.emplace_back(
        Number(answer, "nextBeginOffset") == offset + 1 ? answer.body.text() : "");
  }
  return served;
}

void FillStore(TestClient& client, const TestBroker& broker) {
  MakeGroup(client, broker, "G");
  Send(client, broker, {.topic = "deleted"});
  client.Ask(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "deleted"}}));
  for (int i = 0; i < kMessages; ++i) {
    Send(client, broker, {.properties = Property("TAGS", "paid") + Property("price", "10")});
  }
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
}

// Only damage to the log may cost anything: one message, or the start. The broker names the file.
void ExpectSameOrNamed(Context& ctx, TestClient& client, TestBroker& broker,
                       const std::string& path, const Served& before) {
  const bool is_log = path.contains("commitlog");
  TheComplaints().lines.clear();
  if (!broker.StartAndWait(ctx)) {
    EXPECT_TRUE(is_log) << broker.error()->message();
    EXPECT_THAT(broker.error()->message(), testing::HasSubstr(path));
    return;
  }
  Served after = WhatIsServed(client, broker);
  broker.Kill();
  const auto lost = std::ranges::find(after.messages, "");
  if (is_log && lost != after.messages.end()) {
    EXPECT_THAT(TheComplaints().lines, testing::Contains(testing::HasSubstr(path)));
    *lost = before.messages[lost - after.messages.begin()];
  }
  EXPECT_EQ(after.tables, before.tables);
  EXPECT_EQ(after.messages, before.messages);
}

SIM_TEST_OPTIONS(BitSweep, NoChangedBitIsServed, 1, WithComplaints()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "8192"}}));
  FillStore(client, broker);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  sim::Disk& disk = broker.disk();
  const sim::DiskImage image = disk.Image();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Served before = WhatIsServed(client, broker);
  ASSERT_THAT(before.messages, testing::Each(testing::HasSubstr("price")));
  broker.Kill();

  unsigned places = 0;
  for (const auto& [path, file] : image.files) {
    if (path.contains("consumequeue") || path.contains("index") || path.ends_with(".bak")) continue;
    disk.Restore(image);
    const size_t used = disk.ReadFile(path).value().find_last_not_of('\0') + 1;
    // StateFile's own test changes each bit of a twin.
    for (size_t at = 0; at < used; at += path.ends_with(".twin") ? 8 : 1) {
      disk.Restore(image);
      disk.RotBit(path, at, ++places % 8).value();
      disk.DropCache();
      ExpectSameOrNamed(ctx, client, broker, path, before);
      ASSERT_FALSE(testing::Test::HasFailure())
          << path << ", byte " << at << ", bit " << places % 8;
    }
  }
  EXPECT_GE(places, 10'000U);
}

}  // namespace
}  // namespace rmq::broker
