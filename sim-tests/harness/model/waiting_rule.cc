#include "harness/model/waiting_rule.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/parse_integer.h"
#include "sim/machine.h"
#include "store/timer/timer_record.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"
#include "wire/unsynced_send.h"

namespace rmq::simtest {
namespace {

// Empty: the property is missing, or is no number that a time can be.
std::optional<int64_t> TimeProperty(std::string_view properties, std::string_view name) {
  constexpr int64_t kLargestTime = int64_t{1} << 42;
  const std::string_view text = wire::PropertiesView(properties).Find(name).value_or("");
  const int64_t number = ParseLeadingInteger(text).value_or(-1);
  if (number < 0 || number > kLargestTime) return std::nullopt;
  return number;
}

// BROKER-75. Empty: the message is not timed.
std::optional<milliseconds> WaitAskedFor(std::string_view properties, WallTime now) {
  const auto find = [&](std::string_view name) { return TimeProperty(properties, name); };
  if (find(wire::kPropertyDelayTimeLevel) > 0 || find(wire::kPropertyTimerOutMs)) return {};
  if (const auto delay = find(wire::kPropertyTimerDelaySec)) return seconds(*delay);
  if (const auto delay = find(wire::kPropertyTimerDelayMs)) return milliseconds(*delay);
  const auto moment = find(wire::kPropertyTimerDeliverMs);
  return moment.has_value() ? std::optional(milliseconds(*moment - now.ms)) : std::nullopt;
}

std::string_view UniqueKeyIn(std::string_view properties) {
  return wire::PropertiesView(properties).Find(wire::kPropertyUniqKey).value_or("");
}

bool ShowsMessages(wire::RequestCode code) {
  using enum wire::RequestCode;
  return code == kPullMessage || code == kLitePullMessage || code == kPopMessage ||
         code == kPopLiteMessage || code == kPeekMessage;
}

}  // namespace

WaitingRule::Message* WaitingRule::Find(std::string_view unique_key) {
  const auto found = messages_.find(unique_key);
  return found == messages_.end() ? nullptr : &found->second;
}

WallTime WaitingRule::ClockOf(int node) const {
  return cluster_.broker_machine(node).clock().Read(cluster_.sim().Now());
}

void WaitingRule::Requested(const Exchange& call) {
  if (call.node < 0) return;
  if (wire::IsSend(call.code())) SendRequested(call);
  if (call.code() == wire::RequestCode::kEndTransaction) EndRequested(call);
  if (call.code() == wire::RequestCode::kRecallMessage) RecallSeen(call, nullptr);
  if (call.code() == wire::RequestCode::kResumeCheckHalfMessage) {
    resumed_.insert(TextField(call.request, "msgId"));
  }
}

void WaitingRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  if (call.node < 0 || messages_.empty()) return;
  if (wire::IsSend(call.code())) SendAnswered(call, response);
  if (call.code() == wire::RequestCode::kRecallMessage) RecallSeen(call, &response);
  if (!ShowsMessages(call.code())) return;
  for (Slice rest = response.body.view(); !rest.empty();) {
    const auto record = wire::DecodeStoredMessage(rest);
    if (!record.has_value()) return;
    Shown(call, *record);
    rest = rest.subspan(record->total_size);
  }
}

void WaitingRule::SendRequested(const Exchange& call) {
  const auto header = wire::ViewSendMessageHeader(call.request);
  if (!header.has_value() || header->batch || wire::IsRetryOrDlqTopic(header->topic)) return;
  const wire::PropertiesView properties(header->properties);
  const std::string_view key = UniqueKeyIn(header->properties);
  const Message* const known = Find(key);
  // A client that sends what it has read keeps the key. Those copies can't be told from the first.
  if (properties.Find(wire::kPropertyCluster).has_value()) {
    if (known != nullptr && known->topic == header->topic) messages_.erase(std::string(key));
    return;
  }
  const bool is_half = properties.Find(wire::kPropertyTransactionPrepared) == "true";
  const WallTime now = ClockOf(call.node);
  const std::optional<milliseconds> wait = WaitAskedFor(header->properties, now);
  if (key.empty() || (!is_half && !wait.has_value())) return;
  if (known != nullptr && known->topic != header->topic) return;
  Message& message = messages_[std::string(key)];
  message.id = RecordId(header->properties, call.request.body.text());
  message.topic = *topics_.emplace(header->topic).first;
  message.is_timed = !is_half;
  message.immunity = seconds(
      TimeProperty(header->properties, wire::kPropertyCheckImmunityTimeInSeconds).value_or(0));
  message.sends.push_back({.broker = call.broker,
                           .call = {call.connection, call.request.opaque},
                           .began = call.began,
                           .began_by_clock = now,
                           .wait = is_half ? milliseconds(0) : *wait});
  if (message.sends.back().wait > kLongestNearTimer) far_timers_.insert(call.broker);
}

