#include "ha/commit_mark.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"
#include "runtime/replace_file.h"
#include "wire/checksum.h"

namespace rmq::ha {
namespace {

// 8 bytes epoch id | 8 bytes offset | 4 bytes CRC-32 of these
std::string EncodeCommitMark(int64_t epoch_id, int64_t end) {
  std::string bytes;
  AppendBigEndian(bytes, epoch_id);
  AppendBigEndian(bytes, end);
  AppendBigEndian(bytes, wire::Crc32(AsBytes(bytes)));
  return bytes;
}

}  // namespace

void CommitMark::Load(Context& ctx, runtime::Directory& config) {
  config_ = &config;
  const size_t size = EncodeCommitMark(0, 0).size();
  const Result<std::string> bytes = runtime::ReadWholeFile(ctx, config, kCommitMarkFile, size);
  if (!bytes.has_value() || bytes->size() != size) return;
  const std::byte* const raw = AsBytes(*bytes).data();
  const Mark found{.epoch_id = LoadBigEndian<int64_t>(raw),
                   .end = LoadBigEndian<int64_t>(raw + sizeof(int64_t))};
  if (*bytes == EncodeCommitMark(found.epoch_id, found.end)) mark_ = saved_ = found;
}

void CommitMark::Raise(const std::vector<Epoch>& epochs, int64_t end) {
  // A master that has acknowledged all its records by itself has stopped doing so.
  if (mark_.end == INT64_MAX && end != INT64_MAX) mark_ = {};
  if (epochs.empty() || end <= EndIn(epochs)) return;
  const Epoch* epoch = EpochBefore(epochs, end);
  mark_ = {.epoch_id = (epoch != nullptr ? *epoch : epochs.front()).id, .end = end};
}

// The log may have been cut within the mark's epoch. A later epoch then begins at the cut.
int64_t CommitMark::EndIn(const std::vector<Epoch>& epochs) const {
  auto epoch = std::ranges::find(epochs, mark_.epoch_id, &Epoch::id);
  if (epoch == epochs.end()) return 0;
  return ++epoch == epochs.end() ? mark_.end : std::min(mark_.end, epoch->begin);
}

void CommitMark::Save(Context& ctx) {
  if (is_saved()) return;
  saved_ = mark_;
  const std::string bytes = EncodeCommitMark(saved_.epoch_id, saved_.end);
  if (file_ == nullptr) {
    auto opened = config_->Open(ctx, kCommitMarkFile, runtime::OpenMode::kCreate);
    if (!opened.has_value()) return;
    file_ = *std::move(opened);
  }
  static_cast<void>(runtime::WriteFully(ctx, *file_, 0, AsBytes(bytes)));
}

}  // namespace rmq::ha
