#include "broker/catalog/catalog_writer.h"

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/tables/undo.h"

namespace rmq::broker {

// The clock keeps a restored catalog from using the stamps that it has lost.
int64_t CatalogWriter::NextStamp() const {
  constexpr int64_t kStampsPerMillisecond = 1000;
  return std::max(
      {table_.latest_stamp() + 1, self_.now().ms * kStampsPerMillisecond, kAdoptedStamp + 1});
}

void CatalogWriter::Stamp(std::vector<CatalogEntry>& entries) const {
  int64_t stamp = NextStamp();
  for (CatalogEntry& entry : entries) {
    entry.stamp = stamp++;
    RMQ_SIM_ASSERT(table_.IsNews(entry));
    if (entry.purged_at == kPurges) {
      entry.purged_at = entry.stamp;
      continue;
    }
    const CatalogEntry* former = table_.Find(CatalogKey::Of(entry));
    entry.purged_at = former == nullptr ? 0 : former->purged_at;
  }
}

bool CatalogWriter::IsOwnTopic(const CatalogEntry& entry) const {
  return entry.kind == wire::kTopicEntry && entry.broker == self_.config.broker_name &&
         !metadata_.topics().IsSystem(entry.name);
}

Result<void> CatalogWriter::DeleteTopic(Context& ctx, OperatorChange& change,
                                        const std::string& topic, std::vector<TableChange> beside) {
  Result<void> deleted = change.DeleteTopic(ctx, topic, std::move(beside));
  topic_deleted_();
  return deleted;
}

// ACCESS-8: the record of a deletion keeps a user of this group's configuration out.
UserRecord CatalogWriter::RecordOfUser(const CatalogEntry& entry) {
  UserRecord record{.deleted = true, .name = entry.name};
  if (!entry.value.empty()) {
    record = ValueOf<UserRecord>(entry);
  } else if (const Account* account = accounts_.Find(entry.name)) {
    record.is_configured = account->record.is_configured;
  }
  record.is_configured |= accounts_.IsConfigured(entry.name);
  return record;
}

// All but the deletions of topics. The offsets that they remove are recorded at once (RECOVER-3).
std::vector<TableChange> CatalogWriter::EffectsOf(
    const std::vector<CatalogEntry>& entries,
    const std::function<bool(const CatalogEntry&)>& purges) {
  std::vector<TableChange> effects;
  TopicsChange topics;
  GroupsChange groups;
  for (const CatalogEntry& entry : entries) {
    const bool is_deleted = entry.value.empty();
    if (entry.kind == wire::kUserEntry) {
      effects.push_back(metadata_.users().Encode(RecordOfUser(entry)));
    } else if (entry.kind == wire::kRequestModeEntry && !is_deleted) {
      effects.push_back(metadata_.request_modes().Encode(ValueOf<RequestMode>(entry)));
    } else if (IsOwnTopic(entry) && !is_deleted) {
      topics.put.push_back(ValueOf<wire::TopicConfig>(entry));
    } else if (entry.kind == wire::kConsumerGroupEntry) {
      if (purges(entry)) {
        KeepOffsetsOfGroup(metadata_, entry.name);
        effects.push_back(metadata_.cursors().Encode({.remove_group = entry.name}));
      }
      if (is_deleted) groups.remove.push_back(entry.name);
      if (!is_deleted) groups.put.push_back(ValueOf<wire::SubscriptionGroupConfig>(entry));
    }
  }
  if (!topics.put.empty()) effects.push_back(metadata_.topics().Encode(topics));
  if (!groups.put.empty() || !groups.remove.empty()) {
    effects.push_back(metadata_.groups().Encode(groups));
  }
  return effects;
}

Result<void> CatalogWriter::Merge(Context& ctx, OperatorChange& change, CatalogChange merged,
                                  Purges purges) {
  RMQ_ASSERT(!merged.clear || merged.entries.empty());
  // CATALOG-8: this group has not seen that deletion, even if the thing has been made again since.
  const auto has_missed_purge = [&](const CatalogEntry& entry) {
    const CatalogEntry* known = table_.Find(CatalogKey::Of(entry));
    return purges == Purges::kApply && entry.purged_at > (known == nullptr ? 0 : known->stamp);
  };
  for (const CatalogEntry& entry : merged.entries) {
    if (!IsOwnTopic(entry) || !has_missed_purge(entry)) continue;
    RMQ_SOMETIMES("catalog: a deleted topic was made again meanwhile", !entry.value.empty());
    CatalogEntry deletion = DeletionOfTopic(entry.broker, entry.name);
    deletion.stamp = deletion.purged_at = entry.purged_at;
    RMQ_TRY(DeleteTopic(ctx, change, entry.name, {table_.Encode({.entries = {deletion}})}));
  }
  // META-9: a topic that was deleted begins with empty queues.
  if (std::ranges::any_of(merged.entries, [this](const auto& one) { return IsOwnTopic(one); })) {
    RMQ_TRY(change.PurgeDeletedTopics(ctx));
  }
  std::erase_if(merged.entries, [this](const auto& entry) { return !table_.IsNews(entry); });
  if (merged.entries.empty() && !merged.clear && !merged.id && !merged.is_new_group) return {};
  std::vector<TableChange> record = EffectsOf(merged.entries, has_missed_purge);
  record.push_back(table_.Encode(merged));
  return change.Write(ctx, std::move(record));
}

Result<void> CatalogWriter::MergeInPages(Context& ctx, OperatorChange& change, CatalogChange merged,
                                         Purges purges) {
  size_t size = 0;
  for (CatalogEntry& entry : std::exchange(merged.entries, {})) {
    if (size >= page_size()) {
      RMQ_TRY(Merge(ctx, change, {.entries = std::exchange(merged.entries, {})}, purges));
      size = 0;
    }
    size += SizeOf(entry);
    merged.entries.push_back(std::move(entry));
  }
  return Merge(ctx, change, std::move(merged), purges);
}

Result<void> CatalogWriter::ChangeTables(Context& ctx, OperatorChange& change,
                                         const std::vector<CatalogEntry>& entries) {
  const auto purges = [](const CatalogEntry& entry) { return entry.purged_at == kPurges; };
  for (const CatalogEntry& entry : entries) {
    if (!IsOwnTopic(entry)) continue;
    // META-9: a topic that was deleted begins with empty queues.
    RMQ_TRY(purges(entry) ? DeleteTopic(ctx, change, entry.name, {})
                          : change.PurgeDeletedTopics(ctx));
  }
  std::vector<TableChange> record = EffectsOf(entries, purges);
  if (record.empty()) return {};
  return change.Write(ctx, std::move(record));
}

}  // namespace rmq::broker
