#include "store/record_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <tuple>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/repair/unreadable.h"

namespace rmq::store {
namespace {

constexpr size_t kMostSharedBlocks = 32;
// A read from the page cache does not suspend. To copy or verify this much delays other requests.
constexpr int64_t kLongStepBytes = 64 << 10;

}  // namespace

Result<Bytes> RecordReader::Read(Context* ctx, CommitLogOffset at, size_t size, Block& block) {
  RMQ_TRY(Load(ctx, at, size, block));
  return block.bytes.Sub(static_cast<size_t>(at - block.begin), size);
}

// A block has nothing beyond `size` that is not readable yet: that may still change.
Result<void> RecordReader::Load(Context* ctx, CommitLogOffset at, size_t size, Block& block,
                                std::optional<CommitLogOffset> until) {
  if (block.Holds(at, size)) return {};
  const int64_t readable = std::max(static_cast<int64_t>(size), state_.positions.readable() - at);
  if (until.has_value()) state_.hot.NoteReader(at);
  const bool misses = RMQ_BUGGIFY("store: a read misses the hot tail") && ctx != nullptr &&
                      at < state_.positions.readable();
  if (const Slice hot = state_.hot.View(at); !hot.empty() && hot.size() >= size && !misses) {
    const auto length = static_cast<size_t>(std::min<int64_t>(std::ssize(hot), readable));
    block = {.begin = at, .bytes = state_.hot.Read(at, length).value()};
    RMQ_SIM_ASSERT(block.Holds(at, size));
    return {};
  }
  if (ctx == nullptr) return Fail(ErrorCode::kWouldBlock);
  const int64_t wanted = std::max(static_cast<int64_t>(size), until.value_or(at) - at + kReadAlong);
  const bool may_share =
      until.has_value() && !RMQ_BUGGIFY("store: a read misses the shared blocks");
  if (const Block* shared = may_share ? FindShared(at, size) : nullptr) {
    RMQ_REACHED("store: a reader finds what another has read");
    block = *shared;
    block.shared = true;
  } else {
    const uint64_t resets = state_.hot.resets();
    RMQ_BUGGIFY_PAUSE(*ctx, "store: a read of a log file is slow");
    RMQ_TRY(block, ReadFile(*ctx, at, size, std::min(wanted, readable)));
    if (until.has_value() && resets == state_.hot.resets()) Share(block);
  }
  RMQ_SIM_ASSERT(block.Holds(at, size));
  // STORE-112. The block is there even if `ctx` ends meanwhile.
  if (std::min(wanted, std::ssize(block.bytes)) >= kLongStepBytes) std::ignore = ctx->AwaitTurn();
  return {};
}

const RecordReader::Block* RecordReader::FindShared(CommitLogOffset at, size_t size) {
  if (shared_in_ != state_.hot.resets()) ForgetShared();
  const auto found =
      std::ranges::find_if(shared_, [&](const Block& block) { return block.Holds(at, size); });
  return found == shared_.end() ? nullptr : &*found;
}

// They take no more than a sixteenth of what the hot tail may.
void RecordReader::Share(const Block& block) {
  if (shared_in_ != state_.hot.resets()) ForgetShared();
  shared_.push_front(block);
  shared_bytes_ += block.bytes.size();
  const auto most_bytes = static_cast<size_t>(state_.options.hot_tail_size / 16);
  while (shared_.size() > kMostSharedBlocks || shared_bytes_ > most_bytes) {
    shared_bytes_ -= shared_.back().bytes.size();
    shared_.pop_back();
  }
  RMQ_SIM_ASSERT(shared_bytes_ ==
                 std::transform_reduce(shared_.begin(), shared_.end(), size_t{0}, std::plus(),
                                       [](const Block& one) { return one.bytes.size(); }));
}

void RecordReader::ForgetShared() {
  shared_.clear();
  shared_bytes_ = 0;
  shared_in_ = state_.hot.resets();
}

// At least `size` bytes, and up to `wanted`.
Result<RecordReader::Block> RecordReader::ReadFile(Context& ctx, CommitLogOffset at, size_t size,
                                                   int64_t wanted) {
  if (static_cast<int64_t>(size) > state_.log->SpaceLeft(at)) {
    RMQ_REACHED("store: a unit reaches over the end of a log file");
    return Fail(ErrorCode::kCorruption, fmt::format("{}: {} bytes run over the end of the file",
                                                    state_.log->Place(at), size));
  }
  const int64_t length = std::min(wanted, state_.log->SpaceLeft(at));
  ++state_.counters.cold_read_count;
  std::span<std::byte> memory;
  Bytes bytes =
      Bytes::Make(static_cast<size_t>(length), [&](std::span<std::byte> into) { memory = into; });
  Result<void> read = state_.log->Read(ctx, at, memory);
  if (!read.has_value() && read.error().code() == ErrorCode::kIoError) {
    // It may be what was to be read along.
    bytes = Bytes::Make(size, [&](std::span<std::byte> into) { memory = into; });
    read = state_.log->Read(ctx, at, memory);
  }
  if (!read.has_value()) {
    if (read.error().code() != ErrorCode::kIoError) return Fail(read.error());
    RMQ_TRY(const bool lost, NoteUnreadable(ctx, state_, at));
    return lost ? Fail(ErrorCode::kCorruption, read.error().message()) : Fail(read.error());
  }
  return Block{.begin = at, .bytes = std::move(bytes), .from_file = true};
}

}  // namespace rmq::store
