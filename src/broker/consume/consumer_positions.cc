#include "broker/consume/consumer_positions.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "base/sim_assert.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// Empty if no heartbeat of the group has come over `connection`.
std::string_view ClientIdAt(const ConsumerGroup& group, uint64_t connection) {
  for (const auto& [client_id, channel] : group.members) {
    if (channel.connection->id() == connection) return client_id;
  }
  return {};
}

// The last pull of the queue, if the same client has sent it over another connection; else null.
const ConsumerGroup::Pull* OwnPullElsewhere(const ConsumerGroup& group, const QueueReader& reader) {
  const auto topic = group.pulls.find(reader.topic);
  if (topic == group.pulls.end()) return nullptr;
  const auto pull = topic->second.find(reader.queue_id);
  if (pull == topic->second.end() || pull->second.connection == reader.connection) return nullptr;
  const std::string_view client_id = ClientIdAt(group, reader.connection);
  const bool is_own = !client_id.empty() && client_id == ClientIdAt(group, pull->second.connection);
  return is_own ? &pull->second : nullptr;
}

}  // namespace

// BROKER-113.
std::optional<QueueOffset> ConsumerPositions::KnownProgress(const QueueReader& reader) const {
  const auto committed = offsets_.Find(reader.group, reader.topic, reader.queue_id);
  if (!MayTakeBack(reader.topic)) return committed;
  const ConsumerGroup* group = clients_.FindConsumers(reader.group);
  const ConsumerGroup::Pull* pull = group == nullptr ? nullptr : OwnPullElsewhere(*group, reader);
  if (pull == nullptr) return committed;
  // That pull may be older than the loss.
  const QueueOffset read = rewinder_.Trusted(reader.group, pull->connection, reader.topic,
                                             reader.queue_id, pull->from, committed);
  return std::max(read, committed.value_or(read));
}

// A commit beyond the end of the queue would skip messages to come (museum M03).
Result<void> ConsumerPositions::Commit(const QueueReader& reader, int64_t offset,
                                       bool by_operator) {
  const auto& [connection, group, topic, queue_id, is_operator] = reader;
  const Tick now = clock_.Now();
  if (offsets_.IgnoresCommits(group, topic, queue_id, by_operator, now)) return {};
  const int64_t max = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{}).value;
  // Any name is that of a light queue: offsets for all of them would fill the memory.
  if (max == 0 && offset == 0 && wire::IsLmq(topic)) return {};
  if (offset < 0 || offset > max) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("offset {} of {} queue {} is outside of 0 to {}", offset, topic,
                            queue_id, max));
  }
  QueueOffset trusted = rewinder_.Trusted(group, connection, topic, queue_id, QueueOffset{offset},
                                          KnownProgress(reader));
  // A member whose heartbeat has not come yet looks like an operator, too.
  if (is_operator || (by_operator && clients_.filters().Find(group) == nullptr)) {
    owed_.ForgetProgress(topic, queue_id);
  } else if (!owed_.is_unused()) {
    trusted = owed_.HoldBack(
        {std::string(group), std::string(topic), queue_id},
        IdentityOfReader(clients_.FindMemberOver(group, connection), connection, topic), trusted);
  }
  // The master would not take it, so it would stay here until a promotion or a recovery.
  if (!log_.is_master() && offsets_.Find(group, topic, queue_id) > trusted) {
    RMQ_REACHED("broker: a replica ignores a commit below its offset");
    return {};
  }
  RMQ_SIM_ASSERT(is_operator || !owed_.is_unused() || trusted.value <= offset);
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
  return rewinder_.TakeBack(name, reader.connection, reader.topic, reader.queue_id, from,
                            KnownProgress(reader));
}

}  // namespace rmq::broker
