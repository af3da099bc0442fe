// FailingPages remembers which pages of the CommitLog the disk could not read. It may take many
// seconds to say so, longer than a reader waits: nobody should have to hear it again at once, and
// what one reader finds out is there for the next (STORE-93, spec/store/recovery.md).
//
// A page that lies in a read that has failed is suspected, since the disk does not say which one it
// was, until it has been read by itself. Part of one CommitLog.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"

namespace rmq::store {

// The kernel reads no less, nor with one bad sector in it.
inline constexpr int64_t kDiskPage = 4096;
// A page that has failed for so long is a bad sector (STORE-91).
inline constexpr seconds kBadSectorAfter{10};

// Repeats `read` while it fails with kIoError, for kBadSectorAfter, and returns its last result.
// Fails at once when `ctx` ends.
template <typename Read>
auto RepeatUntilSectorIsBad(Context& ctx, const Read& read) -> decltype(read()) {
  auto result = read();
  const Tick bad_at = ctx.Now() + kBadSectorAfter;
  while (!result.has_value() && result.error().code() == ErrorCode::kIoError &&
         ctx.Now() < bad_at) {
    RMQ_TRY(ctx.SleepFor(seconds(1)));
    result = read();
  }
  return result;
}

class FailingPages {
 public:
  explicit FailingPages(int64_t file_size) : file_size_(file_size) {}

  // The end of the page that holds `at`.
  CommitLogOffset EndOfPage(CommitLogOffset at) const;

  // Reading [from, to) has failed. If that is one page, it is this one that fails.
  void NoteFailure(CommitLogOffset from, CommitLogOffset to, Tick now);
  // The pages of [from, to) can be read again, or their file is gone.
  void Forget(CommitLogOffset from, CommitLogOffset to);

  // Whether [from, to) holds one that is suspected or fails: then they should be read one by one.
  bool Touches(CommitLogOffset from, CommitLogOffset to) const;
  // Whether it holds one that fails, and it is too early to try that again.
  bool IsKnownToFail(CommitLogOffset from, CommitLogOffset to, Tick now) const;
  // Between the first and the last failure of the first page that fails from `at` on.
  nanoseconds FailingFor(CommitLogOffset at) const;

 private:
  struct Page {
    bool fails = false;  // else suspected
    Tick since;
    Tick last;
  };
  CommitLogOffset BeginOfPage(CommitLogOffset at) const;

  const int64_t file_size_;
  std::map<CommitLogOffset, Page> pages_;  // by begin
};

}  // namespace rmq::store
