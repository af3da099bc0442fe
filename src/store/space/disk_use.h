// DiskUse collects what the policy for space decides by: the disks' figures, the state of the log's
// oldest file, and the news of the replica group. It asks the policy for each who wants to know,
// and logs when the store begins or ends to refuse messages. It has no rule of its own.
//
// The disks are measured now and then. Log files that are made or removed in between count at once.
// Part of one MessageStore, on its executor. Rules: spec/store/space.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/runtime.h"
#include "store/space/pin.h"
#include "store/space/space_policy.h"
#include "store/store_options.h"

namespace rmq::store {

class CommitLog;
class LogPositions;

// What an operator is shown.
struct SpaceReport {
  std::string oldest_file;                  // what holds it
  std::string advice;                       // Empty while the disk has room.
  std::optional<seconds> time_until_short;  // Empty: never, at the present rate.
};

class DiskUse {
 public:
  // Both outlive it. `options` may change.
  DiskUse(runtime::Runtime& runtime, const RetentionOptions& options)
      : runtime_(runtime), options_(options) {}

  // Must be called before any other function. The references outlive it.
  void Watch(CommitLog& log, const LogPositions& positions, const int64_t& extract_bytes,
             std::string root_path);

  // After a failure the last figures stay.
  Result<void> Measure(Context& ctx);
  // SPACE-9. Fails with kInvalidArgument if the log's disk is too small for its files.
  [[nodiscard]] Result<void> CheckSize() const;

  [[nodiscard]] SpacePlan Plan() const { return PlanSpace(State()); }
  [[nodiscard]] DiskFigures Figures() const;

  // --- from retention ---
  // KEPT-22: while the result lives, Measure keeps the last figures. An extract is then on the disk
  // beside the file that it replaces, and no send is to be refused for that.
  [[nodiscard]] auto PauseMeasuring() {
    is_paused_ = true;
    const auto resume = [](DiskUse* disk) { disk->is_paused_ = false; };
    return std::unique_ptr<DiskUse, decltype(resume)>(this, resume);
  }
  // Holds for the file that is the oldest now.
  void NoteOldest(bool is_expired, Pin pin);
  void NoteTimeToDelete(bool is_time) { is_time_to_delete_ = is_time; }
  void ForgetNoSpace() { met_no_space_ = false; }
  // Logs if the refusal of messages, or its reason, has changed.
  void LogChanges();

  // --- from the appender ---
  void NoteMaster(bool is_master) { is_master_ = is_master; }
  void NoteNoSpace() { met_no_space_ = true; }
  // A record does not fit in the room that is left without a further file.
  void NoteNeedOfNextFile();
  // The disk counts as failing for some seconds, or until an append succeeds.
  void NoteFailedAppend(const Error& why);
  void NoteAppend() { failing_until_ = Tick{}; }

  // --- from replication; news counts for 10 s ---
  // Until its first leader has had time to say, a member assumes that the others have room.
  void NoteElections();
  void NoteHeadroomOfMajority(int32_t headroom);
  void NoteFollowersAreFull(bool are_full) { followers_are_full_ = are_full; }
  [[nodiscard]] bool followers_are_full() const { return followers_are_full_; }
  // REQUIRES: this log is a part of the master's.
  void NoteMastersLog(CommitLogOffset begin, CommitLogOffset end, bool refuses_sends);

  // --- in words ---
  // "/store/commitlog: 91 % of the disk are used"
  [[nodiscard]] std::string ToString() const;
  // The error for a sender. It names no topic, since the sender may be another tenant.
  [[nodiscard]] Error RefusalError() const;
  // Says that this member fails, refuses sends or is relieved, and what to do. Empty: none of them.
  [[nodiscard]] std::string Trouble() const;
  [[nodiscard]] SpaceReport Report() const;

 private:
  struct Measured {
    int64_t total_bytes = 0;
    int64_t other_bytes = 0;  // used, but not by log files or extracts
    int64_t extract_bytes = 0;
    int root_percent = 0;
  };
  struct MastersLog {
    CommitLogOffset begin;
    CommitLogOffset end;
    bool refuses_sends = false;
    Tick known_until;
  };

  [[nodiscard]] SpaceState State() const;
  [[nodiscard]] std::string Explain(const SpaceState& state, const SpacePlan& plan) const;
  void SampleGrowth(Tick now);

  runtime::Runtime& runtime_;
  const RetentionOptions& options_;
  CommitLog* log_ = nullptr;
  const LogPositions* positions_ = nullptr;
  const int64_t* extract_bytes_ = nullptr;
  std::string root_path_;
  std::optional<Measured> measured_;
  bool is_paused_ = false;

  std::optional<CommitLogOffset> judged_file_;  // The begin of the file that the next two are of.
  bool is_expired_ = false;
  Pin pin_;
  bool is_time_to_delete_ = false;

  bool is_master_ = true;
  bool met_no_space_ = false;
  std::optional<CommitLogOffset> needed_file_;  // its begin
  std::string failure_;
  Tick failing_until_;

  bool elects_ = false;
  bool majority_is_short_ = false;
  int32_t majority_headroom_ = 0;
  Tick majority_known_until_;
  bool followers_are_full_ = false;
  MastersLog masters_log_;

  std::optional<Deletion> logged_;  // Set while the log says that messages are refused.
  Tick sampled_at_;
  CommitLogOffset sampled_end_;
  int64_t grown_bytes_ = 0;
  milliseconds growth_span_{0};  // in which the log has grown by them
};

}  // namespace rmq::store
