// DeadLetterMarks says which dead letters were resent or dismissed; the others are open. Marks are
// kept as ranges of offsets, so a queue that is worked off in one go costs one range. Pure. Rule
// CONSOLE-58.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "console/state.h"

namespace rmq::console {

enum class DeadLetterMark : uint8_t { kOpen, kResent, kDismissed };

std::string_view MarkName(DeadLetterMark mark);
// Empty if `name` is no MarkName.
std::optional<DeadLetterMark> MarkNamed(std::string_view name);

class DeadLetterMarks {
 public:
  struct Key {
    std::string topic;
    std::string broker;
    int32_t queue = 0;
    auto operator<=>(const Key&) const = default;
  };
  // The newest message that was marked in a queue. A topic that is deleted and created again uses
  // the same offsets, so the marks hold only while the queue has this message.
  struct Anchor {
    int64_t offset = -1;
    int64_t stored = 0;
  };
  struct Range {
    int64_t end = 0;
    DeadLetterMark mark = DeadLetterMark::kOpen;
  };
  struct Queue {
    Anchor anchor;
    std::map<int64_t, Range> ranges;  // by first offset; disjoint, and none is open
  };

  [[nodiscard]] DeadLetterMark Find(const Key& key, int64_t offset) const;
  void Set(const Key& key, Anchor message, DeadLetterMark mark);
  void Drop(const Key& key) { queues_.erase(key); }
  // Drops the ranges that end at or before `offset`.
  void DropBefore(const Key& key, int64_t offset);

  // How many of the messages that the topic holds have a mark.
  [[nodiscard]] int64_t CountIn(const TopicState& topic) const;
  [[nodiscard]] size_t range_count() const;
  [[nodiscard]] const std::map<Key, Queue>& queues() const { return queues_; }

  [[nodiscard]] std::string ToText() const;
  // kInvalidArgument says what is wrong.
  static Result<DeadLetterMarks> FromText(std::string_view text);

 private:
  std::map<Key, Queue> queues_;
};

}  // namespace rmq::console
