// FrameAdmission decides when a connection may read the rest of a frame that is not small. The
// whole frame is charged to the memory budget first, and stays charged until its last byte is
// freed: after its request has been stored, forwarded or refused.
//
// Each StreamLine of a daemon with a budget has one, on the line's executor. Rules: CONN-28 and
// CONN-29 of spec/wire/connection.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "remoting/frame_reader.h"
#include "remoting/memory_share.h"
#include "runtime/executor.h"

namespace rmq::remoting {

// CONN-29. A frame may take this long, however slowly it moves. Apache's producers wait 3 s for a
// response.
inline constexpr seconds kFrameGracePeriod{10};

// The shares for frames that arrive. It never changes, so all executors use the same one.
struct FrameShares {
  [[nodiscard]] size_t waiting_count() const {
    return medium->waiting_count() + large->waiting_count();
  }

  size_t small_frame_bytes = 0;   // Frames up to this size are not charged, and never wait.
  size_t medium_frame_bytes = 0;  // Frames up to this size don't wait behind larger ones.
  std::shared_ptr<MemoryShare> medium;
  std::shared_ptr<MemoryShare> large;
};

class FrameAdmission : public std::enable_shared_from_this<FrameAdmission> {
 public:
  // Is called from the run queue when a wait is over. With an error, which may also come without a
  // wait, the connection has to be closed.
  using Decided = UniqueFunction<void(Result<void>)>;

  // `reader` lives until Stop. It may be in the middle of a frame that is charged already.
  // REQUIRES: a shared_ptr owns the admission.
  FrameAdmission(runtime::Executor& executor, std::shared_ptr<const FrameShares> shares,
                 FrameReader& reader, Decided decided);

  // Charges the reader's incomplete frame if it needs that, or begins to wait for room.
  void Admit() {
    if (reader_.frame_size() > shares_->small_frame_bytes && !reader_.is_charged()) ChargeOrWait();
  }
  // `decided` is not called any more.
  void Stop();

  // While it waits, the connection is not read.
  [[nodiscard]] bool waits() const { return ticket_.has_value(); }
  // The most bytes that a read may take while no frame is charged. A connection that has to wait
  // keeps that many outside of the budget.
  [[nodiscard]] size_t most_read_bytes() const;

 private:
  [[nodiscard]] MemoryShare& ShareOfFrame() const;
  void ChargeOrWait();
  void Granted(MemoryShare::Charge charge);
  void BeginReading(MemoryShare::Charge charge);
  void WatchProgress();
  void CheckProgress(size_t bytes_before);

  runtime::Executor& executor_;
  const std::shared_ptr<const FrameShares> shares_;
  FrameReader& reader_;
  Decided decided_;
  std::optional<uint64_t> ticket_;
  Tick frame_began_;
  runtime::Timer timer_;  // for the end of the wait, or for the next check of progress
};

}  // namespace rmq::remoting
