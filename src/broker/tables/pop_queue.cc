#include "broker/tables/pop_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/hash.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "base/text.h"

namespace rmq::broker {
namespace {

constexpr int64_t kLongestLeaseRun = 4096;
// So many entries of done messages are not worth a compaction.
constexpr int64_t kFewDoneLeases = 32;
constexpr size_t kMostRejectionsOfALease = 64;
// A simulation scans no longer queues to check a result.
constexpr int64_t kMostScannedLeases = 256;

bool IsAmong(const std::vector<PopFilter>& filters, PopFilter filter) {
  return std::ranges::any_of(filters, [&](const PopFilter& other) {
    return other.topic == filter.topic &&
           (filter.expression == 0 || other.expression == filter.expression);
  });
}

// The times at which the leases are due that `filter` has not rejected, the earliest first.
std::vector<int64_t> DueTimesByScan(const PopQueue& queue, PopFilter filter) {
  std::vector<int64_t> times;
  for (const Lease& lease : queue.pending()) {
    if (!queue.IsRejected(lease.offset, filter)) times.push_back(lease.due);
  }
  std::ranges::sort(times);
  return times;
}

bool IsEarliestDue(const PopQueue& queue, PopFilter filter, std::optional<int64_t> earliest) {
  if (queue.pending_count() > kMostScannedLeases) return true;
  const std::vector<int64_t> times = DueTimesByScan(queue, filter);
  return times.empty() ? !earliest.has_value() : earliest == times.front();
}

}  // namespace

uint32_t NameHash(std::string_view name) {
  return name.empty() ? 0 : std::max(static_cast<uint32_t>(StableHash(name)), uint32_t{1});
}

void LeaseWriter::Add(const Lease& lease) {
  Lease following = first_;
  following.offset += count_;
  if (count_ == 0 || count_ == kLongestLeaseRun || lease != following) {
    EndRun();
    first_ = lease;
  }
  ++count_;
}

void LeaseWriter::EndRun() {
  if (count_ == 0) return;
  const int64_t deliveries = first_.deliveries;
  fmt::format_to(std::back_inserter(text_), "{} {} {} {} {} {} {} {} {},", first_.offset, count_,
                 first_.pop_time, first_.pop_time - first_.first_pop_time, first_.due,
                 first_.suspended != 0 ? -deliveries : deliveries, first_.holder,
                 first_.message_group, first_.attempt_id);
  count_ = 0;
}

std::string LeaseWriter::Finish() {
  EndRun();
  return std::exchange(text_, {});
}

Result<void> ReadLeases(std::string_view text, const std::function<void(const Lease&)>& visit) {
  constexpr int64_t kLargest = int64_t{1} << 60;
  constexpr int64_t kDeliveriesMask = (int64_t{1} << 30) - 1;
  while (!text.empty()) {
    const std::string_view run = TakePart(text, ',');
    std::string_view rest = run;
    std::array<int64_t, 9> numbers{};
    bool good = true;
    for (int64_t& number : numbers) {
      number = ParseLeadingInteger(TakePart(rest, ' ')).value_or(kLargest);
      good &= number > -kLargest && number < kLargest;
    }
    const auto [offset, count, pop_time, age, due, deliveries, holder, group, attempt] = numbers;
    if (!good || offset < 0 || count < 1 || count > kLongestLeaseRun) {
      return Fail(ErrorCode::kCorruption, fmt::format("no run of leases: {}", run.substr(0, 200)));
    }
    Lease lease{.offset = offset,
                .first_pop_time = pop_time - age,
                .pop_time = pop_time,
                .due = due,
                .holder = static_cast<uint32_t>(holder),
                .message_group = static_cast<uint32_t>(group),
                .attempt_id = static_cast<uint32_t>(attempt)};
    lease.deliveries = std::abs(deliveries) & kDeliveriesMask;
    lease.suspended = deliveries < 0 && lease.deliveries > 0;
    for (; lease.offset < offset + count; ++lease.offset) visit(lease);
  }
  return {};
}

// Of the first entry at or behind `offset`.
size_t PopQueue::IndexOf(int64_t offset) const {
  if (leases_.empty() || leases_.back().offset < offset) return leases_.size();
  // Offsets in a row are the usual case.
  const uint64_t guess =
      static_cast<uint64_t>(offset) - static_cast<uint64_t>(leases_.front().offset);
  if (guess < leases_.size() && leases_[guess].offset == offset) return guess;
  return static_cast<size_t>(std::ranges::lower_bound(leases_, offset, {}, &Lease::offset) -
                             leases_.begin());
}

const Lease* PopQueue::Find(int64_t offset) const {
  const size_t index = IndexOf(offset);
  if (index == leases_.size()) return nullptr;
  const Lease& lease = leases_[index];
  return lease.offset == offset && lease.done == 0 ? &lease : nullptr;
}

std::optional<int64_t> PopQueue::FirstDeadline() {
  while (!deadlines_.empty()) {
    const auto [due, offset] = deadlines_.front();
    const Lease* lease = Find(offset);
    if (lease != nullptr && lease->due == due && !rejections_.contains(offset)) return due;
    std::ranges::pop_heap(deadlines_, std::greater());
    deadlines_.pop_back();
  }
  return std::nullopt;
}

std::optional<int64_t> PopQueue::EarliestDue(PopFilter filter) {
  std::optional<int64_t> earliest = FirstDeadline();
  for (const auto& [filters, leases] : rejected_) {
    if (IsAmong(filters, filter)) continue;
    earliest = std::min(earliest.value_or(INT64_MAX), leases.begin()->first);
  }
  RMQ_SIM_ASSERT(IsEarliestDue(*this, filter, earliest));
  return earliest;
}

std::vector<Lease> PopQueue::Due(int64_t now, size_t count, PopFilter filter) {
  std::vector<Lease> due;
  while (due.size() < count && FirstDeadline().value_or(INT64_MAX) <= now) {
    const int64_t offset = deadlines_.front().second;
    if (due.empty() || due.back().offset != offset) due.push_back(*Find(offset));
    std::ranges::pop_heap(deadlines_, std::greater());
    deadlines_.pop_back();
  }
  for (const Lease& lease : due) {
    deadlines_.emplace_back(lease.due, lease.offset);
    std::ranges::push_heap(deadlines_, std::greater());
  }
  for (const auto& [filters, leases] : rejected_) {
    if (IsAmong(filters, filter)) continue;
    for (const auto& [due_at, offset] : leases) {
      if (due.size() == count || due_at > now) break;
      due.push_back(*Find(offset));
    }
  }
  RMQ_SIM_ASSERT(std::ranges::all_of(due, [&](const Lease& lease) {
    return lease.due <= now && !IsRejected(lease.offset, filter);
  }));
  RMQ_SIM_ASSERT(pending_count_ > kMostScannedLeases ||
                 due.size() ==
                     std::min<size_t>(
                         count, std::ranges::count_if(DueTimesByScan(*this, filter),
                                                      [&](int64_t time) { return time <= now; })));
  return due;
}

void PopQueue::NoteRejection(int64_t offset, PopFilter filter) {
  RMQ_ASSERT(Find(offset) != nullptr);
  std::vector<PopFilter> filters = rejections_[offset];
  ForgetRejection(offset);
  if (filters.size() == kMostRejectionsOfALease) filters.erase(filters.begin());
  filters.push_back(filter);
  rejected_[filters].emplace(Find(offset)->due, offset);
  rejections_[offset] = std::move(filters);
  RMQ_SIM_ASSERT(IsRejected(offset, filter));
}

// Call it before the lease changes.
void PopQueue::ForgetRejection(int64_t offset) {
  if (rejections_.empty()) return;
  const auto rejection = rejections_.extract(offset);
  if (rejection.empty() || rejection.mapped().empty()) return;
  const auto leases = rejected_.find(rejection.mapped());
  leases->second.erase({Find(offset)->due, offset});
  if (leases->second.empty()) rejected_.erase(leases);
}

void PopQueue::ForgetRejections() {
  for (const auto& [filters, leases] : std::exchange(rejected_, {})) {
    deadlines_.insert(deadlines_.end(), leases.begin(), leases.end());
  }
  rejections_.clear();
  std::ranges::make_heap(deadlines_, std::greater());
  Compact();
}

bool PopQueue::IsRejected(int64_t offset, PopFilter filter) const {
  const auto found = rejections_.find(offset);
  return found != rejections_.end() && IsAmong(found->second, filter);
}

void PopQueue::Advance(int64_t next) {
  next_ = std::max(next_, next);
}

void PopQueue::Put(const Lease& lease) {
  RMQ_ASSERT(lease.done == 0);
  if (lease.offset >= next_) return;
  ForgetRejection(lease.offset);
  const size_t index = IndexOf(lease.offset);
  if (index == leases_.size() || leases_[index].offset != lease.offset) {
    leases_.insert(leases_.begin() + static_cast<ptrdiff_t>(index), lease);
    ++pending_count_;
  } else {
    pending_count_ += leases_[index].done;
    leases_[index] = lease;
  }
  deadlines_.emplace_back(lease.due, lease.offset);
  std::ranges::push_heap(deadlines_, std::greater());
  Compact();
  RMQ_SIM_ASSERT(*Find(lease.offset) == lease);
}

void PopQueue::Remove(int64_t offset) {
  const size_t index = IndexOf(offset);
  if (index == leases_.size()) return;
  Lease& lease = leases_[index];
  if (lease.offset != offset || lease.done != 0) return;
  ForgetRejection(offset);
  lease.done = 1;
  --pending_count_;
  Compact();
  RMQ_SIM_ASSERT(Find(offset) == nullptr);
}

void PopQueue::SkipTo(int64_t offset) {
  Advance(offset);
  while (floor() < offset) Remove(floor());
}

bool PopQueue::ClampTo(int64_t end) {
  if (next_ <= end) return false;
  next_ = end;
  while (!rejections_.empty() && rejections_.rbegin()->first >= end) {
    ForgetRejection(rejections_.rbegin()->first);
  }
  for (; !leases_.empty() && leases_.back().offset >= end; leases_.pop_back()) {
    pending_count_ -= 1 - leases_.back().done;
  }
  Compact();
  return true;
}

void PopQueue::Compact() {
  while (!leases_.empty() && leases_.front().done != 0) leases_.pop_front();
  RMQ_ASSERT(leases_.empty() == (pending_count_ == 0));
  RMQ_ASSERT(pending_count_ <= std::ssize(leases_));
  RMQ_ASSERT(leases_.empty() || leases_.back().offset < next_);
  RMQ_ASSERT(std::ssize(rejections_) <= pending_count_);
  // A lease that is in neither would never come due.
  RMQ_ASSERT(std::ssize(deadlines_) + std::ssize(rejections_) >= pending_count_);
  RMQ_SIM_ASSERT(pending_count_ > kMostScannedLeases ||
                 std::ranges::distance(pending()) == pending_count_);
  RMQ_SIM_ASSERT(pending_count_ > kMostScannedLeases ||
                 std::ranges::is_sorted(leases_, {}, &Lease::offset));
  const int64_t most = RMQ_BUGGIFY("broker: the leases of a queue are compacted early")
                           ? pending_count_
                           : pending_count_ + pending_count_ / 2 + kFewDoneLeases;
  if (std::ssize(leases_) > most) {
    std::erase_if(leases_, [](const Lease& lease) { return lease.done != 0; });
    RMQ_ASSERT(std::ssize(leases_) == pending_count_);
  }
  if (std::ssize(deadlines_) <= most) return;
  deadlines_ = std::vector<Deadline>();
  deadlines_.reserve(static_cast<size_t>(pending_count_));
  for (const Lease& lease : pending()) deadlines_.emplace_back(lease.due, lease.offset);
  std::ranges::make_heap(deadlines_, std::greater());
}

}  // namespace rmq::broker
