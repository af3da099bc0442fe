#include "harness/workloads/operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "wire/lite_headers.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kOperatorsPause{1000};  // the mean time between two of its steps
// A minute of lite.topic.expiration, and the intervals of the broker's checks.
constexpr seconds kAllHasExpired{100};
// A deletion excuses all earlier messages of its topic, so none comes late in a run.
constexpr seconds kLastDeletion{12};
constexpr const char* kNoByteLimits = "sendByteRateLimits=\nstoredByteLimits=\n";

}  // namespace

Operator::Operator(Scene& scene)
    : scene_(scene), cluster_(scene.cluster), person_(cluster_.sim(), "operator") {}

void Operator::Start(std::function<bool(int)> is_present) {
  person_.Start([this, is_present = std::move(is_present)](Context& ctx,
                                                           runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    sim::Draws& draws = cluster_.sim().draws();
    while (ctx.SleepFor(DrawPause(draws, "operator: pause", sim::kNoObject, kOperatorsPause))
               .has_value()) {
      const auto broker =
          static_cast<int>(draws.Draw("operator: broker", sim::kNoObject, cluster_.broker_count()));
      if (is_present && !is_present(broker)) continue;
      TakeStep(ctx, *client, broker);
      cluster_.witness().CheckWaitingMessages();
      (void)Look(ctx, *client, broker);
    }
    client->Close(ctx);
  });
}

// The Model judges the responses.
void Operator::TakeStep(Context& ctx, client::ClientInstance& client, int broker) {
  sim::Draws& draws = cluster_.sim().draws();
  const Plan& plan = scene_.plan;
  const TopicPlan& topic =
      plan.topics[draws.Draw("operator: topic", sim::kNoObject, plan.topics.size())];
  const GroupPlan& group =
      plan.groups[draws.Draw("operator: group", sim::kNoObject, plan.groups.size())];
  const uint64_t step = draws.Draw("operator: step", sim::kNoObject, 32);
  const milliseconds lasts(draws.Draw("operator: lasts", sim::kNoObject, 2000));
  const bool expires = draws.Draw("operator: expires", sim::kNoObject, 4) == 3;
  if (expires && scene_.oracle.messages_expire()) {
    for (const int node : cluster_.NodesOf(broker)) {
      (void)ExpireMessages(ctx, client, cluster_.node_at(node));
    }
  }
  if (scene_.is_healed) return;
  const BrokerAt master = cluster_.broker_at(broker);
  const bool reads = group.has_offsets() && std::ranges::count(group.topics, topic.name) > 0;
  const auto log = [&](std::string_view what) {
    RMQ_LOG(client.runtime().log(), kInfo, "swarm", "{} {} at {}", what, topic.name, master.name);
  };
  if (step == 1 && reads) {
    log(fmt::format("resets {} to the beginning of", group.name));
    (void)ResetToBegin(ctx, client, master, topic.name, group.name);
  } else if (step == 2 && reads && topic.is_purged) {
    log(fmt::format("resets {} to a moment ago in", group.name));
    const WallTime moment{client.runtime().clock().WallNow().ms - lasts.count()};
    (void)client::ResetOffsetsByTime(ctx, client, master.address, group.name, topic.name, moment);
  } else if (step >= 3 && step < 8 && topic.gets_byte_limits) {
    const std::string line =
        step == 7
            ? kNoByteLimits
            : fmt::format("{}=Topic:{}={}\n", step < 5 ? "sendByteRateLimits" : "storedByteLimits",
                          topic.name, (1 + lasts.count()) * (step < 5 ? 5 : 100));
    log(step == 7 ? "lifts the limits in bytes of" : "limits the bytes of");
    (void)UpdateBrokerConfig(ctx, client, master, line);
  } else if (step / 8 == 1 && topic.is_purged) {
    log("purges");
    (void)client::PurgeTopic(ctx, client, master.address, topic.name);
  } else if (step / 8 == 2 && topic.is_deleted && cluster_.sim().Now() < Tick{} + kLastDeletion) {
    log("deletes");
    (void)DeleteTopic(ctx, client, master, topic.name);
  } else if (step / 8 == 3 && topic.loses_permissions) {
    log("takes a permission of");
    wire::TopicConfig config = topic.Config();
    config.perm = step % 2 == 0 ? wire::kPermRead : wire::kPermWrite;
    (void)client::CreateTopic(ctx, client, master.address, config);
  }
  if (step / 8 < 2 || !(step / 8 == 2 ? topic.is_deleted : topic.loses_permissions)) return;
  (void)ctx.SleepFor(lasts);
  (void)client::CreateTopic(ctx, client, cluster_.broker_at(broker).address, topic.Config());
}

