#include "store/timer/timer_wheel.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

constexpr int64_t kPagesAtATime = 64;
constexpr int64_t kUnknown = -1;
constexpr size_t kSlotChecksumAt = 28;

// TIMER-4. Returns the slot's checksum. An empty slot is zeros, its checksum too.
uint32_t Encode(const TimerSlot& slot, std::byte* to) {
  StoreBigEndian(to, slot.number);
  StoreBigEndian(to + 8, slot.first);
  StoreBigEndian(to + 16, slot.last);
  StoreBigEndian(to + 24, slot.count);
  const uint32_t checksum = slot == TimerSlot{} ? 0 : wire::Crc32(Slice(to, kSlotChecksumAt));
  StoreBigEndian(to + kSlotChecksumAt, checksum);
  return checksum;
}

uint32_t SlotChecksum(const TimerSlot& slot) {
  std::array<std::byte, TimerWheel::kSlotSize> raw{};
  return Encode(slot, raw.data());
}

TimerSlot DecodeSlot(const std::byte* from) {
  return {.number = LoadBigEndian<int64_t>(from),
          .first = LoadBigEndian<int64_t>(from + 8),
          .last = LoadBigEndian<int64_t>(from + 16),
          .count = LoadBigEndian<int32_t>(from + 24)};
}

// Whether the sums that `wheel` keeps are those of its slots.
bool AreSumsOfWheelRight(const TimerWheel& wheel) {
  int64_t count = 0;
  uint32_t checksum = 0;
  std::optional<int64_t> earliest;
  for (const TimerSlot& slot : wheel.Slots()) {
    count += slot.count;
    checksum += SlotChecksum(slot);
    earliest = std::min(earliest.value_or(slot.number), slot.number);
  }
  return count == wheel.timer_count() && checksum == wheel.checksum() &&
         earliest == wheel.Earliest();
}

bool IsZeroPage(Slice page) {
  static constexpr std::array<std::byte, TimerWheel::kPageSize> kZeroPage{};
  return std::memcmp(page.data(), kZeroPage.data(), page.size()) == 0;
}

}  // namespace

TimerWheel::TimerWheel(int64_t slot_count) : slot_count_(slot_count) {
  RMQ_ASSERT(slot_count > 0 && slot_count % kPageSlots == 0);
  pages_.resize(static_cast<size_t>(slot_count / kPageSlots));
}

// --- finding ---

TimerSlot* TimerWheel::SlotAt(int64_t number) const {
  const int64_t place = PlaceOf(number);
  Page* const page = pages_[static_cast<size_t>(place / kPageSlots)].get();
  return page == nullptr ? nullptr : &page->slots[static_cast<size_t>(place % kPageSlots)];
}

const TimerSlot* TimerWheel::Find(int64_t number) const {
  const TimerSlot* const slot = SlotAt(number);
  return slot != nullptr && number > 0 && slot->number == number ? slot : nullptr;
}

bool TimerWheel::Fits(int64_t number) const {
  const TimerSlot* const slot = SlotAt(number);
  return slot == nullptr || slot->number == 0 || slot->number == number;
}

int64_t TimerWheel::CountBetween(int64_t from, int64_t to) const {
  int64_t count = 0;
  for (int64_t number = from; number < to; ++number) {
    if (SlotAt(number) == nullptr) {
      number += kPageSlots - 1 - number % kPageSlots;  // Its page is empty.
    } else if (const TimerSlot* const slot = Find(number)) {
      count += slot->count;
    }
  }
  return count;
}

size_t TimerWheel::page_count() const {
  return static_cast<size_t>(
      std::ranges::count_if(pages_, [](const auto& page) { return page != nullptr; }));
}

int64_t TimerWheel::FirstPosition() {
  RMQ_ASSERT(!empty());
  int64_t first = std::numeric_limits<int64_t>::max();
  for (const auto& page : pages_) {
    if (page == nullptr || page->used == 0) continue;
    if (page->first == kUnknown) {
      page->first = std::numeric_limits<int64_t>::max();
      for (const TimerSlot& slot : page->slots) {
        if (slot.number != 0) page->first = std::min(page->first, slot.first);
      }
    }
    first = std::min(first, page->first);
  }
  RMQ_SIM_ASSERT(first == std::ranges::min(Slots(), {}, &TimerSlot::first).first);
  return first;
}

std::vector<TimerSlot> TimerWheel::Slots() const {
  std::vector<TimerSlot> all;
  for (const auto& page : pages_) {
    if (page == nullptr) continue;
    std::ranges::copy_if(page->slots, std::back_inserter(all),
                         [](const TimerSlot& slot) { return slot.number != 0; });
  }
  return all;
}

// They lie within one turn of the ring, unless the clock has jumped further than that.
std::optional<int64_t> TimerWheel::Next(int64_t from) const {
  if (used_count_ == 0) return std::nullopt;
  from = std::max(from, *earliest_);
  for (int64_t number = from; number < from + slot_count_;) {
    const int64_t place = PlaceOf(number);
    const Page* const page = pages_[static_cast<size_t>(place / kPageSlots)].get();
    if (page == nullptr || page->used == 0) {
      number += kPageSlots - place % kPageSlots;
      continue;
    }
    if (page->slots[static_cast<size_t>(place % kPageSlots)].number == number) return number;
    ++number;
  }
  std::optional<int64_t> next;
  for (const TimerSlot& slot : Slots()) {
    if (slot.number >= from) next = std::min(next.value_or(slot.number), slot.number);
  }
  return next;
}

