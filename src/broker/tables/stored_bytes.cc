#include "broker/tables/stored_bytes.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "base/result.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

// The store times of the recent counts differ by no more, also while old messages are counted.
constexpr int64_t kRecentSpanMs = 60'000;
// The JSON of a change without names takes no more, and JSON no more for one byte of a name.
constexpr size_t kBytesOfEmptyCounts = 200;
constexpr size_t kBytesOfEscape = 6;

}  // namespace

std::string LimitKeyOf(ByteOwner owner, std::string_view name) {
  return fmt::format("{}:{}", owner == ByteOwner::kTopic ? "Topic" : "User", name);
}

const ByteCounts& StoredBytes::CountsOf(ByteOwner owner) const {
  return is_counting_ ? LedgerOf(owner).current : LedgerOf(owner).logged;
}

ByteCounts::Horizon StoredBytes::HorizonAt(WallTime now) const {
  return {.log_begin = store_.MinCommitLogOffset().value,
          .expired_ms = now.ms - milliseconds(hours(config_.file_reserved_time_hours)).count()};
}

// --- counting ---

void StoredBytes::BeginCounting() {
  BecomeReplica();
  for (Ledger& ledger : ledgers_) ledger.current = ledger.logged;
  last_counted_ = {};
  is_counting_ = true;
}

void StoredBytes::BecomeReplica() {
  is_counting_ = false;
  refusals_.clear();
  for (Ledger& ledger : ledgers_) {
    ledger.current = ledger.unlogged = {};
    ledger.recent.clear();
  }
}

void StoredBytes::Count(ByteOwner owner, std::string_view name, const Amount& amount) {
  if (!is_counting_ || name.empty() || amount.bytes == 0) return;
  if (amount.last_message < recent_file_ || amount.last_message >= recent_file_end_ ||
      std::abs(amount.store_time.ms - recent_time_.ms) > kRecentSpanMs) {
    Settle();
    const int64_t file_size = store_.log().file_size();
    recent_file_ = CommitLogOffset{amount.last_message.value / file_size * file_size};
    recent_file_end_ = recent_file_ + file_size;
    recent_time_ = amount.store_time;
  }
  if (owner == ByteOwner::kTopic) last_counted_ = std::max(last_counted_, amount.last_message);
  auto& recent = LedgerOf(owner).recent;
  auto found = recent.find(name);
  if (found == recent.end()) found = recent.emplace(name, 0).first;
  found->second += amount.bytes;
}

void StoredBytes::CountForUser(std::string_view user, const store::PutResult& put, bool waits) {
  Amount amount;
  amount.Add(put);
  if (waits) amount.Add(put);
  Count(ByteOwner::kUser, user, amount);
}

void StoredBytes::AddInFlight(ByteOwner owner, std::string_view name, int64_t bytes) {
  if (name.empty()) return;
  auto& in_flight = LedgerOf(owner).in_flight;
  auto found = in_flight.find(name);
  if (found == in_flight.end()) found = in_flight.emplace(name, 0).first;
  found->second += bytes;
  RMQ_ASSERT(found->second >= 0);
  if (found->second == 0) in_flight.erase(found);
}

int64_t StoredBytes::UsedBy(ByteOwner owner, std::string_view name) const {
  const Ledger& ledger = LedgerOf(owner);
  const auto bytes_in = [&](const auto& counts) {
    const auto found = counts.find(name);
    return found == counts.end() ? 0 : found->second;
  };
  return ledger.current.SumsOf(name, HorizonNow()).retained + bytes_in(ledger.recent) +
         bytes_in(ledger.in_flight);
}

// Each name is added by itself, so the order of the hash table has no effect.
void StoredBytes::Settle() {
  const ByteCounts::Horizon horizon = HorizonAt(recent_time_);
  for (Ledger& ledger : ledgers_) {
    for (ByteCounts* counts : {&ledger.current, &ledger.unlogged}) {
      counts->DropBefore(horizon.log_begin);
      for (const auto& [name, bytes] : ledger.recent) {
        counts->Add(name, {recent_file_.value, recent_time_.ms, bytes}, horizon);
      }
    }
    if (!ledger.recent.empty()) ledger.recent.clear();
  }
}

// --- the table ---

bool StoredBytes::Record(Scope scope) {
  if (!is_counting_) return false;
  Settle();
  const bool with_topics = scope == Scope::kUsersAndTopics && has_unlogged(ByteOwner::kTopic);
  if (!with_topics && !has_unlogged(ByteOwner::kUser)) return false;
  StoredBytesChange change{.horizon = HorizonAt(recent_time_)};
  size_t size = kBytesOfEmptyCounts;
  const auto take = [&](ByteOwner owner, ByteCounts::Texts& added) {
    for (auto& [name, text] : std::exchange(LedgerOf(owner).unlogged, {}).ToTexts()) {
      const size_t more = kBytesOfEscape * (name.size() + 1) + text.size();
      if (size > kBytesOfEmptyCounts && size + more > log_.max_change_size()) {
        Propose({.added = std::exchange(change.added, {}), .horizon = change.horizon});
        size = kBytesOfEmptyCounts;
      }
      size += more;
      added.emplace(name, std::move(text));
    }
  };
  take(ByteOwner::kUser, change.added.users);
  if (with_topics) {
    take(ByteOwner::kTopic, change.added.topics);
    change.added.last_message = last_counted_.value;
  }
  Propose(std::move(change));
  return true;
}

// While this broker stays the master, a record that has failed is not in the log.
void StoredBytes::Propose(StoredBytesChange change) {
  TableChange encoded = Encode(change);
  log_.Propose({std::move(encoded)}, Flush::kAsMessages,
               [this, change = std::move(change)](const Result<void>& outcome) {
                 if (outcome.has_value() || !log_.is_master()) return;
                 RMQ_REACHED("broker: a record of stored bytes fails");
                 LedgerOf(ByteOwner::kTopic).unlogged.Add(change.added.topics, change.horizon);
                 LedgerOf(ByteOwner::kUser).unlogged.Add(change.added.users, change.horizon);
               });
}

void StoredBytes::ApplyChange(StoredBytesChange change, const RecordInfo& /*record*/) {
  for (Ledger& ledger : ledgers_) ledger.logged.DropBefore(change.horizon.log_begin);
  LedgerOf(ByteOwner::kTopic).logged.Add(change.added.topics, change.horizon);
  LedgerOf(ByteOwner::kUser).logged.Add(change.added.users, change.horizon);
  if (change.added.last_message.has_value()) {
    last_logged_ = CommitLogOffset{*change.added.last_message};
  }
  MarkChanged();
}

Result<StoredBytesState> StoredBytes::CopyState(Context& /*ctx*/) const {
  return StoredBytesState{
      .topics = LedgerOf(ByteOwner::kTopic).logged.ToTexts(),
      .users = LedgerOf(ByteOwner::kUser).logged.ToTexts(),
      .last_message = last_logged_.transform([](CommitLogOffset at) { return at.value; })};
}

void StoredBytes::ReplaceState(StoredBytesState state) {
  for (Ledger& ledger : ledgers_) ledger.logged = {};
  LedgerOf(ByteOwner::kTopic).logged.Add(state.topics, {});
  LedgerOf(ByteOwner::kUser).logged.Add(state.users, {});
  last_logged_ = state.last_message.transform([](int64_t at) { return CommitLogOffset{at}; });
}

}  // namespace rmq::broker
