#include "harness/model/removal_rule.h"

#include <fmt/format.h>

#include <ranges>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/admin_headers.h"
#include "wire/json_bean.h"
#include "wire/light_queues.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"
#include "wire/topic_config.h"

namespace rmq::simtest {
namespace {

// "12s", or a number of `unit`.
nanoseconds TimeOfAttribute(std::string_view text, nanoseconds unit) {
  const int32_t count = ParseLeadingInteger<int32_t>(text).value_or(0);
  if (count <= 0 || count > 100'000) return nanoseconds::max();
  if (text.ends_with('s')) unit = seconds(1);
  if (text.ends_with('m')) unit = minutes(1);
  return count * unit;  // Days count as hours, which is longer than a run, too.
}

}  // namespace

void RemovalRule::Requested(const Exchange& call) {
  using enum wire::RequestCode;
  using Kind = TopicHistory::Kind;
  if (call.node < 0) return;
  NoteRequestedDrop(call);
  const wire::RemotingCommand& request = call.request;
  const auto topic = [&] { return TextField(request, "topic"); };
  if (call.code() == kPurgeTopic) {
    Begin(call, topic(), {.kind = Kind::kPurge});
  } else if (call.code() == kDeleteTopicInBroker) {
    Begin(call, topic(), {.kind = Kind::kDeletion});
  } else if (call.code() == kDeleteTopicInBrokerList) {
    const auto body = wire::FromJson<wire::DeleteTopicListRequestBody>(request.body);
    if (!body.has_value()) return;
    for (const std::string& name : body->topic_list) Begin(call, name, {.kind = Kind::kDeletion});
  } else if (call.code() == kInvokeBrokerToResetOffset) {
    if (NumberField(request, "timestamp") == 0 && NumberField(request, "offset") <= 0) return;
    Begin(call, topic(), {.kind = Kind::kReset, .group = TextField(request, "group")});
  } else if (call.code() == kUpdateAndCreateTopic) {
    NoteAttributes(call, topic(), TextField(request, "attributes"));
  } else if (call.code() == kUpdateAndCreateTopicList) {
    const auto body = wire::FromJson<wire::CreateTopicListRequestBody>(request.body);
    if (!body.has_value()) return;
    for (const wire::TopicConfig& config : body->topic_config_list) {
      for (const auto& [key, value] : config.attributes) {
        NoteAttributes(call, config.topic_name, fmt::format("{}={}", key, value));
      }
    }
  }
}

// SERVE-12: the drops that a client can ask for, apart from those of TopicHistory.
void RemovalRule::NoteRequestedDrop(const Exchange& call) {
  if (call.code() == wire::RequestCode::kEndTransaction) {
    const int64_t end = NumberField(call.request, "commitOrRollback");
    if (end == 0) return;  // The outcome is unknown.
    if (transaction_ends_.try_emplace(TextField(call.request, "msgId"), end).first->second != end) {
      oracle_.NoteDropRequested(call.broker_name(), "commit_after_rollback");
    }
  } else if (wire::IsSend(call.code())) {
    const auto header = wire::ViewSendMessageHeader(call.request);
    if (header.has_value() && header->topic == wire::kTimerTopic) {
      oracle_.NoteDropRequested(call.broker_name(), "undeliverable");
    }
  } else if (call.request.body.text().contains(R"("retryQueueNums":0)")) {
    oracle_.NoteDropRequested(call.broker_name(), "no_retry_queue");
  }
}

// A catalog takes a change to the other brokers.
void RemovalRule::NoteAttributes(const Exchange& call, const std::string& topic,
                                 std::string_view attributes) {
  while (!attributes.empty()) {
    std::string_view value = TakePart(attributes, ',');
    const std::string_view key = TakePart(value, '=');
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      if (broker != call.broker && !cluster_.has_catalog()) continue;
      TopicHistory::Topic& known = oracle_.topics().Edit(Cluster::BrokerName(broker), topic);
      if (key.ends_with("reserve.time")) {
        known.reserve_time = std::min(known.reserve_time, TimeOfAttribute(value, hours(1)));
      } else if (key.ends_with("lite.topic.expiration")) {
        known.lite_expiration = std::min(known.lite_expiration, TimeOfAttribute(value, minutes(1)));
      }
    }
  }
}

void RemovalRule::Begin(const Exchange& call, const std::string& topic,
                        TopicHistory::Change change) {
  if (change.kind == TopicHistory::Kind::kDeletion) oracle_.MayBeginAnew(call.broker_name(), topic);
  const LogPosition last = last_acknowledged_[call.broker];
  const bool is_known = change.kind != TopicHistory::Kind::kReset &&
                        !oracle_.WasCutSince(call.broker_name(), last.cuts);
  std::vector<TopicHistory::Change>& changes =
      oracle_.topics().Edit(call.broker_name(), topic).changes;
  unanswered_.emplace(std::pair(call.connection, call.request.opaque),
                      Removal{.topic = topic,
                              .change = changes.size(),
                              .through = is_known ? last.offset : -1,
                              .began = call.began});
  changes.push_back(std::move(change));
}

void RemovalRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  using enum wire::RequestCode;
  if (call.node < 0) return;
  const bool succeeded = response.response_code() == wire::ResponseCode::kSuccess;
  const auto [first, last] = unanswered_.equal_range({call.connection, response.opaque});
  for (auto& [key, removal] : std::ranges::subrange(first, last)) {
    Tick& until =
        oracle_.topics().Edit(call.broker_name(), removal.topic).changes[removal.change].until;
    // After any other refusal the change may still be committed.
    if (response.response_code() == wire::ResponseCode::kNoPermission) until = Tick{-1};
    if (!succeeded) continue;
    until = removal.answered = oracle_.Now().at;
    removals_[{call.broker, removal.topic}].push_back(removal);
  }
  unanswered_.erase(first, last);

