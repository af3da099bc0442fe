// What the Oracle excuses after a power cut, a failover, damage or retention, and how much that is.
#include <algorithm>

#include "base/text.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {
namespace {

// Offsets and leases have the key topic@group.
bool Mentions(std::string_view changes, std::string_view topic_or_group) {
  return changes.contains(fmt::format("\"{}\"", topic_or_group)) ||
         changes.contains(fmt::format("@{}\"", topic_or_group));
}

// Each line of `changes` begins with the name of its table.
std::set<std::string_view> TablesThatMention(std::string_view changes, std::string_view name) {
  std::set<std::string_view> tables;
  while (!changes.empty()) {
    std::string_view line = TakePart(changes, '\n');
    if (Mentions(line, name)) tables.insert(TakePart(line, ' '));
  }
  return tables;
}

}  // namespace

// --- power cuts and failovers ---

void Oracle::MayLoseSuffix(const std::string& broker_name, const KeptLog& kept) {
  Cut(broker_name, kept);
}

// A failover that begins while another one lasts is a part of that one.
void Oracle::BeginFailover(const std::string& broker_name, const KeptLog& kept, Tick copied_until) {
  Cut(broker_name, kept);
  if (!IsInFailover(broker_name)) failovers_[broker_name].push_back({copied_until, kNever});
}

// What the former master has acked meanwhile is not promised, wherever it lies.
void Oracle::EndFailover(const std::string& broker_name, const KeptLog& kept, Tick now) {
  failovers_.at(broker_name).back().until = now;
  Cut(broker_name, kept);
}

bool Oracle::IsInFailover(const std::string& broker_name) const {
  const auto failovers = failovers_.find(broker_name);
  return failovers != failovers_.end() && failovers->second.back().until == kNever;
}

bool Oracle::MayBeUndone(const std::string& broker_name, Interval request) const {
  const auto failovers = failovers_.find(broker_name);
  return failovers != failovers_.end() &&
         std::ranges::any_of(failovers->second, [&](const Interval& failover) {
           return failover.from <= request.until && request.from <= failover.until;
         });
}

bool Oracle::WasCutSince(const std::string& broker_name, int cuts) const {
  if (IsInFailover(broker_name)) return true;
  const auto kept = kept_by_cuts_.find(broker_name);
  return kept != kept_by_cuts_.end() && kept->second.rbegin()->first > cuts;
}

bool Oracle::MayHaveLostSince(const std::string& broker_name, int cuts,
                              const std::string& name) const {
  if (IsDamaged(name)) return true;
  if (keeps_acked_.contains(broker_name) || !WasCutSince(broker_name, cuts)) return false;
  const std::map<int, KeptLog>& kept = kept_by_cuts_.at(broker_name);
  return IsInFailover(broker_name) ||
         std::any_of(kept.upper_bound(cuts), kept.end(),
                     [&](const auto& cut) { return !cut.second.names.contains(name); });
}

bool Oracle::MayHaveCut(const Subject& subject) const {
  if (subject.is_acknowledged && keeps_acked_.contains(subject.broker)) return false;
  if (!WasCutSince(subject.broker, subject.began.cuts)) return false;
  const std::map<int, KeptLog>& kept = kept_by_cuts_.at(subject.broker);
  // During a failover two masters may write different records at one offset.
  return IsInFailover(subject.broker) ||
         MayBeUndone(subject.broker, {subject.began.at, subject.answered}) ||
         std::any_of(kept.upper_bound(subject.began.cuts), kept.end(),
                     [&](const auto& cut) { return cut.second.end <= subject.log_offset; });
}

bool Oracle::MayBeLost(const MessageId& id) const {
  const std::optional<Number> number = names_.Find(id);
  return !number.has_value() || !sends_[*number].promised || sends_[*number].damaged;
}

// The queue may give its offsets again.
void Oracle::ForgetOffsets(QueueEntry& queue) {
  for (Slot& slot : queue.second.slots) slot.promised = false;
  queue.second.checked_min = 0;
  for (auto& [name, group] : groups_) {
    const auto last = group.last_first_time.find(queue.first);
    if (last != group.last_first_time.end()) last->second = -1;
    group.handled_to.erase(queue.first);
  }
}

void Oracle::MayBeginAnew(const std::string& broker_name, const std::string& topic) {
  for (QueueEntry& queue : queues_) {
    if (queue.first.broker_name == broker_name && queue.first.topic == topic) ForgetOffsets(queue);
  }
}

void Oracle::Cut(const std::string& broker_name, const KeptLog& kept) {
  const int64_t kept_end = keeps_acked_.contains(broker_name) ? INT64_MAX : kept.end;
  OnlyTheseRetriesAreKept(kept.names);
  for (QueueEntry& queue : queues_) {
    if (queue.first.broker_name == broker_name) ForgetOffsets(queue);
  }
  const int cut = ++cuts_;
  kept_by_cuts_[broker_name][cut] = kept;
  for (Number i = 0; i < sends_.size(); ++i) {
    Send& send = sends_[i];
    if (send.outcome != Outcome::kOk || send.queue->first.broker_name != broker_name) continue;
    if (send.promised && send.commit_log_offset < kept_end) {
      Slot* slot = QueueOf(send.queue->first).second.Find(send.queue_offset);
      const bool may_be_deleted = topics_.Had(TopicHistory::Kind::kDeletion, broker_name,
                                              send.queue->first.topic, send.began.at);
      if (slot != nullptr && !may_be_deleted) *slot = {.message = i, .promised = !send.damaged};
      continue;
    }
    // Of an answer that may be from before an earlier cut nobody knows whose neighbour it is.
    if (send.promised && send.first_cut == 0) send.first_cut = cut;
    send.promised = false;
  }
}

