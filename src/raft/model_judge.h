// ModelJudge watches the leaders and commits of a ModelCluster, and says when the group has broken
// a promise. It uses none of the rules that it judges. Rules: "The model" in spec/ha/roles.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace rmq::raft {

// Which members may lead. The members and the witnesses of the first site have the number 0.
struct ModelHome {
  int site = 0;
  uint8_t voter_bits = 0;  // DLedger: one bit for each member that votes
  int64_t first_term = 0;  // controller mode: WitnessCampaign::Candidate::first_term

  bool operator==(const ModelHome&) const = default;
};

// One step of a member's log in the model.
struct ModelEntry {
  enum class Kind : uint8_t { kMessage, kLossRecord, kEpoch, kEpochAfterLoss };
  int64_t term = 0;
  int64_t epoch = 0;
  int64_t serial = 0;  // No two entries have the same.
  Kind kind = Kind::kMessage;
  ModelHome home;  // of its epoch

  [[nodiscard]] bool begins_epoch() const { return kind >= Kind::kEpoch; }
  bool operator==(const ModelEntry&) const = default;
};

class ModelJudge {
 public:
  // What may happen to a commit. Each value allows what those in front of it allow.
  enum class Tolerance : uint8_t {
    kNoLoss,
    kRecordedLoss,  // The leader that lacks it records a loss.
    kSavedLoss,     // A member saves it. Members may forget votes, so a term may have two leaders.
  };
  struct Counts {
    int64_t commits = 0;
    int64_t elections = 0;
    int64_t recorded_losses = 0;  // of commits
    int64_t saved_messages = 0;   // that were acknowledged, and lost without a record
    int64_t moves = 0;            // commits at another site than the commit before
  };

  // `has_copy` says whether the log of any member has that entry.
  ModelJudge(Tolerance tolerance, std::function<bool(const ModelEntry&)> has_copy)
      : tolerance_(tolerance), has_copy_(std::move(has_copy)) {}

  void OnLeader(int64_t term, const std::string& id, bool has_unrecorded_loss);
  // A leader has begun the first epoch of its term, which is the end of its `log`.
  void OnFirstEpoch(std::span<const ModelEntry> log);
  // The leader of `term` commits the first `count` entries of its `log`.
  void OnCommit(int64_t term, std::span<const ModelEntry> log, size_t count,
                bool has_unrecorded_loss);
  // A member saves these entries, and cuts them from its log.
  void OnSaved(std::span<const ModelEntry> entries);
  // The members that knew the last terms may all have lost their disks.
  void ForgetLeaders() { leaders_.clear(); }
  // Keeps the first violation.
  void Report(const std::string& violation);

  [[nodiscard]] bool HasAllCommits(std::span<const ModelEntry> log) const;
  [[nodiscard]] bool has_commits() const { return !committed_.empty(); }
  // Whether a member has a lost message that it has not saved yet.
  [[nodiscard]] bool awaits_saving() const { return !unsaved_.empty(); }
  [[nodiscard]] int64_t last_term() const {
    return leaders_.empty() ? 0 : leaders_.rbegin()->first;
  }
  [[nodiscard]] const std::string& violation() const { return violation_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  void CheckOpenLoss(std::span<const ModelEntry> log, size_t count, bool has_unrecorded_loss);
  void OnLost(std::span<const ModelEntry> lost, bool is_recorded);

  Tolerance tolerance_;
  std::function<bool(const ModelEntry&)> has_copy_;
  std::map<int64_t, std::string> leaders_;  // by term
  std::vector<ModelEntry> committed_;
  // The serials of messages. A message is acknowledged if the leader that wrote it commits it.
  std::set<int64_t> acknowledged_;
  std::set<int64_t> saved_;
  std::set<int64_t> unsaved_;
  int64_t term_of_last_loss_ = 0;
  std::map<int64_t, int64_t> founding_epochs_;  // the serial of the first one, by generation
  int64_t committed_generation_ = 0;            // of the last leader that has committed
  std::optional<size_t> open_loss_;  // Commits were lost from here on, and no commit records it.
  Counts counts_;
  std::string violation_;
};

}  // namespace rmq::raft
