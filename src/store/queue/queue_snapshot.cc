#include "store/queue/queue_snapshot.h"

#include <limits>
#include <utility>

#include "base/marks.h"
#include "runtime/replace_file.h"
#include "store/files/byte_cursor.h"
#include "wire/checksum.h"

namespace rmq::store {

using runtime::Directory;

namespace {

constexpr uint64_t kSnapshotMagic = 0x726d712d71732d33;  // "rmq-qs-3"
constexpr uint64_t kMostBytes = uint64_t{1} << 30;

}  // namespace

std::string EncodeQueueSnapshot(const QueueSnapshot& snapshot) {
  std::string bytes;
  AppendBigEndian(bytes, kSnapshotMagic);
  AppendBigEndian(bytes, snapshot.position.value);
  AppendBigEndian(bytes, snapshot.log_begin.value);
  AppendBigEndian(bytes, snapshot.file_units);
  AppendBigEndian(bytes, static_cast<uint64_t>(snapshot.queues.size()));
  for (const QueueState& queue : snapshot.queues) {
    AppendBigEndian(bytes, static_cast<uint16_t>(queue.topic.size()));
    bytes += queue.topic;
    AppendBigEndian(bytes, queue.queue_id);
    AppendBigEndian(bytes, queue.first.value);
    AppendBigEndian(bytes, queue.min.value);
    AppendBigEndian(bytes, queue.max.value);
    AppendBigEndian(bytes, queue.last_offset.value);
    AppendBigEndian(bytes, queue.front.value);
  }
  AppendBigEndian(bytes, wire::Crc32(AsBytes(bytes)));
  return bytes;
}

std::optional<QueueSnapshot> DecodeQueueSnapshot(Slice bytes) {
  if (bytes.size() < sizeof(uint32_t)) return std::nullopt;
  const Slice covered = bytes.first(bytes.size() - sizeof(uint32_t));
  if (LoadBigEndian<uint32_t>(bytes.data() + covered.size()) != wire::Crc32(covered)) {
    RMQ_REACHED("store: a queue snapshot is damaged");
    return std::nullopt;
  }
  ByteCursor from(covered);
  if (from.Take<uint64_t>() != kSnapshotMagic) return std::nullopt;
  QueueSnapshot snapshot;
  snapshot.position.value = from.Take<int64_t>();
  snapshot.log_begin.value = from.Take<int64_t>();
  snapshot.file_units = from.Take<int32_t>();
  for (auto count = from.Take<uint64_t>(); count > 0 && from.ok(); --count) {
    QueueState queue;
    queue.topic = from.TakeText(from.Take<uint16_t>());
    queue.queue_id = from.Take<int32_t>();
    queue.first.value = from.Take<int64_t>();
    queue.min.value = from.Take<int64_t>();
    queue.max.value = from.Take<int64_t>();
    queue.last_offset.value = from.Take<int64_t>();
    queue.front.value = from.Take<int64_t>();
    snapshot.queues.push_back(std::move(queue));
  }
  if (!from.ok() || !from.done()) return std::nullopt;
  return snapshot;
}

Result<void> WriteQueueSnapshot(Context& ctx, Directory& directory, const QueueSnapshot& snapshot) {
  return runtime::ReplaceFile(ctx, directory, kAllQueues, EncodeQueueSnapshot(snapshot),
                              runtime::OldFile::kGoes);
}

Result<std::optional<QueueSnapshot>> ReadQueueSnapshot(Context& ctx, Directory& directory) {
  const Result<std::string> bytes = runtime::ReadWholeFile(ctx, directory, kAllQueues, kMostBytes);
  if (bytes.has_value()) return DecodeQueueSnapshot(AsBytes(*bytes));
  const ErrorCode code = bytes.error().code();
  if (code == ErrorCode::kNotFound || code == ErrorCode::kCorruption) return std::nullopt;
  return Fail(bytes.error());
}

}  // namespace rmq::store
