#include "harness/workloads/sweeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "client/admin/admin.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "harness/workloads/chats.h"
#include "wire/light_queues.h"
#include "wire/lite_headers.h"

namespace rmq::simtest {
namespace {

constexpr const char* kSweptTopic = "swept";
constexpr seconds kSweptAfter{12};
constexpr milliseconds kMeanTimeToSweep{400};
// A lite topic is used for so many sends. Then another has its turn.
constexpr int kSendsOfASweptTopic = 5;
constexpr int kSweptTopics = 4;
// A minute of lite.topic.expiration, and the intervals of the broker's checks.
constexpr seconds kAllIsSwept{100};

std::string SweptLiteTopic(int send) {
  return fmt::format("s{}", send / kSendsOfASweptTopic % kSweptTopics);
}

}  // namespace

Sweeper::Sweeper(Cluster& cluster, Oracle& oracle, int broker)
    : cluster_(cluster),
      oracle_(oracle),
      broker_(broker),
      broker_name_(Cluster::BrokerName(broker)),
      person_(cluster.sim(), "sweeper") {}

void Sweeper::Start() {
  oracle_.LetLiteTopicsEnd(broker_name_);
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    sim::Draws& draws = cluster_.sim().draws();
    // A failover may have undone the topic.
    for (Result<void> done = Fail(ErrorCode::kNotFound);
         ctx.SleepFor(DrawPause(draws, "sweeper: pause", sim::kNoObject, kMeanTimeToSweep))
             .has_value();) {
      const uint64_t drawn = draws.Draw("sweeper: step", sim::kNoObject, 40);
      if (!DrawHappens(draws, "sweeper: acts")) continue;
      if (!done.has_value()) {
        done = SetUp(ctx, *client);
      } else if (drawn < 32) {
        done = Send(ctx, *client);
      } else {
        done = drawn < 39 ? Look(ctx, *client) : Purge(ctx, *client);
      }
    }
    client->Close(ctx);
  });
}

Result<void> Sweeper::SetUp(Context& ctx, client::ClientInstance& client) {
  return client::CreateTopic(
      ctx, client, cluster_.broker_at(broker_).address,
      {.attributes = {{"+message.type", "LITE"},
                      {"+lite.topic.expiration", "1"},
                      {"+reserve.time", fmt::format("{}s", kSweptAfter.count())}},
       .read_queue_nums = 1,
       .topic_name = kSweptTopic,
       .write_queue_nums = 1});
}

Result<void> Sweeper::Send(Context& ctx, client::ClientInstance& client) {
  const std::string lite_topic = SweptLiteTopic(send_count_);
  Sent sent{fmt::format("swept#{}", send_count_++), {.from = cluster_.sim().Now()}, oracle_.cuts()};
  RMQ_TRY(SendToQueue(ctx, client, cluster_.broker_at(broker_), kSweptTopic, 0, sent.id,
                      LiteProperties(sent.id, lite_topic)));
  sent.request.until = cluster_.sim().Now();
  acked_.emplace_back(lite_topic, std::move(sent));
  return {};
}

Result<void> Sweeper::Purge(Context& ctx, client::ClientInstance& client) {
  purges_.push_back({cluster_.sim().Now(), kNever});
  RMQ_TRY(client::PurgeTopic(ctx, client, cluster_.broker_at(broker_).address, kSweptTopic));
  purges_.back().until = cluster_.sim().Now();
  return {};
}

// Reads the parent, and the lite topic of the last send.
Result<void> Sweeper::Look(Context& ctx, client::ClientInstance& client) {
  if (acked_.empty()) return {};
  const std::string last = acked_.back().first;
  for (const std::string& queue :
       {std::string(kSweptTopic), wire::LiteQueueName(kSweptTopic, last)}) {
    RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster_, broker_));
    RMQ_TRY(const auto ids, FetchBodies(ctx, client, cluster_.node_at(tenure.node), queue));
    RMQ_TRY(ConfirmTenure(ctx, client, cluster_, tenure));
    const std::set<MessageId> found(ids.begin(), ids.end());
    // After a change of the flush mode the last messages may not be readable yet (STORE-13).
    bool was_readable = false;
    for (auto& [lite_topic, sent] : acked_ | std::views::reverse) {
      if (queue != kSweptTopic && lite_topic != last) continue;
      sent.was_read |= found.contains(sent.id);
      was_readable |= sent.was_read;
      if (was_readable) Judge(queue, found, sent);
    }
  }
  return {};
}

