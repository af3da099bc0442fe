#include "broker/tables/recoveries.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace rmq::broker {
namespace {

// The most JSON that an offset takes beside its key, with the order to forget its queue's leases.
constexpr size_t kRecoveredOffsetSize = 80;

enum class EntryClass : uint8_t { kRunning, kRemoval, kOffsetChange, kFinished };

EntryClass ClassOfEntry(const RecoveryEntry& entry) {
  if (entry.is_running()) return EntryClass::kRunning;
  if (!entry.is_available()) return EntryClass::kFinished;
  return entry.is_removal() ? EntryClass::kRemoval : EntryClass::kOffsetChange;
}

void AddEntryNote(RecoveryEntry& entry, std::string note) {
  if (entry.notes.size() >= Recoveries::kMostNotes) return;
  if (std::ranges::count(entry.notes, note) == 0) entry.notes.push_back(std::move(note));
}

void UpdateEntry(RecoveryEntry& entry, RecoveriesChange change) {
  if (change.start.has_value()) {
    entry.state = wire::kRecoveryRunning;
    entry.progress = change.start;
  }
  if (change.progress.has_value()) {
    const bool is_current = entry.is_running() && entry.progress.has_value() &&
                            entry.progress->began == change.progress->began;
    if (!is_current) return;
    entry.progress = change.progress;
  }
  if (change.state.has_value()) entry.state = *std::move(change.state);
  if (change.note.has_value()) AddEntryNote(entry, *std::move(change.note));
}

}  // namespace

std::vector<OffsetTable> SplitOffsets(const OffsetTable& offsets, size_t size_bytes) {
  std::vector<OffsetTable> parts;
  size_t size = 0;
  for (const auto& [key, queues] : offsets) {
    for (const auto& [queue_id, offset] : queues) {
      if (parts.empty() || size >= size_bytes) {
        parts.emplace_back();
        size = 0;
      }
      parts.back()[key][queue_id] = offset;
      size += key.size() + kRecoveredOffsetSize;
    }
  }
  return parts;
}

const RecoveryEntry* Recoveries::Find(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() || found->second.kind.empty() ? nullptr : &found->second;
}

const RecoveryEntry* Recoveries::FindDeletion(std::string_view topic, int64_t behind) const {
  const RecoveryEntry* first = nullptr;
  for (const auto& [id, entry] : entries_) {
    if (entry.topic != topic || entry.kind != wire::kDeletedTopicKind) continue;
    if (entry.until > behind && (first == nullptr || entry.until < first->until)) first = &entry;
  }
  return first;
}

const RecoveryEntry* Recoveries::FindLastDeletion(std::string_view topic) const {
  const RecoveryEntry* last = nullptr;
  for (const auto& [id, entry] : entries_) {
    if (entry.topic != topic || entry.kind != wire::kDeletedTopicKind) continue;
    if (last == nullptr || entry.until > last->until) last = &entry;
  }
  return last;
}

CommitLogOffset Recoveries::OldestNeeded() const {
  int64_t oldest = INT64_MAX;
  for (const auto& [id, entry] : entries_) {
    if (!entry.is_running() || !entry.progress.has_value()) continue;
    oldest = std::min(oldest, entry.is_removal() ? entry.progress->next : entry.progress->began);
  }
  return CommitLogOffset{oldest};
}

// The state id is drawn anew whenever a master starts, and differs between replica groups.
std::string Recoveries::NewId(std::string_view prefix) {
  constexpr uint64_t kTwelveDigits = (uint64_t{1} << 48) - 1;
  const std::string seed =
      fmt::format("{} {} {}", ++id_count_, log_.state_id(), applied_offset().value);
  return fmt::format("{}-{:012x}", prefix, StableHash(seed) & kTwelveDigits);
}

TableChange Recoveries::Adding(RecoveryEntry entry) {
  std::vector<OffsetTable> parts = SplitOffsets(entry.offsets, log_.max_change_size() / 2);
  if (parts.size() > 1) {
    entry.offsets.clear();
    for (OffsetTable& part : parts) {
      log_.Propose({Encode({.id = entry.id, .offsets = std::move(part)})}, Flush::kAsMessages,
                   nullptr);
    }
  }
  return Encode({.id = entry.id, .add = entry});
}

