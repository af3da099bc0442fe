#include "remoting/memory_share.h"

#include <optional>
#include <utility>

#include "base/assert.h"

namespace rmq::remoting {

std::optional<MemoryShare::Charge> MemoryShare::TryCharge(size_t size) {
  if (waiting_ > 0) return std::nullopt;
  return ChargeIfRoom(size);
}

std::optional<MemoryShare::Charge> MemoryShare::ChargeIfRoom(size_t size) {
  size_t used = used_;
  while (used == 0 || used + size <= limit_) {
    if (used_.compare_exchange_weak(used, used + size)) return Charge(shared_from_this(), size);
  }
  return std::nullopt;
}

// No wake-up is lost: a waiter is counted before the home executor looks for room, and the room is
// made here before the waiters are counted.
void MemoryShare::GiveBack(size_t size) {
  const size_t before = used_.fetch_sub(size);
  RMQ_ASSERT(before >= size);
  if (waiting_ > 0 && !closed_) home_.Post([share = shared_from_this()] { share->GrantInOrder(); });
}

uint64_t MemoryShare::Enqueue(size_t size, runtime::Executor& caller, Granted granted) {
  const uint64_t ticket = ++last_ticket_;
  ++waiting_;
  Waiter waiter{.size = size, .caller = &caller, .granted = std::move(granted)};
  home_.Post([share = shared_from_this(), ticket, waiter = std::move(waiter)]() mutable {
    share->queue_.emplace(ticket, std::move(waiter));
    share->GrantInOrder();
  });
  return ticket;
}

void MemoryShare::Cancel(uint64_t ticket) {
  if (closed_) return;
  home_.Post([share = shared_from_this(), ticket] {
    share->waiting_ -= share->queue_.erase(ticket);
    share->GrantInOrder();
  });
}

void MemoryShare::GrantInOrder() {
  while (!queue_.empty() && !closed_) {
    Waiter& first = queue_.begin()->second;
    std::optional<Charge> charge = ChargeIfRoom(first.size);
    if (!charge.has_value()) return;
    --waiting_;
    first.caller->Post([granted = std::move(first.granted), charge = *std::move(charge)]() mutable {
      granted(std::move(charge));
    });
    queue_.erase(queue_.begin());
  }
}

}  // namespace rmq::remoting
