#include "broker/tables/client_table.h"

#include <algorithm>
#include <utility>

#include <ranges>
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/steps.h"

namespace rmq::broker {
namespace {

struct SubscriptionChange {
  bool topics = false;  // came or went
  bool any = false;     // also the tags of one
};

std::shared_ptr<const MemberSubscriptions> SubscriptionsIn(const wire::ConsumerData& data) {
  auto named = std::make_shared<MemberSubscriptions>();
  for (const wire::SubscriptionData& one : data.subscription_data_set) {
    (*named)[one.topic] = {.data = one, .key = FilterKey::Of(one)};
  }
  return named;
}

// The version stays the newest, because pulls of other members would else be of no known version.
void SetSubscription(wire::SubscriptionData& present, const wire::SubscriptionData& subscription) {
  const int64_t newest = std::max(subscription.sub_version, present.sub_version);
  present = subscription;
  present.sub_version = newest;
}

// BROKER-33. A version is a time. A member's change of mind takes effect whatever its clock says by
// now, and between members the newest version does.
SubscriptionChange AdoptSubscriptions(ConsumerGroup& group, const MemberSubscriptions* before,
                                      const MemberSubscriptions& now) {
  SubscriptionChange changed;
  changed.topics =
      before != nullptr && !std::ranges::equal(*before | std::views::keys, now | std::views::keys);
  for (const auto& [topic, named] : now) {
    const auto [present, is_new] = group.subscriptions.try_emplace(topic, named.data);
    changed.topics |= is_new;
    const bool has_changed_mind = before != nullptr && before->contains(topic) &&
                                  before->at(topic).data.sub_version != named.data.sub_version;
    if (has_changed_mind || named.data.sub_version > present->second.sub_version) {
      changed.any |= present->second.sub_string != named.data.sub_string;
      SetSubscription(present->second, named.data);
    }
  }
  changed.any |= changed.topics;
  return changed;
}

// A member no longer has `former`. The group keeps only subscriptions that a member has.
void DropSubscriptions(ConsumerGroup& group, const GroupFilters* known,
                       const MemberSubscriptions& former) {
  for (const auto& [topic, named] : former) {
    const TopicFilters* filters = known == nullptr ? nullptr : known->Find(topic);
    if (filters == nullptr || filters->member_count == 0) {
      group.subscriptions.erase(topic);
      continue;
    }
    wire::SubscriptionData& present = group.subscriptions.at(topic);
    const auto kept = filters->filters.find(FilterKey::Of(present));
    if (kept != filters->filters.end() && kept->second.member_count > 0) continue;
    const auto has_members = [](const auto& filter) { return filter.second.member_count > 0; };
    SetSubscription(present,
                    std::ranges::find_if(filters->filters, has_members)->second.subscription);
  }
}

// The sum of `size_of` over the values of `table`.
size_t SumOverValues(const auto& table, const auto& size_of) {
  size_t sum = 0;
  for (const auto& [key, value] : table) sum += size_of(value);
  return sum;
}

// end(): the client is no member over this connection.
Members::iterator FindOver(const remoting::Connection& connection, Members& members,
                           std::string_view client_id) {
  const auto [first, last] = members.equal_range(client_id);
  const auto found = std::find_if(first, last, [&](const auto& member) {
    return member.second.connection.get() == &connection;
  });
  return found == last ? members.end() : found;
}

const ClientChannel* HeardOfLast(const Members& members, std::string_view client_id) {
  const ClientChannel* newest = nullptr;
  const auto [first, last] = members.equal_range(client_id);
  for (auto it = first; it != last; ++it) {
    const ClientChannel& member = it->second;
    if (newest == nullptr || member.last_heartbeat > newest->last_heartbeat) newest = &member;
  }
  return newest;
}

}  // namespace

std::vector<std::string> ConsumerGroup::MemberIds(std::optional<int64_t> of_set) const {
  std::vector<std::string> ids;
  for (const auto& [client_id, channel] : members) {
    if (of_set.has_value() && channel.set != of_set) continue;
    if (ids.empty() || ids.back() != client_id) ids.push_back(client_id);
  }
  return ids;
}

const ClientChannel* ConsumerGroup::FindMember(std::string_view client_id) const {
  return HeardOfLast(members, client_id);
}

// True: nobody had this client id.
bool ClientTable::Join(Members& members, Membership what, const ClientChannel& channel) {
  const auto known = FindOver(*channel.connection, members, channel.client_id);
  if (known != members.end()) {
    ClientChannel former = std::exchange(known->second, channel);
    known->second.subscriptions = std::move(former.subscriptions);
    known->second.set = former.set;
    return false;
  }
  const bool is_new = !members.contains(channel.client_id);
  members.emplace(channel.client_id, channel);
  memberships_[channel.connection->id()].insert(std::move(what));
  return is_new;
}

// Returns the members that have left. A client that is no member over `connection` has lost its own
// connection, and the broker may not know that yet. It then leaves over all connections.
std::vector<ClientChannel> ClientTable::Leave(Members& members, const Membership& what,
                                              const remoting::Connection& connection) {
  auto [first, last] = members.equal_range(what.client_id);
  std::vector<ClientChannel> left;
  if (const auto own = FindOver(connection, members, what.client_id); own != members.end()) {
    first = own;
    last = std::next(own);
  }
  for (auto member = first; member != last; ++member) {
    const uint64_t id = member->second.connection->id();
    std::set<Membership>& of_connection = memberships_[id];
    of_connection.erase(what);
    if (of_connection.empty()) memberships_.erase(id);
    left.push_back(std::move(member->second));
  }
  members.erase(first, last);
  return left;
}

// In broadcasting everybody has all queues, whoever else is there.
void ClientTable::HasChanged(std::string_view name, const ConsumerGroup& group) {
  if (group.message_model == wire::MessageModel::kBroadcasting) return;
  if (group.members.size() < kLargeGroup) return changed_(name, group);
  untold_.emplace(name);
  if (telling_.armed()) return;
  telling_.Arm(executor_.Now() + kPauseForEachMember * std::ssize(group.members), [this] {
    for (const std::string& untold : std::exchange(untold_, {})) {
      const auto changed = consumers_.find(untold);
      if (changed != consumers_.end()) changed_(untold, changed->second);
    }
  });
}

bool ClientTable::RegisterConsumer(const ClientChannel& channel, const wire::ConsumerData& data,
                                   bool without_subscriptions, bool tell) {
  if (!without_subscriptions) inherited_.erase(data.group_name);
  ConsumerGroup& group = consumers_[data.group_name];
  group.consume_type = data.consume_type;
  group.message_model = data.message_model;
  group.consume_from_where = data.consume_from_where;
  const bool is_new =
      Join(group.members,
           {.consumes = true, .group = data.group_name, .client_id = channel.client_id}, channel);
  ClientChannel& member = FindOver(*channel.connection, group.members, channel.client_id)->second;
  member.consume_type = data.consume_type;
  member.consume_from_where = data.consume_from_where;
  SubscriptionChange changed;
  const int64_t former_set = member.set;
  if (!without_subscriptions) {
    const auto before = std::exchange(member.subscriptions, SubscriptionsIn(data));
    member.set = SetIdOf(*member.subscriptions);
    filters_.Replace(data.group_name, data.message_model == wire::MessageModel::kBroadcasting,
                     before.get(), member.subscriptions.get(), MemberFilters::End::kChanged);
    changed = AdoptSubscriptions(group, before.get(), *member.subscriptions);
    if (before != nullptr) {
      DropSubscriptions(group, filters_.Find(data.group_name), *before);
      Index(data.group_name, group, *before);
    }
    Index(data.group_name, group, *member.subscriptions);
  }
  RMQ_SIM_ASSERT(member.subscriptions == nullptr ||
                 std::ranges::includes(group.subscriptions | std::views::keys,
                                       *member.subscriptions | std::views::keys));
  const bool has_named = member.subscriptions != nullptr;
  if (changed.topics) group.topics_changed_at = executor_.Now();
  // MEMBERS-6: the members divide the queues by their sets.
  const bool has_moved = former_set != member.set && group.members.size() > 1;
  if (tell && (is_new || changed.topics || has_moved)) HasChanged(data.group_name, group);
  return changed.any || !has_named;
}

void ClientTable::Tell(std::string_view name) {
  const auto group = consumers_.find(name);
  if (group != consumers_.end()) HasChanged(group->first, group->second);
}

void ClientTable::NotePull(std::string_view name, const std::string& topic, int32_t queue_id,
                           const ConsumerGroup::Pull& pull) {
  const auto group = consumers_.find(name);
  if (group != consumers_.end()) group->second.pulls[topic][queue_id] = pull;
}

void ClientTable::RegisterProducer(const ClientChannel& channel, std::string_view group) {
  Join(producers_[std::string(group)],
       {.group = std::string(group), .client_id = channel.client_id}, channel);
}

void ClientTable::UnregisterConsumer(std::string_view name, std::string_view client_id,
                                     const remoting::Connection& connection) {
  const auto group = consumers_.find(name);
  const Membership what{
      .consumes = true, .group = std::string(name), .client_id = std::string(client_id)};
  if (group == consumers_.end()) return;
  const std::vector<ClientChannel> left = Leave(group->second.members, what, connection);
  for (const ClientChannel& member : left)
    Unsubscribe(group, member, MemberFilters::End::kUnregistered);
  if (!left.empty()) HasLeft(group);
}

void ClientTable::UnregisterProducer(std::string_view group, std::string_view client_id,
                                     const remoting::Connection& connection,
                                     std::string_view user) {
  const auto found = producers_.find(group);
  if (found == producers_.end()) return;
  const auto [first, last] = found->second.equal_range(client_id);
  const auto is_foreign = [&](const auto& member) { return member.second.identity.user != user; };
  if (FindOver(connection, found->second, client_id) == found->second.end() &&
      std::any_of(first, last, is_foreign)) {
    return;
  }
  Leave(found->second, {.group = std::string(group), .client_id = std::string(client_id)},
        connection);
  if (found->second.empty()) producers_.erase(found);
}

void ClientTable::Unsubscribe(ConsumerGroups::iterator group, const ClientChannel& member,
                              MemberFilters::End end) {
  if (member.subscriptions == nullptr) return;
  const bool broadcasts = group->second.message_model == wire::MessageModel::kBroadcasting;
  filters_.Replace(group->first, broadcasts, member.subscriptions.get(), nullptr, end);
  const size_t topic_count = group->second.subscriptions.size();
  DropSubscriptions(group->second, filters_.Find(group->first), *member.subscriptions);
  if (group->second.subscriptions.size() != topic_count) {
    group->second.topics_changed_at = executor_.Now();
  }
  Index(group->first, group->second, *member.subscriptions);
}

// Call it when the group's subscriptions to the topics of `named` may have changed.
void ClientTable::Index(const std::string& name, const ConsumerGroup& group,
                        const MemberSubscriptions& named) {
  const auto note = [&](GroupsByTopic& index, const std::string& topic, bool belongs) {
    if (belongs) {
      index[topic].insert(name);
    } else if (const auto groups = index.find(topic); groups != index.end()) {
      groups->second.erase(name);
      if (groups->second.empty()) index.erase(groups);
    }
  };
  for (const auto& [topic, subscription] : named) {
    const auto present = group.subscriptions.find(topic);
    const bool subscribes = present != group.subscriptions.end();
    note(subscribers_, topic, subscribes);
    note(class_filtered_, topic, subscribes && present->second.class_filter_mode);
  }
}

std::set<std::string> ClientTable::SubscribersOf(std::string_view topic) const {
  const auto groups = subscribers_.find(topic);
  return groups == subscribers_.end() ? std::set<std::string>() : groups->second;
}

void ClientTable::HasLeft(ConsumerGroups::iterator group) {
  HasChanged(group->first, group->second);
  if (!group->second.members.empty()) return;
  RMQ_SIM_ASSERT(group->second.subscriptions.empty());  // So it is in no index.
  consumers_.erase(group);
}

void ClientTable::ConnectionClosed(const remoting::Connection& connection) {
  const auto memberships = memberships_.extract(connection.id());
  if (memberships.empty()) return;
  const auto leaves = [&](Members& members, const std::string& client_id) {
    const auto gone = FindOver(connection, members, client_id);
    return gone == members.end() ? Members::node_type() : members.extract(gone);
  };
  for (const Membership& was : memberships.mapped()) {
    if (was.consumes) {
      const auto group = consumers_.find(was.group);
      if (group == consumers_.end()) continue;
      const Members::node_type left = leaves(group->second.members, was.client_id);
      RMQ_SOMETIMES("broker: a consumer ends without a goodbye", !left.empty());
      if (left.empty()) continue;
      Unsubscribe(group, left.mapped(), MemberFilters::End::kDisconnected);
      HasLeft(group);
    } else {
      const auto group = producers_.find(was.group);
      if (group == producers_.end() || leaves(group->second, was.client_id).empty()) continue;
      if (group->second.empty()) producers_.erase(group);
    }
  }
}

void ClientTable::Inherit(ConsumerGroups groups, Tick now) {
  inherited_ = std::move(groups);
  inherited_at_ = now;
}

const ConsumerGroup* ClientTable::FindSubscribers(std::string_view group) const {
  const ConsumerGroup* connected = FindConsumers(group);
  if (connected != nullptr && !connected->subscriptions.empty()) return connected;
  const auto found = inherited_.find(group);
  return found == inherited_.end() ? connected : &found->second;
}

Result<void> ClientTable::ExpireBefore(Context& ctx, Tick before) {
  RMQ_SIM_ASSERT(SumOverValues(memberships_, std::ranges::size) ==
                 SumOverValues(producers_, std::ranges::size) +
                     SumOverValues(consumers_, [](const ConsumerGroup& group) {
                       return group.members.size();
                     }));
  if (inherited_at_ < before) inherited_.clear();
  std::vector<std::shared_ptr<remoting::Connection>> silent;
  const auto find_silent = [&](const std::string& /*group*/, const Members& members) {
    RMQ_SIM_ASSERT(!members.empty());
    for (const auto& [client_id, channel] : members) {
      if (channel.last_heartbeat < before) silent.push_back(channel.connection);
    }
    ctx.Spend(std::ssize(members));
  };
  RMQ_TRY(ForEachInSteps(ctx, consumers_, [&](const std::string& name, const ConsumerGroup& group) {
    find_silent(name, group.members);
  }));
  RMQ_TRY(ForEachInSteps(ctx, producers_, find_silent));
  RMQ_SOMETIMES("broker: a client is silent for too long", !silent.empty());
  for (const auto& connection : silent) connection->Close();
  return {};
}

const ClientChannel* ClientTable::FindProducer(std::string_view client_id) const {
  for (const auto& [group, members] : producers_) {
    if (const ClientChannel* found = HeardOfLast(members, client_id)) return found;
  }
  return nullptr;
}

const ClientChannel* ClientTable::FindMemberOver(std::string_view name, uint64_t connection) const {
  const auto memberships = memberships_.find(connection);
  const ConsumerGroup* group = FindConsumers(name);
  if (memberships == memberships_.end() || group == nullptr) return nullptr;
  const auto first =
      memberships->second.lower_bound({.consumes = true, .group = std::string(name)});
  const auto last = memberships->second.end();
  // Several members on one connection can't be told apart.
  const auto is_of_group = [&](auto at) { return at != last && at->group == name; };
  if (!is_of_group(first) || is_of_group(std::next(first))) return nullptr;
  const auto [begin, end] = group->members.equal_range(first->client_id);
  const auto member = std::find_if(
      begin, end, [&](const auto& one) { return one.second.connection->id() == connection; });
  return member == end ? nullptr : &member->second;
}

bool ClientTable::HasKeptItsTopics(std::string_view name, nanoseconds time) const {
  const ConsumerGroup* group = FindConsumers(name);
  return group != nullptr && executor_.Now() - group->topics_changed_at >= time;
}

const ConsumerGroup* ClientTable::FindConsumers(std::string_view group) const {
  const auto found = consumers_.find(group);
  return found == consumers_.end() ? nullptr : &found->second;
}

}  // namespace rmq::broker
