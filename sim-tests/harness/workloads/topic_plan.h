// A topic of the workload. Each attribute is drawn independently of the others. SWARM-4.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "sim/draws.h"
#include "wire/topic_config.h"

namespace rmq::simtest {

// Some names begin with others, so that a search by prefix finds too much.
inline constexpr auto kTopicNames = std::to_array<std::string_view>({"t0", "t", "t1", "t10"});

// A topic of the type kAny has no message.type, and takes each kind of message but lite ones.
enum class TopicType : uint8_t { kAny, kNormal, kFifo, kDelay, kTransaction, kLite };

struct TopicPlan {
  std::string name;
  TopicType type = TopicType::kAny;
  int32_t queues = 4;             // at each broker; a send creates a missing topic with four
  bool has_light_queues = false;  // Its messages go into one of LightQueues, too.
  seconds reserve_time{0};        // 0: none
  seconds dedup_window{0};        // 0: none
  minutes lite_expiration{0};     // 0: its lite topics stay
  // What the operator does to it in the fault phase.
  bool is_purged = false;
  bool is_deleted = false;  // and created again
  bool loses_permissions = false;
  bool gets_byte_limits = false;

  [[nodiscard]] wire::TopicConfig Config() const;
  // The name of its nth lite topic or light queue. Each topic has kLiteTopics of them.
  [[nodiscard]] std::string LiteTopic(uint64_t number) const;
  [[nodiscard]] std::string LightQueue(uint64_t number) const;
  [[nodiscard]] std::string ToString() const;
};

inline constexpr uint64_t kLiteTopics = 5;

// Draws all but the name.
TopicPlan DrawTopic(sim::Draws& draws, uint64_t number);

}  // namespace rmq::simtest
