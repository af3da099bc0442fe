// Changes one bit in each byte of a small store, starts a single broker on it, and compares what
// that serves: STATE-3, MSG-11, CHECKSUM-1.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/sweep_for_test.h"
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
  std::vector<std::string> by_key;    // likewise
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
    const auto answer =
        client.Ask(broker, PullRequestOf({.offset = offset, .count = 1, .subscription = "paid"}));
    served.messages.emplace_back(
        Number(answer, "nextBeginOffset") == offset + 1 ? answer.body.text() : "");
    const auto query = RawRequest(RequestCode::kQueryMessage, {{"topic", "T"},
                                                               {"key", fmt::format("k{}", offset)},
                                                               {"maxNum", "8"},
                                                               {"beginTimestamp", "0"},
                                                               {"endTimestamp", "9000000000000"}});
    served.by_key.emplace_back(client.Ask(broker, query).body.text());
  }
  return served;
}

void FillStore(TestClient& client, const TestBroker& broker) {
  MakeGroup(client, broker, "G");
  Send(client, broker, {.topic = "deleted"});
  client.Ask(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "deleted"}}));
  for (int i = 0; i < kMessages; ++i) {
    Send(client, broker,
         {.properties = Property("TAGS", "paid") + Property("price", "10") +
                        Property("KEYS", fmt::format("k{}", i))});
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
    const auto offset = static_cast<size_t>(lost - after.messages.begin());
    EXPECT_EQ(after.by_key[offset], "");
    after.messages[offset] = before.messages[offset];
    after.by_key[offset] = before.by_key[offset];
  }
  EXPECT_EQ(after.tables, before.tables);
  EXPECT_EQ(after.messages, before.messages);
  EXPECT_EQ(after.by_key, before.by_key);
}

SIM_TEST_OPTIONS(BitSweep, NoChangedBitIsServed, 1, WithComplaints()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "8192"},
                                        {"mappedFileSizeConsumeQueue", "60"},
                                        {"maxHashSlotNum", "16"},
                                        {"maxIndexNum", "4"}}));
  FillStore(client, broker);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));  // It seals the checksums of complete files.
  ASSERT_TRUE(broker.StopAndWait(ctx));
  sim::Disk& disk = broker.disk();
  const sim::DiskImage image = disk.Image();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Served before = WhatIsServed(client, broker);
  ASSERT_THAT(before.messages, testing::Each(testing::HasSubstr("price")));
  ASSERT_EQ(before.by_key, before.messages);
  broker.Kill();

  const unsigned stride = WholeOrPart(1U, 67U);
  unsigned places = 0;
  for (const auto& [path, file] : image.files) {
    disk.Restore(image);
    const std::string bytes = disk.ReadFile(path).value();
    const size_t used = bytes.find_last_not_of('\0') + 1;
    // StateFile's own test changes each bit of a twin and of a backup.
    const size_t step = path.ends_with(".twin") || path.contains(".bak") ? 8 : 1;
    for (size_t at = 0; at < used; at += step) {
      if (bytes.find_first_not_of('\0', at) > at + 64) continue;  // Nothing uses this place.
      if (++places % stride != 0) continue;
      disk.Restore(image);
      disk.RotBit(path, at, places % 8).value();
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