// --- changing ---

TimerWheel::Page& TimerWheel::PageFor(int64_t number) {
  auto& page = pages_[static_cast<size_t>(PlaceOf(number) / kPageSlots)];
  if (page == nullptr) page = std::make_unique<Page>();
  return *page;
}

void TimerWheel::Link(int64_t number, int64_t position, int32_t count) {
  RMQ_ASSERT(number > 0 && Fits(number));
  const TimerSlot* const old = Find(number);
  Replace(number, {.number = number,
                   .first = old == nullptr ? position : old->first,
                   .last = position,
                   .count = (old == nullptr ? 0 : old->count) + count});
}

void TimerWheel::Replace(int64_t number, const TimerSlot& slot) {
  Page& page = PageFor(number);
  TimerSlot& place = page.slots[static_cast<size_t>(PlaceOf(number) % kPageSlots)];
  const TimerSlot old = place;
  place = slot;
  page.changed = true;
  if (old.first != slot.first || old.number != slot.number) page.first = kUnknown;
  const int used = (slot.number != 0 ? 1 : 0) - (old.number != 0 ? 1 : 0);
  page.used += used;
  used_count_ += used;
  RMQ_ASSERT(page.used >= 0);
  RMQ_ASSERT(page.used <= used_count_);
  timer_count_ += int64_t{slot.count} - old.count;
  checksum_ += SlotChecksum(slot) - SlotChecksum(old);
  if (slot.number != 0) earliest_ = std::min(earliest_.value_or(slot.number), slot.number);
  if (old.number != 0 && old.number != slot.number && old.number == earliest_) {
    earliest_ = Next(old.number);
  }
  RMQ_ASSERT(earliest_.has_value() == (used_count_ > 0));
}

// --- the file ---

std::vector<TimerWheel::PageCopy> TimerWheel::TakeChanges() {
  RMQ_SIM_ASSERT(AreSumsOfWheelRight(*this));
  std::vector<PageCopy> changes;
  for (size_t i = 0; i < pages_.size(); ++i) {
    Page* const page = pages_[i].get();
    if (page == nullptr || !page->changed) continue;
    RMQ_SIM_ASSERT(std::ranges::count(page->slots, 0, &TimerSlot::number) ==
                   kPageSlots - page->used);
    PageCopy& copy = changes.emplace_back();
    copy.index = static_cast<int64_t>(i);
    for (size_t slot = 0; slot < page->slots.size(); ++slot) {
      Encode(page->slots[slot], copy.bytes.data() + slot * kSlotSize);
    }
    page->changed = false;
    if (page->used == 0) pages_[i].reset();
  }
  return changes;
}

void TimerWheel::GiveBack(const std::vector<PageCopy>& pages) {
  for (const PageCopy& copy : pages) PageFor(copy.index * kPageSlots).changed = true;
}

Result<void> TimerWheel::WriteTo(Context& ctx, runtime::File& file,
                                 const std::vector<PageCopy>& pages) {
  for (const PageCopy& copy : pages) {
    RMQ_TRY(
        runtime::WriteFully(ctx, file, static_cast<uint64_t>(copy.index * kPageSize), copy.bytes));
  }
  return {};
}

Result<void> TimerWheel::LoadFrom(Context& ctx, runtime::File& file, Checksums checksums) {
  RMQ_TRY(const uint64_t size, file.Size(ctx));
  if (static_cast<int64_t>(size) != file_size()) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("timerwheel: {} bytes, expected {}", size, file_size()));
  }
  const auto page_total = static_cast<int64_t>(pages_.size());
  std::vector<std::byte> chunk;
  for (int64_t index = 0; index < page_total; index += kPagesAtATime) {
    const int64_t count = std::min(kPagesAtATime, page_total - index);
    chunk.resize(static_cast<size_t>(count * kPageSize));
    RMQ_TRY(runtime::ReadFully(ctx, file, static_cast<uint64_t>(index * kPageSize), chunk));
    for (int64_t i = 0; i < count; ++i) {
      RMQ_TRY(Decode(
          index + i,
          Slice(chunk).subspan(static_cast<size_t>(i * kPageSize), static_cast<size_t>(kPageSize)),
          checksums));
    }
  }
  return {};
}

Result<void> TimerWheel::Decode(int64_t index, Slice bytes, Checksums checksums) {
  if (IsZeroPage(bytes)) return {};
  for (int64_t i = 0; i < kPageSlots; ++i) {
    const std::byte* const raw = bytes.data() + i * kSlotSize;
    const TimerSlot slot = DecodeSlot(raw);
    if (checksums == Checksums::kPresent &&
        LoadBigEndian<uint32_t>(raw + kSlotChecksumAt) != SlotChecksum(slot)) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("timerwheel: slot {} has a wrong checksum", index * kPageSlots + i));
    }
    if (slot.number == 0) continue;
    // Java marks an empty chain with -1.
    if (slot.last == -1) continue;
    if (slot.number < 0 || PlaceOf(slot.number) != index * kPageSlots + i || slot.first < 0 ||
        slot.first > slot.last) {
      RMQ_REACHED("timers: the wheel has an impossible slot");
      return Fail(ErrorCode::kCorruption,
                  fmt::format("timerwheel: slot {} says it is {}, {} to {}", index * kPageSlots + i,
                              slot.number, slot.first, slot.last));
    }
    Replace(slot.number, slot);
  }
  PageFor(index * kPageSlots).changed = checksums == Checksums::kAbsent;
  return {};
}

}  // namespace rmq::store
