#include "broker/tables/subscription_groups.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/marks.h"
#include "broker/config/broker_config.h"
#include "wire/name_rules.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

// The groups of Apache's own tools; broadcasting is allowed to some of them from the start.
constexpr std::string_view kSystemGroups[] = {
    "TOOLS_CONSUMER",  "FILTERSRV_CONSUMER",    "SELF_TEST_C_GROUP", "CID_ONS-HTTP-PROXY",
    "CID_ONSAPI_PULL", "CID_ONSAPI_PERMISSION", "CID_ONSAPI_OWNER",  "CID_RMQ_SYS_TRANS"};

}  // namespace

Result<void> SubscriptionGroups::FinishLoading(Context& /*ctx*/, runtime::Log& /*log*/,
                                               runtime::Directory& /*config*/) {
  if (origin() == Origin::kNoFile) data_version_ = data_version_.Next(clock_.WallNow());
  for (const std::string_view group : kSystemGroups) {
    groups_.try_emplace(std::string(group),
                        wire::SubscriptionGroupConfig{.group_name = std::string(group)});
  }
  return {};
}

void SubscriptionGroups::ReplaceState(wire::SubscriptionGroupWrapper groups) {
  groups_ = {std::make_move_iterator(groups.subscription_group_table.begin()),
             std::make_move_iterator(groups.subscription_group_table.end())};
  bound_.clear();
  for (auto& [name, config] : groups_) {
    if (config.group_name.empty()) config.group_name = name;  // written by hand
    if (!config.attributes.empty()) NoteBinding(name);
  }
  forbidden_ = std::move(groups.forbidden_table);
  data_version_ = groups.data_version;
}

// Apache's broker writes a later data version, and no applied offset.
std::vector<std::string> SubscriptionGroups::RowsOnlyIn(
    const wire::SubscriptionGroupWrapper& former) {
  if (origin() == Origin::kFileWithoutOffset &&
      data_version_.counter > former.data_version.counter) {
    return {};
  }
  std::vector<std::string> names;
  for (const auto& [name, group] : former.subscription_group_table) {
    if (groups_.contains(name) || IsSystem(name)) continue;
    names.push_back(name);
    if (!keeps_removed_rows()) continue;
    groups_[name] = group;
    NoteBinding(name);
    const auto forbidden = former.forbidden_table.find(name);
    if (forbidden != former.forbidden_table.end()) forbidden_.insert(*forbidden);
  }
  return names;
}

void SubscriptionGroups::Changed() {
  data_version_ = data_version_.Next(clock_.WallNow());
  MarkChanged();
}

void SubscriptionGroups::ApplyChange(GroupsChange change, const RecordInfo& /*record*/) {
  bool changed = false;
  for (const std::string& name : change.remove) {
    changed |= groups_.erase(name) > 0;
    NoteBinding(name);
    forbidden_.erase(name);  // As Java: a new one of that name begins without.
    if (EndDeferral(name)) provisional_.erase(name);
  }
  for (const std::string& name : change.create) {
    provisional_.erase(name);
    if (!groups_.contains(name)) change.put.push_back({.group_name = name});
  }
  for (const wire::SubscriptionGroupConfig& group : change.put) {
    const wire::SubscriptionGroupConfig* before = Find(group.group_name);
    changed |= before == nullptr || *before != group;
    groups_.insert_or_assign(group.group_name, group);
    NoteBinding(group.group_name);
    if (EndDeferral(group.group_name)) provisional_.erase(group.group_name);
  }
  for (const std::string& name : change.disable) {
    const auto group = groups_.find(name);
    if (group != groups_.end()) changed |= std::exchange(group->second.consume_enable, false);
  }
  if (change.permission.has_value()) SetPermission(*change.permission);
  if (changed || change.permission.has_value()) Changed();
}

void SubscriptionGroups::SetPermission(const ReadPermission& permission) {
  std::map<std::string, int32_t>& topics = forbidden_[permission.group];
  int32_t& bits = topics[permission.topic];
  bits = std::max(bits, 0) & ~wire::kPermRead;
  if (!permission.readable.value_or(true)) bits |= wire::kPermRead;
  if (bits == 0) topics.erase(permission.topic);
  if (topics.empty()) forbidden_.erase(permission.group);
}

std::optional<wire::LiteGroup> SubscriptionGroups::FindLite(std::string_view group) const {
  const wire::SubscriptionGroupConfig* config = Find(group);
  return config == nullptr ? std::nullopt : wire::LiteGroup::Of(config->attributes);
}

