// PopQueue is how far one group has popped one queue (POP-1):
//
//   done ... │ pending, or done ... │ never handed out ...
//          floor                   next
//
// A pending message takes about 64 bytes. Times named `due` are those of Cursors::now(). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <set>
#include "base/result.h"

namespace rmq::broker {

// A pending message. One that waits behind its message group (POP-9) has had no delivery.
struct Lease {
  int64_t offset = 0;
  int64_t first_pop_time = 0;
  int64_t pop_time = 0;  // names the present delivery
  int64_t due = 0;
  uint32_t holder = 0;  // These three are NameHash values.
  uint32_t message_group = 0;
  uint32_t attempt_id = 0;
  uint32_t deliveries : 30 = 0;
  uint32_t suspended : 1 = 0;  // the present delivery does not count
  uint32_t done : 1 = 0;       // only inside of a PopQueue

  [[nodiscard]] uint32_t attempts() const { return deliveries - suspended; }
  bool operator==(const Lease&) const = default;
};

// 0 for the empty name, and for no other.
uint32_t NameHash(std::string_view name);

// What a pop asks for, as NameHash values. A notification may have no expression.
struct PopFilter {
  uint32_t topic = 0;
  uint32_t expression = 0;
  auto operator<=>(const PopFilter&) const = default;
};

// Leases as text, for records and snapshots. Neighbours that are alike are one run of nine numbers.
class LeaseWriter {
 public:
  void Add(const Lease& lease);
  std::string Finish();

 private:
  void EndRun();

  std::string text_;
  Lease first_;
  int64_t count_ = 0;
};
// The most text that one lease takes.
inline constexpr size_t kLeaseTextSize = 128;
// kCorruption; `visit` has then got the leases in front of the fault.
Result<void> ReadLeases(std::string_view text, const std::function<void(const Lease&)>& visit);

class PopQueue {
 public:
  // `begun` is a pop time. It tells this state from earlier ones of the queue, and their handles.
  PopQueue(int64_t begun, int64_t next) : begun_(begun), next_(next) {}

  [[nodiscard]] int64_t begun() const { return begun_; }
  [[nodiscard]] int64_t next() const { return next_; }
  [[nodiscard]] int64_t floor() const { return leases_.empty() ? next_ : leases_.front().offset; }
  [[nodiscard]] int64_t pending_count() const { return pending_count_; }
  // By offset.
  [[nodiscard]] auto pending() const {
    return leases_ | std::views::filter([](const Lease& lease) { return lease.done == 0; });
  }
  // Null: not pending. Valid until the next change.
  [[nodiscard]] const Lease* Find(int64_t offset) const;
  // At most `count` of the leases that are over at `now`, without those that `filter` has rejected.
  std::vector<Lease> Due(int64_t now, size_t count, PopFilter filter);
  // Of the leases that `filter` has not rejected. Empty: there is none.
  std::optional<int64_t> EarliestDue(PopFilter filter);

  // POP-19: saves later pops with `filter` the read. It is in no record, and ends with the next
  // change of the lease. REQUIRES: the message is pending.
  void NoteRejection(int64_t offset, PopFilter filter);
  // For a filter without an expression: whether any pop of its topic has rejected the message.
  [[nodiscard]] bool IsRejected(int64_t offset, PopFilter filter) const;
  [[nodiscard]] int64_t rejected_count() const { return std::ssize(rejections_); }
  void ForgetRejections();

  // Never moves `next` back.
  void Advance(int64_t next);
  // Adds or replaces it, unless its offset was never handed out.
  void Put(const Lease& lease);
  void Remove(int64_t offset);
  // All in front of `offset` is done.
  void SkipTo(int64_t offset);
  // The queue ends at `end`. False: nothing lay behind it.
  bool ClampTo(int64_t end);

 private:
  using Deadline = std::pair<int64_t, int64_t>;  // due and offset

  [[nodiscard]] size_t IndexOf(int64_t offset) const;
  std::optional<int64_t> FirstDeadline();
  void Compact();
  void ForgetRejection(int64_t offset);

  int64_t begun_;
  int64_t next_;
  std::deque<Lease> leases_;  // by offset; the first is pending
  int64_t pending_count_ = 0;
  std::vector<Deadline> deadlines_;  // a heap, with entries of leases that have changed since
  std::map<int64_t, std::vector<PopFilter>> rejections_;  // by offset; the heap passes over these
  // The same leases by their filters. A pop passes over many of them in one step.
  std::map<std::vector<PopFilter>, std::set<Deadline>> rejected_;
};

}  // namespace rmq::broker
