#include "broker/tables/catalog_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "base/hash.h"
#include "base/sim_assert.h"

namespace rmq::broker {
namespace {

// Digests are sums, so each bit has to depend on the whole entry.
uint64_t HashOfEntry(const CatalogEntry& entry) {
  const uint64_t hash = StableHash(fmt::format("{} {} {}\n{}\n{}\n{}", entry.stamp, entry.purged_at,
                                               entry.kind, entry.broker, entry.name, entry.value));
  return hash ^ (hash >> 32);
}

bool AreDigestsRight(const std::map<int64_t, CatalogEntry>& entries,
                     std::map<std::string, uint64_t> digests) {
  for (const auto& [position, entry] : entries) digests[entry.broker] -= HashOfEntry(entry);
  return std::ranges::all_of(digests, [](const auto& digest) { return digest.second == 0; });
}

}  // namespace

size_t SizeOf(const CatalogEntry& entry) {
  constexpr size_t kFieldNames = 120;
  return kFieldNames + entry.broker.size() + entry.name.size() + entry.value.size() * 5 / 4;
}

const CatalogEntry* CatalogTable::Find(const CatalogKey& key) const {
  const auto found = positions_.find(key);
  return found == positions_.end() ? nullptr : &entries_.at(found->second);
}

// CATALOG-2. Entries that groups have brought along when they joined share a stamp.
bool CatalogTable::IsNews(const CatalogEntry& entry) const {
  const CatalogEntry* known = Find(CatalogKey::Of(entry));
  const auto rank = [](const CatalogEntry& one) {
    return std::tuple(one.stamp, one.value.empty(), std::string_view(one.value), one.purged_at);
  };
  return known == nullptr || rank(entry) > rank(*known);
}

std::vector<CatalogEntry> CatalogTable::List(const std::string& broker,
                                             std::string_view kind) const {
  std::vector<CatalogEntry> listed;
  for (auto at = positions_.lower_bound({broker, std::string(kind), ""});
       at != positions_.end() && at->first.broker == broker && at->first.kind == kind; ++at) {
    const CatalogEntry& entry = entries_.at(at->second);
    if (!entry.value.empty()) listed.push_back(entry);
  }
  return listed;
}

bool CatalogTable::IsMember(const std::string& broker) const {
  const CatalogEntry* member = Find({"", std::string(wire::kMemberEntry), broker});
  return member != nullptr && !member->value.empty();
}

int64_t CatalogTable::ForgottenAt(const std::string& broker) const {
  const auto found = positions_.find({"", std::string(wire::kMemberEntry), broker});
  return found == positions_.end() || IsMember(broker) ? 0 : found->second;
}

CatalogEntry CatalogTable::keeper() const {
  const CatalogEntry* entry = Find({"", std::string(wire::kKeeperEntry), ""});
  return entry == nullptr ? CatalogEntry() : *entry;
}

CatalogTable::Page CatalogTable::Read(int64_t since, std::string_view broker,
                                      size_t size_bytes) const {
  Page page{.next = last_position_};
  size_t size = 0;
  for (auto at = entries_.upper_bound(since); at != entries_.end(); ++at) {
    const CatalogEntry& entry = at->second;
    if (!broker.empty() && !entry.broker.empty() && entry.broker != broker) continue;
    if (size >= size_bytes) {
      page.next = at->first - 1;
      page.more = true;
      break;
    }
    size += SizeOf(entry);
    page.entries.push_back(entry);
  }
  return page;
}

int64_t CatalogTable::Digest(const std::string& broker) const {
  const auto digest_of = [this](const std::string& name) {
    const auto found = digests_.find(name);
    return found == digests_.end() ? 0 : found->second;
  };
  return static_cast<int64_t>((digest_of("") + (broker.empty() ? 0 : digest_of(broker))) >> 1);
}

void CatalogTable::ApplyChange(CatalogChange change, const RecordInfo& /*record*/) {
  if (change.clear) Reset();
  for (CatalogEntry& entry : change.entries) {
    if (!IsNews(entry)) continue;
    // CATALOG-13. If the group returns, it brings its entries back.
    if (entry.kind == wire::kMemberEntry && entry.value.empty()) EraseTopicsOf(entry.name);
    Put(std::move(entry), ++last_position_);
  }
  RMQ_SIM_ASSERT(entries_.size() == positions_.size());
  if (change.cursor.has_value()) cursor_ = *std::move(change.cursor);
  id_ = change.id.value_or(id_);
  is_new_group_ = change.is_new_group.value_or(is_new_group_);
  MarkChanged();
  changed_.NotifyAll();
}

void CatalogTable::Put(CatalogEntry entry, int64_t position) {
  RMQ_SIM_ASSERT(entries_.empty() || entries_.rbegin()->first < position);
  uint64_t& digest = digests_[entry.broker];
  const auto [known, is_new] = positions_.try_emplace(CatalogKey::Of(entry), position);
  if (!is_new) {
    const auto former = entries_.extract(std::exchange(known->second, position));
    digest -= HashOfEntry(former.mapped());
  }
  digest += HashOfEntry(entry);
  latest_stamp_ = std::max(latest_stamp_, entry.stamp);
  if (entry.broker.empty()) latest_common_stamp_ = std::max(latest_common_stamp_, entry.stamp);
  entries_.emplace(position, std::move(entry));
}

void CatalogTable::EraseTopicsOf(const std::string& broker) {
  if (broker.empty() || broker == own_name_) return;
  auto at = positions_.lower_bound({broker, "", ""});
  while (at != positions_.end() && at->first.broker == broker) {
    entries_.erase(at->second);
    at = positions_.erase(at);
  }
  digests_.erase(broker);
}

void CatalogTable::BeginAnew(CommitLogOffset end, std::string unconfirmed_name) {
  ReplaceState({});
  Rebase(end);
  if (!unconfirmed_name.empty()) unconfirmed_name_ = std::move(unconfirmed_name);
}

void CatalogTable::Reset() {
  unconfirmed_name_.reset();
  id_ = 0;
  is_new_group_ = false;
  cursor_ = {};
  entries_.clear();
  positions_.clear();
  digests_.clear();
  latest_stamp_ = 0;
  latest_common_stamp_ = 0;
}

Result<CatalogState> CatalogTable::CopyState(Context& ctx) const {
  RMQ_SIM_ASSERT(AreDigestsRight(entries_, digests_));
  RMQ_SIM_ASSERT(entries_.empty() || entries_.rbegin()->first <= last_position_);
  CatalogState state{.cursor = cursor_,
                     .id = id_,
                     .is_new_group = is_new_group_,
                     .last_position = last_position_,
                     .unconfirmed_name = unconfirmed_name_};
  state.entries.reserve(entries_.size());
  RMQ_TRY(ForEachInSteps(ctx, entries_, [&](int64_t position, const CatalogEntry& entry) {
    state.entries.push_back({entry, position});
  }));
  return state;
}

void CatalogTable::ReplaceState(CatalogState state) {
  Reset();
  id_ = state.id;
  is_new_group_ = state.is_new_group;
  unconfirmed_name_ = std::move(state.unconfirmed_name);
  cursor_ = std::move(state.cursor);
  last_position_ = 0;
  // The maximum keeps positions apart in a file that was edited.
  for (CatalogState::Row& row : state.entries) {
    last_position_ = std::max(last_position_ + 1, row.position);
    Put(std::move(row.entry), last_position_);
  }
  last_position_ = std::max(last_position_, state.last_position);
  changed_.NotifyAll();
}

}  // namespace rmq::broker
