// A ReceiptHandle names one delivery of a popped message, in Apache's format (POP-7):
//
//   startOffset popTime invisibleTime reviveQid retry brokerName queueId offset
//   [commitLogOffset [liteTopic]]
//
// Remoting clients keep it in the property POP_CK. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace rmq::wire {

// The reviveQid of a pop in order.
inline constexpr int32_t kOrderlyReviveQid = 999;

// Where a popped message lies: in its topic, or in one of the two kinds of retry topic that
// Apache's broker writes (MSG-64).
enum class PopSource : uint8_t { kTopic = 0, kRetryV1 = 1, kRetryV2 = 2 };

// Empty unless `text` is "0", "1" or "2".
std::optional<PopSource> ParsePopSource(std::string_view text);
std::string TopicOfSource(PopSource source, std::string_view topic, std::string_view group);

struct ReceiptHandle {
  int64_t start_offset = 0;
  int64_t pop_time = 0;
  int64_t invisible_time = 0;
  int32_t revive_qid = 0;
  PopSource retry = PopSource::kTopic;
  std::string broker_name;
  int32_t queue_id = 0;
  int64_t offset = 0;
  std::optional<int64_t> commit_log_offset;  // Proxies add it.
  std::string lite_topic;  // Our proxy adds it: some clients don't name it in every call.

  // kInvalidArgument names the field that is missing or malformed.
  static Result<ReceiptHandle> Parse(std::string_view text);
  [[nodiscard]] std::string ToString() const;
  // The topic that an ack names.
  [[nodiscard]] std::string RealTopic(std::string_view topic, std::string_view group) const {
    return TopicOfSource(retry, topic, group);
  }
  bool operator==(const ReceiptHandle&) const = default;
};

}  // namespace rmq::wire