void SubscriptionGroups::BecomeMaster(int64_t term) {
  provisional_.clear();
  deferred_.clear();
  if (term <= data_version_.state_version) return;
  data_version_.state_version = term;
  Changed();
}

bool SubscriptionGroups::IsSystem(std::string_view group) {
  static constexpr std::string_view kOthers[] = {"DEFAULT_CONSUMER", "SCHEDULE_CONSUMER",
                                                 "__MONITOR_CONSUMER"};
  return wire::IsSystemGroup(group) ||
         std::ranges::find(kSystemGroups, group) != std::end(kSystemGroups) ||
         std::ranges::find(kOthers, group) != std::end(kOthers);
}

Result<wire::SubscriptionGroupWrapper> SubscriptionGroups::CopyState(Context& ctx) const {
  wire::SubscriptionGroupWrapper state;
  RMQ_TRY(CopyInSteps(ctx, groups_, state.subscription_group_table));
  RMQ_TRY(CopyInSteps(ctx, forbidden_, state.forbidden_table));
  state.data_version = data_version_;
  return state;
}

void SubscriptionGroups::NoteBinding(const std::string& group) {
  if (FindLite(group).has_value()) {
    bound_.insert(group);
  } else {
    bound_.erase(group);
  }
}

const wire::SubscriptionGroupConfig* SubscriptionGroups::Find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

const wire::SubscriptionGroupConfig* SubscriptionGroups::FindOrCreate(std::string_view group) {
  const wire::SubscriptionGroupConfig* existing = Find(group);
  if (existing != nullptr) return existing;
  if (config_.has_light_queues() && wire::IsLmq(group)) return FindAdmitted(group);
  const bool may_be_made = config_.auto_create_subscription_group ||
                           (config_.enable_create_sys_group && wire::IsSystemGroup(group));
  if (!may_be_made) return nullptr;
  if (!wire::ValidateGroup(group).has_value()) return nullptr;
  RMQ_REACHED("broker: the first member makes its group");
  const std::string name(group);
  const bool is_new =
      provisional_.try_emplace(name, wire::SubscriptionGroupConfig{.group_name = name}).second;
  if (!is_new || !proposer_.is_master()) return FindAdmitted(group);
  if (defer_ && defer_(name)) {
    deferred_.insert(name);
  } else {
    ProposeDefaults(name);
  }
  return FindAdmitted(group);
}

void SubscriptionGroups::ProposeDefaults(const std::string& group) {
  proposer_.Propose({Encode({.create = {group}})}, Flush::kAsMessages,
                    [this, group](const Result<void>&) { provisional_.erase(group); });
}

void SubscriptionGroups::DeferCreation(std::function<bool(const std::string& group)> defer) {
  defer_ = std::move(defer);
  for (const std::string& group : std::exchange(deferred_, {})) provisional_.erase(group);
}

bool SubscriptionGroups::EndDeferral(const std::string& group) {
  if (deferred_.erase(group) == 0) return false;
  deferral_ended_.NotifyAll();
  return true;
}

bool SubscriptionGroups::CreateDeferred(const std::string& group) {
  if (!proposer_.is_master() || !EndDeferral(group)) return false;
  ProposeDefaults(group);
  return true;
}

const wire::SubscriptionGroupConfig* SubscriptionGroups::FindAdmitted(
    std::string_view group) const {
  if (config_.has_light_queues() && wire::IsLmq(group) && !groups_.contains(group)) {
    return wire::ValidateGroup(group).has_value() ? &light_group_ : nullptr;
  }
  const auto provisional = provisional_.find(group);
  if (provisional == provisional_.end() || groups_.contains(group)) return Find(group);
  return &provisional->second;
}

void SubscriptionGroups::Disable(const std::string& group) {
  if (!proposer_.is_master()) return;
  proposer_.Propose({Encode({.disable = {group}})}, Flush::kAsMessages, nullptr);
}

bool SubscriptionGroups::MayRead(std::string_view group, std::string_view topic) const {
  const auto topics = forbidden_.find(std::string(group));
  if (topics == forbidden_.end()) return true;
  const auto bits = topics->second.find(std::string(topic));
  return bits == topics->second.end() || bits->second < 0 || (bits->second & wire::kPermRead) == 0;
}

}  // namespace rmq::broker