void WaitingRule::SendAnswered(const Exchange& call, const wire::RemotingCommand& response) {
  const auto header = wire::ViewSendMessageHeader(call.request);
  Message* const message = header.has_value() ? Find(UniqueKeyIn(header->properties)) : nullptr;
  if (message == nullptr) return;
  const auto send = std::ranges::find(message->sends,
                                      std::pair(call.connection, call.request.opaque), &Send::call);
  if (send == message->sends.end()) return;
  if (wire::IsUnsyncedSend(response)) return;  // BROKER-8: it is like a send without a response.
  send->place = TextField(response, "msgId");
  if (send->place.empty()) return static_cast<void>(message->sends.erase(send));
  send->is_acked = response.response_code() == wire::ResponseCode::kSuccess;
  const auto handle = wire::RecallHandle::Parse(TextField(response, "recallHandle"));
  if (handle.has_value()) send->slot = handle->deliver_time.ms;
}

void WaitingRule::EndRequested(const Exchange& call) {
  Message* message = Find(TextField(call.request, "msgId"));
  if (message == nullptr) message = Find(TextField(call.request, "transactionId"));
  if (message == nullptr || NumberField(call.request, "commitOrRollback") !=
                                std::to_underlying(wire::TransactionType::kCommit)) {
    return;
  }
  const auto decision = decisions_.find(message->id);
  if (decision == decisions_.end() || decision->second) message->has_commit = true;
}

// Without `response` the recall is on its way. SYSTEM_ERROR and the like may leave its mark stored.
void WaitingRule::RecallSeen(const Exchange& call, const wire::RemotingCommand* response) {
  const auto handle = wire::RecallHandle::Parse(TextField(call.request, "recallHandle"));
  Message* const message = handle.has_value() ? Find(handle->uniq_id) : nullptr;
  if (message == nullptr || message->topic != handle->topic) return;
  std::vector<Recall>& recalls = message->recalls;
  if (response == nullptr) {
    return recalls.push_back({call.broker, handle->deliver_time.ms, call.began});
  }
  const auto recall = std::ranges::find_if(recalls, [&](const Recall& one) {
    return one.began.at == call.began.at && one.slot == handle->deliver_time.ms &&
           one.broker == call.broker && one.succeeded == kNever;
  });
  if (recall == recalls.end()) return;
  using enum wire::ResponseCode;
  const wire::ResponseCode code = response->response_code();
  if (code == kSuccess) recall->succeeded = cluster_.sim().Now();
  if (code == kIllegalOperation || code == kNoPermission) recalls.erase(recall);
}

void WaitingRule::Pushed(const Exchange& call) {
  if (call.code() != wire::RequestCode::kCheckTransactionState) return;
  const Message* const message = Find(TextField(call.request, "msgId"));
  if (message == nullptr || resumed_.contains(TextField(call.request, "offsetMsgId"))) return;
  const auto first = std::ranges::find(message->sends, call.broker, &Send::broker);
  if (first == message->sends.end()) {
    return Report(*message, call.broker, "is checked, and no send of it was stored");
  }
  // Store times are cut to milliseconds.
  const nanoseconds early = first->began.at + message->immunity - call.began.at - milliseconds(2);
  const Subject subject = SubjectOf(*message, call.broker, first->began, early);
  if (early > nanoseconds(0) && !oracle_.Excuses(Promise::kOnTime, subject)) {
    Report(*message, call.broker, "was checked before its immunity was over");
  }
}

