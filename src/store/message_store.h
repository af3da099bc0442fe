// MessageStore keeps messages in topics' queues on one machine's disk, in Apache RocketMQ's format:
// the CommitLog holds the messages, and ConsumeQueues and IndexFiles, both derived from it, find
// them by (topic, queue, offset) and by (topic, key).
//
//   Put ──► batch ──► one gather write ──► [one sync] ──► dispatch ──► readable, OnArrival
//                                              │              ├─► ConsumeQueue units (memory, disk)
//                                              └─► answer     └─► index (follows the log)
//
// Promises (STORE-1 … in spec/store/):
//   kAsyncFlush  an answered message survives a crash of the process; it is readable once written
//   kSyncFlush   an answered message survives a power cut; it is readable once synced
//   a queue's offsets are dense and never change once anybody was told about one
// After a failed sync nothing succeeds any more: every call fails with the error of that sync. Puts
// that wait for it are answered kFlushDiskTimeout.
//
// The broker's store processors call it. It belongs to the executor of the fiber that opened it;
// everything is called there, and callbacks and answers come there. Errors of Result: kIoError,
// kNoSpace, kCorruption (they name file and offset), kUnavailable (closed, closing). What Java
// judges about a request is in PutResult::status and GetResult::status.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/runtime.h"
#include "store/put_run.h"
#include "store/queue/consume_queue.h"
#include "store/space/pin.h"
#include "store/store_options.h"
#include "wire/message.h"

