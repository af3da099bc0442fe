// PageChecksums has the CRC-32 of each page of one ConsumeQueue file or IndexFile. The owner says
// what a page is. Rules: spec/store/checksums.md.
//
// A page that another program has written has no checksum at first. The checksums of a complete
// file are *sealed*: ChecksumFiles has them, and they need not be in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "store/files/byte_cursor.h"

namespace rmq::store {

class PageChecksums {
 public:
  // Empty: the page has none. REQUIRES: loaded().
  [[nodiscard]] std::optional<uint32_t> Of(size_t page) const;
  // Compares `bytes` with the page's checksum. A page without one gets theirs. REQUIRES: loaded().
  bool Verify(size_t page, Slice bytes);

  // These three take the seal away. Checksums that are not loaded are lost then.
  void Set(size_t page, uint32_t crc);
  // `bytes` were appended at the byte `at`, which counts from the begin of `first_page`.
  void Extend(size_t first_page, size_t page_bytes, uint64_t at, Slice bytes);
  void CutTo(size_t page_count);

  [[nodiscard]] bool empty() const { return !seal_.has_value() && crcs_.empty(); }
  [[nodiscard]] bool sealed() const { return seal_.has_value(); }
  [[nodiscard]] bool loaded() const { return !seal_.has_value() || !crcs_.empty(); }
  // Frees the memory of sealed checksums.
  void Unload();

  // The contents of the file for sealed checksums. REQUIRES: loaded().
  [[nodiscard]] std::string SealedContents() const;
  // That file is durable.
  void MarkSealed();
  // The CRC-32 of that file. REQUIRES: sealed().
  [[nodiscard]] uint32_t seal() const { return seal_.value(); }
  // Takes the verified contents of that file.
  void LoadSealed(Slice contents);

  // As a checkpoint saves them (CHECKSUM-2).
  void AppendTo(std::string& bytes) const;
  static PageChecksums Take(ByteCursor& from);

  bool operator==(const PageChecksums&) const = default;

 private:
  void DecodeCrcs(Slice bytes);

  std::vector<uint32_t> crcs_;  // by page; 0: none
  std::optional<uint32_t> seal_;
};

}  // namespace rmq::store
