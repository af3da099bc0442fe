#include "broker/intake/message_intake.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "base/parse_integer.h"
#include "broker/intake/timed_message.h"
#include "broker/intake/waiting_message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// 0 if there is none, or one that is no number: Java's clients can't send such a one.
int32_t DelayLevelOf(std::string_view properties) {
  // Most messages have none: one search is cheaper than to take the properties apart.
  if (properties.find(wire::kPropertyDelayTimeLevel) == properties.npos) return 0;
  const auto text = wire::PropertiesView(properties).Find(wire::kPropertyDelayTimeLevel);
  return std::max(ParseLeadingInteger<int32_t>(text.value_or("")).value_or(0), 0);
}

// False: the message is not in the log.
bool CountForTopic(StoredBytes& counts, std::string_view topic,
                   const Result<store::PutResult>& put) {
  if (!put.has_value() || !store::IsWritten(put->status)) return false;
  StoredBytes::Amount amount;
  amount.Add(*put);
  counts.Count(ByteOwner::kTopic, topic, amount);
  return true;
}

}  // namespace

MessageIntake::MessageIntake(const LocalBroker& self, store::MessageStore& store,
                             const Topics& topics, TrafficStats& traffic, StoredBytes& stored_bytes)
    : self_(self),
      store_(store),
      topics_(topics),
      delay_levels_(wire::ParseDelayLevels(self.config.message_delay_level).value()),
      traffic_(traffic),
      stored_bytes_(stored_bytes) {}

void MessageIntake::PutAsync(store::MessageToStore message, Done done) {
  Redirect(message);
  PutDueAsync(std::move(message), std::move(done));
}

Result<store::PutResult> MessageIntake::Put(Context& ctx, store::MessageToStore message,
                                            std::string_view user) {
  Redirect(message);
  if (message.is_copy) ShrinkToFit(message.properties);
  const std::string topic(OwningTopicOf(message.topic, message.properties));
  const bool waits = topic != message.topic;
  Result<store::PutResult> put = store_.Put(ctx, std::move(message));
  if (CountForTopic(stored_bytes_, topic, put)) stored_bytes_.CountForUser(user, *put, waits);
  return put;
}

void MessageIntake::PutDueAsync(store::MessageToStore message, Done done) {
  const bool has_waited =
      message.is_copy && message.prepared_transaction_offset != CommitLogOffset{};
  const bool parks =
      has_waited && topics_.StateOf(message.topic) == store::MessageStore::TopicState::kDeleted;
  if (parks) HideIn(message, kParkedTopic, 0);
  if (message.is_copy) ShrinkToFit(message.properties);
  // The put may outlast this session, but not the tables.
  auto count = [&counts = stored_bytes_, parks,
                topic = std::string(OwningTopicOf(message.topic, message.properties)),
                told = std::move(done)](Result<store::PutResult> put) mutable {
    const bool is_written = CountForTopic(counts, topic, put);
    told(std::move(put).transform([&](store::PutResult&& result) {
      return IntakeResult{std::move(result), /*is_parked=*/parks && is_written};
    }));
  };
  store_.PutAsync(std::move(message), std::move(count));
}

StoreLoad MessageIntake::Load() const {
  const store::StoreStats stats = store_.Stats();
  return {.busy_for = store_.BusyFor(),
          .waiting_count = stats.pending_put_count,
          .waiting_bytes = stats.pending_put_bytes};
}

// BROKER-70. A delay begins when the message's transaction has been committed.
void MessageIntake::Redirect(store::MessageToStore& message) const {
  if (message.topic == wire::kTransHalfTopic || message.topic == wire::kTransCheckMaxTimeTopic ||
      message.topic == wire::kScheduleTopic || message.topic == wire::kTimerTopic) {
    return;
  }
  const int32_t asked = DelayLevelOf(message.properties);
  const int32_t level = std::min(asked, static_cast<int32_t>(delay_levels_.size()));
  if (level == 0) return RedirectToTimer(message);
  RMQ_REACHED("broker: a message is delayed");
  wire::Properties properties = wire::Properties::Parse(message.properties);
  if (level < asked) properties.Set(wire::kPropertyDelayTimeLevel, fmt::to_string(level));
  properties.Set(kPropertyDelayLevelMs, fmt::to_string(delay_levels_[level - 1].count()));
  message.properties = properties.ToString();
  HideIn(message, wire::kScheduleTopic, level - 1);
}

void MessageIntake::RedirectToTimer(store::MessageToStore& message) const {
  if (!MentionsTimer(message.properties)) return;
  const std::string topic = message.topic;
  const std::optional<milliseconds> wait = HideUntilItsTime(message, self_.config, self_.now());
  if (!wait.has_value()) return;
  traffic_.TimerSet(topic, std::chrono::round<seconds>(*wait));
  if (on_timer_) on_timer_(message);
}

ResponseCode ResponseCodeOf(store::PutStatus status) {
  switch (status) {
    case store::PutStatus::kPutOk:
      return ResponseCode::kSuccess;
    case store::PutStatus::kFlushDiskTimeout:
      return ResponseCode::kFlushDiskTimeout;
    case store::PutStatus::kSlaveNotAvailable:
      return ResponseCode::kSlaveNotAvailable;
    case store::PutStatus::kFlushSlaveTimeout:
      return ResponseCode::kFlushSlaveTimeout;
    case store::PutStatus::kMessageIllegal:
    case store::PutStatus::kPropertiesSizeExceeded:
      return ResponseCode::kMessageIllegal;
    case store::PutStatus::kTopicDeleted:
      return ResponseCode::kTopicNotExist;
  }
  return ResponseCode::kSystemError;
}

std::string_view WhyNotDelivered(const IntakeResult& put) {
  if (put.is_parked) return WhyCopyIsRefused(store::PutStatus::kTopicDeleted);
  return store::IsWritten(put.status) ? std::string_view() : WhyCopyIsRefused(put.status);
}

}  // namespace rmq::broker
