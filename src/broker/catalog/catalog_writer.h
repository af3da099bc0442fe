// CatalogWriter writes entries of the catalog into this group's log, each in one record with what
// it does to users, consumer groups and topics. So tables and catalog agree after any crash.
//
// The caller of each function holds an OperatorChange. One executor. Rules: spec/catalog.md.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "broker/catalog/entries.h"
#include "broker/cluster/table_changes.h"
#include "broker/guard/accounts.h"

namespace rmq::broker {

class CatalogWriter {
 public:
  // All outlive it. `topic_deleted` is called after each deletion of a topic.
  CatalogWriter(const LocalBroker& self, Metadata& metadata, Accounts& accounts,
                std::function<void()> topic_deleted)
      : self_(self),
        metadata_(metadata),
        table_(metadata.catalog()),
        accounts_(accounts),
        topic_deleted_(std::move(topic_deleted)) {}

  // Gives the entries stamps behind all that this group knows (CATALOG-2).
  void Stamp(std::vector<CatalogEntry>& entries) const;
  [[nodiscard]] int64_t NextStamp() const;

  enum class Purges : uint8_t { kApply, kSkip };
  // Writes the entries of `merged` that are news, and its other parts.
  Result<void> Merge(Context& ctx, OperatorChange& change, CatalogChange merged,
                     Purges purges = Purges::kApply);
  // The same for any number of entries, in records of page_size(). Each but the last has only
  // entries.
  Result<void> MergeInPages(Context& ctx, OperatorChange& change, CatalogChange merged,
                            Purges purges);
  // For a group without a catalog: changes its tables as the entries say.
  Result<void> ChangeTables(Context& ctx, OperatorChange& change,
                            const std::vector<CatalogEntry>& entries);

  // How many bytes of entries fit into a record, with what they do.
  [[nodiscard]] size_t page_size() const { return metadata_.log().max_change_size() / 3; }

 private:
  [[nodiscard]] bool IsOwnTopic(const CatalogEntry& entry) const;
  Result<void> DeleteTopic(Context& ctx, OperatorChange& change, const std::string& topic,
                           std::vector<TableChange> beside);
  std::vector<TableChange> EffectsOf(const std::vector<CatalogEntry>& entries,
                                     const std::function<bool(const CatalogEntry&)>& purges);
  UserRecord RecordOfUser(const CatalogEntry& entry);

  const LocalBroker& self_;
  Metadata& metadata_;
  CatalogTable& table_;
  Accounts& accounts_;
  std::function<void()> topic_deleted_;
};

}  // namespace rmq::broker
