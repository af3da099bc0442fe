// ConsumerPositions decides where a consumer that pulls stands in a queue: which of its commits
// take effect, and when it must continue at another offset, after a reset or a loss of messages.
// Belongs to BrokerService. One executor.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/common/local_broker.h"
#include "broker/consume/first_pulls.h"
#include "broker/consume/queue_reader.h"
#include "broker/members/shared_queues.h"
#include "broker/tables/client_table.h"
#include "broker/tables/cursors.h"
#include "broker/tables/rewinder.h"
#include "store/message_store.h"

namespace rmq::broker {

// Apache's tools read under this name.
inline constexpr std::string_view kToolsConsumerGroup = "TOOLS_CONSUMER";

class ConsumerPositions {
 public:
  struct Move {
    QueueOffset to;
    std::string remark;
  };

  // All outlive it.
  ConsumerPositions(const LocalBroker& self, const store::MessageStore& store,
                    const ClientTable& clients, const Proposer& log, Cursors& cursors,
                    SharedQueues& shared, Rewinder& rewinder, FirstPulls& first_pulls)
      : self_(self),
        store_(store),
        clients_(clients),
        log_(log),
        cursors_(cursors),
        shared_(shared),
        rewinder_(rewinder),
        first_pulls_(first_pulls) {}

  // Commits as much of `offset` as can be trusted (BROKER-21, BROKER-54, CURSOR-7, MEMBERS-7).
  // kInvalidArgument if it lies outside of the queue. `by_operator`: as Cursors::IgnoresCommits. A
  // replica ignores a commit that would lower its offset (HA-43).
  Result<void> Commit(const QueueReader& reader, int64_t offset, bool by_operator);

  // Returns the offset for a reader that asks where it goes on.
  int64_t TellPosition(const QueueReader& reader, const Cursor& cursor);

  // A reader pulls from `from`. Empty: it may. The first pull fixes a provisional start.
  std::optional<Move> Admit(const QueueReader& reader, QueueOffset from);
  // A pull of that reader is answered.
  void Answered(const QueueReader& reader);
  // `moved` is called for each queue whose cursor an operator moves.
  void OnMove(UniqueFunction<void(std::string_view topic, int32_t queue_id)> moved);
  // True while readers of `topic` may have to be taken back.
  [[nodiscard]] bool MayTakeBack(std::string_view topic) const { return rewinder_.Watches(topic); }

 private:
  // The position of the reader's set, or else the cursor's offset.
  [[nodiscard]] int64_t PositionOf(const QueueReader& reader, const Cursor& cursor) const;
  // How far `reader` may go over a connection that has not read its queue (BROKER-53).
  [[nodiscard]] std::optional<QueueOffset> KnownProgress(const QueueReader& reader,
                                                         const Cursor* cursor) const;
  [[nodiscard]] std::string NameOf(const QueueReader& reader) const;
  [[nodiscard]] std::optional<QueueOffset> FirstPullLimit(const QueueReader& reader,
                                                          const Cursor* cursor) const;
  std::optional<Move> FixStart(const QueueReader& reader, const Cursor& cursor, QueueOffset from);
  [[nodiscard]] QueueOffset MinOf(const QueueReader& reader) const;

  const LocalBroker& self_;
  const store::MessageStore& store_;
  const ClientTable& clients_;
  const Proposer& log_;
  Cursors& cursors_;
  SharedQueues& shared_;
  Rewinder& rewinder_;
  FirstPulls& first_pulls_;
};

}  // namespace rmq::broker
