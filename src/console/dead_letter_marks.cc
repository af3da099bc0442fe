#include "console/dead_letter_marks.h"

#include <fmt/format.h>

#include "wire/json_bean.h"
#include "wire/json_file.h"

namespace rmq::console {
namespace {

constexpr std::array<std::string_view, 3> kMarkNames = {"open", "resent", "dismissed"};

struct SavedMarkRange {
  int64_t begin = 0;
  int64_t end = 0;
  std::string mark;

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("end", end);
    v.Field("mark", mark);
  }
};

struct SavedMarkQueue {
  DeadLetterMarks::Key key;
  DeadLetterMarks::Anchor anchor;
  std::vector<SavedMarkRange> ranges;

  template <typename V>
  void Fields(V& v) {
    v.Field("topic", key.topic);
    v.Field("broker", key.broker);
    v.Field("queue", key.queue);
    v.Field("anchorOffset", anchor.offset);
    v.Field("anchorStored", anchor.stored);
    v.Field("ranges", ranges);
  }
};

struct SavedMarks {
  std::vector<SavedMarkQueue> queues;

  template <typename V>
  void Fields(V& v) {
    v.Field("queues", queues);
  }
};

using MarkRanges = std::map<int64_t, DeadLetterMarks::Range>;

// Afterwards no range has both `offset` - 1 and `offset`.
void SplitRangeAt(MarkRanges& ranges, int64_t offset) {
  const auto behind = ranges.lower_bound(offset);
  if (behind == ranges.begin()) return;
  DeadLetterMarks::Range& range = std::prev(behind)->second;
  if (range.end <= offset) return;
  ranges[offset] = range;
  range.end = offset;
}

// Joins the ranges that meet at `offset`, if their marks are equal.
void JoinRangesAt(MarkRanges& ranges, int64_t offset) {
  const auto second = ranges.find(offset);
  if (second == ranges.end() || second == ranges.begin()) return;
  DeadLetterMarks::Range& first = std::prev(second)->second;
  if (first.end != offset || first.mark != second->second.mark) return;
  first.end = second->second.end;
  ranges.erase(second);
}

}  // namespace

std::string_view MarkName(DeadLetterMark mark) {
  return kMarkNames.at(static_cast<size_t>(mark));
}

std::optional<DeadLetterMark> MarkNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kMarkNames, name);
  if (found == kMarkNames.end()) return std::nullopt;
  return static_cast<DeadLetterMark>(found - kMarkNames.begin());
}

DeadLetterMark DeadLetterMarks::Find(const Key& key, int64_t offset) const {
  const auto queue = queues_.find(key);
  if (queue == queues_.end()) return DeadLetterMark::kOpen;
  const auto behind = queue->second.ranges.upper_bound(offset);
  if (behind == queue->second.ranges.begin()) return DeadLetterMark::kOpen;
  const Range& range = std::prev(behind)->second;
  return offset < range.end ? range.mark : DeadLetterMark::kOpen;
}

void DeadLetterMarks::Set(const Key& key, Anchor message, DeadLetterMark mark) {
  auto& [anchor, ranges] = queues_[key];
  const int64_t offset = message.offset;
  if (offset > anchor.offset) anchor = message;
  SplitRangeAt(ranges, offset);
  SplitRangeAt(ranges, offset + 1);
  ranges.erase(offset);
  if (mark != DeadLetterMark::kOpen) ranges[offset] = {.end = offset + 1, .mark = mark};
  JoinRangesAt(ranges, offset + 1);
  JoinRangesAt(ranges, offset);
  if (ranges.empty()) Drop(key);
}

void DeadLetterMarks::DropBefore(const Key& key, int64_t offset) {
  const auto queue = queues_.find(key);
  if (queue == queues_.end()) return;
  std::erase_if(queue->second.ranges, [&](const auto& one) { return one.second.end <= offset; });
  if (queue->second.ranges.empty()) queues_.erase(queue);
}

int64_t DeadLetterMarks::CountIn(const TopicState& topic) const {
  int64_t count = 0;
  for (const auto& [broker, row] : topic.parts) {
    for (const wire::SurveyedQueue& held : row->queues) {
      const auto queue = queues_.find({row->name, broker->name, held.id});
      if (queue == queues_.end()) continue;
      for (const auto& [begin, range] : queue->second.ranges)
        count += std::max<int64_t>(std::min(range.end, held.max) - std::max(begin, held.min), 0);
    }
  }
  return count;
}

size_t DeadLetterMarks::range_count() const {
  size_t count = 0;
  for (const auto& [key, queue] : queues_) count += queue.ranges.size();
  return count;
}

std::string DeadLetterMarks::ToText() const {
  SavedMarks saved;
  for (const auto& [key, queue] : queues_) {
    saved.queues.push_back({.key = key, .anchor = queue.anchor});
    for (const auto& [begin, range] : queue.ranges)
      saved.queues.back().ranges.push_back({begin, range.end, std::string(MarkName(range.mark))});
  }
  return wire::ToJson(saved) + "\n";
}

Result<DeadLetterMarks> DeadLetterMarks::FromText(std::string_view text) {
  RMQ_TRY(const auto saved, wire::FromJsonFile<SavedMarks>(text));
  DeadLetterMarks marks;
  for (const auto& [key, anchor, ranges] : saved.queues) {
    Queue queue{.anchor = anchor};
    int64_t earliest = 0;
    for (const auto& [begin, end, name] : ranges) {
      const DeadLetterMark mark = MarkNamed(name).value_or(DeadLetterMark::kOpen);
      if (begin < earliest || end <= begin || end - 1 > anchor.offset ||
          mark == DeadLetterMark::kOpen) {
        return Fail(ErrorCode::kInvalidArgument,
                    fmt::format("{}: the range from {} is not valid", key.topic, begin));
      }
      queue.ranges[begin] = {.end = end, .mark = mark};
      earliest = end;
    }
    if (!queue.ranges.empty()) marks.queues_[key] = std::move(queue);
  }
  return marks;
}

}  // namespace rmq::console
