#include "harness/workloads/topic_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "harness/occasions.h"

namespace rmq::simtest {

wire::TopicConfig TopicPlan::Config() const {
  constexpr auto kTypeNames =
      std::to_array<const char*>({"", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "LITE"});
  wire::TopicConfig config{
      .read_queue_nums = queues, .topic_name = name, .write_queue_nums = queues};
  const auto set = [&](bool is_set, const char* key, std::string value) {
    if (is_set) config.attributes[key] = std::move(value);
  };
  set(type != TopicType::kAny, "+message.type", kTypeNames.at(std::to_underlying(type)));
  set(reserve_time.count() > 0, "+reserve.time", fmt::format("{}s", reserve_time.count()));
  set(dedup_window.count() > 0, "+dedup.window", fmt::format("{}s", dedup_window.count()));
  set(lite_expiration.count() > 0, "+lite.topic.expiration",
      fmt::to_string(lite_expiration.count()));
  return config;
}

std::string TopicPlan::LiteTopic(uint64_t number) const {
  return fmt::format("{}-lite{}", name, number % kLiteTopics);
}

std::string TopicPlan::LightQueue(uint64_t number) const {
  return fmt::format("%LMQ%{}-light{}", name, number % kLiteTopics);
}

std::string TopicPlan::ToString() const {
  return fmt::format("topic {} has {} queues{}, and the attributes {}", name, queues,
                     has_light_queues ? " and light queues" : "", Config().attributes);
}

TopicPlan DrawTopic(sim::Draws& draws, uint64_t number) {
  using enum TopicType;
  TopicPlan topic{.name = std::string(kTopicNames.at(number))};
  topic.type = Pick(draws, "topic: type", number,
                    {kAny, kAny, kAny, kAny, kNormal, kFifo, kDelay, kTransaction, kLite, kLite});
  topic.queues = Pick(draws, "topic: queues", number, {4, 1, 2, 3});
  topic.has_light_queues = draws.Chance("topic: light queues", number, 1, 6) && topic.type != kLite;
  topic.reserve_time = seconds(Pick(draws, "topic: reserve.time", number, {0, 0, 0, 0, 0, 12}));
  topic.dedup_window = seconds(Pick(draws, "topic: dedup.window", number, {0, 0, 0, 86'400, 10}));
  const minutes expiration(Pick(draws, "topic: lite expiration", number, {0, 1}));
  if (topic.type == kLite) topic.lite_expiration = expiration;
  topic.is_purged = draws.Chance("topic: purged", number, 1, 5);
  topic.is_deleted = draws.Chance("topic: deleted", number, 1, 6);
  if (topic.is_deleted) topic.queues = TopicPlan().queues;  // A send may create it again.
  topic.loses_permissions = draws.Chance("topic: loses permissions", number, 1, 5);
  topic.gets_byte_limits = draws.Chance("topic: byte limits", number, 1, 4);
  return topic;
}

}  // namespace rmq::simtest
