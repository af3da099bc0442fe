#include "store/files/page_checksums.h"

#include <algorithm>

#include "base/assert.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

// In place of the number of pages.
constexpr uint32_t kSealedMark = 0xffffffff;

}  // namespace

std::optional<uint32_t> PageChecksums::Of(size_t page) const {
  RMQ_ASSERT(loaded());
  if (page >= crcs_.size() || crcs_[page] == 0) return std::nullopt;
  return crcs_[page];
}

bool PageChecksums::Verify(size_t page, Slice bytes) {
  const uint32_t crc = wire::Crc32(bytes);
  if (const std::optional<uint32_t> expected = Of(page)) return crc == *expected;
  Set(page, crc);
  return true;
}

void PageChecksums::Set(size_t page, uint32_t crc) {
  seal_.reset();
  if (page >= crcs_.size()) crcs_.resize(page + 1);
  crcs_[page] = crc;
}

void PageChecksums::Extend(size_t first_page, size_t page_bytes, uint64_t at, Slice bytes) {
  seal_.reset();
  while (!bytes.empty()) {
    const size_t page = first_page + at / page_bytes;
    const size_t used = at % page_bytes;
    const Slice part = bytes.first(std::min(bytes.size(), page_bytes - used));
    const std::optional<uint32_t> before = used == 0 ? std::optional<uint32_t>(0) : Of(page);
    if (before.has_value()) Set(page, wire::Crc32(*before, part));
    at += part.size();
    bytes = bytes.subspan(part.size());
  }
}

void PageChecksums::CutTo(size_t page_count) {
  seal_.reset();
  crcs_.resize(std::min(page_count, crcs_.size()));
}

void PageChecksums::Unload() {
  if (sealed()) std::vector<uint32_t>().swap(crcs_);
}

std::string PageChecksums::SealedContents() const {
  RMQ_ASSERT(loaded());
  std::string contents;
  for (const uint32_t crc : crcs_) AppendBigEndian(contents, crc);
  return contents;
}

void PageChecksums::MarkSealed() {
  RMQ_ASSERT(!crcs_.empty());
  seal_ = wire::Crc32(AsBytes(SealedContents()));
}

void PageChecksums::LoadSealed(Slice contents) {
  DecodeCrcs(contents);
  if (crcs_.empty()) seal_.reset();
}

void PageChecksums::DecodeCrcs(Slice bytes) {
  crcs_.resize(bytes.size() / sizeof(uint32_t));
  for (size_t page = 0; page < crcs_.size(); ++page) {
    crcs_[page] = LoadBigEndian<uint32_t>(bytes.data() + page * sizeof(uint32_t));
  }
}

void PageChecksums::AppendTo(std::string& bytes) const {
  if (seal_.has_value()) {
    AppendBigEndian(bytes, kSealedMark);
    AppendBigEndian(bytes, *seal_);
    return;
  }
  AppendBigEndian(bytes, static_cast<uint32_t>(crcs_.size()));
  for (const uint32_t crc : crcs_) AppendBigEndian(bytes, crc);
}

PageChecksums PageChecksums::Take(ByteCursor& from) {
  PageChecksums checksums;
  const auto count = from.Take<uint32_t>();
  if (count == kSealedMark) {
    checksums.seal_ = from.Take<uint32_t>();
  } else {
    checksums.DecodeCrcs(from.TakeBytes(size_t{count} * sizeof(uint32_t)));
  }
  return checksums;
}

}  // namespace rmq::store