namespace rmq::store {

class Extracts;
class Floors;
class ReplicatedLog;

// The records of the broker's tables (META-1). No client writes or reads them, no count of messages
// has them, and a disk that is too full for messages still takes them.
inline constexpr std::string_view kMetadataTopic = "rmq_sys_metadata";
// Its queue 0 has the changes of tables. This one says who has made them (CHANGE-5).
inline constexpr int32_t kChangeEntryQueue = 1;

// Decides which messages of a queue a reader gets. Called within Get and TryGet; must not suspend.
class MessageFilter {
 public:
  virtual ~MessageFilter() = default;
  // Hash collisions pass: clients compare the tag itself.
  virtual bool MatchesTagsCode(int64_t tags_code) const = 0;
  // Whether the message has to be looked at, too; then MatchesProperties decides.
  virtual bool looks_at_properties() const { return false; }
  virtual bool MatchesProperties(std::string_view) const { return true; }
};

// Java's GetMessageStatus.
enum class GetStatus : uint8_t {
  kFound,
  kNoMatchedMessage,
  kMessageWasRemoving,
  kOffsetFoundNull,
  kOffsetOverflowBadly,
  kOffsetOverflowOne,
  kOffsetTooSmall,
  kNoMatchedLogicQueue,
  kNoMessageInQueue,
};

// STORE-104: fewer bytes are verified or copied sooner than another thread is woken.
inline constexpr int64_t kLeastOffloadedBytes = 32 << 10;

struct GetRequest {
  std::string_view topic;
  int32_t queue_id = 0;
  QueueOffset from;
  int32_t max_count = 32;
  // The first message is returned whatever its size. The transfer limits of StoreOptions apply too.
  int64_t max_bytes = int64_t{128} << 20;
  const MessageFilter* filter = nullptr;  // null: all messages
  // Messages that are neighbours in the log and in memory come as one element of the result.
  bool joined = false;
  // STORE-104: messages from a file are verified and filtered on another thread. `filter` must
  // allow that.
  bool offloads = false;
};

struct GetResult {
  GetStatus status = GetStatus::kNoMessageInQueue;
  QueueOffset next_begin;
  QueueOffset min;
  QueueOffset max;
  std::vector<Bytes> messages;  // stored messages, in the order of the queue
  int32_t message_count = 0;    // more than messages.size() if some are joined
  CommitLogOffset last_offset;  // of the last of them
  int64_t total_bytes = 0;
  int32_t filtered_count = 0;  // examined, and not for this reader
};

// A message has become readable.
struct MessageArrival {
  std::string_view topic;
  int32_t queue_id = 0;
  QueueOffset new_max;  // the message's offset + 1
  int64_t tags_code = 0;
  CommitLogOffset offset;
};

enum class TimeBoundary : uint8_t {
  kLower,  // the first message stored at or after the time
  kUpper,  // the last message stored at or before it
};

struct QueryResult {
  std::vector<Bytes> messages;    // oldest first
  CommitLogOffset indexed_until;  // messages before this are indexed
  WallTime index_last_update;
};

struct QueueInfo {
  std::string topic;
  int32_t queue_id = 0;
  QueueOffset min;
  QueueOffset max;
  CommitLogOffset last_offset;  // the end of its last message; 0: not known
};

// Messages have gone, because they have expired or because the disk is nearly full.
struct Expiry {
  struct Queue {
    std::string_view topic;
    int32_t queue_id = 0;
    QueueOffset old_min;
    QueueOffset new_min;  // messages in front of this go
  };
  CommitLogOffset log_begin;  // what lies before this goes
  bool forced = false;        // although fileReservedTime is not over
  std::vector<Queue> queues;  // that lose messages
};

// Why the log's oldest file is about to be deleted.
enum class DeletionCause : uint8_t {
  kExpired,
  kShortDisk,  // Only the messages that have been consumed may go (KEPT-4).
  kForced,     // cleanFileForciblyEnable: all may go, those of the extracts first.
};

struct StoreStats {
  CommitLogOffset min_offset;
  CommitLogOffset written_offset;   // end of what is in the page cache
  CommitLogOffset flushed_offset;   // end of what is synced
  CommitLogOffset readable_offset;  // end of what readers see
  CommitLogOffset indexed_offset;
  int64_t dispatch_behind_bytes = 0;
  uint64_t put_count = 0;
  uint64_t put_bytes = 0;
  uint64_t put_failed_count = 0;
  uint64_t write_count = 0;  // gather writes
  uint64_t sync_count = 0;   // of the CommitLog
  uint64_t get_found_count = 0;
  uint64_t get_missed_count = 0;
  uint64_t get_message_count = 0;
  uint64_t cold_read_count = 0;
  int64_t hot_tail_bytes = 0;
  size_t queue_count = 0;
  size_t light_queue_count = 0;
  size_t pending_put_count = 0;
  size_t pending_put_bytes = 0;
  // Parts of the log that had been promised and can't be read any more (STORE-75).
  size_t damaged_range_count = 0;
  int64_t damaged_bytes = 0;
  uint64_t scrubbed_bytes = 0;       // of the log
  size_t unwritten_queue_count = 0;  // whose files can't be written (STORE-94)
  uint64_t expired_file_count = 0;   // of the CommitLog
  uint64_t forced_file_count = 0;    // removed although not expired
  bool disk_full = false;            // messages are refused
};

class MessageStore {
 public:
  using PutCallback = UniqueFunction<void(Result<PutResult>)>;
  using ArrivalCallback = UniqueFunction<void(const MessageArrival&)>;
  using ExpiryCallback = UniqueFunction<void(const Expiry&)>;

  // Locks the directory, recovers what an earlier run left (spec/store/recovery.md) and starts the
  // store's fibers. kAlreadyExists: another process has the store open. kCorruption: bytes that had
  // been promised are gone or wrong; the message names file, offset and reason, and nothing was
  // changed. `runtime` outlives the store.
  static Result<std::unique_ptr<MessageStore>> Open(Context& ctx, runtime::Runtime& runtime,
                                                    StoreOptions options);
  // REQUIRES: Close was called, or the process is dead.
  virtual ~MessageStore() = default;

  // Stores what was accepted, brings derived state and checkpoint to disk and leaves the mark of a
  // clean exit. Puts fail from now on. Fails if that did not work out, for instance because `ctx`
  // was cancelled: then the store is closed anyway, and the next start recovers it.
  virtual Result<void> Close(Context& ctx) = 0;
  // Closes without the mark of a clean exit: the next start recovers the store as after a kill.
  virtual void Abort(Context& ctx) = 0;