void WaitingRule::Shown(const Exchange& call, const wire::StoredMessage& record) {
  Message* const message = Find(UniqueKeyIn(record.properties));
  if (message == nullptr) return;
  message->was_retried |= record.reconsume_times > 0;
  if (record.reconsume_times > 0) return;
  if (record.topic == wire::kTransCheckMaxTimeTopic) CheckNotEarly(*message, call.broker, record);
  if (record.topic != message->topic) return;
  // A broker makes a copy again that a power cut or a failover has taken.
  std::erase_if(message->copies, [&](const auto& copy) {
    return copy.first.first == call.broker && copy.first.second != record.physical_offset.value &&
           oracle_.WasCutSince(call.broker_name(), copy.second.shown.cuts);
  });
  const Copy copy{
      call.began, record.prepared_transaction_offset.value,
      record.properties.contains(store::kPropertyMovedTimes), record.queue_id,
      record.properties.contains(wire::kPropertyPopCk) ? -1 : record.queue_offset.value};
  const auto [known, is_new] =
      message->copies.try_emplace({call.broker, record.physical_offset.value}, copy);
  if (known->second.shown.at < call.began.at) known->second = copy;
  if (!is_new) return;
  CheckCameOnce(*message, call.broker);
  if (message->is_timed) {
    CheckNotEarly(*message, call.broker, record);
    CheckNotRecalled(*message, call.broker, record);
  } else if (!message->has_commit) {
    Report(*message, call.broker, "is visible and was not committed");
  }
}

