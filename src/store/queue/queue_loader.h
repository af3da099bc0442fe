// QueueLoader finds the ConsumeQueues of an earlier run in their files, and enters them into the
// table. It changes no file. ConsumeQueueStore makes one for each attempt of a start.
// Rules: STORE-65 and STORE-76 in spec/store/recovery.md.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"
#include "runtime/file_system.h"
#include "store/log/log_damage.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_checksums.h"
#include "store/queue/queue_files.h"
#include "store/queue/queue_layout.h"
#include "store/queue/queue_pages.h"
#include "store/queue/queue_snapshot.h"
#include "store/queue/queue_table.h"
#include "store/queue/removed_queues.h"

namespace rmq::store {

// A queue whose files hold more than its entries.
struct UncutQueue {
  std::string topic;
  int32_t queue_id = 0;
  QueueTable::QueueRef queue;  // null: no file of it stays
  std::vector<int64_t> files;  // the numbers of the files there are
};

class QueueLoader {
 public:
  using QueueRef = QueueTable::QueueRef;

  // What it trusts of the files.
  struct Limits {
    CommitLogOffset log_begin;  // Messages before this are gone.
    CommitLogOffset end;        // Entries of messages that end behind this are ignored.
    bool cut = false;           // The files may hold anything behind the last trusted entry.
    const LogDamage* damage = nullptr;  // It sets lost_until of the queues. Null: there is none.
    bool log_was_cut = false;           // For LoadExpired: entries behind `end` are no damage.
    std::span<const QueueChecksums::Saved> checksums;
    // `checksums` says where each of its queues ended when the log ended at `end`.
    bool checksums_have_ends = false;
    const RemovedQueues* removed = nullptr;  // LoadAll does not look at their files.
  };

  // All outlive it. REQUIRES: the table is empty.
  QueueLoader(QueueTable& table, QueueFiles& files, QueueChecksums& checksums, QueuePages& pages,
              const Limits& limits)
      : layout_(files.layout()),
        table_(table),
        files_(files),
        checksums_(checksums),
        pages_(pages),
        limits_(limits) {}

  // kCorruption: the files of a queue are no sequence. kIoError: they can't be read, or a page is
  // corrupt. In both cases the queues have to be rebuilt.
  Result<void> LoadAll(Context& ctx);
  // Loads only the queues whose messages have all expired and whose files are intact. Returns what
  // the files say of the others; of a corrupt one only `max`.
  Result<std::vector<QueueState>> LoadExpired(Context& ctx);
  // With Limits::cut, the files that have to be cut or removed afterwards.
  std::vector<UncutQueue> TakeUncut() { return std::move(uncut_); }

 private:
  using EntryVisitor = std::function<bool(QueueOffset at, const ConsumeQueueUnit& entry)>;

  Result<std::vector<std::string>> ListTopics(Context& ctx);
  Result<std::vector<int32_t>> ListQueues(Context& ctx, const std::string& topic);
  Result<std::vector<int64_t>> ListFiles(Context& ctx, runtime::Directory& directory);
  [[nodiscard]] Result<void> CheckSequence(const runtime::Directory& directory,
                                           std::span<const int64_t> files) const;
  Result<void> CheckOlderFiles(Context& ctx, runtime::Directory& directory,
                               std::span<const int64_t> files);
  Result<void> LoadTopic(Context& ctx, const std::string& topic);
  Result<void> LoadQueue(Context& ctx, const std::string& topic, int32_t queue_id);
  Result<void> VerifyBounds(Context& ctx, const QueueRef& queue);
  Result<void> VisitEntries(Context& ctx, runtime::Directory& directory,
                            std::span<const int64_t> files, QueueOffset from,
                            const EntryVisitor& visit);
  Result<void> FindLost(Context& ctx, runtime::Directory& directory, std::span<const int64_t> files,
                        const QueueRef& queue);
  Result<QueueState> LoadState(Context& ctx, const std::string& topic, int32_t queue_id);
  Result<QueueOffset> EndBehindDamage(Context& ctx, runtime::Directory& directory,
                                      QueueOffset from);
  Result<QueueOffset> EndOfLastFile(Context& ctx, runtime::Directory& directory);

  const QueueLayout layout_;
  QueueTable& table_;
  QueueFiles& files_;
  QueueChecksums& checksums_;
  QueuePages& pages_;
  const Limits limits_;
  std::vector<UncutQueue> uncut_;
};

}  // namespace rmq::store
