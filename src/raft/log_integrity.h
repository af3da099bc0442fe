// LogIntegrity says whether a member's log may have lost its end. It is the only record of that
// fact: elections, recovery and the rewinding of consumers all go by it.
//
//              Suspect                      AcceptLoss
//   intact ──────────────► suspect ──────────────────────► loss not yet recorded
//     ▲ ▲                     │                                     │
//     │ └───── CaughtUp ──────┘                                     │
//     └─────────────────────────── LossRecorded ────────────────────┘
//
// A suspect log may lack records that the member has acknowledged, and another member may still
// have them. An unrecorded loss is final: no member has a better log, but the record that sends
// consumers back is not committed yet. Such a log can become suspect again, and then keeps the
// place of its loss. No I/O; nothing fails. Rules: spec/ha/roles.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace rmq::raft {

class LogIntegrity {
 public:
  static LogIntegrity Suspected() {
    LogIntegrity integrity;
    integrity.Suspect();
    return integrity;
  }

  [[nodiscard]] bool is_suspect() const { return is_suspect_; }
  // If it is set, a master of master/slave serves only after a slave has replied and its own log
  // reaches this offset.
  [[nodiscard]] std::optional<int64_t> suspect_until() const { return suspect_until_; }
  // Where the log ended at the first loss that no committed record has yet.
  [[nodiscard]] std::optional<int64_t> unrecorded_loss() const { return unrecorded_loss_; }

  // The log may have lost its end, by a power cut, a failed disk or a restore.
  void Suspect() { is_suspect_ = true; }
  // The same, and another member is known to have had the log up to `end`. 0: the end is unknown.
  void SuspectUntil(int64_t end) {
    is_suspect_ = true;
    if (end > 0 || !suspect_until_.has_value()) suspect_until_ = end;
  }
  // The member waits for no particular end any more. The log stays suspect.
  void ForgetEnd() { suspect_until_.reset(); }
  // The log has every commit again.
  void CaughtUp() {
    is_suspect_ = false;
    suspect_until_.reset();
  }
  // The member goes on as the leader with a log that ends at `end`.
  void AcceptLoss(int64_t end) {
    CaughtUp();
    FollowLoss(end);
  }
  // The member has copied a log up to `end`, where its leader has accepted a loss.
  void FollowLoss(int64_t end) { unrecorded_loss_ = std::min(unrecorded_loss_.value_or(end), end); }
  void LossRecorded() { unrecorded_loss_.reset(); }

  auto operator<=>(const LogIntegrity&) const = default;

  // The stores of earlier releases have the first and the last of these names.
  template <typename V>
  void Fields(V& v) {
    v.Field("lossIsAccepted", is_suspect_);
    v.Field("suspectUntil", suspect_until_);
    v.Field("unrecordedLoss", unrecorded_loss_);
  }

 private:
  bool is_suspect_ = false;
  std::optional<int64_t> suspect_until_;
  std::optional<int64_t> unrecorded_loss_;
};

}  // namespace rmq::raft
