// TimerWheel says which timers are due when: for each second that has any, the first and the last
// unit of its chain in the TimerLog.
//
// It is a ring. A slot's number is its time in units of the precision, and its place in the ring is
// that number modulo the size, so that two times a whole turn apart have the same place: Fits says
// whether it is free. In memory are those pages of the ring that have timers, each as large as it
// is in the file `timerwheel`:
//
//   [ page: 128 slots of 32 bytes | page | … ]        9450 pages, 38 707 200 bytes
//
// Nothing here suspends but LoadFrom and WriteTo. Layout: spec/store/timer.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "runtime/file_system.h"

namespace rmq::store {

struct TimerSlot {
  int64_t number = 0;  // 0: empty
  int64_t first = 0;   // positions in the timer log
  int64_t last = 0;
  int32_t count = 0;  // of its timers, without those recalled
  bool operator==(const TimerSlot&) const = default;
};

class TimerWheel {
 public:
  static constexpr int64_t kSlotSize = 32;
  static constexpr int64_t kPageSlots = 128;
  static constexpr int64_t kPageSize = kSlotSize * kPageSlots;
  // Two weeks of seconds.
  static constexpr int64_t kSlotCount = int64_t{2} * 7 * 24 * 3600;

  // REQUIRES: a multiple of kPageSlots.
  explicit TimerWheel(int64_t slot_count = kSlotCount);

  int64_t slot_count() const { return slot_count_; }
  int64_t file_size() const { return slot_count_ * kSlotSize; }
  bool empty() const { return used_count_ == 0; }
  // Of all timers.
  int64_t timer_count() const { return timer_count_; }
  // Of those in the slots [from, to).
  int64_t CountBetween(int64_t from, int64_t to) const;
  size_t page_count() const;  // in memory
  // The sum of the checksums of all slots (TIMER-4).
  uint32_t checksum() const { return checksum_; }

  // Null: no timer is in that slot.
  const TimerSlot* Find(int64_t number) const;
  // No timers of another time are in its place.
  bool Fits(int64_t number) const;
  // The earliest slot that has timers.
  std::optional<int64_t> Earliest() const { return earliest_; }
  // The same of those at or behind `from`.
  std::optional<int64_t> Next(int64_t from) const;
  // The first position of all chains. REQUIRES: !empty().
  int64_t FirstPosition();

  // Makes the unit at `position` the last one of a slot. `count` is what it adds to the slot's.
  // REQUIRES: Fits(number), number > 0.
  void Link(int64_t number, int64_t position, int32_t count);
  // Puts `slot` in the place of what is there; an empty one needs a number all the same.
  void Replace(int64_t number, const TimerSlot& slot);
  void Clear(int64_t number) { Replace(number, {}); }
  // Every slot that has timers, in the order of the ring.
  std::vector<TimerSlot> Slots() const;

  // Pages that have changed since they were taken last.
  struct PageCopy {
    int64_t index = 0;
    std::array<std::byte, kPageSize> bytes;
  };
  std::vector<PageCopy> TakeChanges();
  // They could not be written.
  void GiveBack(const std::vector<PageCopy>& pages);
  // Not durable before the next sync.
  static Result<void> WriteTo(Context& ctx, runtime::File& file,
                              const std::vector<PageCopy>& pages);
  // kAbsent: Java's broker or an earlier release has written the file.
  enum class Checksums : uint8_t { kPresent, kAbsent };
  // Takes what `file` says. kCorruption: it has another size, or a slot has a wrong checksum or
  // place. Pages without checksums count as changed. REQUIRES: nothing was linked.
  Result<void> LoadFrom(Context& ctx, runtime::File& file,
                        Checksums checksums = Checksums::kPresent);

 private:
  struct Page {
    std::array<TimerSlot, kPageSlots> slots{};
    int used = 0;
    bool changed = false;
    int64_t first = -1;  // the smallest position; -1: not known
  };

  int64_t PlaceOf(int64_t number) const { return number % slot_count_; }
  TimerSlot* SlotAt(int64_t number) const;
  Page& PageFor(int64_t number);
  Result<void> Decode(int64_t index, Slice bytes, Checksums checksums);

  int64_t slot_count_;
  std::vector<std::unique_ptr<Page>> pages_;
  int64_t used_count_ = 0;  // slots
  int64_t timer_count_ = 0;
  uint32_t checksum_ = 0;
  std::optional<int64_t> earliest_;
};

}  // namespace rmq::store