// For a timer that has come, and for a transaction that was given up.
void WaitingRule::CheckNotEarly(const Message& message, int broker,
                                const wire::StoredMessage& record) {
  const milliseconds all_checks((cluster_.NumberOfKey("transactionCheckMax", 15) - 1) *
                                cluster_.NumberOfKey("transactionCheckInterval", 30'000));
  const bool was_moved = record.properties.contains(store::kPropertyMovedTimes);
  for (const Send& send : message.sends) {
    if (send.broker != broker && !was_moved) continue;
    const milliseconds early = milliseconds(send.began_by_clock.ms - record.store_time.ms) +
                               (message.is_timed ? send.wait : all_checks - milliseconds(1));
    if (early <= milliseconds(0)) return;
    Subject subject = SubjectOf(message, broker, send.began, early);
    if (message.is_timed) {
      subject.clock_doubt =
          DoubtFromFaults(was_moved ? std::nullopt : std::optional(broker), send.began.at);
    }
    if (was_moved) subject.broker.clear();
    if (oracle_.Excuses(Promise::kOnTime, subject)) return;
  }
  Report(message, broker,
         message.is_timed ? "came before its time"
                          : "was given up before its producers were asked often enough");
}

// TIMER-35: a recall takes the messages with its key out of one slot.
void WaitingRule::CheckNotRecalled(const Message& message, int broker,
                                   const wire::StoredMessage& record) {
  const auto out = TimeProperty(record.properties, wire::kPropertyTimerOutMs);
  const bool was_moved = record.properties.contains(store::kPropertyMovedTimes);
  for (const Recall& recall : message.recalls) {
    const bool names_it =
        was_moved ? message.sends.size() == 1 : recall.broker == broker && out == recall.slot - 1;
    if (recall.succeeded == kNever || !names_it) continue;
    const Send& first = message.sends.front();
    const nanoseconds left = std::max<nanoseconds>(
        first.began.at + first.wait - recall.succeeded - seconds(1), nanoseconds(1));
    Subject mark = SubjectOf(message, recall.broker, recall.began);
    mark.record = RecallName(UniqueKeyIn(record.properties));
    Subject timer = SubjectOf(message, recall.broker, first.began, left);
    timer.clock_doubt = DoubtFromFaults(recall.broker, first.began.at);
    if (!oracle_.Excuses(Promise::kWithdrawn, mark) && !oracle_.Excuses(Promise::kOnTime, timer)) {
      return Report(message, broker, "came although it was recalled");
    }
  }
}

// Each stored send has one copy at most. Repeats that got the same place are one stored send.
void WaitingRule::CheckCameOnce(const Message& message, int broker) {
  size_t stored = 0;
  std::set<std::pair<int, std::string>> places;
  for (const Send& send : message.sends) {
    stored += send.place.empty() || places.emplace(send.broker, send.place).second ? 1 : 0;
  }
  bool shares_origin = false;
  size_t unmoved = 0;
  std::set<std::pair<int, int64_t>> origins;
  for (const auto& [place, copy] : message.copies) {
    shares_origin |= copy.origin != 0 && !origins.emplace(place.first, copy.origin).second;
    unmoved += copy.was_moved ? 0 : 1;
  }
  if (!shares_origin && message.copies.size() <= stored) return;
  Subject subject = SubjectOf(message, broker, oracle_.Now());
  if (!shares_origin && unmoved <= stored && !message.sends.empty()) {
    subject.began = message.sends.front().began;
    subject.was_moved = true;
  }
  if (!oracle_.Excuses(Promise::kOnce, subject)) {
    Report(message, broker,
           fmt::format("came {} times, of {} stored sends", message.copies.size(), stored));
  }
}

bool WaitingRule::IsOwed(const Message& message, const Send& send) const {
  if (!send.is_acked || (send.wait > kLongestNearTimer && !far_timers_are_due_)) return false;
  if (!message.is_timed) return decisions_.contains(message.id) && decisions_.at(message.id);
  return std::ranges::none_of(message.recalls, [&](const Recall& recall) {
    return recall.broker == send.broker && recall.slot == send.slot;
  });
}

std::vector<WaitingRule::Owed> WaitingRule::Missing(std::span<const std::string> topics,
                                                    Tick since) {
  std::vector<Owed> missing;
  for (const auto& entry : messages_) {
    const Message& message = entry.second;
    const auto is_recent = [&](const auto& copy) { return copy.second.shown.at >= since; };
    const auto is_broken = [&](const Send& send) {
      if (!IsOwed(message, send)) return false;
      Subject subject = SubjectOf(message, send.broker, send.began);
      for (const auto& [place, copy] : message.copies) {
        if (place.first != send.broker || oracle_.WasCutSince(subject.broker, send.began.cuts))
          continue;
        subject.queue_id = copy.queue_id;
        subject.queue_offset = copy.queue_offset;
      }
      return !oracle_.Excuses(Promise::kKept, subject);
    };
    if (std::ranges::count(topics, message.topic) == 0) continue;
    if (std::ranges::any_of(message.copies, is_recent)) continue;
    if (message.was_retried && since == Tick{}) continue;
    if (std::ranges::any_of(message.sends, is_broken)) {
      missing.push_back({message.id, message.is_timed});
    }
  }
  return missing;
}

milliseconds WaitingRule::LongestWait() const {
  milliseconds longest{0};
  for (const auto& [key, message] : messages_) {
    for (const Send& send : message.sends) {
      if (!message.is_timed || send.wait > kLongestNearTimer) continue;
      const WallTime now = ClockOf(cluster_.MasterOf(send.broker));
      longest = std::max(longest, send.wait - milliseconds(now.ms - send.began_by_clock.ms));
    }
  }
  return longest;
}

void WaitingRule::SetClocksAhead(nanoseconds step) {
  for (int node = 0; node < cluster_.node_count(); ++node) {
    cluster_.sim().StepWallClock(cluster_.broker_machine(node), step);
  }
  steps_.emplace_back(cluster_.sim().Now(), step);
}

// Cluster::ClockDoubt without the steps of SetClocksAhead, which it counts for each node.
nanoseconds WaitingRule::DoubtFromFaults(std::optional<int> broker, Tick since) const {
  const int64_t nodes =
      broker.has_value() ? std::ssize(cluster_.NodesOf(*broker)) : cluster_.node_count();
  nanoseconds doubt = cluster_.ClockDoubt(broker, since);
  for (const auto& [at, step] : steps_) {
    if (at > since) doubt -= nodes * step;
  }
  return doubt;
}

Subject WaitingRule::SubjectOf(const Message& message, int broker, Moment began,
                               nanoseconds time_error) {
  return {.broker = Cluster::BrokerName(broker),
          .record = message.id,
          .topic = message.topic,
          .began = began,
          .time_error = time_error};
}

void WaitingRule::Report(const Message& message, int broker, std::string_view what) {
  oracle_.Report(message.is_timed ? "I9" : "I10",
                 fmt::format("'{}' of {} {}", message.id, Cluster::BrokerName(broker), what));
}

}  // namespace rmq::simtest
