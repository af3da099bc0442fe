// RecoveredEnds remembers where queues ended when they lost messages, so that consumers who have
// read further are taken back.
//
// With ASYNC_FLUSH a consumer may have read messages that a power cut then took. New messages get
// their offsets, and a consumer that went on at its own offset would skip them (museum M03). So a
// group that asks for more than the recovered end of a queue is sent back to that end, as often as
// it asks, until it has asked for no more once (BROKER-52). If the queue's minimum is greater, it
// is sent there.
//
// A process that was killed has lost nothing of what it wrote, unless the machine went down, too,
// or its disk had failed: then nobody is sent back (BROKER-55).
//
// This goes on for kWindow after the start: by then the clients of before are back. Later, a group
// that asks beyond the end is new and wants the newest messages alone. A run that ends earlier
// leaves the ends to the next one, in the file `recoveredEnds.json` (BROKER-55).
//
// The queues of a deleted topic ended at 0. For them the time begins when the topic is there again
// and somebody reads it, if that is within a day (BROKER-ADMIN-5). One executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/files/primary_file.h"
#include "store/message_store.h"

namespace rmq::broker {

class RecoveredEnds {
 public:
  static constexpr minutes kWindow{10};

  // `primary` outlives this.
  explicit RecoveredEnds(store::PrimaryFile& primary) : primary_(primary) {}

  // How this run begins.
  struct Start {
    bool aborted = false;       // the last one did not end cleanly
    bool sync_flush = false;    // as configured now
    bool accepts_loss = false;  // acceptDataLoss
  };
  // Call it before the store is opened with acceptDataLoss. The next Begin then counts a loss, also
  // that of a later run. A store that is new, in use, or too full for its first primary file gets
  // no such note.
  static Result<void> ExpectLoss(Context& ctx, const store::PrimaryFile& primary);
  // Looks at what the last run has left, and leaves the same to the next one,
  // durably. Before anybody is served. `store` outlives this.
  Result<void> Begin(Context& ctx, runtime::Runtime& runtime, const store::MessageStore& store,
                     const Start& start);
  // Whether the log may have lost its end since the last LossIsKnown.
  bool loss_is_new() const { return note_.untold; }
  // Whether an earlier run has left the ends of a loss that replication knows of.
  bool has_known_loss() const {
    return earlier_loss_.has_value() && earlier_loss_->has_known_loss();
  }
  // Whether readers are still sent back because of a loss.
  bool loss_is_recent(Tick now) const { return note_.lost && now < until_; }
  // Replication has noted it. With `forget` nobody is sent back: a replica gets back what it has
  // lost. Durable when it returns.
  Result<void> LossIsKnown(Context& ctx, bool forget);
  // The log is another master's, and may lack what was read there. Durable when it returns.
  Result<void> NoteLoss(Context& ctx);
  // Messages are to be written with ASYNC_FLUSH from now on: the next run learns of it, durably.
  Result<void> BeginAsyncFlush(Context& ctx);
  // Forgets the ends of each loss when nobody is sent back any more. Runs until `ctx` ends.
  void ForgetInTime(Context& ctx);
  // Its queues begin anew, at 0. The next run knows it after Save.
  void TopicDeleted(std::string_view topic, Tick now, WallTime wall_now);
  // Begins kWindow for a deleted topic, as its first reader does.
  void TopicIsInUse(std::string_view topic, const runtime::Clock& clock);
  // The deleted topics whose readers a replica that copies the deletion now must send to 0.
  std::set<std::string> RecentDeletions(Tick now) const;
  // Known for a day at least.
  bool WasDeleted(const std::string& topic) const { return note_.deleted.contains(topic); }
  bool knows_deletions() const { return !note_.deleted.empty(); }
  // Leaves to the next run what is known now, durably.
  Result<void> Save(Context& ctx);
  // What was read may be gone although the machine runs on: the next run learns of it, if the disk
  // takes it. Also before Begin.
  void DiskHasFailed(Context& ctx);

  // Whether readers of `topic` may be sent back now.
  bool Watches(std::string_view topic, Tick now) const;
  // A reader asks for `from` over connection number `connection`. Returns where it must go instead;
  // empty: it may read there. `reader` is the group, or in broadcasting the member, since each has
  // offsets of its own. Over a connection that has not read the queue yet nobody goes further than
  // the group has committed: it may be a member that was away (BROKER-53).
  std::optional<QueueOffset> TakeBack(std::string_view reader, uint64_t connection,
                                      std::string_view topic, int32_t queue_id, QueueOffset from,
                                      std::optional<QueueOffset> committed, Tick now);
  // A pull of `reader` is answered.
  void Answered(std::string_view reader, std::string_view topic, int32_t queue_id);
  // `reader` commits `offset`: returns what is to be stored. Over a connection that has not read
  // the queue since the start, that is at most the recovered end, or what is `committed` if that is
  // more (BROKER-54). Java clients until 4.5 commit over a connection that never pulls; their pulls
  // bring the same offsets.
  QueueOffset Trusted(std::string_view reader, uint64_t connection, std::string_view topic,
                      int32_t queue_id, QueueOffset offset, std::optional<QueueOffset> committed,
                      Tick now) const;

 private:
  struct Reader {
    std::set<uint64_t> connections;  // Groups of one program share one.
    QueueOffset offered;             // the queue's end at the last answer to it
  };
  struct Queue {
    QueueOffset end;
    // Who has read in this life.
    std::map<std::string, Reader, std::less<>> readers;
  };
  struct Topic {
    Tick until;
    bool deleted = false;             // its queues began anew
    bool unread = false;              // since it was deleted
    std::map<int32_t, Queue> queues;  // one that is not here ended at 0
  };
  // What a run leaves to the next one.
  struct Note {
    // Earlier releases have these two here, and no primary file.
    std::optional<std::string> boot_id;
    std::optional<bool> async_flush;
    bool lost = false;          // `ends` count
    bool untold = false;        // replication has not heard of the last loss
    bool told_earlier = false;  // but of one before it
    std::map<std::string, std::map<int32_t, int64_t>> ends;
    std::map<std::string, int64_t> deleted;  // topics, and when

    bool has_known_loss() const { return lost && (!untold || told_earlier); }

    template <typename V>
    void Fields(V& v) {
      v.Field("bootId", boot_id);
      v.Field("asyncFlush", async_flush);
      v.Field("lost", lost);
      v.Field("untold", untold);
      v.Field("toldEarlier", told_earlier);
      v.Field("ends", ends);
      v.Field("deleted", deleted);
    }
  };

  // Whether `reader` can have come to `offset` by reading here, over `connection` (BROKER-53).
  bool MayHaveReadHere(const Reader& reader, uint64_t connection, QueueOffset offset,
                       Tick now) const;
  // Where the queues end now, or ended at the earlier loss or a recent deletion if that is less.
  void TakeEnds(Tick now);
  // Empty: there is none that can be read.
  static Result<std::optional<Note>> ReadNote(Context& ctx, runtime::Log& log,
                                              runtime::Directory& directory);

  store::PrimaryFile& primary_;
  const store::MessageStore* store_ = nullptr;
  Note note_;
  // A loss after which this broker may have served. Its readers may still come back.
  std::optional<Note> earlier_loss_;
  runtime::Mutex saving_;
  runtime::Condition ends_taken_;
  Tick until_;  // for topics that are not in topics_
  std::map<std::string, Topic, std::less<>> topics_;
};

}  // namespace rmq::broker
