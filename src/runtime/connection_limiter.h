// A ConnectionLimiter bounds the connections of a port: their number, and the time and memory of
// strangers (ACCESS-18). A stranger is a connection that has not shown who it is.
//
// The server keeps a Slot for each open connection. One executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/endpoint.h"
#include "base/intrusive_list.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/executor.h"

namespace rmq::runtime {

// Lets limiters on several executors keep one total. Each address must belong to one of them.
struct ConnectionCounts {
  std::atomic<size_t> limiters = 0;
  std::atomic<size_t> connections = 0;
  std::atomic<size_t> strangers = 0;
  std::atomic<size_t> stranger_bytes = 0;  // at the last sweeps
  std::atomic<size_t> trusted = 0;         // former strangers
};

struct ConnectionLimits {
  size_t total = 100'000;
  size_t per_address = SIZE_MAX;
  std::shared_ptr<ConnectionCounts> shared = nullptr;  // Null: the limiter counts alone.
};

enum class StrangerPolicy : uint8_t {
  kMustAuthenticate,  // It is closed after 10 s.
  kMayStay,           // The port serves strangers. One that holds bytes for 10 s is closed.
};

// Neither function may suspend.
struct Stranger {
  StrangerPolicy policy = StrangerPolicy::kMustAuthenticate;
  // Of unfinished requests and unread answers. Empty: it is no stranger any more.
  UniqueFunction<std::optional<size_t>()> held_bytes;
  // Called once at most. It may destroy the slot.
  UniqueFunction<void()> close;
};

class ConnectionLimiter {
  struct Counts;

 public:
  // Counts as one connection while it lives. It may outlive the limiter.
  class Slot : public ListNode {
   public:
    Slot(std::shared_ptr<Counts> counts, const IpAddress& address);
    ~Slot();

    // The connection is no stranger. If another limiter has given its place away, it stays one, and
    // the next sweep closes it unless there is room by then.
    void Trust();
    [[nodiscard]] bool is_stranger() const { return stranger_ != nullptr; }

   private:
    friend class ConnectionLimiter;
    const std::shared_ptr<Counts> counts_;
    const IpAddress address_;
    bool trusted_ = false;
    std::unique_ptr<Stranger> stranger_;
    Tick since_;       // for kMayStay: when it last held nothing
    size_t held_ = 0;  // at the last sweep
  };

  ConnectionLimiter(Executor& executor, ConnectionLimits limits);

  // Null: there is no room. At a limit it closes the oldest stranger that can make room.
  std::unique_ptr<Slot> Admit(const IpAddress& address);
  // The connection of `slot` is a stranger. One that is a stranger already keeps its age.
  void Watch(Slot& slot, Stranger stranger);

 private:
  static void Close(Slot& slot);
  bool MakeRoom();
  bool MakeRoomFor(const IpAddress& address);
  size_t ByteAllowance(size_t own_bytes);
  void CloseExcess(size_t own_strangers);
  void Sweep();

  Executor& executor_;
  const ConnectionLimits limits_;
  const std::shared_ptr<Counts> counts_;
  IntrusiveList<Slot> strangers_;  // the oldest first
  size_t counted_bytes_ = 0;       // its part of stranger_bytes
  Timer sweep_;
};

}  // namespace rmq::runtime
