#include "raft/model_judge.h"

#include <algorithm>
#include <utility>

#include "raft/generation.h"

namespace rmq::raft {
namespace {

bool HasLossRecord(std::span<const ModelEntry> log, size_t from) {
  return std::ranges::count(log.subspan(std::min(from, log.size())), ModelEntry::Kind::kLossRecord,
                            &ModelEntry::kind) > 0;
}

}  // namespace

void ModelJudge::OnLeader(int64_t term, const std::string& id, bool has_unrecorded_loss) {
  ++counts_.elections;
  if (leaders_.emplace(term, id).first->second != id && tolerance_ != Tolerance::kSavedLoss) {
    Report("a term has two leaders");
  }
  if (has_unrecorded_loss) term_of_last_loss_ = std::max(term_of_last_loss_, term);
}

// SITE-11: each leader of a generation descends from its one founder.
void ModelJudge::OnFirstEpoch(std::span<const ModelEntry> log) {
  const int64_t generation = GenerationOf(log.back().term);
  if (generation == 0) return;
  const int64_t founding = founding_epochs_.emplace(generation, log.back().serial).first->second;
  if (std::ranges::count(log, founding, &ModelEntry::serial) == 0) {
    Report("a leader lacks the first epoch of its generation");
  }
}

void ModelJudge::OnCommit(int64_t term, std::span<const ModelEntry> log, size_t count,
                          bool has_unrecorded_loss) {
  const std::span<const ModelEntry> commits = log.first(count);
  const auto [added, lost] = std::ranges::mismatch(commits, committed_);
  if (added == commits.end()) return;
  // A leader before a recorded loss may count acknowledgements that are still under way.
  if (tolerance_ != Tolerance::kNoLoss && term < term_of_last_loss_) return;
  // The old site may commit until it hears of the takeover. It saves those records then.
  if (GenerationOf(term) < committed_generation_) return;
  const bool takes_over =
      std::exchange(committed_generation_, GenerationOf(term)) < GenerationOf(term);
  if (!committed_.empty() && committed_.back().home.site != commits.back().home.site)
    ++counts_.moves;
  if (lost != committed_.end()) {
    const auto from = static_cast<size_t>(added - commits.begin());
    const bool is_recorded = has_unrecorded_loss || HasLossRecord(log, from);
    if (takes_over && is_recorded) {
      ++counts_.recorded_losses;
    } else {
      OnLost({lost, committed_.end()}, is_recorded);
    }
    open_loss_ = from;
  }
  CheckOpenLoss(log, count, has_unrecorded_loss);
  for (const ModelEntry& entry : std::span(added, commits.end())) {
    unsaved_.erase(entry.serial);
    if (entry.kind == ModelEntry::Kind::kMessage && entry.term == term) {
      acknowledged_.insert(entry.serial);
    }
  }
  committed_.assign(commits.begin(), commits.end());
  ++counts_.commits;
}

// Each later leader takes over the duty to write the record. Only a restore may forget it.
void ModelJudge::CheckOpenLoss(std::span<const ModelEntry> log, size_t count,
                               bool has_unrecorded_loss) {
  if (!open_loss_.has_value() || tolerance_ == Tolerance::kSavedLoss) return;
  if (!has_unrecorded_loss && !HasLossRecord(log, *open_loss_)) Report("a loss is forgotten");
  if (HasLossRecord(log.first(count), *open_loss_)) open_loss_.reset();
}

void ModelJudge::OnLost(std::span<const ModelEntry> lost, bool is_recorded) {
  if (is_recorded && tolerance_ != Tolerance::kNoLoss) {
    ++counts_.recorded_losses;
    return;
  }
  if (tolerance_ != Tolerance::kSavedLoss) {
    Report("a commit is lost");
    return;
  }
  for (const ModelEntry& entry : lost) {
    if (!acknowledged_.contains(entry.serial)) continue;
    if (saved_.contains(entry.serial)) {
      ++counts_.saved_messages;
    } else if (has_copy_(entry)) {
      unsaved_.insert(entry.serial);
    } else {
      Report("a message is lost in silence");
    }
  }
}

void ModelJudge::OnSaved(std::span<const ModelEntry> entries) {
  for (const ModelEntry& entry : entries) {
    saved_.insert(entry.serial);
    if (unsaved_.erase(entry.serial) > 0) ++counts_.saved_messages;
  }
}

void ModelJudge::Report(const std::string& violation) {
  if (violation_.empty()) violation_ = violation;
}

bool ModelJudge::HasAllCommits(std::span<const ModelEntry> log) const {
  return std::ranges::mismatch(committed_, log).in1 == committed_.end();
}

}  // namespace rmq::raft
