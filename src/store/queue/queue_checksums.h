// QueueChecksums has the PageChecksums of all ConsumeQueue files. They cover the units that are
// written: the checksum of a queue's last page grows with it. Rules: spec/store/checksums.md.
//
// Part of ConsumeQueueStore. A call that takes `at` means the page or the file of that unit.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "store/files/checksum_files.h"
#include "store/files/open_files.h"
#include "store/queue/consume_queue.h"

namespace rmq::store {

class QueueChecksums {
 public:
  using QueueRef = std::shared_ptr<ConsumeQueue>;

  // What a checkpoint has saved of one queue. The views are of the bytes given to Parse.
  struct Saved {
    std::string_view topic;
    int32_t queue_id = 0;
    QueueOffset end;  // of the units that the checksums cover
    Slice files;
  };

  QueueChecksums(ChecksumFiles& files, int32_t file_units);

  [[nodiscard]] QueueOffset PageBegin(QueueOffset at) const;
  [[nodiscard]] QueueOffset PageEnd(QueueOffset at) const;

  // Brings sealed checksums into memory. They stay until the caller suspends.
  Result<void> Load(Context& ctx, const ConsumeQueue& queue, QueueOffset at);
  // Empty: the page has no checksum. REQUIRES: Load.
  [[nodiscard]] std::optional<uint32_t> Of(const ConsumeQueue& queue, QueueOffset at) const;
  // `page` has all written units of the page. REQUIRES: Load.
  void Set(const QueueRef& queue, QueueOffset at, Slice page);
  // Set, unless the page has a checksum or may have one.
  void Adopt(const QueueRef& queue, QueueOffset at, Slice page);

  // A new file was filled with holes from its begin up to `end`.
  void BeginWithHoles(const QueueRef& queue, QueueOffset end);
  // `units` were written at `from`, behind the queue's written units and within one file.
  void Extend(const QueueRef& queue, QueueOffset from, Slice units);
  // The written units now end at `end`. `last_page` has those of its page in front of it; if it is
  // empty, that page gets no checksum. REQUIRES: Load.
  void CutTo(const QueueRef& queue, QueueOffset end, Slice last_page);
  void Forget(const ConsumeQueue& queue);
  void Clear() { entries_.clear(); }

  // Seals the checksums of complete files, and frees the memory that is not needed. What can't be
  // sealed stays in memory.
  void SealCompleteFiles(Context& ctx);
  // Removes the sealed checksums of the files in front of the queue's first one.
  void RemoveExpired(Context& ctx, const ConsumeQueue& queue);
  void RemoveSealed(Context& ctx, std::string_view topic, int32_t queue_id);

  // What a checkpoint saves is this header, and then each queue, ordered by topic and id.
  [[nodiscard]] std::string EncodeHeader() const;
  // Covers the units that are not written yet, too.
  void AppendQueue(const QueueRef& queue, std::string& bytes) const;
  // Empty if the bytes are malformed, or of files of another size.
  [[nodiscard]] std::vector<Saved> Parse(Slice bytes) const;
  // REQUIRES: all units of `queue` are written, and it has no checksums.
  void Restore(const QueueRef& queue, const Saved& saved);

 private:
  struct Entry {
    QueueRef queue;
    PageChecksums pages;
  };
  using Entries = std::map<OpenFiles::Key, Entry>;

  [[nodiscard]] OpenFiles::Key KeyOf(const ConsumeQueue& queue, QueueOffset at) const;
  [[nodiscard]] size_t PageInFile(QueueOffset at) const;
  [[nodiscard]] std::string FileName(int64_t file) const;
  PageChecksums& PagesOf(const QueueRef& queue, QueueOffset at);
  void EraseFrom(OpenFiles::Key key);
  void AppendFiles(const ConsumeQueue& queue, std::string& bytes) const;

  ChecksumFiles& files_;
  const int32_t file_units_;
  const int32_t page_units_;
  Entries entries_;  // by the numbers of queue and file
};

}  // namespace rmq::store
