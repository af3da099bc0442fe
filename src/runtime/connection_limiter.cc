#include "runtime/connection_limiter.h"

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
  size_t total = 0;
  std::map<IpAddress, size_t> by_address;
};

ConnectionLimiter::Slot::Slot(std::shared_ptr<Counts> counts, const IpAddress& address)
    : counts_(std::move(counts)), address_(address) {
  ++counts_->total;
  ++counts_->by_address[address_];
}

ConnectionLimiter::Slot::~Slot() {
  --counts_->total;
  const auto count = counts_->by_address.find(address_);
  if (--count->second == 0) counts_->by_address.erase(count);
}

void ConnectionLimiter::Slot::Trust() {
  Unlink();
  stranger_.reset();
}

ConnectionLimiter::ConnectionLimiter(Executor& executor, ConnectionLimits limits)
    : executor_(executor), limits_(limits), counts_(std::make_shared<Counts>()), sweep_(executor) {}

std::unique_ptr<ConnectionLimiter::Slot> ConnectionLimiter::Admit(const IpAddress& address) {
  const auto count = counts_->by_address.find(address);
  if (count != counts_->by_address.end() && count->second >= limits_.per_address) {
    if (!MakeRoomFor(address)) return nullptr;
  } else if (counts_->total >= limits_.total && !MakeRoom()) {
    return nullptr;
  }
  return std::make_unique<Slot>(counts_, address);
}

void ConnectionLimiter::Watch(Slot& slot, Stranger stranger) {
  slot.stranger_ = std::make_unique<Stranger>(std::move(stranger));
  if (slot.linked()) return;
  slot.since_ = executor_.Now();
  strangers_.PushBack(slot);
  if (!sweep_.armed()) sweep_.Arm(executor_.Now() + kStrangerSweepInterval, [this] { Sweep(); });
}

void ConnectionLimiter::Close(Slot& slot) {
  slot.Unlink();
  std::exchange(slot.stranger_, nullptr)->close();
}

bool ConnectionLimiter::MakeRoom() {
  while (Slot* oldest = strangers_.first()) {
    if (oldest->stranger_->held_bytes().has_value()) {
      Close(*oldest);
      return true;
    }
    oldest->Trust();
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

// The newest keep their memory, so strangers that hold on to theirs can't keep a user out.
void ConnectionLimiter::Sweep() {
  const Tick now = executor_.Now();
  IntrusiveList<Slot> closing;  // To close one connection may end others.
  const auto close_later = [&](Slot& slot) {
    slot.Unlink();
    closing.PushBack(slot);
  };
  size_t large_bytes = 0;
  for (Slot* next = strangers_.first(); next != nullptr;) {
    Slot& slot = *std::exchange(next, strangers_.Next(*next));
    const std::optional<size_t> held = slot.stranger_->held_bytes();
    slot.held_ = held.value_or(0);
    if (slot.held_ == 0 && slot.stranger_->policy == StrangerPolicy::kMayStay) slot.since_ = now;
    if (!held.has_value()) {
      slot.Trust();
    } else if (now - slot.since_ > kStrangerTimeout + kStrangerSweepInterval) {
      close_later(slot);
    } else if (slot.held_ > kFreeBytesOfAStranger) {
      large_bytes += slot.held_;
    }
  }
  for (Slot* next = strangers_.first(); large_bytes > kMostBytesOfStrangers;) {
    Slot& slot = *std::exchange(next, strangers_.Next(*next));
    if (slot.held_ <= kFreeBytesOfAStranger) continue;
    large_bytes -= slot.held_;
    close_later(slot);
  }
  while (!closing.empty()) Close(closing.front());
  if (!strangers_.empty()) sweep_.Arm(now + kStrangerSweepInterval, [this] { Sweep(); });
}

}  // namespace rmq::runtime
