#include "broker/tables/subscriptions.h"

#include <ranges>
#include <set>
#include <utility>

namespace rmq::broker {
namespace {

wire::ConsumerData WithoutVersions(wire::ConsumerData group) {
  for (wire::SubscriptionData& subscription : group.subscription_data_set) {
    subscription.sub_version = 0;
  }
  return group;
}

// MEMBERS-3: the known filters other than those that `subscribers` has.
std::vector<wire::SubscriptionData> OtherFilters(const GroupFilters* differing,
                                                 const ConsumerGroup& subscribers) {
  constexpr ptrdiff_t kMostRecordedFilters = 32;
  std::vector<wire::SubscriptionData> others;
  if (differing == nullptr || differing->broadcasts) return others;
  for (const auto& [name, topic] : differing->topics) {
    if (!topic.differs()) continue;
    const auto own = subscribers.subscriptions.find(name);
    for (const auto& [key, known] : topic.filters | std::views::take(kMostRecordedFilters)) {
      if (own != subscribers.subscriptions.end() && FilterKey::Of(own->second) == key) continue;
      others.push_back(known.subscription);
    }
  }
  return others;
}

std::string GraceNameOfSubscribers(const std::string& group) {
  return "subscriptions " + group;
}

}  // namespace

void Subscriptions::Record(const std::string& group, bool has_new_version) {
  if (!proposer_.is_master() || !proposer_.CheckRoom().has_value()) return;
  wire::ConsumerData present;
  present.group_name = group;
  if (const ConsumerGroup* subscribers = clients_.FindSubscribers(group)) {
    present.message_model = subscribers->message_model;
    present.subscription_data_set =
        OtherFilters(clients_.filters().FindDiffering(group), *subscribers);
    for (const auto& [topic, subscription] : subscribers->subscriptions) {
      present.subscription_data_set.push_back(subscription);
    }
  }
  const auto recorded = groups_.find(group);
  const bool is_recorded =
      recorded == groups_.end()
          ? present.subscription_data_set.empty()
          : !has_new_version && WithoutVersions(recorded->second) == WithoutVersions(present);
  if (is_recorded) return;
  proposer_.Propose({Encode({.groups = {std::move(present)}})}, Flush::kAsMessages, nullptr);
}

Result<void> Subscriptions::RecordAll(Context& ctx) {
  constexpr int64_t kRowsOfAGroup = 8;
  const auto record = [&](const std::string& name, const auto& /*group*/) {
    Record(name, /*has_new_version=*/false);
    ctx.Spend(kRowsOfAGroup);
  };
  RMQ_TRY(ForEachInSteps(ctx, clients_.consumers(), record));
  return ForEachInSteps(ctx, groups_,
                        [&](const std::string& name, const wire::ConsumerData& group) {
                          if (!clients_.consumers().contains(name)) record(name, group);
                        });
}

void Subscriptions::RecordConnected() {
  for (const auto& [name, group] : clients_.consumers()) Record(name, /*has_new_version=*/true);
}

Result<void> Subscriptions::ListGracePeriods(Context& ctx, const GracePeriods& periods,
                                             milliseconds timeout, GracePeriods::List& list) const {
  return ForEachInSteps(ctx, clients_.inherited(),
                        [&](const std::string& group, const auto& inherited) {
                          if (clients_.FindSubscribers(group) != &inherited)
                            return;  // It has members here.
                          const std::string name = GraceNameOfSubscribers(group);
                          list.Add(name, {.left = periods.Left(name, timeout)});
                        });
}

Result<void> Subscriptions::ExpireInherited(Context& ctx, const GracePeriods& periods,
                                            milliseconds timeout) {
  return ForEachInSteps(ctx, clients_.inherited(), [&](const std::string& group, const auto&) {
    if (periods.Left(GraceNameOfSubscribers(group), timeout).count() <= 0) {
      clients_.ForgetInherited(group);
    }
  });
}

void Subscriptions::BecomeMaster(int64_t /*term*/) {
  ClientTable::ConsumerGroups inherited;
  for (const auto& [name, data] : groups_) {
    ConsumerGroup& group = inherited[name];
    group.message_model = data.message_model;
    for (const wire::SubscriptionData& subscription : data.subscription_data_set) {
      group.subscriptions[subscription.topic] = subscription;
    }
  }
  clients_.Inherit(std::move(inherited), clock_.Now());
  is_replica_ = false;
  clients_.filters().EndRecorded(/*are_inherited=*/true);
}

void Subscriptions::BecomeReplica() {
  is_replica_ = true;
  for (const auto& [name, group] : groups_) clients_.filters().SetRecorded(group);
}

void Subscriptions::ApplyChange(SubscribedGroups change, const RecordInfo& /*record*/) {
  for (wire::ConsumerData& group : change.groups) {
    const std::string name = group.group_name;
    if (is_replica_) clients_.filters().SetRecorded(group);
    if (group.subscription_data_set.empty()) {
      groups_.erase(name);
    } else {
      groups_[name] = std::move(group);
    }
  }
  MarkChanged();
}

Result<SubscribedGroups> Subscriptions::CopyState(Context& ctx) const {
  SubscribedGroups state;
  RMQ_TRY(ForEachInSteps(ctx, groups_, [&](const std::string&, const wire::ConsumerData& group) {
    state.groups.push_back(group);
  }));
  return state;
}

void Subscriptions::ReplaceState(SubscribedGroups state) {
  groups_.clear();
  clients_.filters().EndRecorded(/*are_inherited=*/false);
  for (wire::ConsumerData& group : state.groups) {
    if (is_replica_) clients_.filters().SetRecorded(group);
    const std::string name = group.group_name;
    groups_[name] = std::move(group);
  }
}

}  // namespace rmq::broker
