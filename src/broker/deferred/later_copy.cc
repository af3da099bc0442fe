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

}  // namespace

Result<void> VisitByUniqueKeys(Context& ctx, store::MessageStore& store, std::string_view topic,
                               int32_t queue_id, const std::set<std::string>& keys,
                               CommitLogOffset from, const KeyedVisitor& visit) {
  const auto visit_all = [&](const std::vector<Bytes>& records) {
    for (const Bytes& record : records) {
      const auto message = wire::DecodeStoredMessage(record.view());
      if (message.has_value() && message->physical_offset >= from &&
          keys.contains(std::string(UniqKeyOf(*message)))) {
        visit(*message, record);
      }
    }
  };
  CommitLogOffset unindexed{INT64_MAX};
  for (const std::string& key : keys) {
    CommitLogOffset covered = from;
    if (!key.empty()) {
      const auto indexed =
          store.Query(ctx, topic, key, kMostWithOneKey, WallTime{0}, WallTime{INT64_MAX});
      if (indexed.has_value() && std::ssize(indexed->messages) < kMostWithOneKey) {
        visit_all(indexed->messages);
        covered = std::max(covered, indexed->indexed_until);
      }
    }
    unindexed = std::min(unindexed, covered);
  }
  const QueueOffset end = store.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  if (end == QueueOffset{} || unindexed >= store.MaxCommitLogOffset()) return {};
  RMQ_TRY(QueueOffset at, store::FirstBehind(ctx, store, topic, queue_id, unindexed, end));
  while (at < end) {
    RMQ_TRY(const store::GetResult got,
            store.Get(ctx, {.topic = topic, .queue_id = queue_id, .from = at}));
    visit_all(got.messages);
    at = std::max(got.next_begin, at + 1);
    RMQ_TRY(ctx.AwaitTurn());
  }
  return {};
}

Result<std::optional<Bytes>> FindLaterCopy(Context& ctx, store::MessageStore& store,
                                           const wire::StoredMessage& original,
                                           std::string_view topic, int32_t queue_id) {
  std::optional<Bytes> newest;
  CommitLogOffset newest_at = original.physical_offset;
  RMQ_TRY(VisitByUniqueKeys(
      ctx, store, topic, queue_id, {std::string(UniqKeyOf(original))}, original.physical_offset,
      [&](const wire::StoredMessage& message, const Bytes& record) {
        if (message.physical_offset <= newest_at || message.born_time != original.born_time) return;
        newest = record;
        newest_at = message.physical_offset;
      }));
  return newest;
}

}  // namespace rmq::broker
