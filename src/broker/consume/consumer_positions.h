// ConsumerPositions decides where a consumer stands in a queue: which of its commits take effect,
// and when it must continue at another offset, after a reset or a loss of messages. One executor.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/tables/client_table.h"
#include "broker/tables/consumer_offsets.h"
#include "broker/tables/owed_messages.h"
#include "broker/tables/rewinder.h"
#include "store/message_store.h"

namespace rmq::broker {

// A consumer in one queue, as a request names it.
struct QueueReader {
  uint64_t connection = 0;
  std::string_view group;
  std::string_view topic;
  int32_t queue_id = 0;
  bool is_operator = false;  // The request says that an operator has sent it.
};

class ConsumerPositions {
 public:
  // All outlive it.
  ConsumerPositions(const runtime::Clock& clock, const store::MessageStore& store,
                    const ClientTable& clients, const Proposer& log, ConsumerOffsets& offsets,
                    OwedMessages& owed, Rewinder& rewinder)
      : clock_(clock),
        store_(store),
        clients_(clients),
        log_(log),
        offsets_(offsets),
        owed_(owed),
        rewinder_(rewinder) {}

  // Commits as much of `offset` as can be trusted (BROKER-21, BROKER-54, MEMBERS-6).
  // kInvalidArgument if it lies outside of the queue. `by_operator`: as
  // ConsumerOffsets::IgnoresCommits. A replica ignores a commit that would lower its offset
  // (HA-43).
  Result<void> Commit(const QueueReader& reader, int64_t offset, bool by_operator);

  // BROKER-ADMIN-15: the offset to pull from instead of `from`, during a reset.
  std::optional<QueueOffset> FollowReset(const QueueReader& reader, QueueOffset from);
  // As ConsumerOffsets::OnReset.
  void OnReset(UniqueFunction<void(std::string_view topic, int32_t queue_id)> reset) {
    offsets_.OnReset(std::move(reset));
  }

  // BROKER-52: the offset to pull from instead of `from`, if the reader has read messages that were
  // lost. `name` is the group, or one member of a broadcasting group.
  std::optional<QueueOffset> TakeBack(std::string_view name, const QueueReader& reader,
                                      QueueOffset from);
  // A pull of that reader is answered.
  void Answered(std::string_view name, const QueueReader& reader) {
    rewinder_.Answered(name, reader.topic, reader.queue_id);
  }
  // True while readers of `topic` may have to be taken back.
  [[nodiscard]] bool MayTakeBack(std::string_view topic) const { return rewinder_.Watches(topic); }

 private:
  // How far `reader` may go over a connection that has not read its queue (BROKER-53).
  std::optional<QueueOffset> KnownProgress(const QueueReader& reader) const;

  const runtime::Clock& clock_;
  const store::MessageStore& store_;
  const ClientTable& clients_;
  const Proposer& log_;
  ConsumerOffsets& offsets_;
  OwedMessages& owed_;
  Rewinder& rewinder_;
};

}  // namespace rmq::broker