  if (wire::IsSend(call.code()) && succeeded) {
    std::string_view ids = response.ext_fields.Find("msgId").value_or("");
    const auto id = wire::OffsetMessageId::Parse(TakePart(ids, ','));
    if (id.has_value())
      last_acknowledged_[call.broker] = {id->physical_offset.value, call.began.cuts};
  } else if (call.code() == kPullMessage || call.code() == kLitePullMessage ||
             call.code() == kGetMinOffset) {
    oracle_.QueueShowsMinimum(
        {.topic = TextField(call.request, "topic"),
         .broker_name = call.broker_name(),
         .queue_id = static_cast<int32_t>(NumberField(call.request, "queueId"))},
        NumberField(response, call.code() == kGetMinOffset ? "offset" : "minOffset"));
    if (succeeded) CheckRecords(call, response);
  } else if (succeeded && (call.code() == kPopMessage || call.code() == kPopLiteMessage ||
                           call.code() == kQueryMessage || call.code() == kViewMessageById)) {
    CheckRecords(call, response);
  }
}

void RemovalRule::CheckRecords(const Exchange& call, const wire::RemotingCommand& response) {
  // Until the cluster is healed, a replica may not have applied a removal.
  const bool is_current =
      cluster_.group(call.broker) == nullptr || call.began.at >= oracle_.topics().settled_at();
  if (removals_.empty() || !is_current) return;
  const std::string asked = TextField(call.request, "topic");
  const bool outlives_topic = wire::IsLmq(asked) && !wire::IsLiteQueue(asked);  // LITE-1
  for (Slice rest = response.body.view(); !rest.empty();) {
    const auto record = wire::DecodeStoredMessage(rest);
    if (!record.has_value()) return;
    rest = rest.subspan(record->total_size);
    const auto removals = removals_.find({call.broker, std::string(record->topic)});
    if (removals == removals_.end()) continue;
    for (const Removal& removal : removals->second) {
      const auto& changes = oracle_.topics().Of(call.broker_name(), removal.topic).changes;
      if (outlives_topic && changes[removal.change].kind == TopicHistory::Kind::kDeletion) continue;
      if (record->physical_offset.value > removal.through || call.began.at < removal.answered ||
          oracle_.Excuses(Promise::kWithdrawn, {.broker = call.broker_name(),
                                                .item = removal.topic,
                                                .began = removal.began,
                                                .answered = removal.answered})) {
        continue;
      }
      return oracle_.Report(
          "I17", fmt::format("'{}' of {} is read at {} after the topic was purged or deleted",
                             RecordId(record->properties, AsText(record->body)), removal.topic,
                             call.broker_name()));
    }
  }
}

}  // namespace rmq::simtest
