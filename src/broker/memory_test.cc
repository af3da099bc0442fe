// The shares of a broker's memory budget, at its least size of 128 MiB.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "metrics/scrape_for_test.h"
#include "runtime/dial.h"
#include "runtime/network.h"
#include "sim/sim_test.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using wire::ResponseCode;
using Responses = std::vector<std::optional<wire::RemotingCommand>>;

const KeyValues kLeastMemory = {{"maxMemoryBytes", "134217728"}, {"metricsExporterType", "PROM"}};

int64_t InUse(PopDesk& desk, const std::string& what) {
  const auto status = desk.Ask(wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
  return std::stoll(wire::FromJson<wire::KVTable>(status.body)->table.at("inUse_" + what));
}

// BROKER-141. A pull with a tag of 100 kB counts for 101 kB, so 165 of them fit into 16 MiB.
SIM_TEST(Memory, RefusesLongPollsBeyondTheirShareAndStillDeliversMessages) {
  PopDesk desk(ctx, sim, kLeastMemory);
  const std::string tag(100'000, 't');
  Responses pulls(170);
  for (auto& response : pulls) {
    desk.client.AskAsync(desk.broker, PullRequestOf({.subscription = tag, .suspend_ms = 20'000}),
                         response);
  }
  desk.Wait(seconds(2));
  EXPECT_EQ(InUse(desk, "heldPulls"), 165);
  EXPECT_EQ(InUse(desk, "mediumRequestBytes"), 0);  // A held pull does not keep its frame.
  ASSERT_TRUE(pulls.back().has_value());
  EXPECT_EQ(pulls.back()->response_code(), ResponseCode::kSystemBusy);
  EXPECT_THAT(pulls.back()->remark, testing::HasSubstr("(maxMemoryBytes)"));

  const wire::PopMessageRequestHeader pop{.poll_time = 15'000, .exp = "a||" + tag};
  EXPECT_EQ(desk.Ask(PopRequestOf(pop)).response_code(), ResponseCode::kPollingFull);
  desk.Put("there", Property("TAGS", "a"), /*queue_id=*/1);
  EXPECT_THAT(desk.PopBodies(pop), testing::ElementsAre("there"));

  desk.Wait(seconds(20));
  EXPECT_EQ(InUse(desk, "longPollBytes"), 0);
}

// BROKER-141. The sends wait for a disk that hangs.
SIM_TEST(Memory, RefusesSmallSendsBeyondTheirShare) {
  KeyValues keys = kLeastMemory;
  keys.insert(keys.end(),
              {{"brokerFastFailureEnable", "false"}, {"osPageCacheBusyTimeOutMills", "60000"}});
  PopDesk desk(ctx, sim, keys);
  desk.Put("first");
  desk.broker.disk().StallFor(seconds(10));
  Responses sends(400);
  for (auto& response : sends) {
    desk.client.AskAsync(desk.broker, SendRequest({.body = std::string(50'000, 'x')}), response);
  }
  desk.Wait(seconds(3));
  EXPECT_THAT(InUse(desk, "smallSendBytes"),
              testing::AllOf(testing::Gt(15 << 20), testing::Le(16 << 20)));
  ASSERT_TRUE(sends.back().has_value());
  EXPECT_EQ(sends.back()->response_code(), ResponseCode::kSystemBusy);
  EXPECT_THAT(sends.back()->remark, testing::HasSubstr("(maxMemoryBytes)"));

  desk.Wait(seconds(20));
  EXPECT_EQ(sends.front().value().response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(InUse(desk, "smallSendBytes"), 0);
}

// BROKER-140. Nine clients announce 4,000,000 bytes each, and eight fit into 32 MiB.
SIM_TEST(Memory, ShowsTheRequestsThatWait) {
  PopDesk desk(ctx, sim, kLeastMemory);
  std::string header;
  wire::EncodeFrameHeader(SendRequest({}), 4'000'000, header);
  std::vector<std::unique_ptr<runtime::Stream>> streams;
  for (int i = 0; i < 9; ++i) {
    streams.push_back(runtime::Dial(ctx, sim.runtime().network(), desk.broker.address()).value());
    runtime::WriteFully(ctx, *streams.back(), AsBytes(header)).value();
  }
  desk.Wait(seconds(1));
  const int64_t charged = 8 * (4'000'000 + std::ssize(header));
  EXPECT_EQ(InUse(desk, "largeRequestBytes"), charged);
  EXPECT_EQ(InUse(desk, "waitsForMemory"), 1);
  const metrics::Scraped page =
      metrics::Scrape(ctx, sim.runtime(), {.ip = desk.broker.machine().ip(), .port = 5557});
  EXPECT_EQ(page.Sum("rocketmq_memory_used_bytes", {R"(share="large_requests")"}), charged);
  EXPECT_EQ(page.Sum("rocketmq_memory_limit_bytes", {R"(share="large_requests")"}), 32 << 20);
  EXPECT_EQ(page.Sum("rocketmq_memory_waiting_requests"), 1);

  streams.clear();
  desk.Wait(seconds(1));
  EXPECT_EQ(InUse(desk, "largeRequestBytes"), 0);
}

}  // namespace
}  // namespace rmq::broker
