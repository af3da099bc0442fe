#include "storectl/import/target_log.h"

#include <algorithm>
#include <iterator>

#include "store/files/file_name.h"
#include "wire/record_checksum.h"

namespace rmq::storectl {
namespace {

constexpr size_t kBufferBytes = 1 << 20;

// Apache's broker copies the property into retries, where it is wrong. Those stay as they are.
bool HasGoodPropertyCrc(const SourceMessage& source) {
  return source.message.properties.contains("__CRC32#") &&
         wire::DecodeStoredMessage(source.record, {.verify_property_crc = true}).has_value();
}

void Relocate(const SourceMessage& source, CommitLogOffset offset, CommitLogOffset prepared,
              std::span<std::byte> record) {
  StoreBigEndian(&record[wire::kPhysicalOffsetAt], offset.value);
  StoreBigEndian(&record[wire::BodySizeAt(source.message.sys_flag) - 8], prepared.value);
  wire::WriteChecksums({.append_property_crc = HasGoodPropertyCrc(source),
                        .append_record_checksum = source.message.has_record_checksum},
                       record);
}

}  // namespace

Result<CommitLogOffset> TargetLog::Append(Context& ctx, const SourceMessage& source,
                                          CommitLogOffset prepared) {
  const int64_t size = std::ssize(source.record);
  const int64_t left = file_size_ - end_ % file_size_;
  const bool begins_file = file_ == nullptr || size + int64_t{wire::kBlankRecordSize} > left;
  if (begins_file) RMQ_TRY(BeginFile(ctx));
  if (begins_file || source.place.offset / file_size_ != runs_.back().source.offset / file_size_) {
    runs_.push_back({.source = source.place, .target = end_});
  }
  const CommitLogOffset offset{end_};
  RMQ_ASSERT(OffsetOf(source.place) == offset);
  if (buffer_.size() + source.record.size() > kBufferBytes) RMQ_TRY(WriteBuffer(ctx));
  buffer_.insert(buffer_.end(), source.record.begin(), source.record.end());
  Relocate(source, offset, prepared, std::span(buffer_).last(source.record.size()));
  end_ += size;
  return offset;
}

Result<void> TargetLog::BeginFile(Context& ctx) {
  if (file_ != nullptr) {
    const int64_t left = file_size_ - end_ % file_size_;
    buffer_.resize(buffer_.size() + wire::kBlankRecordSize);
    wire::EncodeBlankRecord(left, std::span(buffer_).last(wire::kBlankRecordSize));
    end_ += left;
    RMQ_TRY(Finish(ctx));
  }
  RMQ_TRY(file_, directory_->Open(ctx, store::OffsetFileName(end_), runtime::OpenMode::kCreateNew));
  written_ = 0;
  return file_->Allocate(ctx, 0, file_size_);
}

Result<void> TargetLog::WriteBuffer(Context& ctx) {
  RMQ_TRY(runtime::WriteFully(ctx, *file_, written_, Slice(buffer_)));
  written_ += std::ssize(buffer_);
  buffer_.clear();
  return {};
}

Result<void> TargetLog::Finish(Context& ctx) {
  // Without a file the broker's log would begin at 0.
  if (file_ == nullptr) RMQ_TRY(BeginFile(ctx));
  RMQ_TRY(WriteBuffer(ctx));
  RMQ_TRY(file_->SyncAll(ctx));
  return directory_->Sync(ctx);
}

std::optional<CommitLogOffset> TargetLog::OffsetOf(SourcePlace place) const {
  const auto next = std::ranges::upper_bound(runs_, place.offset, {},
                                             [](const Run& run) { return run.source.offset; });
  if (next == runs_.begin()) return std::nullopt;
  const Run& run = *std::prev(next);
  const int64_t header_bytes = (place.index - run.source.index) * kEntryHeaderSize;
  return CommitLogOffset{run.target + (place.offset - run.source.offset) - header_bytes};
}

}  // namespace rmq::storectl
