#include "storectl/import/source_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/parse_integer.h"
#include "store/queue/dispatch.h"
#include "storectl/import/log_files.h"

namespace rmq::storectl {
namespace {

constexpr int64_t kUnitBytes = 20;
// The least that a broker fills with holes, whatever its settings (STORE-76).
constexpr int64_t kLongestGap = 10'000;

struct SourceUnit {
  int64_t offset = 0;
  int32_t size = 0;

  [[nodiscard]] bool exists() const { return offset >= 0 && size > 0; }
  [[nodiscard]] bool is_hole() const { return offset == 0 && size == INT32_MAX; }
};

Result<SourceUnit> ReadSourceUnit(Context& ctx, LogFiles& units, int64_t queue_offset) {
  std::array<std::byte, kUnitBytes> bytes{};
  RMQ_TRY(units.Read(ctx, queue_offset * kUnitBytes, bytes));
  return SourceUnit{LoadBigEndian<int64_t>(bytes.data()), LoadBigEndian<int32_t>(&bytes[8])};
}

// The queue offset of the first unit for which `holds` is false.
Result<int64_t> EndOfUnits(Context& ctx, LogFiles& units,
                           const std::function<bool(const SourceUnit&)>& holds) {
  int64_t low = units.begin() / kUnitBytes;
  for (int64_t high = units.end() / kUnitBytes; low < high;) {
    const int64_t middle = low + (high - low) / 2;
    RMQ_TRY(const SourceUnit unit, ReadSourceUnit(ctx, units, middle));
    if (holds(unit)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

Result<std::vector<std::string>> SubdirectoriesOf(Context& ctx, runtime::FileSystem& files,
                                                  const std::string& path) {
  std::vector<std::string> names;
  const auto directory = files.OpenDirectory(ctx, path, /*create=*/false);
  if (!directory.has_value() && directory.error().code() == ErrorCode::kNotFound) return names;
  if (!directory.has_value()) return Fail(directory.error());
  RMQ_TRY(const auto entries, (*directory)->List(ctx));
  for (const auto& [name, is_directory] : entries) {
    if (is_directory && name != "lost+found") names.push_back(name);
  }
  return names;
}

}  // namespace

Result<SourceQueues> SourceQueues::Load(Context& ctx, runtime::FileSystem& files,
                                        const std::string& path, int64_t log_begin) {
  SourceQueues queues;
  RMQ_TRY(const auto topics, SubdirectoriesOf(ctx, files, path));
  for (const std::string& name : topics) {
    Topic& topic = queues.topics_[name];
    RMQ_TRY(const auto ids, SubdirectoriesOf(ctx, files, fmt::format("{}/{}", path, name)));
    for (const std::string& id : ids) {
      const auto queue_id = ParseInteger<int32_t>(id);
      if (!queue_id.has_value()) continue;
      RMQ_TRY(queues.LoadQueue(ctx, files, fmt::format("{}/{}/{}", path, name, id), log_begin,
                               topic, topic.queues[*queue_id]));
    }
  }
  return queues;
}

Result<void> SourceQueues::LoadQueue(Context& ctx, runtime::FileSystem& files,
                                     const std::string& path, int64_t log_begin, Topic& topic,
                                     Queue& queue) {
  LogFiles units(files);
  RMQ_TRY(units.Add(ctx, path));
  if (units.file_size() == 0) return {};
  RMQ_TRY(units.CheckSequence());
  if (units.file_size() % kUnitBytes != 0) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("{}: its files of {} bytes do not hold a whole number of queue entries",
                            path, units.file_size()));
  }
  RMQ_TRY(const int64_t first, EndOfUnits(ctx, units, &SourceUnit::is_hole));
  RMQ_TRY(const int64_t end, EndOfUnits(ctx, units, &SourceUnit::exists));
  if (first >= end) return {};
  RMQ_TRY(const SourceUnit oldest, ReadSourceUnit(ctx, units, first));
  RMQ_TRY(const SourceUnit newest, ReadSourceUnit(ctx, units, end - 1));
  topic.first_message = std::min(topic.first_message, oldest.offset);
  last_message_ = std::max(last_message_, newest.offset);
  if (oldest.offset >= log_begin) return {};
  RMQ_TRY(queue.expired_end, EndOfUnits(ctx, units, [&](const SourceUnit& unit) {
            return unit.exists() && unit.offset < log_begin;
          }));
  return {};
}

Result<void> SourceQueues::Follow(const wire::StoredMessage& message) {
  const auto type = wire::TransactionTypeOf(message.sys_flag);
  if (type == wire::TransactionType::kPrepared || type == wire::TransactionType::kRollback) {
    return {};
  }
  if (!store::IsStorableQueue(message.topic, message.queue_id)) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("no queue can have the topic {:?} and the id {}", message.topic,
                            message.queue_id));
  }
  if (!store::HasUnit(message)) return {};
  auto topic = topics_.find(message.topic);
  if (topic == topics_.end()) topic = topics_.try_emplace(std::string(message.topic)).first;
  std::optional<int64_t>& next = topic->second.queues[message.queue_id].next;
  const int64_t offset = message.queue_offset.value;
  const bool is_possible = offset >= 0 && message.queue_offset < store::kNoQueueOffset;
  // A topic that was deleted begins at 0 again.
  const bool follows =
      !next.has_value() || offset == 0 || (offset >= *next && offset <= *next + kLongestGap);
  if (!is_possible || !follows) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("the message has offset {} in queue {} of {}, whose next offset is {}",
                            offset, message.queue_id, message.topic, next.value_or(0)));
  }
  next = offset + 1;
  return {};
}

bool SourceQueues::HasLostItsTopic(const wire::StoredMessage& message) const {
  const auto topic = topics_.find(message.topic);
  if (topic == topics_.end() || !store::HasUnit(message)) return false;
  return message.physical_offset.value < std::min(topic->second.first_message, last_message_);
}

std::vector<store::QueueState> SourceQueues::Expired() const {
  std::vector<store::QueueState> expired;
  for (const auto& [name, topic] : topics_) {
    for (const auto& [id, queue] : topic.queues) {
      if (queue.next.has_value() || queue.expired_end == 0) continue;
      const QueueOffset end{queue.expired_end};
      expired.push_back({.topic = name, .queue_id = id, .first = end, .min = end, .max = end});
    }
  }
  return expired;
}

}  // namespace rmq::storectl
