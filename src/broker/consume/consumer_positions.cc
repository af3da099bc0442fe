#include "broker/consume/consumer_positions.h"

#include <fmt/format.h>

namespace rmq::broker {

// A commit beyond the end of the queue would skip messages to come (museum M03).
Result<void> ConsumerPositions::Commit(const QueueReader& reader, int64_t offset,
                                       bool by_operator) {
  const auto& [connection, group, topic, queue_id] = reader;
  const Tick now = clock_.Now();
  if (offsets_.IgnoresCommits(group, topic, queue_id, by_operator, now)) return {};
  const int64_t max = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{}).value;
  if (offset < 0 || offset > max) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("offset {} of {} queue {} is outside of 0 to {}", offset, topic,
                            queue_id, max));
  }
  const QueueOffset trusted =
      recovered_ends_.Trusted(group, connection, topic, queue_id, QueueOffset{offset},
                              offsets_.Find(group, topic, queue_id), now);
  offsets_.Commit(group, topic, queue_id, trusted);
  return {};
}

std::optional<QueueOffset> ConsumerPositions::FollowReset(const QueueReader& reader,
                                                          QueueOffset from) {
  return offsets_.FollowReset(reader.group, reader.topic, reader.queue_id, from, clock_.Now());
}

std::optional<QueueOffset> ConsumerPositions::TakeBack(std::string_view name,
                                                       const QueueReader& reader,
                                                       QueueOffset from) {
  return recovered_ends_.TakeBack(name, reader.connection, reader.topic, reader.queue_id, from,
                                  offsets_.Find(reader.group, reader.topic, reader.queue_id),
                                  clock_.Now());
}

}  // namespace rmq::broker
