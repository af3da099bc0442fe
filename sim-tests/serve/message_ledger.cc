#include "serve/message_ledger.h"

#include <algorithm>
#include <ranges>

#include "harness/model/sent_messages.h"
#include "wire/client_headers.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kAnswerWasLost =
    "the answer to its send was lost, and it was sent again";
constexpr std::string_view kSentAgain = "it was sent again";
// A producer that has waited so long for a response may have given up.
constexpr seconds kShortestSendTimeout{1};
// A fault that is so near to a send may have kept its response from the application.
constexpr milliseconds kResponseUnderWay{100};

int64_t LogOffsetOf(const Half& half) {
  return wire::OffsetMessageId::Parse(half.offset_id)
      .value_or(wire::OffsetMessageId())
      .physical_offset.value;
}

}  // namespace

wire::RemotingCommand Half::RequestToEnd(wire::TransactionType outcome) const {
  const wire::SendHeaderView header = wire::ViewSendMessageHeader(send).value();
  const std::string id(PropertyOf(header.properties, wire::kPropertyUniqKey));
  const std::string_view group = PropertyOf(header.properties, wire::kPropertyProducerGroup);
  return wire::MakeRequest(
      wire::RequestCode::kEndTransaction,
      wire::EndTransactionRequestHeader{
          .topic = std::string(header.topic),
          .producer_group = std::string(group.empty() ? header.producer_group : group),
          .tran_state_table_offset = queue_offset,
          .commit_log_offset = LogOffsetOf(*this),
          .commit_or_rollback = std::to_underlying(outcome),
          .msg_id = id,
          .transaction_id = id});
}

// SERVE-9.
bool MessageLedger::MayBeSentAgain(const TrackedMessage& message) const {
  if (message.is_oneway) return false;
  if (!message.is_acknowledged && (message.refused_at != kNever || message.lost_answer != 0)) {
    return true;
  }
  if (message.keys.empty()) return false;
  const Tick now = cluster_.sim().Now();
  if (!message.is_acknowledged && now >= message.sent_at + kShortestSendTimeout) return true;
  return faults_.LastBetween(
             message.path, message.sent_at + -kResponseUnderWay,
             message.is_acknowledged ? message.acknowledged_at + kResponseUnderWay : now) != 0;
}

TrackedMessage* MessageLedger::Sent(const Path& path, std::string_view topic,
                                    std::string_view properties, Slice body) {
  if (wire::IsSystemTopic(topic)) return nullptr;
  const std::pair key(std::string(PropertyOf(properties, wire::kPropertyUniqKey)),
                      sim::HashBytes(body));
  if (key.first.empty()) return nullptr;
  if (wire::IsRetryOrDlqTopic(topic)) {
    // A consumer sends a message back itself, perhaps with another compression or a new id.
    const auto known = by_id_.lower_bound({key.first, 0});
    const bool is_known = known != by_id_.end() && known->first.first == key.first;
    if (!by_id_.contains(key)) by_id_.emplace(key, is_known ? known->second : nullptr);
    return nullptr;
  }

  TrackedMessage* message = nullptr;
  for (auto [same, end] = by_id_.equal_range(key); same != end; ++same) {
    TrackedMessage* const known = same->second;
    if (known != nullptr && known->topic == topic && !IsForgotten(*known)) message = known;
  }
  const Tick now = cluster_.sim().Now();
  if (message == nullptr) {
    const std::string keys(PropertyOf(properties, wire::kPropertyKeys));
    TrackedMessage*& found = by_keys_[{std::string(topic), keys, key.second}];
    if (found == nullptr || !MayBeSentAgain(*found)) {
      found = &messages_.emplace_back(TrackedMessage{.id = key.first,
                                                     .topic = std::string(topic),
                                                     .keys = keys,
                                                     .number = messages_.size(),
                                                     .first_sent_at = now});
    }
    message = found;
    by_id_.emplace(key, message);
  }
  if (++message->sends > 1 && message->resent_because.fault == 0) {
    // A send may fail long after a fault has ended: a replica catches up, or a route is stale.
    const Tick since = message->is_acknowledged ? message->first_sent_at : Tick{};
    // The first send may arrive last, from a broker that stood still.
    const int fault = std::max(faults_.LastBetween(message->path, since, now),
                               faults_.LastBetween(path, since, now));
    message->resent_because = message->lost_answer != 0
                                  ? Reason{message->lost_answer, kAnswerWasLost}
                                  : Reason{fault, kSentAgain};
  }
  message->path = path;
  message->sent_at = now;
  return message;
}