bool Recoveries::ClampTo(CommitLogOffset log_end) {
  bool clamped = false;
  for (auto& [id, entry] : entries_) {
    clamped |= entry.until > log_end.value;
    entry.until = std::min(entry.until, log_end.value);
    entry.from = std::min(entry.from, log_end.value);
    if (!entry.is_running() || !entry.progress.has_value()) continue;
    RecoveryProgress& progress = *entry.progress;
    if (progress.copied_behind <= log_end.value) continue;
    progress.copied_behind = progress.began = std::min(progress.began, log_end.value);
    progress.phase = std::min(progress.phase, RecoveryPhase::kCopy);
    progress.next = entry.from;
    progress.delivered_count = 0;
    clamped = true;
  }
  if (clamped) MarkChanged();
  return clamped;
}

void Recoveries::ApplyChange(RecoveriesChange change, const RecordInfo& record) {
  MarkChanged();
  if (change.expired.has_value()) {
    for (const std::string& id : *change.expired) {
      const auto entry = entries_.find(id);
      if (entry != entries_.end() && !entry->second.is_running()) entries_.erase(entry);
    }
  }
  if (change.offsets.has_value()) {
    const RecoveryEntry incomplete{.id = change.id, .until = record.offset.value};
    OffsetTable& known = entries_.try_emplace(change.id, incomplete).first->second.offsets;
    for (auto& [key, queues] : *change.offsets) known[key].merge(queues);
  }
  if (change.add.has_value()) Add(*std::exchange(change.add, std::nullopt), record);
  const bool may_grow = !change.progress.has_value() || change.state.has_value();
  if (const auto entry = entries_.find(change.id); entry != entries_.end()) {
    UpdateEntry(entry->second, std::move(change));
  }
  if (may_grow) KeepBounds();
}

void Recoveries::Add(RecoveryEntry entry, const RecordInfo& record) {
  // RECOVER-9.
  for (auto& [id, other] : entries_) {
    if (entry.kind != wire::kDeletedTopicKind) break;
    if (other.topic != entry.topic || !other.is_running()) continue;
    other.state = wire::kRecoveryAvailable;
    other.progress.reset();
    AddEntryNote(other, "A recovery was stopped, because the topic was deleted again.");
  }
  entry.until = record.offset.value;
  if (entry.time_ms == 0) entry.time_ms = record.store_time.ms;
  RecoveryEntry& place = entries_[entry.id];
  entry.offsets.merge(place.offsets);
  place = std::move(entry);
}

void Recoveries::KeepBounds() {
  using enum EntryClass;
  for (const auto& [which, most] :
       {std::pair(kRemoval, kMostRemovals), std::pair(kOffsetChange, kMostOffsetChanges),
        std::pair(kFinished, kMostFinished)}) {
    if (entries_.size() <= most) continue;
    size_t count = 0;
    auto oldest = entries_.end();
    for (auto at = entries_.begin(); at != entries_.end(); ++at) {
      if (ClassOfEntry(at->second) != which) continue;
      if (count++ == 0 || at->second.until < oldest->second.until) oldest = at;
    }
    if (count > most) entries_.erase(oldest);
  }
}

Result<RecoveriesState> Recoveries::CopyState(Context& ctx) const {
  RecoveriesState state;
  state.entries.reserve(entries_.size());
  RMQ_TRY(ForEachInSteps(ctx, entries_, [&](const std::string&, const RecoveryEntry& entry) {
    state.entries.push_back(entry);
    ctx.Spend(std::ssize(entry.offsets));
  }));
  return state;
}

void Recoveries::ReplaceState(RecoveriesState state) {
  entries_.clear();
  for (RecoveryEntry& entry : state.entries) {
    const std::string id = entry.id;
    entries_.emplace(id, std::move(entry));
  }
}

}  // namespace rmq::broker
