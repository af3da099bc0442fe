#include "broker/lite/subscription_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/marks.h"
#include "broker/tables/lite_progress.h"
#include "wire/light_queues.h"

namespace rmq::broker {

using wire::LiteAction;
using wire::ResponseCode;

namespace {

constexpr size_t kLongestClientId = 255;
constexpr seconds kSilentClientsInterval{5};
// Beside the names in it, the JSON of a lite topic in a record takes no more.
constexpr size_t kLiteEntryJsonSize = 64;

std::string GraceNameOfLiteClient(const std::string& group, const std::string& client_id) {
  return fmt::format("lite {} {}", group, client_id);
}

}  // namespace

std::optional<LiteSubscriptionProcessor::Refusal> LiteSubscriptionProcessor::Check(
    const Asked& asked) const {
  if (asked.client_id.empty() || asked.client_id.size() > kLongestClientId) {
    return Refusal{.remark = fmt::format("clientId: must have 1 to {} bytes", kLongestClientId)};
  }
  const wire::SubscriptionGroupConfig* group = metadata_.groups().Find(asked.group);
  if (group == nullptr) {
    return Refusal{ResponseCode::kSubscriptionGroupNotExist,
                   fmt::format("subscription group [{}] does not exist", asked.group)};
  }
  const Result<wire::LiteGroup> settings = CheckLiteGroup(metadata_, asked.group, asked.topic);
  if (!settings.has_value()) return Refusal{.remark = settings.error().message()};
  if (asked.action == LiteAction::kPartialRemove || asked.action == LiteAction::kCompleteRemove) {
    return std::nullopt;
  }
  if (!group->consume_enable) {
    return Refusal{ResponseCode::kIllegalOperation,
                   fmt::format("group[{}] has consumeEnable=false", asked.group)};
  }
  if (settings->is_wildcard && asked.action == LiteAction::kPartialAdd) {
    return Refusal{ResponseCode::kIllegalOperation,
                   fmt::format("group[{}] consumes all lite topics (lite.sub.wildcard), and "
                               "subscribes to no single one",
                               asked.group)};
  }
  for (const std::string& lite_topic : asked.lite_topic_set) {
    const Result<void> valid = wire::ValidateLiteTopic(asked.topic, lite_topic);
    if (!valid.has_value() && !settings->is_wildcard)
      return Refusal{.remark = valid.error().message()};
  }
  return std::nullopt;
}

// LITE-5, LITE-20.
LiteSubscriptionProcessor::Plan LiteSubscriptionProcessor::PlanOf(
    const Asked& asked, const wire::LiteGroup& settings) const {
  const LiteSubscriptions::Names& present = table_.TopicsOf(asked.group, asked.client_id);
  const bool is_complete =
      asked.action == LiteAction::kCompleteAdd || asked.action == LiteAction::kCompleteRemove;
  const bool adds = !settings.is_wildcard && (asked.action == LiteAction::kPartialAdd ||
                                              asked.action == LiteAction::kCompleteAdd);
  Plan plan;
  if (is_complete) {
    for (const std::string& lite_topic : present) {
      if (!adds || !asked.lite_topic_set.contains(lite_topic)) plan.remove.push_back(lite_topic);
    }
  }
  for (const std::string& lite_topic : asked.lite_topic_set) {
    const bool is_present = present.contains(lite_topic);
    if (asked.action == LiteAction::kPartialRemove && is_present) plan.remove.push_back(lite_topic);
    if (!adds || is_present) continue;
    const LiteSubscriptions::Names& others = table_.ClientsOf(asked.group, lite_topic);
    const auto owner = std::ranges::find_if(others, [&](const std::string& other) {
      return readers_.FindVisit(asked.group, other) != nullptr;
    });
    if (settings.is_exclusive && is_complete && owner != others.end()) {
      plan.claimed.push_back(lite_topic);
      if (claims_.IsRefuted({asked.group, asked.client_id}, lite_topic, *owner)) {
        plan.displaced.push_back({lite_topic, asked.group, asked.client_id});
      }
      continue;
    }
    plan.add.push_back(lite_topic);
    if (!settings.is_exclusive) continue;
    for (const std::string& other : others)
      plan.displaced.push_back({lite_topic, asked.group, other});
  }
  return plan;
}

std::optional<LiteSubscriptionProcessor::Refusal> LiteSubscriptionProcessor::CheckQuota(
    const Asked& asked, const wire::LiteGroup& settings, const Plan& plan) const {
  const int64_t growth = std::ssize(plan.add) - std::ssize(plan.remove);
  if (growth <= 0) return std::nullopt;
  if (std::ssize(table_.TopicsOf(asked.group, asked.client_id)) + growth > settings.quota) {
    return Refusal{ResponseCode::kLiteSubscriptionQuotaExceeded,
                   fmt::format("a client of group[{}] may subscribe to {} lite topics "
                               "(lite.sub.client.quota)",
                               asked.group, settings.quota)};
  }
  if (table_.count() + growth <= self_.config.max_lite_subscription_count) return std::nullopt;
  return Refusal{ResponseCode::kLiteSubscriptionQuotaExceeded,
                 fmt::format("this broker may have {} subscriptions to lite topics "
                             "(maxLiteSubscriptionCount)",
                             self_.config.max_lite_subscription_count)};
}

// Empty: the group goes on where it is.
Result<std::optional<QueueOffset>> LiteSubscriptionProcessor::OffsetByOption(
    Context& ctx, const std::string& queue, const std::string& group,
    const wire::OffsetOption& option) {
  const QueueOffset min = store_.MinOffset(queue, 0).value_or(QueueOffset{});
  const QueueOffset max = store_.MaxOffset(queue, 0).value_or(QueueOffset{});
  switch (option.type) {
    case wire::OffsetOptionType::kPolicy:
      if (option.value == wire::OffsetOption::kMin) return min;
      return option.value == wire::OffsetOption::kMax ? std::optional(max) : std::nullopt;
    case wire::OffsetOptionType::kOffset:
      return std::clamp(QueueOffset{option.value}, min, max);
    case wire::OffsetOptionType::kTailN: {
      const QueueOffset from =
          std::clamp(metadata_.cursors().OffsetOf(group, queue, 0).value_or(max), min, max);
      return from + -std::clamp<int64_t>(option.value, 0, from - min);
    }
    case wire::OffsetOptionType::kTimestamp:
      RMQ_TRY(const QueueOffset first, store_.OffsetByTime(ctx, queue, 0, WallTime{option.value},
                                                           store::TimeBoundary::kLower));
      return first;
  }
  return std::nullopt;
}

Result<void> LiteSubscriptionProcessor::MoveOffsets(Context& ctx, const Asked& asked,
                                                    const wire::LiteGroup& settings,
                                                    const Plan& plan) {
  const wire::OffsetOption to_begin{.value = wire::OffsetOption::kMin};
  std::map<std::string, wire::OffsetOption> options;  // by lite topic
  if (asked.action == LiteAction::kPartialRemove && settings.resets_at_unsubscribe) {
    for (const std::string& lite_topic : plan.remove) options[lite_topic] = to_begin;
  }
  if (asked.action == LiteAction::kPartialAdd && settings.resets_at_takeover) {
    for (const auto& notice : plan.displaced) options[notice.lite_topic] = to_begin;
  }
  if (asked.action == LiteAction::kPartialAdd && asked.offset_option.has_value()) {
    for (const std::string& lite_topic : asked.lite_topic_set) {
      options[lite_topic] = *asked.offset_option;
    }
  }
  if (options.empty()) return {};
  // No pop begins and no lite topic expires between the look at a queue and the record.
  RMQ_TRY(const auto changing, metadata_.LockChanges(ctx));
  for (const auto& [lite_topic, option] : options) {
    const std::string queue = wire::LiteQueueName(asked.topic, lite_topic);
    if (store_.MaxOffset(queue, 0).value_or(QueueOffset{}).value == 0) continue;
    RMQ_TRY(const auto offset, OffsetByOption(ctx, queue, asked.group, option));
    if (!offset.has_value()) continue;
    const OffsetTable moved = {{OffsetKey(queue, asked.group), {{0, offset->value}}}};
    RMQ_TRY(MetadataLog::Await(
        ctx,
        metadata_.log().Begin({metadata_.cursors().Encode({.set = moved})}, Flush::kAsMessages)));
  }
  return {};
}

// In as many records as it takes. A client that gets no answer repeats its request.
Result<void> LiteSubscriptionProcessor::Write(Context& ctx, const Asked& asked, bool displaces,
                                              const Plan& plan) {
  const LiteSubscriber nothing{
      .group = asked.group, .client_id = asked.client_id, .displaces = displaces};
  std::vector<LiteSubscriber> parts;
  size_t size = 0;
  const auto part_for = [&](const std::string& lite_topic) -> LiteSubscriber& {
    size += lite_topic.size() + kLiteEntryJsonSize;
    if (parts.empty() || size > metadata_.log().max_change_size()) {
      parts.push_back(nothing);
      size = lite_topic.size() + kLiteEntryJsonSize + 2 * kLongestClientId;
    }
    return parts.back();
  };
  for (const std::string& name : plan.remove) part_for(name).remove.push_back(name);
  for (const std::string& name : plan.add) part_for(name).add.push_back(name);
  for (const LiteSubscriber& part : parts) {
    RMQ_TRY(metadata_.log().CheckRoom());
    RMQ_TRY(
        MetadataLog::Await(ctx, metadata_.log().Begin({table_.Encode(part)}, Flush::kAsMessages)));
  }
  return {};
}

// A proxy keeps the connection over which the client is a member of its group.
void LiteSubscriptionProcessor::Notify(const Request& request,
                                       const wire::NotifyUnsubscribeLiteRequestHeader& notice) {
  RMQ_REACHED("broker: a client loses a lite topic to another");
  const ConsumerGroup* group = metadata_.clients().FindConsumers(notice.consumer_group);
  const ClientChannel* member = group == nullptr ? nullptr : group->FindMember(notice.client_id);
  const LiteReaders::Visit* visit = readers_.FindVisit(notice.consumer_group, notice.client_id);
  ConnectionPtr connection = visit == nullptr ? nullptr : visit->connection.lock();
  if (member != nullptr) connection = member->connection;
  if (connection == nullptr) connection = request.connection();
  static_cast<void>(
      connection->SendOneway(wire::MakeRequest(wire::RequestCode::kNotifyUnsubscribeLite, notice)));
}

void LiteSubscriptionProcessor::NoteClaims(const Asked& asked, const wire::LiteGroup& settings,
                                           const Plan& plan) {
  if (!settings.is_exclusive) return;
  const auto limit = static_cast<size_t>(settings.quota);
  if (asked.action == LiteAction::kCompleteAdd) {
    claims_.NoteSet({asked.group, asked.client_id}, plan.claimed, limit);
  }
  if (asked.action != LiteAction::kPartialAdd) return;
  for (const auto& notice : plan.displaced) {
    claims_.NoteDisplaced({asked.group, notice.client_id}, notice.lite_topic, limit);
  }
}

Answer LiteSubscriptionProcessor::Change(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::LiteSubscriptionCtlRequestBody>());
  for (const Asked& asked : body.subscription_set) {
    // An earlier request of this client may not be applied yet.
    if (metadata_.log().HasProposalFor(table_)) {
      const Result<void> applied = metadata_.log().AwaitProposed(ctx);
      if (!applied.has_value()) return RefuseFor(request, applied.error());
    }
    if (auto refusal = Check(asked)) return request.Refuse(refusal->code, refusal->remark);
    const wire::LiteGroup settings = metadata_.groups().FindLite(asked.group).value();
    readers_.NoteVisit(asked.group, asked.client_id, request.connection());
    const Plan plan = PlanOf(asked, settings);
    if (auto refusal = CheckQuota(asked, settings, plan)) {
      return request.Refuse(refusal->code, refusal->remark);
    }
    // The offsets first: a new subscriber must not get messages from the old ones.
    const bool adds = asked.action == LiteAction::kPartialAdd;
    Result<void> done = adds ? MoveOffsets(ctx, asked, settings, plan) : Result<void>();
    if (done.has_value()) done = Write(ctx, asked, settings.is_exclusive, plan);
    if (done.has_value() && !adds) done = MoveOffsets(ctx, asked, settings, plan);
    if (!done.has_value()) return RefuseFor(request, done.error());
    NoteClaims(asked, settings, plan);
    for (const auto& notice : plan.displaced) Notify(request, notice);
  }
  return request.Ok();
}