void MessageLedger::SendAcknowledged(TrackedMessage& message, int broker, int64_t log_offset) {
  message.is_acknowledged = true;
  message.acknowledged_at = cluster_.sim().Now();
  NotePlace(broker, log_offset, message, /*is_acknowledged=*/true);
}

TrackedMessage* MessageLedger::FindById(const std::string& id) {
  const auto found = by_id_.lower_bound({id, 0});
  return found != by_id_.end() && found->first.first == id ? found->second : nullptr;
}

void MessageLedger::HalfStored(TrackedMessage& message, Half half) {
  Half*& known = half_at_[{half.broker, LogOffsetOf(half)}];
  // With deduplication a repeated send gets the place of the first.
  if (known != nullptr && known->message == &message) return;
  half.message = &message;
  known = &halves_.emplace_back(std::move(half));
  message.halves.push_back(known);
}

Half* MessageLedger::FindHalf(int broker, int64_t log_offset) {
  const auto found = half_at_.find({broker, log_offset});
  return found == half_at_.end() ? nullptr : found->second;
}

void MessageLedger::Forget() {
  forgotten_ = messages_.size();
  by_keys_.clear();
  pulled_.clear();
  popped_.clear();
}

bool MessageLedger::IsForgotten(const wire::StoredMessage& record) {
  const TrackedMessage* const message = forgotten_ == 0 ? nullptr : Find(record);
  return message != nullptr && IsForgotten(*message);
}

TrackedMessage* MessageLedger::Find(const wire::StoredMessage& record) {
  const std::pair key(std::string(PropertyOf(record.properties, wire::kPropertyUniqKey)),
                      sim::HashBytes(record.body));
  TrackedMessage* found = nullptr;
  for (auto [same, end] = by_id_.equal_range(key); same != end; ++same) {
    TrackedMessage* const message = same->second;
    if (message == nullptr) continue;
    const auto is_named = [&](std::string_view property) {
      return PropertyOf(record.properties, property) == message->topic;
    };
    if (found == nullptr || record.topic == message->topic || is_named(wire::kPropertyRetryTopic) ||
        is_named(wire::kPropertyRealTopic)) {
      found = message;
    }
  }
  return found;
}

void MessageLedger::NotePlace(int broker, int64_t log_offset, TrackedMessage& message,
                              bool is_acknowledged) {
  Place& place = places_[{broker, log_offset}];
  if (place.message != &message) {
    if (place.is_acknowledged) overwritten_.push_back(place.message);
    place = {.message = &message};
  }
  place.is_acknowledged |= is_acknowledged;
}

void MessageLedger::Delivered(const Path& path, const GroupQueue& queue, Way way,
                              const DeliveredRecord& delivered, int reordering) {
  const wire::StoredMessage& record = delivered.message;
  if (wire::IsSystemTopic(record.topic)) return;
  TrackedMessage* const message = Find(record);
  if (message == nullptr) return;
  NotePlace(queue.broker, record.physical_offset.value, *message, /*is_acknowledged=*/false);

  Consumption& consumption = message->consumption[queue.group];
  if (consumption.deliveries == 0) {
    size_t& newest = newest_delivered_[{queue.group, message->topic}];
    if (message->number < newest) consumption.reordered_by = reordering;
    newest = std::max(newest, message->number);
  } else if (consumption.repeated_because.fault == 0) {
    consumption.repeated_because = WhyRepeated(*message, consumption, queue.broker, record);
  }
  const Tick now = cluster_.sim().Now();
  ++consumption.deliveries;
  consumption.delivered_at = now;
  consumption.path = path;
  consumption.log_offset = record.physical_offset.value;
  consumption.is_acknowledged |= way == Way::kBroadcast;
  consumption.wants_retry = false;
  consumption.lost_ack = 0;
  if (way == Way::kBroadcast) return;
  (way == Way::kPull ? pulled_ : popped_)[queue][record.queue_offset.value] = {
      message, &consumption, now, delivered.handle};
}

Reason MessageLedger::WhyRepeated(const TrackedMessage& message, const Consumption& consumption,
                                  int broker, const wire::StoredMessage& record) const {
  const bool is_other_copy =
      broker != consumption.path.broker || record.physical_offset.value != consumption.log_offset;
  const bool is_retry = !PropertyOf(record.properties, wire::kPropertyRetryTopic).empty();
  if (is_other_copy && !is_retry && message.duplicated_by != 0) {
    return {message.duplicated_by, "it was stored twice"};
  }
  if (is_other_copy && !is_retry && message.sends > 1) {
    return {message.resent_because.fault, "it was stored twice"};
  }
  if (consumption.lost_ack != 0) return {consumption.lost_ack, "its ack was lost"};
  if (consumption.wants_retry || (is_other_copy && is_retry)) {
    return {0, "the consumer asked for a retry"};
  }
  return {faults_.LastBetween(consumption.path, consumption.delivered_at, cluster_.sim().Now()),
          consumption.is_acknowledged ? "the group went back to an earlier offset"
                                      : "the broker had no ack of it"};
}

