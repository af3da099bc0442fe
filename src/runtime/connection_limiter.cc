#include "runtime/connection_limiter.h"

#include <algorithm>
#include <map>
#include <utility>

namespace rmq::runtime {
namespace {

constexpr seconds kStrangerTimeout{10};
constexpr size_t kMostBytesOfStrangers = size_t{64} << 20;
constexpr size_t kFreeBytesOfAStranger = 16 << 10;
constexpr milliseconds kStrangerSweepInterval{100};
// A refusal must stay cheap at a port with very many strangers.
constexpr int kMostSearchedStrangers = 256;

}  // namespace

struct ConnectionLimiter::Counts {
  std::shared_ptr<ConnectionCounts> all;
  size_t total = 0;
  std::map<IpAddress, size_t> by_address;
};

ConnectionLimiter::Slot::Slot(std::shared_ptr<Counts> counts, const IpAddress& address)
    : counts_(std::move(counts)), address_(address) {
  ++counts_->all->connections;
  ++counts_->by_address[address_];
}

ConnectionLimiter::Slot::~Slot() {
  if (is_stranger()) --counts_->all->strangers;
  if (trusted_) --counts_->all->trusted;
  --counts_->all->connections;
  const auto count = counts_->by_address.find(address_);
  if (--count->second == 0) counts_->by_address.erase(count);
}

void ConnectionLimiter::Slot::Trust() {
  if (!is_stranger()) return;
  ConnectionCounts& all = *counts_->all;
  if (++all.trusted > counts_->total) {
    --all.trusted;
    stranger_->held_bytes = [] { return std::optional<size_t>(); };
    return;
  }
  trusted_ = true;
  Unlink();
  --all.strangers;
  stranger_.reset();
}

ConnectionLimiter::ConnectionLimiter(Executor& executor, ConnectionLimits limits)
    : executor_(executor),
      limits_(std::move(limits)),
      counts_(std::make_shared<Counts>()),
      sweep_(executor) {
  counts_->all = limits_.shared != nullptr ? limits_.shared : std::make_shared<ConnectionCounts>();
  counts_->total = limits_.total;
  ++counts_->all->limiters;
}

std::unique_ptr<ConnectionLimiter::Slot> ConnectionLimiter::Admit(const IpAddress& address) {
  const auto count = counts_->by_address.find(address);
  if (count != counts_->by_address.end() && count->second >= limits_.per_address) {
    return MakeRoomFor(address) ? std::make_unique<Slot>(counts_, address) : nullptr;
  }
  // It counts first, so that two executors can't both take the last place.
  auto slot = std::make_unique<Slot>(counts_, address);
  const ConnectionCounts& all = *counts_->all;
  if (all.connections <= limits_.total || MakeRoom()) return slot;
  // Another limiter closes one of its strangers in a sweep.
  if (all.connections <= limits_.total + all.strangers) return slot;
  return nullptr;
}

void ConnectionLimiter::Watch(Slot& slot, Stranger stranger) {
  if (std::exchange(slot.trusted_, false)) --counts_->all->trusted;
  if (!slot.is_stranger()) ++counts_->all->strangers;
  slot.stranger_ = std::make_unique<Stranger>(std::move(stranger));
  if (slot.linked()) return;
  slot.since_ = executor_.Now();
  strangers_.PushBack(slot);
  if (!sweep_.armed()) sweep_.Arm(executor_.Now() + kStrangerSweepInterval, [this] { Sweep(); });
}

void ConnectionLimiter::Close(Slot& slot) {
  slot.Unlink();
  --slot.counts_->all->strangers;
  std::exchange(slot.stranger_, nullptr)->close();
}

bool ConnectionLimiter::MakeRoom() {
  while (Slot* oldest = strangers_.first()) {
    if (!oldest->stranger_->held_bytes().has_value()) oldest->Trust();
    if (oldest->is_stranger()) {
      Close(*oldest);
      return true;
    }
  }
  return false;
}

// A stranger that must authenticate leaves soon by itself.
bool ConnectionLimiter::MakeRoomFor(const IpAddress& address) {
  Slot* slot = strangers_.first();
  for (int i = 0; i < kMostSearchedStrangers && slot != nullptr; ++i) {
    if (slot->address_ == address && slot->stranger_->policy == StrangerPolicy::kMayStay &&
        slot->stranger_->held_bytes().has_value()) {
      Close(*slot);
      return true;
    }
    slot = strangers_.Next(*slot);
  }
  return false;
}

// What the other limiters leave, and an even share in any case.
size_t ConnectionLimiter::ByteAllowance(size_t own_bytes) {
  ConnectionCounts& all = *counts_->all;
  const size_t others = std::min(all.stranger_bytes - counted_bytes_, kMostBytesOfStrangers);
  const size_t allowance =
      std::max(kMostBytesOfStrangers - others, kMostBytesOfStrangers / all.limiters);
  all.stranger_bytes -= std::exchange(counted_bytes_, std::min(own_bytes, allowance));
  all.stranger_bytes += counted_bytes_;
  return allowance;
}

// Makes the room that other limiters have counted on. A limiter with few strangers keeps them.
void ConnectionLimiter::CloseExcess(size_t own_strangers) {
  const ConnectionCounts& all = *counts_->all;
  while (all.limiters > 1 && all.connections > limits_.total && own_strangers > 0 &&
         own_strangers * all.limiters >= all.strangers && MakeRoom()) {
    --own_strangers;
  }
}

// The newest keep their memory, so strangers that hold on to theirs can't keep a user out.
void ConnectionLimiter::Sweep() {
  const Tick now = executor_.Now();
  IntrusiveList<Slot> closing;  // To close one connection may end others.
  const auto close_later = [&](Slot& slot) {
    slot.Unlink();
    closing.PushBack(slot);
  };
  size_t large_bytes = 0;
  size_t count = 0;
  for (Slot* next = strangers_.first(); next != nullptr;) {
    Slot& slot = *std::exchange(next, strangers_.Next(*next));
    const std::optional<size_t> held = slot.stranger_->held_bytes();
    slot.held_ = held.value_or(0);
    if (slot.held_ == 0 && slot.stranger_->policy == StrangerPolicy::kMayStay) slot.since_ = now;
    if (!held.has_value()) {
      slot.Trust();
      if (slot.is_stranger()) close_later(slot);
    } else if (now - slot.since_ > kStrangerTimeout + kStrangerSweepInterval) {
      close_later(slot);
    } else {
      ++count;
      if (slot.held_ > kFreeBytesOfAStranger) large_bytes += slot.held_;
    }
  }
  const size_t allowance = ByteAllowance(large_bytes);
  for (Slot* next = strangers_.first(); large_bytes > allowance;) {
    Slot& slot = *std::exchange(next, strangers_.Next(*next));
    if (slot.held_ <= kFreeBytesOfAStranger) continue;
    large_bytes -= slot.held_;
    close_later(slot);
  }
  while (!closing.empty()) Close(closing.front());
  CloseExcess(count);
  if (strangers_.empty() && counted_bytes_ == 0) return;
  sweep_.Arm(now + kStrangerSweepInterval, [this] { Sweep(); });
}

}  // namespace rmq::runtime