  // --- writing ---
  // Appends and waits for the promise of the flush mode. Cancelled or expired: the
  // message may be stored nevertheless.
  virtual Result<PutResult> Put(Context& ctx, MessageToStore message) = 0;
  // The same without a fiber. `done` is called once, later, through the run queue.
  virtual void PutAsync(MessageToStore message, PutCallback done) = 0;
  // The same for the `puts` of `run`, in their order.
  virtual void PutAll(const std::shared_ptr<PutRun>& run, std::span<PutView> puts) = 0;

  // Asked at each put. One for a topic that is being deleted fails with kUnavailable. `guard` must
  // not suspend, and lives as long as the store.
  enum class TopicState : uint8_t { kOpen, kBeingDeleted, kDeleted };
  using TopicGuard = std::function<TopicState(std::string_view topic)>;
  virtual void GuardTopics(TopicGuard guard) = 0;

  // --- reading ---
  virtual Result<GetResult> Get(Context& ctx, const GetRequest& request) = 0;
  // Never suspends: kWouldBlock if it needs the disk. Messages are views into the tail in memory.
  virtual Result<GetResult> TryGet(const GetRequest& request) = 0;
  // One stored message. kNotFound: no committed message begins there, or one of kMetadataTopic.
  // kCorruption: one did, and its bytes are damaged; the error names the place.
  virtual Result<Bytes> MessageAt(Context& ctx, CommitLogOffset offset) = 0;
  // At most `max` messages of `topic` under `key`, stored in [begin, end], by the index: the newest
  // ones. Each is compared with topic and key.
  virtual Result<QueryResult> Query(Context& ctx, std::string_view topic, std::string_view key,
                                    int32_t max, WallTime begin, WallTime end) = 0;

  // Calls `visit` for the readable messages from `from` on, where one begins, in the order of the
  // log. What is damaged there is left out; so is what expires meanwhile. `visit` must not suspend.
  using Visitor = std::function<void(const wire::StoredMessage& message)>;
  virtual Result<void> ForEachMessage(Context& ctx, CommitLogOffset from, const Visitor& visit) = 0;

  // --- offsets ---
  // Empty: there is no such queue. max is the offset of the next readable message.
  virtual std::optional<QueueOffset> MinOffset(std::string_view topic, int32_t queue_id) const = 0;
  virtual std::optional<QueueOffset> MaxOffset(std::string_view topic, int32_t queue_id) const = 0;
  // Where a message of a queue lies. kNotFound outside of [min, max), and where there is a hole.
  // At a hole it first waits while a replica may still bring the message back (HA-15).
  virtual Result<ConsumeQueueUnit> UnitAt(Context& ctx, std::string_view topic, int32_t queue_id,
                                          QueueOffset offset) = 0;
  // The same for the first `count` entries from `from` on, holes included. It returns fewer at the
  // end of the queue, and none if `from` is outside of [min, max).
  virtual Result<std::vector<ConsumeQueueUnit>> UnitsFrom(Context& ctx, std::string_view topic,
                                                          int32_t queue_id, QueueOffset from,
                                                          size_t count) = 0;
  // Whether what lies at `offset` is new enough to be in the page cache (STORE-31).
  virtual bool InMemory(CommitLogOffset offset) const = 0;
  virtual CommitLogOffset MinCommitLogOffset() const = 0;
  virtual CommitLogOffset MaxCommitLogOffset() const = 0;  // end of what is readable
  // Store time of the oldest message of a queue, or of the whole log. kNotFound: there is none.
  virtual Result<WallTime> EarliestStoreTime(Context& ctx, std::string_view topic,
                                             int32_t queue_id) = 0;
  virtual Result<WallTime> EarliestStoreTime(Context& ctx) = 0;
  // As Java answers it: beyond the last message kLower gives max, before the first kUpper gives 0,
  // and an unknown queue gives 0.
  virtual Result<QueueOffset> OffsetByTime(Context& ctx, std::string_view topic, int32_t queue_id,
                                           WallTime time, TimeBoundary boundary) = 0;

