// A MemoryShare is one part of a daemon's memory budget. It counts the bytes that are charged to
// it, and keeps a queue of those who wait for room.
//
// A charge is taken whole or not at all, so two holders never wait for each other. A share that is
// unused grants any size, so a request that is larger than the limit is served, too.
//
// Connections on network executors use it, so any executor may call it. The counts are atomic, and
// the queue belongs to the home executor, which the others reach by posts. Rule: CONN-28.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/unique_function.h"
#include "runtime/executor.h"

namespace rmq::remoting {

class MemoryShare : public std::enable_shared_from_this<MemoryShare> {
 public:
  // Gives its bytes back when it is destroyed, on any executor.
  class Charge {
   public:
    Charge(Charge&&) noexcept = default;
    Charge& operator=(Charge&& other) noexcept {
      std::swap(share_, other.share_);
      std::swap(size_, other.size_);
      return *this;
    }
    ~Charge() {
      if (share_ != nullptr) share_->GiveBack(size_);
    }

   private:
    friend class MemoryShare;
    Charge(std::shared_ptr<MemoryShare> share, size_t size)
        : share_(std::move(share)), size_(size) {}

    std::shared_ptr<MemoryShare> share_;
    size_t size_;
  };
  using Granted = UniqueFunction<void(Charge)>;

  // REQUIRES: a shared_ptr owns it.
  MemoryShare(runtime::Executor& home, size_t limit_bytes) : home_(home), limit_(limit_bytes) {}

  // Empty if there is no room, or if others wait.
  std::optional<Charge> TryCharge(size_t size);
  // Joins the end of the queue, and returns a ticket for Cancel. `granted` is called through the
  // run queue of `caller`. The caller keeps the deadline of its wait.
  uint64_t Enqueue(size_t size, runtime::Executor& caller, Granted granted);
  // Leaves the queue. A grant that is already on its way still arrives. REQUIRES: it is called on
  // the executor that has called Enqueue.
  void Cancel(uint64_t ticket);
  // Nothing is granted or posted from now on, so charges may outlive the home executor.
  void Close() { closed_ = true; }

  [[nodiscard]] size_t limit_bytes() const { return limit_; }
  [[nodiscard]] size_t used_bytes() const { return used_; }
  [[nodiscard]] size_t waiting_count() const { return waiting_; }

 private:
  struct Waiter {
    size_t size;
    runtime::Executor* caller;
    Granted granted;
  };

  std::optional<Charge> ChargeIfRoom(size_t size);
  void GiveBack(size_t size);
  void GrantInOrder();

  runtime::Executor& home_;
  const size_t limit_;
  std::atomic<size_t> used_ = 0;
  std::atomic<size_t> waiting_ = 0;  // in `queue_`, or on their way there
  std::atomic<uint64_t> last_ticket_ = 0;
  std::atomic<bool> closed_ = false;
  std::map<uint64_t, Waiter> queue_;  // by ticket
};

}  // namespace rmq::remoting