nanoseconds LiteSubscriptionProcessor::TimeLeft(const std::string& group,
                                                const std::string& client_id) const {
  const milliseconds timeout(self_.config.lite_subscription_timeout_ms);
  const LiteReaders::Visit* visit = readers_.FindVisit(group, client_id);
  if (visit != nullptr) return timeout - (self_.runtime.clock().Now() - visit->seen);
  return metadata_.grace_periods().Left(GraceNameOfLiteClient(group, client_id), timeout);
}

Result<void> LiteSubscriptionProcessor::ListGracePeriods(Context& ctx,
                                                         GracePeriods::List& list) const {
  const milliseconds timeout(self_.config.lite_subscription_timeout_ms);
  return ForEachInSteps(ctx, table_.all(), [&](const std::string& name, const auto& group) {
    ctx.Spend(std::ssize(group.topics));
    for (const auto& [client_id, topics] : group.topics) {
      const nanoseconds left = TimeLeft(name, client_id);
      if (left > timeout / 2 && readers_.FindVisit(name, client_id) != nullptr) continue;
      list.Add(GraceNameOfLiteClient(name, client_id), {.left = left});
    }
  });
}

void LiteSubscriptionProcessor::EndSilent() {
  const milliseconds timeout(self_.config.lite_subscription_timeout_ms);
  readers_.ForgetSilent(self_.runtime.clock().Now() + -timeout);
  claims_.ForgetClients([this](const ExclusiveClaims::ClientKey& client) {
    return readers_.FindVisit(client.first, client.second) == nullptr;
  });
  std::vector<LiteSubscriber> silent;
  for (const auto& [name, group] : table_.all()) {
    for (const auto& [client_id, topics] : group.topics) {
      if (TimeLeft(name, client_id).count() > 0) continue;
      silent.push_back({.group = name, .client_id = client_id, .leaves = true});
    }
  }
  for (const LiteSubscriber& client : silent) {
    if (!metadata_.log().CheckRoom().has_value()) return;
    RMQ_REACHED("broker: a lite consumer falls silent");
    metadata_.log().Propose({table_.Encode(client)}, Flush::kAsMessages, nullptr);
  }
}

void LiteSubscriptionProcessor::Run(Context& ctx) {
  while (ctx.SleepFor(kSilentClientsInterval).has_value()) {
    if (!metadata_.log().HasProposalFor(table_)) EndSilent();
  }
}

}  // namespace rmq::broker
