#include "broker/deferred/later_copy.h"

#include <algorithm>
#include <vector>

#include "store/first_behind.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

constexpr int32_t kMostWithOneKey = 32;

std::string_view UniqKeyOf(const wire::StoredMessage& message) {
  return wire::PropertiesView(message.properties).Find(wire::kPropertyUniqKey).value_or("");
}

// `records` are in the order of the log.
void KeepNewestCopy(const wire::StoredMessage& original, const std::vector<Bytes>& records,
                    std::optional<Bytes>& newest) {
  for (const Bytes& record : records) {
    const auto message = wire::DecodeStoredMessage(record.view());
    if (message.has_value() && message->physical_offset > original.physical_offset &&
        message->born_time == original.born_time && UniqKeyOf(*message) == UniqKeyOf(original)) {
      newest = record;
    }
  }
}

}  // namespace

Result<std::optional<Bytes>> FindLaterCopy(Context& ctx, store::MessageStore& store,
                                           const wire::StoredMessage& original,
                                           std::string_view topic, int32_t queue_id) {
  std::optional<Bytes> newest;
  CommitLogOffset unindexed = original.physical_offset;
  if (const std::string_view key = UniqKeyOf(original); !key.empty()) {
    const auto indexed =
        store.Query(ctx, topic, key, kMostWithOneKey, WallTime{0}, WallTime{INT64_MAX});
    if (indexed.has_value() && std::ssize(indexed->messages) < kMostWithOneKey) {
      KeepNewestCopy(original, indexed->messages, newest);
      unindexed = std::max(unindexed, indexed->indexed_until);
    }
  }
  const QueueOffset end = store.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  if (end == QueueOffset{} || unindexed >= store.MaxCommitLogOffset()) return newest;
  RMQ_TRY(QueueOffset at, store::FirstBehind(ctx, store, topic, queue_id, unindexed, end));
  while (at < end) {
    RMQ_TRY(const store::GetResult got,
            store.Get(ctx, {.topic = topic, .queue_id = queue_id, .from = at}));
    KeepNewestCopy(original, got.messages, newest);
    at = std::max(got.next_begin, at + 1);
    RMQ_TRY(ctx.Yield());
  }
  return newest;
}

}  // namespace rmq::broker
