// CatalogTable is this replica group's copy of the cluster's catalog. The catalog leader has all
// entries. Another group has those that hold for all, and those of its own topics.
//
// Merging is commutative, so copies that have seen the same entries are equal, and so are their
// digests. Each entry also has a position, which counts the changes of this copy alone. One
// executor. Rules: spec/catalog.md.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "wire/catalog.h"

namespace rmq::broker {

using wire::CatalogEntry;

// How far this group has read another group's copy.
struct CatalogCursor {
  std::string broker;
  int64_t position = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("broker", broker);
    v.Field("position", position);
  }
};

// Its parts are applied in this order: `clear`, the entries, the rest.
struct CatalogChange {
  bool clear = false;
  std::optional<CatalogCursor> cursor;
  std::vector<CatalogEntry> entries;
  std::optional<int64_t> id;
  std::optional<bool> is_new_group;

  template <typename V>
  void Fields(V& v) {
    v.Field("clear", clear);
    v.Field("cursor", cursor);
    v.Field("entries", entries);
    v.Field("id", id);
    v.Field("newGroup", is_new_group);
  }
};

struct CatalogState {
  struct Row {
    CatalogEntry entry;
    int64_t position = 0;

    template <typename V>
    void Fields(V& v) {
      entry.Fields(v);
      v.Field("position", position);
    }
  };

  CatalogCursor cursor;
  std::vector<Row> entries;
  int64_t id = 0;
  bool is_new_group = false;
  int64_t last_position = 0;
  std::optional<std::string> unconfirmed_name;

  template <typename V>
  void Fields(V& v) {
    v.Field("cursor", cursor);
    v.Field("entries", entries);
    v.Field("id", id);
    v.Field("lastPosition", last_position);
    v.Field("newGroup", is_new_group);
    v.Field("unconfirmedName", unconfirmed_name);
  }
};

struct CatalogKey {
  std::string broker;
  std::string kind;
  std::string name;
  auto operator<=>(const CatalogKey&) const = default;

  static CatalogKey Of(const CatalogEntry& entry) { return {entry.broker, entry.kind, entry.name}; }
};

class CatalogTable final : public Table<CatalogChange, CatalogState> {
 public:
  explicit CatalogTable(std::string own_name) : Table("catalog"), own_name_(std::move(own_name)) {}

  // The stamp of the catalog's founding. 0: this group has not joined.
  [[nodiscard]] int64_t id() const { return id_; }
  // The catalog wins at its join: it has begun one with empty tables, or CATALOG-17 applies.
  [[nodiscard]] bool is_new_group() const { return is_new_group_; }
  // NAME-6: the brokerName that the store has taken in a rename, until it joins a catalog.
  [[nodiscard]] const std::optional<std::string>& unconfirmed_name() const {
    return unconfirmed_name_;
  }
  [[nodiscard]] const CatalogCursor& cursor() const { return cursor_; }
  [[nodiscard]] size_t size() const { return positions_.size(); }
  [[nodiscard]] int64_t last_position() const { return last_position_; }

  // Null: there is none. Valid until the caller suspends.
  [[nodiscard]] const CatalogEntry* Find(const CatalogKey& key) const;
  // Whether `entry` wins over what the table has.
  [[nodiscard]] bool IsNews(const CatalogEntry& entry) const;
  // The entries that are not deleted, by name.
  [[nodiscard]] std::vector<CatalogEntry> List(const std::string& broker,
                                               std::string_view kind) const;
  [[nodiscard]] bool IsMember(const std::string& broker) const;
  // The position of the entry that has made the catalog forget `broker`. 0: it is not forgotten.
  [[nodiscard]] int64_t ForgottenAt(const std::string& broker) const;
  // Its value is empty if the table has no keeper.
  [[nodiscard]] CatalogEntry keeper() const;

  struct Page {
    std::vector<CatalogEntry> entries;
    int64_t next = 0;
    bool more = false;
  };
  // The entries behind `since` that concern `broker`, or all if that is empty. A page ends with the
  // entry that reaches `size_bytes`.
  [[nodiscard]] Page Read(int64_t since, std::string_view broker, size_t size_bytes) const;
  // Of the entries that hold for all, and those of `broker` unless that is empty.
  [[nodiscard]] int64_t Digest(const std::string& broker) const;
  [[nodiscard]] int64_t latest_stamp() const { return latest_stamp_; }
  // Of the entries that hold for all.
  [[nodiscard]] int64_t latest_common_stamp() const { return latest_common_stamp_; }

  // Empties the copy without a record, as Clear does. `unconfirmed_name` may be empty.
  void BeginAnew(CommitLogOffset end, std::string unconfirmed_name);

  runtime::Condition& changed() { return changed_; }

 private:
  void ApplyChange(CatalogChange change, const RecordInfo& record) override;
  Result<CatalogState> CopyState(Context& ctx) const override;
  void ReplaceState(CatalogState state) override;
  void Put(CatalogEntry entry, int64_t position);
  void EraseTopicsOf(const std::string& broker);
  void Reset();

  const std::string own_name_;
  int64_t id_ = 0;
  bool is_new_group_ = false;
  std::optional<std::string> unconfirmed_name_;
  CatalogCursor cursor_;
  std::map<int64_t, CatalogEntry> entries_;  // by position
  std::map<CatalogKey, int64_t> positions_;
  std::map<std::string, uint64_t> digests_;  // by CatalogEntry::broker
  int64_t last_position_ = 0;
  int64_t latest_stamp_ = 0;
  int64_t latest_common_stamp_ = 0;
  runtime::Condition changed_;
};

// About what it takes in JSON.
size_t SizeOf(const CatalogEntry& entry);

}  // namespace rmq::broker
