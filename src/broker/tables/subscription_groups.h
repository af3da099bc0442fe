// SubscriptionGroups: what the broker knows of each consumer group; subscriptionGroup.json. Groups
// come into being when they first show up, if autoCreateSubscriptionGroup is on. One executor.
// They change by records in the log. Rules: spec/store/config-files.md, metadata.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "wire/subscription_group_config.h"
#include "wire/table_rules.h"

namespace rmq::broker {

struct BrokerConfig;

// GroupForbidden::readable is set.
using ReadPermission = wire::GroupForbidden;

struct GroupsChange {
  std::vector<wire::SubscriptionGroupConfig> put;
  std::vector<std::string> create;  // with the defaults, unless they exist
  std::vector<std::string> remove;
  std::vector<std::string> disable;  // lose consumeEnable
  std::optional<ReadPermission> permission;

  template <typename V>
  void Fields(V& v) {
    v.Field("create", create);
    v.Field("disable", disable);
    v.Field("permission", permission);
    v.Field("put", put);
    v.Field("remove", remove);
  }
};

class SubscriptionGroups final : public Table<GroupsChange, wire::SubscriptionGroupWrapper> {
 public:
  using GroupTable = Rows<std::string, wire::SubscriptionGroupConfig>;

  // All outlive it.
  SubscriptionGroups(Proposer& proposer, const BrokerConfig& config, const runtime::Clock& clock)
      : Table("subscriptionGroup"), proposer_(proposer), config_(config), clock_(clock) {}

  // Adds the groups of Apache's tools, too.
  Result<void> FinishLoading(Context& ctx, runtime::Log& log, runtime::Directory& config) override;
  void BecomeMaster(int64_t term) override;

  const wire::SubscriptionGroupConfig* Find(std::string_view group) const;
  // Finds it, or proposes it and returns what it will be, valid until the caller suspends (META-4).
  // A replica proposes nothing. Null: there is none and none may be made.
  const wire::SubscriptionGroupConfig* FindOrCreate(std::string_view group);
  // As Find, or else what FindOrCreate has returned for it.
  const wire::SubscriptionGroupConfig* FindAdmitted(std::string_view group) const;
  // POP-25: FindOrCreate proposes no group for which `defer` returns true. That group is admitted
  // with the defaults until a record makes or removes it. `defer` may be empty.
  void DeferCreation(std::function<bool(const std::string& group)> defer);
  bool IsDeferred(std::string_view group) const { return deferred_.contains(group); }
  // Proposes a deferred group with the defaults. False: it is not deferred any more.
  bool CreateDeferred(const std::string& group);
  runtime::Condition& deferral_ended() { return deferral_ended_; }
  // At the master: takes consumeEnable from the group.
  void Disable(const std::string& group);
  // The attributes for lite topics. Empty: there is no such group, or it is bound to no parent.
  std::optional<wire::LiteGroup> FindLite(std::string_view group) const;
  // False: an operator has forbidden the topic to the group (forbiddenTable).
  bool MayRead(std::string_view group, std::string_view topic) const;
  // The group of one of Apache's tools, or of a broker's own readers.
  static bool IsSystem(std::string_view group);

  const GroupTable& all() const { return groups_; }
  // The names of those that are bound to a parent of lite topics.
  const std::set<std::string>& bound() const { return bound_; }
  // By group and topic, the bits of a permission that the group lacks.
  const std::map<std::string, std::map<std::string, int32_t>>& forbidden() const {
    return forbidden_;
  }
  const wire::DataVersion& data_version() const { return data_version_; }

 private:
  void ApplyChange(GroupsChange change, const RecordInfo& record) override;
  Result<wire::SubscriptionGroupWrapper> CopyState(Context& ctx) const override;
  void ReplaceState(wire::SubscriptionGroupWrapper groups) override;
  [[nodiscard]] std::string_view rows_property() const override { return "subscriptionGroupTable"; }
  std::vector<std::string> RowsOnlyIn(const wire::SubscriptionGroupWrapper& former) override;
  void NoteBinding(const std::string& group);
  void Changed();
  void ProposeDefaults(const std::string& group);
  void SetPermission(const ReadPermission& permission);
  bool EndDeferral(const std::string& group);

  Proposer& proposer_;
  const BrokerConfig& config_;
  const runtime::Clock& clock_;
  GroupTable groups_;
  std::set<std::string> bound_;
  std::map<std::string, std::map<std::string, int32_t>> forbidden_;
  wire::DataVersion data_version_;
  GroupTable provisional_;  // admitted, and not in the log
  // LITE-2: of each group whose name is that of a light queue.
  const wire::SubscriptionGroupConfig light_group_;
  std::function<bool(const std::string&)> defer_;
  std::set<std::string, std::less<>> deferred_;  // of the provisional ones
  runtime::Condition deferral_ended_;
};

}  // namespace rmq::broker
