// The Rewinder sends back the consumers that have read further than a queue reached after a loss.
//
// With ASYNC_FLUSH a consumer may have read messages that a power cut then took. New messages get
// their offsets, and a consumer that went on at its own offset would skip them (museum M03). So a
// group that asks for more than the queue's end at the loss is sent back to that end, as often as
// it asks, until it has asked for no more once (BROKER-52). If the queue's minimum is greater, it
// is sent there. The queues of a deleted topic ended at 0 (BROKER-ADMIN-5).
//
//   NoteLoss ─► its offset in the primary file ─► the master's record ─► Rewinds, at each member
//
// Readers are sent back for kWindow: by then the clients of before are back. Later, a group that
// asks beyond the end is new and wants the newest messages alone. The master then removes the loss
// or the deletion from the table. Which readers have come back is known in memory only.
// BROKER-130 to BROKER-132. One executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "broker/tables/metadata_log.h"
#include "broker/tables/rewinds.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/files/primary_file.h"
#include "store/message_store.h"

namespace rmq::broker {

class Rewinder final : private Rewinds::Listener {
 public:
  static constexpr minutes kWindow{10};
  // For so long a deleted topic waits for its first reader.
  static constexpr hours kDeletionIsKnown{24};

  // All outlive it.
  Rewinder(const runtime::Clock& clock, store::MessageStore& store,
           const store::PrimaryFile& primary, MetadataLog& log, Rewinds& table)
      : clock_(clock), store_(store), primary_(primary), log_(log), table_(table) {}

  // Call it when the tables and the primary file are loaded, before any client is served.
  void Start(Context& ctx);
  // Ends the windows in time. At a master it keeps the table up to date. Runs in each role session,
  // until `ctx` ends.
  void Run(Context& ctx);

  // From its present end on, the log may get other messages than consumers have read. The caller
  // notes that in the log's integrity, where the next Start finds it.
  void NoteLoss();
  // Run calls `forget` whenever no loss waits for its record. Set it before the first Run.
  void WhenNoLossIsUnrecorded(std::function<Result<void>(Context&)> forget) {
    forget_loss_ = std::move(forget);
  }
  // SITE-16: while `holds` is true and for kWindow after that, a loss stays in effect for the
  // readers that have a committed offset. Set it before the first Run.
  void HoldLossWhile(std::function<bool()> holds) { holds_loss_ = std::move(holds); }
  // At a new master, before it takes messages: proposes the loss that no record has yet, if any.
  void ProposeLoss();
  // Whether the table has had a loss at `offset` or behind it.
  [[nodiscard]] bool HasRecordOfLossAt(CommitLogOffset offset) const {
    return table_.state().loss_at >= offset.value;
  }
  // Whether readers are still sent back because of a loss.
  [[nodiscard]] bool loss_is_recent() const {
    return loss_.has_value() && clock_.Now() < loss_->until;
  }
  // Where the queue ended at that loss. REQUIRES: loss_is_recent().
  [[nodiscard]] QueueOffset EndAtLoss(std::string_view topic, int32_t queue_id) const;
  // A replica removes the queues of a deleted topic, which may be long after a snapshot has told it
  // of the deletion.
  void ForgetReaders(const std::string& topic) { readers_.erase(topic); }

  // Whether readers of `topic` may be sent back now.
  [[nodiscard]] bool Watches(std::string_view topic) const {
    return loss_is_recent() || IsRecentlyDeleted(topic);
  }
  // A reader asks for `from` over connection number `connection`. Returns where it must go instead;
  // empty: it may read there. `reader` is the group, or in broadcasting the member, since each has
  // offsets of its own. Over a connection that has not read the queue yet, a reader goes no further
  // than its group has committed: it may be a member that was away (BROKER-53).
  std::optional<QueueOffset> TakeBack(std::string_view reader, uint64_t connection,
                                      std::string_view topic, int32_t queue_id, QueueOffset from,
                                      std::optional<QueueOffset> committed);
  // A pull of `reader` is answered.
  void Answered(std::string_view reader, std::string_view topic, int32_t queue_id);
  // `reader` commits `offset`: returns what is to be stored. Over a connection that has not read
  // the queue since the loss, that is at most the queue's end then, or what is `committed` if that
  // is more (BROKER-54). Java clients until 4.5 commit over a connection that never pulls; their
  // pulls bring the same offsets.
  [[nodiscard]] QueueOffset Trusted(std::string_view reader, uint64_t connection,
                                    std::string_view topic, int32_t queue_id, QueueOffset offset,
                                    std::optional<QueueOffset> committed) const;

 private:
  struct Reader {
    std::set<uint64_t> connections;  // Groups of one program share one.
    QueueOffset offered;             // the queue's end at the last answer to it
  };
  using Readers = std::map<std::string, Reader, std::less<>>;
  struct Loss {
    Tick until;
    Tick until_for_all;  // Between this and `until` the loss is held.
    QueueEnds ends;
  };
  struct Deletion {
    int64_t time = 0;  // as in the table
    Tick until;        // Tick{}: its window is over
    bool is_unread = true;
  };
  // The losses that the table lacks lie between these two offsets.
  struct Unrecorded {
    CommitLogOffset first;
    CommitLogOffset last;
  };

  void LossChanged(bool own) override;
  void DeletionAdded(const std::string& topic) override;
  void DeletionsChanged() override;

  [[nodiscard]] QueueEnds PresentEnds() const;
  // Begins a window. The ends of an earlier loss still count where they are less.
  void WatchLoss(QueueEnds ends);
  void Wake();
  // Returns when the next one ends.
  Tick EndWindows();
  Result<void> UpdateTable(Context& ctx);

  [[nodiscard]] bool IsRecentlyDeleted(std::string_view topic) const;
  [[nodiscard]] bool Concerns(std::string_view topic, std::optional<QueueOffset> committed) const;
  [[nodiscard]] QueueOffset Limit(std::string_view topic, int32_t queue_id,
                                  std::optional<QueueOffset> committed) const;
  // Whether `reader` can have come to `offset` by reading here, over `connection` (BROKER-53).
  [[nodiscard]] bool MayHaveReadHere(const Reader& reader, uint64_t connection,
                                     QueueOffset offset) const;

  const runtime::Clock& clock_;
  store::MessageStore& store_;
  const store::PrimaryFile& primary_;
  MetadataLog& log_;
  Rewinds& table_;
  std::function<Result<void>(Context&)> forget_loss_;
  std::function<bool()> holds_loss_ = [] { return false; };

  std::optional<Loss> loss_;
  std::optional<Unrecorded> unrecorded_;                    // only while `loss_` is set
  int64_t seen_loss_at_ = -1;                               // of the table
  std::map<std::string, Deletion, std::less<>> deletions_;  // one for each of the table
  std::map<std::string, std::map<int32_t, Readers>, std::less<>> readers_;  // by topic and queue
  bool has_work_ = false;
  runtime::Condition work_;
};

}  // namespace rmq::broker