// ORACLE-97.
void Sweeper::Judge(const std::string& queue, const std::set<MessageId>& found, const Sent& sent) {
  const auto report = [&](const char* invariant, std::string_view what) {
    oracle_.Report(invariant, fmt::format("{} at {}: {} {}", queue, broker_name_, sent.id, what));
  };
  if (oracle_.IsMetadataDamaged(broker_name_, kSweptTopic)) return;
  if (found.contains(sent.id)) {
    const auto has_purged_it = [&](const Interval& purge) {
      return purge.from >= sent.request.until && purge.until != kNever &&
             !oracle_.MayBeUndone(broker_name_, purge);
    };
    if (std::ranges::any_of(purges_, has_purged_it)) report("I17", "is read after its purge");
    return;
  }
  const auto may_have_purged_it = [&](const Interval& purge) {
    return purge.until > sent.request.from;
  };
  // A floor that a wrong clock has set stays.
  const nanoseconds age =
      cluster_.sim().Now() - sent.request.from + cluster_.ClockDoubt(broker_, Tick{});
  if (age >= kSweptAfter - milliseconds(100) || std::ranges::any_of(purges_, may_have_purged_it) ||
      oracle_.MayHaveLostSince(broker_name_, sent.cuts, sent.id) ||
      oracle_.HasExpired(sent.id, kSweptTopic)) {
    return;
  }
  report("I1", "is gone before its reserve.time is over");
}

std::string Sweeper::WhatIsLeft(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(broker_);
  const auto ids = FetchBodies(ctx, client, master, kSweptTopic);
  const auto parent =
      Ask<wire::ParentTopicInfo>(ctx, client, master, wire::RequestCode::kGetParentTopicInfo,
                                 wire::GetParentTopicInfoRequestHeader{kSweptTopic});
  if (!ids.has_value() || !parent.has_value()) {
    return (ids.has_value() ? parent.error() : ids.error()).ToString();
  }
  if (ids->empty() && parent->lite_topic_count == 0) return {};
  return fmt::format("{} keeps {} messages and {} lite topics at {}", kSweptTopic, ids->size(),
                     parent->lite_topic_count, broker_name_);
}

void Sweeper::CheckAllGo(Context& ctx) {
  const nanoseconds doubt = cluster_.ClockDoubt(broker_, Tick{});
  WithClient(ctx, cluster_.sim(), cluster_.name_server_list(), "sweep-checker", [&](auto& client) {
    static_cast<void>(WithRetries(ctx, [&] { return SetUp(ctx, client); }));
    // Ages are by the wall clock.
    if (doubt > kAllIsSwept) return;
    const std::string fault = WaitUntilFine(
        ctx, kAllIsSwept + doubt, [&] { return WhatIsLeft(ctx, client); }, seconds(5));
    if (fault.empty()) {
      gone_at_cuts_ = oracle_.cuts();
    } else {
      oracle_.Report("I17", fault);
    }
  });
}

void Sweeper::CheckAllStayGone(Context& ctx) {
  if (!gone_at_cuts_.has_value() || oracle_.WasCutSince(broker_name_, *gone_at_cuts_)) return;
  WithClient(ctx, cluster_.sim(), cluster_.name_server_list(), "sweep-checker", [&](auto& client) {
    // Only a failure to read is waited out: a message that is back would expire again.
    const auto ids = WithRetries(
        ctx, [&] { return FetchBodies(ctx, client, cluster_.broker_at(broker_), kSweptTopic); });
    if (ids.has_value() && ids->empty()) return;
    oracle_.Report("I17", ids.has_value() ? ids->front() + " is back after its reserve.time"
                                          : ids.error().ToString());
  });
}

}  // namespace rmq::simtest
