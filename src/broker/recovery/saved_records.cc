#include "broker/recovery/saved_records.h"

#include <algorithm>

#include "base/parse_integer.h"
#include "base/text.h"
#include "broker/intake/waiting_message.h"
#include "broker/tables/saved_changes.h"
#include "broker/tables/topics.h"
#include "store/timer/timer_record.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

bool HoldsWaitingMessages(std::string_view topic) {
  return topic == wire::kScheduleTopic || topic == wire::kTimerTopic ||
         topic == wire::kTransHalfTopic || topic == wire::kTransCheckMaxTimeTopic ||
         topic == kParkedTopic;
}

void SavedRecords::Learn(const wire::StoredMessage& record) {
  if (record.topic == store::kMetadataTopic) return LearnTopics(AsText(record.body));
  if (record.topic == wire::kTransOpHalfTopic) {
    for (std::string_view list = AsText(record.body); !list.empty();) {
      if (const auto half = ParseLeadingInteger(TakePart(list, ','))) ended_halves_.insert(*half);
    }
    return;
  }
  const CommitLogOffset original = record.prepared_transaction_offset;
  if (original != CommitLogOffset{} && original >= from_) superseded_.insert(original);
  if (record.topic == wire::kTimerTopic) {
    const auto timer = store::ParseTimerRecord(record.properties);
    if (timer.has_value() && !timer->recalls.empty())
      recalled_.emplace(timer->recalls, timer->out.ms);
  }
  int32_t& count = queue_counts_[std::string(record.topic)];
  count = std::max(count, std::min(record.queue_id, kMaxQueuesOfTopic - 1) + 1);
}

void SavedRecords::LearnTopics(std::string_view body) {
  ForEachSavedChange<TopicsChange>(body, "topics", [this](const TopicsChange& change) {
    for (const wire::TopicConfig& topic : change.create)
      topics_.try_emplace(topic.topic_name, topic);
    for (const wire::TopicConfig& topic : change.put) topics_[topic.topic_name] = topic;
  });
}

bool SavedRecords::IsOwed(const wire::StoredMessage& record) const {
  if (!HoldsWaitingMessages(record.topic)) {
    return !record.topic.starts_with(wire::kSystemTopicPrefix) &&
           !wire::IsSendForbidden(record.topic) && wire::EntersConsumeQueue(record.sys_flag);
  }
  if (superseded_.contains(record.physical_offset)) return false;
  if (record.topic == wire::kTransHalfTopic)
    return !ended_halves_.contains(record.queue_offset.value);
  if (record.topic != wire::kTimerTopic) return true;
  const auto timer = store::ParseTimerRecord(record.properties);
  if (!timer.has_value() || !timer->recalls.empty()) return true;
  return !recalled_.contains({std::string(timer->unique_key), timer->out.ms}) &&
         !recalled_.contains({store::ExactName(record), timer->out.ms});
}

bool SavedRecords::HasEarlierOriginal(const wire::StoredMessage& record) const {
  const CommitLogOffset original = record.prepared_transaction_offset;
  return original != CommitLogOffset{} && original < from_;
}

const wire::TopicConfig* SavedRecords::FindTopic(std::string_view topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second;
}

int32_t SavedRecords::QueueCountOf(std::string_view topic) const {
  const auto found = queue_counts_.find(topic);
  return found == queue_counts_.end() ? 1 : found->second;
}

}  // namespace rmq::broker
