// A Cursor is where one consumer group stands in one queue, however it consumes:
//
//   done ... │ pending, or done ... │ new ...
//         offset
//
// A consumer group that pulls with one filter has nothing but the offset. Pops add leases, members
// that differ add shares, and a send-back without room adds a held retry. Pure.
// Rules: spec/wire/cursors.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "broker/tables/pop_queue.h"
#include "broker/tables/shares.h"

namespace rmq::broker {

// A message that was sent back, and whose copy for the retry queue is yet to be stored.
struct HeldRetry {
  int64_t log_offset = 0;
  int32_t delay_level = 0;
  std::optional<int32_t> max_reconsume_times;
  std::string user;  // The copy counts for it.
  bool operator==(const HeldRetry&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("delayLevel", delay_level);
    v.Field("logOffset", log_offset);
    v.Field("maxReconsumeTimes", max_reconsume_times);
    v.Field("user", user);
  }
};

// What happens to one cursor, in the order of these members. It says what the cursor becomes, so a
// change that is applied again does no harm.
struct QueueChange {
  std::string key;  // "topic@group"
  int32_t queue_id = 0;
  std::optional<int64_t> commit;
  std::optional<int64_t> move_to;

  int64_t begun = 0;            // These have no effect on leases with another PopQueue::begun.
  std::optional<int64_t> from;  // `next` before it. Behind a gap the leases are dropped.
  std::optional<int64_t> next;
  std::optional<std::string> leases;  // of a LeaseWriter
  std::optional<int64_t> skip_to;
  std::optional<std::vector<int64_t>> done;
  std::optional<bool> drop;

  std::optional<Shares> shares;  // Empty shares remove the present ones.
  std::optional<int64_t> set;    // with `position`
  std::optional<int64_t> position;

  std::optional<std::vector<HeldRetry>> hold;
  std::optional<int64_t> release;  // a log offset

  [[nodiscard]] bool concerns_only_leases() const {
    return !commit && !move_to && !shares && !position && !hold && !release;
  }

  template <typename V>
  void Fields(V& v) {
    v.Field("begun", begun);
    v.Field("commit", commit);
    v.Field("done", done);
    v.Field("drop", drop);
    v.Field("from", from);
    v.Field("hold", hold);
    v.Field("key", key);
    v.Field("leases", leases);
    v.Field("moveTo", move_to);
    v.Field("next", next);
    v.Field("position", position);
    v.Field("queueId", queue_id);
    v.Field("release", release);
    v.Field("set", set);
    v.Field("shares", shares);
    v.Field("skipTo", skip_to);
  }
};

class Cursor {
 public:
  // Where the offset comes from.
  enum class State : uint8_t {
    kNone,         // Only what is pending says where the cursor is.
    kProvisional,  // The queue ended here when the consumer group subscribed (CURSOR-3).
    kStarted,      // A first pull has fixed it, and no member has committed yet (CURSOR-4).
    kCommitted,
    kReset,  // An operator has set it, and no member has followed yet (BROKER-ADMIN-15).
  };
  using HeldRetries = std::map<int64_t, HeldRetry>;  // by log offset
  // What a broker keeps in memory about the cursor's readers. No record has it.
  struct Notes {
    Tick reset_until;
    bool is_told = false;            // A member has learnt that the cursor is provisional or reset.
    bool has_asked_for_end = false;  // A member has done so after it was told.
  };
  // The largest times of the leases that changes have brought.
  struct LatestLease {
    int64_t pop_time = 0;
    int64_t due = 0;
  };

  Cursor() = default;
  Cursor(const Cursor& other);
  Cursor(Cursor&&) = default;
  Cursor& operator=(const Cursor& other) { return *this = Cursor(other); }
  Cursor& operator=(Cursor&&) = default;
  ~Cursor() = default;

  // A cursor that is empty stands for none.
  [[nodiscard]] bool empty() const { return state_ == State::kNone && pending_ == nullptr; }
  [[nodiscard]] State state() const { return state_; }
  // KEPT-1: a consumer that keeps its own offsets only ever starts.
  [[nodiscard]] bool has_consumed() const { return state_ >= State::kCommitted || has_pending(); }
  // All messages before it are done. Only Commit, MoveTo and ClampTo take it back.
  [[nodiscard]] int64_t offset() const;
  [[nodiscard]] bool has_pending() const { return pending_ != nullptr; }
  // These are null if there are none. Change leases only through Apply, apart from rejections.
  [[nodiscard]] PopQueue* leases() const { return pending_ ? pending_->leases.get() : nullptr; }
  [[nodiscard]] const Shares* shares() const { return pending_ ? pending_->shares.get() : nullptr; }
  [[nodiscard]] const HeldRetries* held() const {
    return pending_ && !pending_->held.empty() ? &pending_->held : nullptr;
  }
  [[nodiscard]] Notes& notes() const { return notes_; }
  // Whether both have the same offset, leases, shares and held retries.
  [[nodiscard]] bool StandsAs(const Cursor& other) const;

  // Has no effect unless the cursor is empty.
  void Begin(int64_t provisional_offset);
  // All messages before `offset` are done. With leases or shares, a lower offset has no effect.
  void Commit(int64_t offset, State state = State::kCommitted);
  // All messages from `offset` on are new, whatever was pending. Held retries stay.
  void MoveTo(int64_t offset, State state = State::kCommitted);
  // Replaces the leases by those of `state`, which has `begun`, `next` and maybe `leases`.
  void BeginLeases(const QueueChange& state, LatestLease& latest);
  void Apply(const QueueChange& change, LatestLease& latest);
  // The queue ends at `end`, and the log at `log_end`. False: nothing lay behind them.
  bool ClampTo(int64_t end, int64_t log_end);

  // These forget one part as if it had never been there, for a file that replaces it.
  void ForgetOffset() { state_ = State::kNone; }
  void ForgetLeases();
  void ForgetPending() { pending_.reset(); }

 private:
  struct Pending {
    std::unique_ptr<PopQueue> leases;
    std::unique_ptr<Shares> shares;
    HeldRetries held;
  };

  Pending& MakePending();
  void ApplyToLeases(const QueueChange& change, LatestLease& latest);
  void KeepOffset();
  void Settle();

  int64_t offset_ = 0;  // as it was last committed or set
  std::unique_ptr<Pending> pending_;
  mutable Notes notes_;
  State state_ = State::kNone;
};

}  // namespace rmq::broker
