// Limits in bytes at a single broker, and the counts behind them: spec/access.md and
// spec/store/usage.md.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/signature.h"
#include "broker/broker_for_test.h"
#include "metrics/scrape_for_test.h"
#include "wire/access_bodies.h"
#include "wire/disk_usage.h"
#include "wire/message_batch.h"

namespace rmq::broker {
namespace {

using testing::AllOf;
using testing::Ge;
using testing::HasSubstr;
using testing::Le;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// A broker with the users root, alice and bob, and the topics T and U. A log file has 64 KiB.
struct Tenants {
  Tenants(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : ctx(context), broker(sim), client(ctx, sim) {
    keys.insert(keys.begin(),
                {{"authenticationEnabled", "true"},
                 {"initAuthenticationUser", R"({"username":"root","password":"secret-of-root"})"},
                 {"mappedFileSizeCommitLog", "65536"},
                 {"maxMessageSize", "16384"},
                 {"deleteWhen", ""}});
    EXPECT_TRUE(broker.StartAndWait(ctx, std::move(keys)));
    for (const std::string topic : {"T", "U"}) Tell(CreateTopicRequest(topic, 1));
    for (const std::string user : {"alice", "bob"}) {
      Tell(RawRequest(RequestCode::kAuthCreateUser, {{"username", user}},
                      wire::EncodeUserInfo({user, "secret-of-" + user})));
    }
  }

  static RemotingCommand SignedBy(const std::string& user, RemotingCommand request) {
    access::SignerFor({user, "secret-of-" + user})(request);
    return request;
  }
  RemotingCommand Ask(const std::string& user, RemotingCommand request) {
    return client.Ask(broker, SignedBy(user, std::move(request)));
  }
  void Tell(RemotingCommand request) {
    const RemotingCommand response = Ask("root", std::move(request));
    EXPECT_EQ(response.code, 0) << response.remark;
  }
  // Returns the remark, which is empty for a stored message.
  std::string Send(const std::string& user, const std::string& topic, size_t bytes = 10'000) {
    return Ask(user, SendRequest({.topic = topic, .body = std::string(bytes, 'x')})).remark;
  }
  // How many of 20 messages of 10,000 bytes are stored.
  int Flood(const std::string& user, const std::string& topic) {
    int stored = 0;
    for (int i = 0; i < 20; ++i) stored += Send(user, topic).empty() ? 1 : 0;
    return stored;
  }
  wire::DiskUsage Usage() {
    const auto request = RawRequest(RequestCode::kGetBrokerRuntimeInfo, {{"inspect", "diskUsage"}});
    return wire::FromJson<wire::DiskUsage>(Ask("root", request).body).value();
  }
  // The messages of 10,000 bytes that `name` has on disk.
  int64_t MessagesOf(const std::string& name) {
    wire::DiskUsage usage = Usage();
    usage.topics.insert(usage.topics.end(), usage.users.begin(), usage.users.end());
    const auto found = std::ranges::find(usage.topics, name, &wire::DiskShare::name);
    return found == usage.topics.end() ? 0 : found->bytes / 10'000;
  }
  void Wait(nanoseconds time) {
    ctx.SleepFor(time).value();
    client.Disconnect(broker);
  }
  void Restart(bool is_clean) {
    is_clean ? static_cast<void>(broker.StopAndWait(ctx)) : broker.Kill();
    client.Disconnect(broker);
    EXPECT_TRUE(broker.StartAndWait(ctx));
  }

  Context& ctx;
  TestBroker broker;
  TestClient client;
};

// ACCESS-59.
SIM_TEST(ByteLimits, HoldAUserAndATopicToTheirBytesASecond) {
  Tenants t(ctx, sim, {{"sendByteRateLimits", "User:alice=25000,Topic:U=4K"}});
  EXPECT_EQ(t.Flood("alice", "T"), 2);
  const RemotingCommand refused = t.Ask("alice", SendRequest({.body = std::string(10'000, 'x')}));
  EXPECT_EQ(refused.response_code(), ResponseCode::kSystemBusy);
  EXPECT_EQ(refused.remark,
            "[RATE_LIMIT]User:alice may send 25000 bytes a second (sendByteRateLimits)");
  EXPECT_EQ(t.Flood("bob", "T"), 20);
  // A message of more than a second's worth passes, and the next one waits for longer.
  EXPECT_EQ(t.Flood("bob", "U"), 1);
  t.Wait(seconds(2));
  EXPECT_EQ(t.Flood("bob", "U"), 0);
  t.Wait(seconds(1));
  EXPECT_EQ(t.Flood("bob", "U"), 1);
}

// ACCESS-61.
SIM_TEST(ByteLimits, ARefusedSendCostsTheOtherSendersOfItsTopicNothing) {
  Tenants t(ctx, sim,
            {{"sendRateLimits", "Topic:T=5"},
             {"sendByteRateLimits", "User:alice=10000"},
             {"storedByteLimits", "User:bob=15000"}});
  EXPECT_EQ(t.Flood("alice", "T"), 1);
  EXPECT_EQ(t.Flood("bob", "T"), 1);
  EXPECT_EQ(t.Flood("root", "T"), 3);
}

// ACCESS-60, USAGE-6.
SIM_TEST(ByteLimits, HoldAUserAndATopicToTheirStoredBytes) {
  Tenants t(ctx, sim, {{"storedByteLimits", "User:alice=35000,Topic:U=55000"}});
  EXPECT_EQ(t.Flood("alice", "U"), 3);
  EXPECT_THAT(t.Send("alice", "T"), HasSubstr("[STORAGE_LIMIT]User:alice may store 35000 bytes"));
  EXPECT_EQ(t.Flood("bob", "U"), 2);
  EXPECT_EQ(t.Flood("bob", "T"), 20);
  const wire::DiskUsage usage = t.Usage();
  ASSERT_EQ(usage.topics.size(), 2);
  EXPECT_EQ(usage.topics[0].name, "T");
  EXPECT_EQ(usage.topics[0].limit, std::nullopt);
  EXPECT_EQ(usage.topics[1].limit, 55'000);
  EXPECT_EQ(usage.topics[0].bytes + usage.topics[1].bytes + usage.other_bytes, usage.log_bytes);
  EXPECT_EQ(t.MessagesOf("bob"), 22);
}

// ACCESS-60.
SIM_TEST(ByteLimits, CountSendsThatWaitForTheDisk) {
  Tenants t(ctx, sim, {{"storedByteLimits", "User:alice=35000"}, {"flushDiskType", "SYNC_FLUSH"}});
  t.broker.disk().StallFor(milliseconds(150));
  std::vector<std::optional<RemotingCommand>> responses(10);
  for (auto& response : responses) {
    const RemotingCommand send = SendRequest({.body = std::string(10'000, 'x')});
    t.client.AskAsync(t.broker, Tenants::SignedBy("alice", send), response);
    ctx.SleepFor(milliseconds(10)).value();
  }
  t.Wait(seconds(2));
  EXPECT_EQ(t.MessagesOf("alice"), 3);
  EXPECT_EQ(t.Send("alice", "T", 1000), "");
}

// USAGE-1, USAGE-2.
SIM_TEST(ByteLimits, CountEveryWayIntoTheLog) {
  Tenants t(ctx, sim);
  const std::string body(10'000, 'x');
  const auto send = [&](const SendSpec& spec, RequestCode code = RequestCode::kSendMessageV2) {
    t.Ask("alice", SendRequest(spec, code));
    return std::pair(t.MessagesOf(spec.topic), t.MessagesOf("alice"));
  };
  using Counts = std::pair<int64_t, int64_t>;
  const std::vector<wire::BatchRecord> records(
      2, {.body = AsBytes(std::string_view(body).substr(5000))});
  EXPECT_EQ(send({.body = std::string(wire::EncodeBatch(records)->text()), .batch = true},
                 RequestCode::kSendBatchMessage),
            Counts(1, 1));
  EXPECT_EQ(send({.body = body}, RequestCode::kSendReplyMessageV2), Counts(2, 2));
  EXPECT_EQ(send({.body = body, .properties = Property("DELAY", "2")}), Counts(3, 4));
  EXPECT_EQ(send({.body = body, .properties = Property("TIMER_DELAY_SEC", "5")}), Counts(4, 6));
  EXPECT_EQ(send({.body = body, .properties = Property("TRAN_MSG", "true")}), Counts(5, 8));
  EXPECT_EQ(send({.topic = "%RETRY%G", .body = body}), Counts(1, 9));
  t.Wait(seconds(10));
  EXPECT_EQ(t.MessagesOf("T"), 7);
  t.Restart(/*is_clean=*/true);
  EXPECT_EQ(t.MessagesOf("T"), 7);
}

// ACCESS-60.
SIM_TEST(ByteLimits, AConsumerCannotFillTheLogBySendingOneMessageBack) {
  Tenants t(ctx, sim, {{"storedByteLimits", "User:alice=35000"}});
  ASSERT_EQ(t.Send("bob", "T"), "");
  const RemotingCommand pulled = t.Ask("alice", PullRequestOf({}));
  const RemotingCommand back =
      RawRequest(RequestCode::kConsumerSendMsgBack,
                 {{"group", "G"},
                  {"delayLevel", "5"},  // A delivery would count once more.
                  {"offset", fmt::to_string(FirstPulled(pulled).physical_offset.value)}});
  EXPECT_EQ(t.Ask("alice", back).code, 0);
  EXPECT_EQ(t.Ask("alice", back).code, 0);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(t.Ask("alice", back).code, 0);
  t.Wait(seconds(6));
  EXPECT_EQ(t.MessagesOf("%RETRY%G"), 2);

  // CURSOR-8: it was held, once.
  t.Ask("root", ConfigRequest("storedByteLimits="));
  t.Wait(seconds(6));
  EXPECT_EQ(t.MessagesOf("%RETRY%G"), 3);
}

// USAGE-4, USAGE-5.
SIM_TEST(ByteLimits, OutlastAKillAndAStop) {
  Tenants t(ctx, sim, {{"storedByteLimits", "User:alice=35000,Topic:U=55000"}});
  EXPECT_EQ(t.Flood("alice", "U"), 3);
  t.Wait(seconds(2));
  EXPECT_EQ(t.Flood("bob", "U"), 2);
  t.Restart(/*is_clean=*/false);
  EXPECT_EQ(t.Flood("alice", "T"), 0);
  EXPECT_EQ(t.Flood("bob", "U"), 0);
  EXPECT_EQ(t.Flood("root", "T"), 20);
  t.Restart(/*is_clean=*/true);
  EXPECT_EQ(t.MessagesOf("root"), 20);
  t.Wait(seconds(10));
  t.Restart(/*is_clean=*/false);
  EXPECT_EQ(t.MessagesOf("U"), 5);
  EXPECT_EQ(t.MessagesOf("T"), 20);
}

// USAGE-4.
SIM_TEST(ByteLimits, ALimitThatIsSetLaterCountsWhatWasStoredBefore) {
  Tenants t(ctx, sim);
  EXPECT_EQ(t.Flood("alice", "T"), 20);
  t.Wait(seconds(62));
  t.Restart(/*is_clean=*/false);
  t.Tell(ConfigRequest("storedByteLimits=User:alice=235000"));
  EXPECT_EQ(t.Flood("alice", "T"), 3);
}

// ACCESS-60, USAGE-3.
SIM_TEST(ByteLimits, UsageFallsWithTheRetentionTimeAndWithDeletedFiles) {
  Tenants t(ctx, sim, {{"storedByteLimits", "User:alice=155000"}, {"fileReservedTime", "1"}});
  EXPECT_EQ(t.Flood("alice", "T"), 15);
  t.Wait(minutes(55));
  EXPECT_EQ(t.Flood("alice", "T"), 0);
  t.Wait(minutes(10));
  EXPECT_EQ(t.MessagesOf("alice"), 15);
  EXPECT_EQ(t.Usage().users.at(0).retained_bytes, 0);
  t.Tell(RawRequest(RequestCode::kDeleteExpiredCommitLog, {}));
  t.Wait(seconds(30));
  EXPECT_THAT(t.MessagesOf("T"), AllOf(Ge(1), Le(6)));
  EXPECT_EQ(t.Flood("alice", "T"), 15);
}

// USAGE-7.
SIM_TEST(ByteLimits, MetricsHaveTheHundredLargestTopics) {
  Tenants t(ctx, sim, {{"metricsExporterType", "PROM"}, {"storedByteLimits", "User:bob=1"}});
  for (int i = 0; i < 101; ++i) ASSERT_EQ(t.Send("alice", fmt::format("t{}", i), 1 + 10 * i), "");
  EXPECT_NE(t.Send("bob", "T"), "");
  const auto page = metrics::Scrape(ctx, sim.runtime(), {t.broker.machine().ip(), 5557});
  EXPECT_GT(page.Sum("rocketmq_storage_topic_bytes", {R"(topic="t100")"}), 1000);
  EXPECT_EQ(page.Sum("rocketmq_storage_topic_bytes", {R"(topic="t0")"}), std::nullopt);
  EXPECT_GT(page.Sum("rocketmq_storage_user_bytes", {R"(user="alice")"}), 50'000);
  EXPECT_EQ(page.Sum("rocketmq_refused_requests_total", {R"(reason="storage_limit")"}), 1);
}

SIM_TEST(ByteLimits, AMalformedListIsRefusedWithItsPart) {
  Tenants t(ctx, sim);
  for (const std::string part :
       {"User:a=1X", "Topic:a=0", "Topic:a=9999999T", "a=1", "User:a=1.5"}) {
    EXPECT_THAT(t.Ask("root", ConfigRequest("storedByteLimits=User:b=1 MiB," + part)).remark,
                HasSubstr("'" + part + "' is not like Topic:orders=20GiB"));
  }
}

}  // namespace
}  // namespace rmq::broker