std::vector<Delivery> MessageLedger::PulledBefore(const GroupQueue& queue, int64_t offset) const {
  std::vector<Delivery> deliveries;
  const auto found = pulled_.find(queue);
  if (found == pulled_.end()) return deliveries;
  for (auto one = found->second.begin(); one != found->second.end() && one->first < offset; ++one) {
    deliveries.push_back(one->second);
  }
  return deliveries;
}

void MessageLedger::Committed(const GroupQueue& queue, int64_t offset, int lost_by) {
  const auto found = pulled_.find(queue);
  if (found == pulled_.end()) return;
  std::map<int64_t, Delivery>& open = found->second;
  const auto end = open.lower_bound(offset);
  for (auto one = open.begin(); one != end; ++one) {
    Consumption& consumption = *one->second.consumption;
    consumption.lost_ack = lost_by;
    if (lost_by != 0 || consumption.wants_retry) continue;
    consumption.is_acknowledged = true;
    consumption.acknowledged_at = cluster_.sim().Now();
  }
  if (lost_by == 0) open.erase(open.begin(), end);
}

Delivery* MessageLedger::Popped(const GroupQueue& queue, int64_t offset) {
  const auto leases = popped_.find(queue);
  if (leases == popped_.end()) return nullptr;
  const auto lease = leases->second.find(offset);
  return lease == leases->second.end() ? nullptr : &lease->second;
}

void MessageLedger::Acknowledged(const GroupQueue& queue, int64_t offset, Tick requested) {
  const Delivery* const delivery = Popped(queue, offset);
  if (delivery == nullptr) return;
  delivery->consumption->is_acknowledged = true;
  delivery->consumption->acknowledged_at = requested;
  popped_.at(queue).erase(offset);
}

void MessageLedger::SentBack(const std::string& group, int broker, int64_t log_offset) {
  const auto place = places_.find({broker, log_offset});
  if (place == places_.end()) return;
  const auto consumption = place->second.message->consumption.find(group);
  if (consumption != place->second.message->consumption.end()) {
    consumption->second.wants_retry = true;
  }
}

MessageLedger::Stored MessageLedger::ReadLogs(bool is_at_rest) {
  Stored stored{.lost = {overwritten_.begin(), overwritten_.end()}};
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    const LogOnDisk log = cluster_.LogOf(cluster_.MasterOf(broker));
    for (const int64_t file : log.Files()) {
      for (int64_t at = file; at < file + log.file_size();) {
        const std::string bytes = log.RawRecordAt(at, LogOnDisk::Layer::kCache);
        const auto record = wire::DecodeStoredMessage(AsBytes(bytes));
        if (!record.has_value()) break;
        at += record->total_size;
        const TrackedMessage* const message = Find(*record);
        if (message == nullptr) continue;
        Copies& copies = stored.copies[message];
        if (record->topic == message->topic) ++copies.count;
        if (wire::IsDlqTopic(record->topic)) {
          copies.dead_letters.emplace(record->topic.substr(wire::kDlqTopicPrefix.size()));
        }
        if (RealTopicOf(*record) != message->topic) continue;
        copies.has_timer |=
            record->topic == wire::kTimerTopic || record->topic == wire::kScheduleTopic;
        copies.has_half |= record->topic == wire::kTransHalfTopic;
        copies.is_given_up |= record->topic == wire::kTransCheckMaxTimeTopic;
      }
    }
    if (is_at_rest) FindLost(broker, log, stored);
  }
  return stored;
}

void MessageLedger::FindLost(int broker, const LogOnDisk& log, Stored& stored) {
  for (const auto& [where, place] : std::ranges::subrange(places_.lower_bound({broker, 0}),
                                                          places_.lower_bound({broker + 1, 0}))) {
    const std::string bytes = log.RawRecordAt(where.second, LogOnDisk::Layer::kCache);
    const auto record = wire::DecodeStoredMessage(AsBytes(bytes));
    if (record.has_value() && Find(*record) == place.message) continue;
    if (place.is_acknowledged) stored.lost.insert(place.message);
  }
}

}  // namespace rmq::simtest
