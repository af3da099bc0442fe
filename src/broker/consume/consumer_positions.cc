#include "broker/consume/consumer_positions.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "broker/tables/backlog.h"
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

std::string LostRemark(QueueOffset from) {
  return fmt::format("offset {} is of messages that were lost with the broker's last stop",
                     from.value);
}

}  // namespace

// MEMBERS-7.
int64_t ConsumerPositions::PositionOf(const QueueReader& reader, const Cursor& cursor) const {
  if (cursor.shares() == nullptr) return cursor.offset();
  const auto in_set = shared_.ReaderOver({OffsetKey(reader.topic, reader.group), reader.queue_id},
                                         reader.connection);
  const Share* share = in_set.has_value() ? cursor.shares()->Find(in_set->set) : nullptr;
  return share == nullptr ? cursor.offset() : share->position;
}

int64_t ConsumerPositions::TellPosition(const QueueReader& reader, const Cursor& cursor) {
  if (cursor.shares() != nullptr) {
    shared_.NoteQuery({OffsetKey(reader.topic, reader.group), reader.queue_id}, reader.connection);
  }
  return PositionOf(reader, cursor);
}

// BROKER-113.
std::optional<QueueOffset> ConsumerPositions::KnownProgress(const QueueReader& reader,
                                                            const Cursor* cursor) const {
  std::optional<QueueOffset> committed;
  if (cursor != nullptr && cursor->state() != Cursor::State::kProvisional)
    committed = QueueOffset{PositionOf(reader, *cursor)};
  const ConsumerGroup* group = clients_.FindConsumers(reader.group);
  const ConsumerGroup::Pull* pull = group == nullptr ? nullptr : OwnPullElsewhere(*group, reader);
  if (pull == nullptr) return committed;
  // That pull may be older than the loss.
  const QueueOffset read = rewinder_.Trusted(reader.group, pull->connection, reader.topic,
                                             reader.queue_id, pull->from, committed);
  return std::max(read, committed.value_or(read));
}

// BROKER-52: the group, or in broadcasting the member.
std::string ConsumerPositions::NameOf(const QueueReader& reader) const {
  const ConsumerGroup* group = clients_.FindSubscribers(reader.group);
  if (group == nullptr || group->message_model != wire::MessageModel::kBroadcasting) {
    return std::string(reader.group);
  }
  return fmt::format("{}@{}", reader.group, reader.peer.ToString());
}

QueueOffset ConsumerPositions::MinOf(const QueueReader& reader) const {
  return store_.MinOffset(reader.topic, reader.queue_id).value_or(QueueOffset{});
}

// CURSOR-7: the reader can only have got a greater offset from a log that went further than this.
std::optional<QueueOffset> ConsumerPositions::FirstPullLimit(const QueueReader& reader,
                                                             const Cursor* cursor) const {
  const bool has_committed = cursor != nullptr && cursor->state() != Cursor::State::kProvisional;
  return first_pulls_.LimitOf(reader, has_committed).transform([&](QueueOffset end) {
    return std::max(
        {end, MinOf(reader), QueueOffset{has_committed ? PositionOf(reader, *cursor) : 0}});
  });
}

void ConsumerPositions::OnMove(UniqueFunction<void(std::string_view, int32_t)> moved) {
  if (!moved) return cursors_.OnMove(nullptr);
  cursors_.OnMove([this, moved = std::move(moved)](const Cursors::QueueKey& queue) mutable {
    shared_.Moved(queue);
    moved(TopicOfKey(queue.first), queue.second);
  });
}

