// Spreading topics onto a broker group, and draining one (SCALE-30).
#include <fmt/format.h>

#include "client/admin/drain.h"
#include "client/admin/spread.h"
#include "console/handlers.h"

namespace rmq::console {
namespace {

constexpr size_t kMostSpreadTopics = 10'000;
constexpr int32_t kLongestQuietSeconds = 86'400;
// The call has 20 s, and must still inspect the group.
constexpr seconds kMovingForOneCall{8};

Checked<client::BrokerGroupName> BrokerGroupOf(const Call& call) {
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  return client::BrokerGroupName{.cluster = broker->cluster, .broker_name = broker->name};
}

// Only admins see the names of users.
Json SpreadToJson(const client::SpreadPlan& plan) {
  Json topics = Json::Array();
  for (const wire::TopicConfig& topic : plan.topics) {
    topics.Push(Json::Object({{"name", topic.topic_name}, {"queues", topic.write_queue_nums}}));
  }
  Json ordered = Json::Array();
  for (const auto& [topic, cause] : plan.ordered) {
    ordered.Push(Json::Object(
        {{"name", topic}, {"cause", cause.kind}, {"group", Json::TextOrNull(cause.group)}}));
  }
  Json groups = Json::Array();
  for (const wire::SubscriptionGroupConfig& group : plan.groups) groups.Push(group.group_name);
  return Json::Object({{"topics", topics},
                       {"ordered", ordered},
                       {"groups", groups},
                       {"offsets", plan.offsets.size()},
                       {"modes", plan.modes.size()},
                       {"lackingUsers", plan.lacking_users.size()}});
}

Json DrainToJson(const client::DrainReport& report) {
  Json left = Json::Array();
  for (const wire::Leftover& item : report.left) {
    left.Push(Json::Object({{"kind", item.kind},
                            {"count", item.count},
                            {"group", Json::TextOrNull(item.group)},
                            {"topic", Json::TextOrNull(item.topic)}}));
  }
  return Json::Object({{"draining", report.draining},
                       {"mayGo", report.may_go()},
                       {"left", left},
                       {"moved", Json::Object({{"waiting", report.moved.waiting},
                                               {"deadLetters", report.moved.dead_letters},
                                               {"discarded", report.moved.discarded}})}});
}

Checked<client::DrainOptions> DrainOptionsOf(Call& call) {
  client::DrainOptions options;
  RMQ_TRY(options.group, BrokerGroupOf(call));
  if (const auto quiet = call.input.Int32("quietSeconds", 0, kLongestQuietSeconds)) {
    options.quiet = seconds(*quiet);
  }
  return options;
}

}  // namespace

Reply GetSpread(Call& call) {
  client::SpreadOptions options{.include_ordered =
                                    call.input.Bool("includeOrdered").value_or(false)};
  RMQ_TRY(options.onto, BrokerGroupOf(call));
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const client::SpreadPlan plan, client::PlanSpread(call.ctx, *call.client, options));
  return SpreadToJson(plan);
}

Reply PostSpread(Call& call) {
  client::SpreadOptions options{.include_ordered =
                                    call.input.Bool("includeOrdered").value_or(false)};
  RMQ_TRY(options.onto, BrokerGroupOf(call));
  if (const auto topics = call.input.Texts("topics", kMostSpreadTopics)) {
    options.topics.insert(topics->begin(), topics->end());
  }
  RMQ_TRY(call.input.Check());
  call.change = {.subject = options.onto.broker_name};
  RMQ_TRY(const client::SpreadPlan plan, client::PlanSpread(call.ctx, *call.client, options));
  if (!plan.lacking_users.empty()) {
    return Refuse(409, fmt::format("{} lacks users of the other brokers", plan.master.name),
                  "Copy them there first.");
  }
  RMQ_TRY(client::ApplySpread(call.ctx, *call.client, options, plan));
  call.Renew();
  return SpreadToJson(plan);
}

Reply GetDrain(Call& call) {
  RMQ_TRY(const client::DrainOptions options, DrainOptionsOf(call));
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const client::DrainReport report, client::InspectDrain(call.ctx, *call.client, options));
  return DrainToJson(report);
}

Reply PutDrain(Call& call) {
  RMQ_TRY(client::DrainOptions options, DrainOptionsOf(call));
  options.include_ordered = call.input.Bool("includeOrdered").value_or(false);
  options.move = call.input.Bool("move").value_or(false);
  RMQ_TRY(call.input.Check());
  call.change = {.subject = options.group.broker_name};
  RMQ_TRY(const client::DrainReport report,
          client::DrainOnce(call.ctx, *call.client, options, call.ctx.Now() + kMovingForOneCall));
  if (report.move_failure.has_value()) return Fail(*report.move_failure);
  call.Renew();
  return DrainToJson(report);
}

Reply DeleteDrain(Call& call) {
  RMQ_TRY(const client::BrokerGroupName group, BrokerGroupOf(call));
  RMQ_TRY(call.input.Check());
  call.change = {.subject = group.broker_name};
  RMQ_TRY(client::UndoDrain(call.ctx, *call.client, group));
  call.Renew();
  return Json::Object({{"ok", true}});
}

}  // namespace rmq::console