  // --- the rest ---
  // `arrived` is called for every message that becomes readable, in the order of the log; it must
  // not suspend, and may call Try… and PutAsync. It lives as long as the store.
  virtual void OnArrival(ArrivalCallback arrived) = 0;
  // `expiring` is called when messages go, so that somebody can say who has not read them; it
  // must not suspend. It lives as long as the store.
  virtual void OnExpiry(ExpiryCallback expiring) = 0;
  // Makes durable what is readable now, whatever the flush mode.
  virtual Result<void> Sync(Context& ctx) = 0;
  // Messages written from now on follow this mode.
  virtual void SetFlushMode(FlushMode mode) = 0;
  // While a write hangs, messages that have waited so long for their own are not stored
  // (kResourceExhausted). At the start they wait for ever.
  virtual void SetLongestWait(nanoseconds wait) = 0;
  // Takes from `options` the limits of messages and answers, the intervals of syncs, and what
  // counts as in memory. They hold from now on, also for senders that wait already.
  virtual void SetLimits(const StoreOptions& options) = 0;
  // From the next look on. Nothing goes before an interval is set, so that who wants to know of it
  // (OnExpiry) can be ready.
  virtual void SetRetention(RetentionOptions options) = 0;
  // Log files from the place on that `oldest` pins are deleted only by force. `oldest` must not
  // suspend, and lives as long as the store.
  virtual void KeepWhatIsNeeded(std::function<Pin()> oldest) = 0;
  // `choose` is called before the oldest log file is deleted, and brings the choice of extracts()
  // up to date. Unless it is deleted by force, the file stays while `choose` fails. `choose` lives
  // as long as the store.
  using Chooser = std::function<Result<void>(Context&, DeletionCause)>;
  virtual void ChooseKeptMessagesBy(Chooser choose) = 0;
  // The messages that have outlived their log files.
  virtual Extracts& extracts() = 0;
  // Soon removes what is older than fileReservedTime, whatever the hour.
  virtual void DeleteExpired() = 0;

  // Forgets the queues of a topic; its messages stay in the log until they expire. A later message
  // of the topic starts with queue offset 0.
  virtual Result<void> DeleteTopic(Context& ctx, std::string_view topic) = 0;
  // Forgets the queues whose messages are all gone and that are not `in_use`, in the same way;
  // `forgotten` is called in the step in which one is. Returns how many.
  using QueuePredicate = std::function<bool(std::string_view topic, int32_t queue_id)>;
  using QueueCallback = std::function<void(std::string_view topic, int32_t queue_id)>;
  virtual Result<int> CleanExpiredQueues(Context& ctx, const QueuePredicate& in_use,
                                         const QueueCallback& forgotten) = 0;
  virtual std::vector<std::string> Topics() const = 0;                      // sorted
  virtual std::vector<QueueInfo> Queues(std::string_view topic) const = 0;  // by queue id
  // At most `count` light queues whose names begin with `prefix` and come behind `after`, by name.
  virtual std::vector<QueueInfo> LightQueues(std::string_view prefix, std::string_view after,
                                             size_t count) const = 0;

  // What is hidden of single topics. Readers and lookups follow a floor at once.
  virtual Floors& floors() = 0;
  // Returns when the minimum offsets follow the floors, too. The store does that soon by itself.
  virtual Result<void> SettleFloors(Context& ctx) = 0;

  // The log as replicas see it: bytes and positions.
  virtual ReplicatedLog& log() = 0;
  // Takes back everything at and behind `end`, where a record begins, as if it had never been put
  // (STORE-73). Puts wait meanwhile and go on from there; what was answered about messages behind
  // `end` does not hold any more. 0 empties any store. kInvalidArgument outside of the log. Any
  // other failure is one of the store.
  virtual Result<void> TruncateTo(Context& ctx, CommitLogOffset end) = 0;

  // The last run did not end cleanly.
  virtual bool was_aborted() const = 0;
  virtual StoreStats Stats() const = 0;
  // How long the batch that is being written, or has to wait for syncs or the next file, has been
  // at it; 0: none is. The broker refuses sends when this is long: the disk is busy.
  virtual nanoseconds BusyFor() const = 0;
  // Free space of the CommitLog's disk.
  virtual Result<runtime::DiskSpace> Space(Context& ctx) = 0;
  // The error after which nothing succeeds any more, if there was one.
  virtual const std::optional<Error>& failure() const = 0;
  // Returns when there is one. kCancelled.
  virtual Result<void> WaitForFailure(Context& ctx) = 0;
};

}  // namespace rmq::store
