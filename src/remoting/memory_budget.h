// A MemoryBudget bounds the memory that a daemon's clients make it hold. Each use has a share of
// its own, so that a flood of one kind shuts out no other:
//
//   responses       that wait to be written                  slow readers are cut
//   large frames    from their first bytes until freed       the connection waits
//   medium frames   the same                                 the connection waits
//   small sends     until they are answered                  they are refused
//   long polls      pulls and pops that wait for messages    they are refused
//
// It belongs to the daemon's executor, and outlives the open time of the connections that use it.
// Charges may outlive it. Rules: CONN-27 to CONN-29, BROKER-118.
#pragma once

#include <cstddef>
#include <memory>

#include "remoting/frame_admission.h"
#include "remoting/memory_share.h"
#include "remoting/outbound_budget.h"
#include "runtime/executor.h"

namespace rmq::remoting {

class MemoryBudget {
 public:
  struct Limits {
    size_t response_bytes = 0;
    // Medium frames get a quarter as much. Below 32 MiB, fewer frames count as small or medium.
    size_t large_frame_bytes = 0;
    size_t small_send_bytes = 0;
    size_t long_poll_bytes = 0;
  };

  MemoryBudget(runtime::Executor& executor, Limits limits);
  ~MemoryBudget();
  MemoryBudget(const MemoryBudget&) = delete;
  MemoryBudget& operator=(const MemoryBudget&) = delete;

  OutboundBudget& responses() { return responses_; }
  [[nodiscard]] const std::shared_ptr<const FrameShares>& frames() const { return frames_; }
  MemoryShare& small_sends() { return *small_sends_; }
  MemoryShare& long_polls() { return *long_polls_; }

 private:
  OutboundBudget responses_;
  const std::shared_ptr<const FrameShares> frames_;
  const std::shared_ptr<MemoryShare> small_sends_;
  const std::shared_ptr<MemoryShare> long_polls_;
};

}  // namespace rmq::remoting
