// QueuePages reads, writes and cuts the entries in the files of the ConsumeQueues, and keeps the
// checksum of each page true. ReadPage is the one function that reads entries for a running store.
//
// A page is *bad* if it is corrupt, if the disk can't read it, or if its file is short or missing.
// Each bad page goes to the PageRepairs. The repaired page stays in memory, where readers get it,
// until a write-back has put it into its file (STORE-95).
//
// Part of ConsumeQueueStore. Any fiber may read and replace pages. The calls that write or cut need
// the lock of ConsumeQueueStore. Rules: spec/store/checksums.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"
#include "runtime/file_system.h"
#include "store/files/open_files.h"
#include "store/queue/consume_queue.h"
#include "store/queue/page_repairs.h"
#include "store/queue/queue_checksums.h"
#include "store/queue/queue_files.h"
#include "store/queue/queue_layout.h"

namespace rmq::store {

class QueuePages {
 public:
  using QueueRef = std::shared_ptr<ConsumeQueue>;

  // The written entries of one page.
  struct Page {
    QueueOffset begin;
    std::vector<std::byte> bytes;  // empty: they are gone, or not written
    bool intact = true;
    std::string read_error;  // If there is one, the page is not intact and its bytes are zeros.
    uint64_t version = 0;    // of all pages, before this one was read

    [[nodiscard]] QueueOffset end() const {
      return begin + static_cast<int64_t>(bytes.size() / kUnitSize);
    }
    [[nodiscard]] std::vector<ConsumeQueueUnit> Entries() const;
  };

  // As a deadline, it makes a read fail at a bad page without asking for its repair.
  static constexpr Tick kNoRepair{};

  // Both outlive it.
  QueuePages(QueueFiles& files, QueueChecksums& checksums)
      : layout_(files.layout()), files_(files), checksums_(checksums) {}

  // Appends entries [from, from + count) of `queue` to `out`, fewer at its end. It may stop early
  // at entries that have expired. kWouldBlock: they are not in memory and `ctx` is null.
  // It waits for the repair of a bad page until `repair_deadline`, and during a start not at all.
  // kIoError: the page is still bad.
  Result<void> Read(Context* ctx, const QueueRef& queue, QueueOffset from, size_t count,
                    std::vector<ConsumeQueueUnit>& out, Tick repair_deadline = kNever);
  // The page of `at`. Waits and fails as Read.
  Result<Page> IntactPage(Context& ctx, const QueueRef& queue, QueueOffset at,
                          Tick repair_deadline);
  // The page of `at`, also if it is bad.
  Result<Page> ReadPage(Context& ctx, const QueueRef& queue, QueueOffset at);
  // Repairs the page of `at` from the log even if its checksum is right: the page may have been
  // wrong when it got that (CHECKSUM-7). Returns the end of the page.
  Result<QueueOffset> CompareWithLog(Context& ctx, const QueueRef& queue, QueueOffset at);

  // Has each bad page of the file repaired, and waits for that.
  Result<void> CheckFile(Context& ctx, const QueueRef& queue, int64_t file);

  PageRepairs& repairs() { return repairs_; }
  // Readers get `entries` in place of `page` from now on. False: nothing was replaced, because the
  // page may have changed since it was read.
  Result<bool> ReplacePage(Context& ctx, const QueueRef& queue, const Page& page,
                           std::span<const ConsumeQueueUnit> entries);
  // What can't be written stays in memory.
  void WriteRepairedPages(Context& ctx);
  [[nodiscard]] bool has_repaired_pages() const { return !repaired_.empty(); }
  // The last WriteRepairedPages has failed to write one.
  [[nodiscard]] bool repaired_page_failed() const { return repaired_page_failed_; }

  // Writes the entries from queue->written() up to `to`. REQUIRES: they belong to one file.
  Result<void> WriteEntries(Context& ctx, const QueueRef& queue, QueueOffset to);
  // Makes `queue` begin at `first`, with holes. kUnavailable: its first entry is not written yet.
  Result<void> ExtendFront(Context& ctx, const QueueRef& queue, QueueOffset first);
  // Takes the entries from `end` on back, in memory. The files keep them until QueueFiles::Cut.
  Result<void> CutTo(Context& ctx, const QueueRef& queue, QueueOffset end,
                     CommitLogOffset last_offset);
  // The files of `queue` are about to be removed.
  void Forget(const ConsumeQueue& queue);

 private:
  struct RepairedPage {
    QueueRef queue;
    Bytes bytes;  // all written entries of the page
  };

  [[nodiscard]] QueueOffset WrittenEndOfPage(const ConsumeQueue& queue, QueueOffset at) const;
  [[nodiscard]] OpenFiles::Key KeyOfPage(const ConsumeQueue& queue, QueueOffset at) const;
  Result<std::optional<Page>> TryReadPage(Context& ctx, const QueueRef& queue, QueueOffset at);
  Result<Page> UnreadablePage(const QueueRef& queue, QueueOffset at, const Error& why);
  Result<void> AwaitRepair(Context& ctx, const QueueRef& queue, const Page& page, Tick deadline);
  Result<void> WriteRepairedPage(Context& ctx, const QueueRef& queue, QueueOffset begin);
  Result<void> WriteBlocks(Context& ctx, const QueueRef& queue, int64_t number, uint64_t at,
                           Slice blocks);
  void ForgetRepairedPages(const ConsumeQueue& queue, QueueOffset from);
  Result<void> FillHoles(Context& ctx, const QueueRef& queue, runtime::File& file, QueueOffset end);

  const QueueLayout layout_;
  QueueFiles& files_;
  QueueChecksums& checksums_;
  PageRepairs repairs_;
  std::map<OpenFiles::Key, RepairedPage> repaired_;  // by the queue's number and the first entry
  uint64_t version_ = 0;  // It grows when written entries are replaced or cut.
  bool repaired_page_failed_ = false;
};

}  // namespace rmq::store