bool Oracle::HasOpenRetries() const {
  return std::ranges::any_of(groups_,
                             [](const auto& group) { return !group.second.open_retries.empty(); });
}

void Oracle::OnlyTheseRetriesAreKept(const RecordNames& names) {
  for (auto& [name, group] : groups_) {
    std::erase_if(group.open_retries, [&](const auto& retry) {
      if (names.contains(retry.second.name)) return false;
      Set(group.retry_is_gone, retry.first);
      return true;
    });
  }
}

// --- damage ---

void Oracle::LogDamaged(const std::string& broker_name, int64_t from, int64_t to,
                        const RecordNames& names) {
  damage_.emplace(broker_name, std::pair(from, to));
  damaged_.insert(names.begin(), names.end());
  for (const std::string& name : names) {
    if (const auto number = names_.Find(name)) sends_[*number].damaged = true;
  }
  // Their slots may be empty, and may be filled anew.
  for (auto& [queue, seen] : queues_) {
    for (Slot& slot : seen.slots) {
      if (slot.message != kNobody && sends_[slot.message].damaged) slot.promised = false;
    }
  }
}

bool Oracle::IsLogDamaged(const std::string& broker_name, int64_t from, int64_t to) const {
  const auto [first, last] = damage_.equal_range(broker_name);
  return std::any_of(first, last, [&](const auto& damage) {
    return damage.second.first < to && from < damage.second.second;
  });
}

void Oracle::MetadataDamaged(const std::string& broker_name, DamagedMetadata record) {
  damaged_metadata_.emplace(broker_name, std::move(record));
}

bool Oracle::IsMetadataDamaged(const std::string& broker_name, std::string_view name) const {
  const auto [first, last] = damaged_metadata_.equal_range(broker_name);
  return std::any_of(first, last,
                     [&](const auto& entry) { return Mentions(entry.second.changes, name); });
}

bool Oracle::IsChangeDamaged(const std::string& broker_name, std::string_view name,
                             Tick since) const {
  const auto [first, last] = damaged_metadata_.equal_range(broker_name);
  return std::any_of(first, last, [&](const auto& entry) {
    const DamagedMetadata& record = entry.second;
    return record.may_be_only_copy && since <= record.at &&
           !std::ranges::includes(TablesThatMention(record.later_changes, name),
                                  TablesThatMention(record.changes, name));
  });
}

// --- retention ---

void Oracle::LogOfMemberBeginsAt(const std::string& broker_name, int64_t begin) {
  int64_t& latest = latest_log_begin_[broker_name];
  latest = std::max(latest, begin);
}

bool Oracle::HasExpiredAtMember(const std::string& broker_name, int64_t commit_log_offset) const {
  const auto latest = latest_log_begin_.find(broker_name);
  return latest != latest_log_begin_.end() && commit_log_offset < latest->second;
}

void Oracle::MayHaveExpired(const MessageQueue& queue, int64_t min) {
  for (Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.queue->first != queue) continue;
    send.lost = send.lost || send.queue_offset < min;
  }
}

// --- the table of excuses ---

Moment Oracle::Now() const {
  return {.at = cluster_ == nullptr ? Tick{} : cluster_->sim().Now(), .cuts = cuts_};
}

const Excuse* Oracle::UseExcuse(Promise promise, const Subject& subject) {
  if (is_strict_) return nullptr;
  const std::span<const Excuse> all = AllExcuses();
  const auto excuse = std::ranges::find_if(all, [&](const Excuse& one) {
    return (one.promises >> std::to_underlying(promise) & 1U) != 0 && one.covers(*this, subject);
  });
  if (excuse == all.end()) return nullptr;
  if (const auto number = names_.Find(subject.record)) {
    sends_[*number].is_excused |= excuse->kind != Excuse::Kind::kReportedRemoval;
  }
  const uint64_t hash =
      StableHash(fmt::format("{} {} {} {} {} {}", excuse->name, std::to_underlying(promise),
                             subject.broker, subject.record, subject.item, subject.group));
  if (excused_subjects_.insert(hash).second) ++excuse_counts_.at(excuse - all.begin());
  return &*excuse;
}

size_t Oracle::CountExcusedMessages() const {
  return std::ranges::count_if(
      sends_, [](const Send& send) { return send.is_excused && send.acked_at != kNever; });
}

bool Oracle::HasDeadLetters() const {
  return std::ranges::any_of(groups_, [](const auto& group) {
    return !group.second.handed_back.empty() || !group.second.given_up.empty();
  });
}

}  // namespace rmq::simtest