namespace {

// MEMBERS-8: the broker's copy in the retry queue stands for the message, as after a send-back.
void NoteHandovers(Scene& scene) {
  const auto may_differ = [](const GroupPlan& group) {
    // A member may also give up one of its topics for a moment.
    return (group.has_releases() || group.topics.size() > 1) && !group.pops();
  };
  if (std::ranges::none_of(scene.plan.groups, may_differ)) return;
  for (const std::string& name : scene.cluster.NamesInLogs()) {
    for (const GroupPlan& group : scene.plan.groups) {
      const std::string suffix = RetryName("", group.name, 0);
      if (!may_differ(group) || !name.ends_with(suffix)) continue;
      scene.oracle.HandedBack(group.name, name.substr(0, name.size() - suffix.size()), -1);
    }
  }
}

}  // namespace

Result<void> Operator::Look(Context& ctx, client::ClientInstance& client, int broker) {
  const Moment began = scene_.oracle.Now();
  RMQ_TRY(const auto committed, FetchCommitted(ctx, client, cluster_.broker_at(broker)));
  RMQ_TRY(scene_.ShowMinimums(ctx, client, broker));
  if (!committed.empty()) NoteHandovers(scene_);
  for (const auto& [place, offset] : committed) {
    const auto& [group, queue] = place;
    // The offset may be one of the topic as it was before a deletion. When a reserve.time ends, the
    // pending messages of a pop become dead letters before the queue's minimum passes them.
    const auto planned = std::ranges::find(scene_.plan.groups, group, &GroupPlan::name);
    if (planned != scene_.plan.groups.end() && planned->has_offsets() &&
        !(planned->pops() && scene_.oracle.HasReserveTime(queue.broker_name, queue.topic)) &&
        !scene_.oracle.topics().Had(TopicHistory::Kind::kDeletion, queue.broker_name, queue.topic,
                                    began.at)) {
      scene_.oracle.Committed(group, queue, offset);
    }
  }
  return {};
}

void Operator::CheckAll(Context& ctx) {
  AskEachBroker(
      ctx, cluster_, scene_.oracle, "operator",
      [&](client::ClientInstance& client, int broker) { return Look(ctx, client, broker); });
}

Result<void> Operator::CheckIsEmpty(Context& ctx, client::ClientInstance& client, int broker,
                                    const TopicPlan& topic) {
  const BrokerAt master = cluster_.broker_at(broker);
  if (topic.reserve_time.count() > 0) {
    RMQ_TRY(const auto queues, client::FetchTopicStats(ctx, client, master.address, topic.name));
    for (const auto& [queue, bounds] : queues.offset_table) {
      if (bounds.min_offset == bounds.max_offset) continue;
      return Fail(ErrorCode::kUnavailable,
                  ToString(queue) + " keeps messages beyond its reserve.time");
    }
  }
  if (topic.lite_expiration.count() == 0) return {};
  RMQ_TRY(const auto parent,
          Ask<wire::ParentTopicInfo>(ctx, client, master, wire::RequestCode::kGetParentTopicInfo,
                                     wire::GetParentTopicInfoRequestHeader{topic.name}));
  if (parent.lite_topic_count == 0) return {};
  return Fail(ErrorCode::kUnavailable,
              fmt::format("{} keeps lite topics at {} beyond their time", topic.name, master.name));
}

void Operator::CheckExpiry(Context& ctx) {
  WithClient(ctx, cluster_.sim(), cluster_.name_server_list(), "operator", [&](auto& client) {
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      for (const TopicPlan& topic : scene_.plan.topics) {
        const auto left = [&] {
          const Result<void> checked = CheckIsEmpty(ctx, client, broker, topic);
          return checked.has_value() ? std::string() : std::string(checked.error().message());
        };
        const std::string fault = WaitUntilFine(ctx, kAllHasExpired, left, seconds(5));
        const Subject late{.broker = Cluster::BrokerName(broker), .time_error = seconds(10)};
        if (!fault.empty() && !scene_.oracle.Excuses(Promise::kOnTime, late)) {
          scene_.oracle.Report("I17", fault);
        }
      }
    }
  });
}

void Operator::LiftByteLimits(Context& ctx) {
  AskEachBroker(ctx, cluster_, scene_.oracle, "operator",
                [&](client::ClientInstance& client, int broker) -> Result<void> {
                  for (const int node : cluster_.NodesOf(broker)) {
                    RMQ_TRY(UpdateBrokerConfig(ctx, client, cluster_.node_at(node), kNoByteLimits));
                  }
                  return {};
                });
}

void Operator::SetReservedHours(Context& ctx, int hours) {
  AskEachBroker(ctx, cluster_, scene_.oracle, "operator",
                [&](client::ClientInstance& client, int broker) -> Result<void> {
                  for (const int node : cluster_.NodesOf(broker)) {
                    RMQ_TRY(simtest::SetReservedHours(ctx, client, cluster_.node_at(node), hours));
                  }
                  return {};
                });
}

}  // namespace rmq::simtest
