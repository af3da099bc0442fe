#include "broker/stats/traffic_stats.h"

#include <algorithm>

#include "base/text.h"
#include "runtime/steps.h"

namespace rmq::broker {
namespace {

// Without a string for what is there.
template <typename Map>
typename Map::mapped_type& FindOrMakeIn(Map& map, std::string_view key) {
  const auto found = map.find(key);
  return found != map.end() ? found->second : map[std::string(key)];
}

template <typename Map>
Result<void> SampleActivity(Context& ctx, Map& topics) {
  return ForEachInSteps(ctx, topics, [&](const std::string& name, auto& topic) {
    topic.activity.Sample();
    if (topic.activity.forgotten()) topics.erase(name);
  });
}

}  // namespace

void TrafficStats::Rate::Add(uint64_t count) {
  count_ += count;
  idle_samples_ = 0;
}

void TrafficStats::Rate::Sample() {
  const auto push = [this](auto& samples) {
    std::ranges::rotate(samples, samples.end() - 1);
    samples.front() = count_;
  };
  ++sample_count_;
  push(minute_);
  if (sample_count_ % (10 * kSamplesOfAMinute) == 0) push(hour_);
  if (sample_count_ % (60 * kSamplesOfAMinute) == 0) push(day_);
  ++idle_samples_;
}

double TrafficStats::Rate::PerSecond() const {
  return static_cast<double>(minute_.front() - minute_.back()) / (minutes(1) / seconds(1));
}

TrafficStats::Sums TrafficStats::Rate::sums() const {
  return {.minute = count_ - minute_.back(),
          .hour = count_ - hour_.back(),
          .day = count_ - day_.back()};
}

void TrafficStats::Traffic::Add(const Amount& amount) {
  messages.Add(amount.messages);
  bytes.Add(amount.bytes);
}

void TrafficStats::Traffic::Sample() {
  messages.Sample();
  bytes.Sample();
}

TrafficStats::StoredTopic& TrafficStats::FindOrMakeTopic(std::string_view topic) {
  return FindOrMakeIn(stored_, topic);
}

void TrafficStats::Stored(StoredTopic& topic, MessageType type, const Amount& amount) {
  all_stored_.Add(amount.messages);
  topic.traffic.Add(amount);
  topic.sizes[type].Add(static_cast<int64_t>(amount.bytes), static_cast<int64_t>(amount.messages));
}

void TrafficStats::Read(std::string_view group, std::string_view topic, int32_t queue_id,
                        const Amount& amount, QueueOffset next) {
  all_read_.Add(amount.messages);
  ReadTopic& read = FindOrMake(group, topic);
  read.traffic.Add(amount);
  read.next.insert_or_assign(queue_id, next);
}

void TrafficStats::SentBack(std::string_view group, std::string_view topic) {
  std::optional<Rate>& sent_back = FindOrMake(group, topic).sent_back;
  if (!sent_back.has_value()) sent_back = Rate{};
  sent_back->Add(1);
}

void TrafficStats::GaveUp(std::string_view group, std::string_view topic) {
  ++FindOrMake(group, topic).dead_letters;
}

void TrafficStats::AckedLate(std::string_view group, std::string_view topic) {
  ++FindOrMake(group, topic).late_acks;
}

void TrafficStats::TimerSet(std::string_view topic, seconds delay) {
  TimedTopic& timed = FindOrMakeIn(timed_, topic);
  timed.delay_seconds.Add(delay.count());
  timed.activity.Add(1);
}

void TrafficStats::TimerDelivered(std::string_view topic) {
  TimedTopic& timed = FindOrMakeIn(timed_, topic);
  ++timed.delivered;
  timed.activity.Add(1);
}

void TrafficStats::TransactionEnded(std::string_view topic, bool committed, seconds took) {
  TransactedTopic& transacted = FindOrMakeIn(transacted_, topic);
  transacted.open_seconds.Add(took.count());
  transacted.committed += committed ? 1 : 0;
  transacted.activity.Add(1);
}

Result<void> TrafficStats::Sample(Context& ctx) {
  all_stored_.Sample();
  all_read_.Sample();
  RMQ_TRY(SampleActivity(ctx, timed_));
  RMQ_TRY(SampleActivity(ctx, transacted_));
  RMQ_TRY(ForEachInSteps(ctx, stored_, [&](const std::string& name, StoredTopic& topic) {
    topic.traffic.Sample();
    if (topic.traffic.messages.forgotten()) stored_.erase(name);
  }));
  return ForEachInSteps(ctx, groups_, [&](const std::string& group, ByName<ReadTopic>& topics) {
    ctx.Spend(std::ssize(topics));
    for (auto& [name, topic] : topics) {
      topic.traffic.Sample();
      if (topic.sent_back.has_value()) topic.sent_back->Sample();
    }
    std::erase_if(topics,
                  [](const auto& topic) { return topic.second.traffic.messages.forgotten(); });
    if (topics.empty()) groups_.erase(group);
  });
}

TrafficStats::ReadTopic& TrafficStats::FindOrMake(std::string_view group, std::string_view topic) {
  return FindOrMakeIn(FindOrMakeIn(groups_, group), topic);
}

const TrafficStats::ReadTopic* TrafficStats::Find(std::string_view group,
                                                  std::string_view topic) const {
  const auto topics = groups_.find(group);
  if (topics == groups_.end()) return nullptr;
  const auto found = topics->second.find(topic);
  return found == topics->second.end() ? nullptr : &found->second;
}

std::optional<QueueOffset> TrafficStats::Next(std::string_view group, std::string_view topic,
                                              int32_t queue_id) const {
  const ReadTopic* found = Find(group, topic);
  if (found == nullptr || found->traffic.messages.idle()) return std::nullopt;
  const auto next = found->next.find(queue_id);
  return next == found->next.end() ? std::nullopt : std::optional(next->second);
}

double TrafficStats::StoredPerSecond(std::string_view topic) const {
  const auto found = stored_.find(topic);
  return found == stored_.end() ? 0 : found->second.traffic.messages.PerSecond();
}

double TrafficStats::ReadPerSecond(std::string_view group, std::string_view topic) const {
  const ReadTopic* found = Find(group, topic);
  return found == nullptr ? 0 : found->traffic.messages.PerSecond();
}

std::optional<TrafficStats::Sums> TrafficStats::SumsOf(std::string_view statistic,
                                                       std::string_view key) const {
  if (statistic == "BROKER_PUT_NUMS") return all_stored_.sums();
  if (statistic == "BROKER_GET_NUMS") return all_read_.sums();
  if (const auto topic = stored_.find(key); topic != stored_.end()) {
    if (statistic == "TOPIC_PUT_NUMS") return topic->second.traffic.messages.sums();
    if (statistic == "TOPIC_PUT_SIZE") return topic->second.traffic.bytes.sums();
  }
  std::string_view group = key;
  const std::string_view topic = TakePart(group, '@');
  if (const ReadTopic* read = Find(group, topic)) {
    if (statistic == "GROUP_GET_NUMS") return read->traffic.messages.sums();
    if (statistic == "GROUP_GET_SIZE") return read->traffic.bytes.sums();
    if (statistic == "SNDBCK_PUT_NUMS" && read->sent_back.has_value()) {
      return read->sent_back->sums();
    }
  }
  return std::nullopt;
}

}  // namespace rmq::broker