// A commit beyond the end of the queue would skip messages to come (museum M03).
Result<void> ConsumerPositions::Commit(const QueueReader& reader, int64_t offset,
                                       bool by_operator) {
  const auto& [connection, peer, group, topic, queue_id, is_operator] = reader;
  const Cursor* cursor = cursors_.Find(group, topic, queue_id);
  if (cursor != nullptr && cursors_.IgnoresCommits(*cursor, by_operator)) return {};
  const int64_t max = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{}).value;
  // Any name is that of a light queue: offsets for all of them would fill the memory.
  if (max == 0 && offset == 0 && wire::IsLmq(topic)) return {};
  if (offset < 0 || offset > max) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("offset {} of {} queue {} is outside of 0 to {}", offset, topic,
                            queue_id, max));
  }
  QueueOffset trusted{offset};
  if (MayTakeBack(topic)) {
    trusted = rewinder_.Trusted(group, connection, topic, queue_id, trusted,
                                KnownProgress(reader, cursor));
  }
  if (!is_operator) trusted = std::min(trusted, FirstPullLimit(reader, cursor).value_or(trusted));
  // BROKER-54. Without an offset, the consumer group would begin behind the new messages.
  if (trusted.value < offset && !is_operator &&
      cursors_.OffsetOf(group, topic, queue_id).has_value()) {
    return {};
  }
  const bool has_shares = cursor != nullptr && cursor->shares() != nullptr;
  // The master would not take it, so it would stay here until a promotion or a recovery.
  if (!log_.is_master() && cursor != nullptr && (has_shares || cursor->offset() > trusted.value)) {
    RMQ_REACHED("broker: a replica ignores a commit below its offset");
    return {};
  }
  // A member whose heartbeat has not come yet looks like an operator, too.
  const bool may_differ = has_shares || clients_.filters().FindDiffering(group) != nullptr;
  if (is_operator || (by_operator && !may_differ)) {
    cursors_.MoveTo(group, topic, queue_id, trusted);
  } else if (!may_differ ||
             !shared_.TakeCommit({OffsetKey(topic, group), queue_id}, connection, trusted.value)) {
    cursors_.Commit(group, topic, queue_id, trusted);
  }
  return {};
}

std::optional<ConsumerPositions::Move> ConsumerPositions::Admit(const QueueReader& reader,
                                                                QueueOffset from) {
  const auto& [connection, peer, group, topic, queue_id, is_operator] = reader;
  const Cursor* cursor = cursors_.Find(group, topic, queue_id);
  // BROKER-ADMIN-15.
  if (cursor != nullptr && cursor->state() == Cursor::State::kReset) {
    const std::optional<QueueOffset> to = cursors_.FollowReset(group, topic, queue_id, from);
    if (to.has_value()) return Move{*to, "OFFSET_RESET"};
  }
  // BROKER-52. Apache's tools only look, and have read nothing.
  if (MayTakeBack(topic) && group != kToolsConsumerGroup) {
    const std::optional<QueueOffset> end = rewinder_.TakeBack(
        NameOf(reader), connection, topic, queue_id, from, KnownProgress(reader, cursor));
    if (end.has_value()) {
      RMQ_REACHED("broker: a reader is sent back to what survived");
      return Move{*end, LostRemark(from)};
    }
  }
  if (const auto limit = FirstPullLimit(reader, cursor); limit.has_value() && *limit < from) {
    RMQ_REACHED("broker: a reader shows that the log has gone back");
    RMQ_LOG(self_.runtime.log(), kWarn, "broker",
            "consumer group {} asks for offset {} of {} queue {}, which it can't have got here. "
            "The store may be an older copy, so it goes on at {}",
            group, from.value, topic, queue_id, limit->value);
    return Move{*limit, LostRemark(from)};
  }
  first_pulls_.NoteServed(reader);
  const bool is_provisional = cursor != nullptr && cursor->state() == Cursor::State::kProvisional;
  return is_provisional && log_.is_master() ? FixStart(reader, *cursor, from) : std::nullopt;
}

// CURSOR-4. A consumer that was left to choose may have chosen a later end of the queue.
std::optional<ConsumerPositions::Move> ConsumerPositions::FixStart(const QueueReader& reader,
                                                                   const Cursor& cursor,
                                                                   QueueOffset from) {
  const QueueOffset subscribed{cursor.offset()};
  const QueueOffset last = StartAtLast(self_.config, MinOf(reader), subscribed);
  const bool chose_last = cursor.notes().has_asked_for_end && from >= subscribed;
  const QueueOffset start = std::min(from, std::max(chose_last ? last : subscribed, MinOf(reader)));
  // Any other reader may be a tool, or have unfinished messages before `from`.
  const bool is_at_young_start = from.value == 0 && last == from;
  if (from.value < 0 || (!cursor.notes().is_told && !is_at_young_start)) return std::nullopt;
  cursors_.Commit(reader.group, reader.topic, reader.queue_id, start, Cursor::State::kStarted);
  RMQ_SOMETIMES("broker: a new consumer goes back to its subscription", start < from);
  if (start < from) return Move{start, "SUBSCRIBED_EARLIER"};
  return std::nullopt;
}

void ConsumerPositions::Answered(const QueueReader& reader) {
  if (!MayTakeBack(reader.topic)) return;
  rewinder_.Answered(NameOf(reader), reader.topic, reader.queue_id);
}

}  // namespace rmq::broker
