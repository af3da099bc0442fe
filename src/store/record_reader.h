// RecordReader reads bytes of the CommitLog: the newest from memory, without suspending, as views
// of the hot tail; the others from the files. Part of one MessageStore, on its executor.
#pragma once

#include <deque>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "store/store_state.h"

namespace rmq::store {

class RecordReader {
 public:
  // The most that is read at once for several messages.
  static constexpr int64_t kLargestRead = 256 << 10;
  // Read beyond what was asked for: the next messages of this and of other queues are there.
  static constexpr int64_t kReadAlong = 8 << 10;

  explicit RecordReader(StoreState& state) : state_(state) {}

  // The piece of the log that one reader has used last. The next message of a queue is often in it,
  // too.
  struct Block {
    CommitLogOffset begin;
    Bytes bytes;
    bool from_file = false;  // else a view of the hot tail
    bool shared = false;     // read by another call, some time ago

    bool Holds(CommitLogOffset at, size_t size) const {
      return at >= begin && static_cast<size_t>(at - begin) + size <= bytes.size();
    }
    // REQUIRES: Holds(at, size).
    Slice View(CommitLogOffset at, size_t size) const {
      return bytes.view().subspan(static_cast<size_t>(at - begin), size);
    }
  };
  // Makes `block` hold the `size` bytes from `at` on. kWouldBlock: they are not in memory, and
  // there is no `ctx`. kCorruption: the disk can't read them any more (STORE-91), or the file is
  // shorter.
  //
  // A reader of a queue says in `until` where the messages end that it wants next. They are read
  // along, and such readers share the newest blocks (STORE-100).
  Result<void> Load(Context* ctx, CommitLogOffset at, size_t size, Block& block,
                    std::optional<CommitLogOffset> until = std::nullopt);
  // Load, and those bytes.
  Result<Bytes> Read(Context* ctx, CommitLogOffset at, size_t size, Block& block);
  // After bytes have failed a check: the next reader gets them from the file again.
  void ForgetShared();

 private:
  Result<Block> ReadFile(Context& ctx, CommitLogOffset at, size_t size, int64_t wanted);
  const Block* FindShared(CommitLogOffset at, size_t size);
  void Share(const Block& block);

  StoreState& state_;
  std::deque<Block> shared_;  // the newest first
  size_t shared_bytes_ = 0;
  uint64_t shared_in_ = 0;  // the HotTail::resets() of their time
};

}  // namespace rmq::store
