#include "broker/tables/client_table.h"

#include <algorithm>
#include <utility>

#include "base/marks.h"

namespace rmq::broker {
namespace {

// A version is a time. One member's change of mind counts, whatever its clock says by now; between
// members the newest counts (BROKER-33): also one named before, for the group may have forgotten
// the topic meanwhile and learned of it anew from a member with an older one.
bool Counts(const wire::SubscriptionData& subscription, const wire::SubscriptionData& present,
            std::map<std::string, int64_t>& named_by_member) {
  const bool is_newer = subscription.sub_version > present.sub_version;
  const auto [named, is_first] =
      named_by_member.try_emplace(subscription.topic, subscription.sub_version);
  if (is_first) return is_newer;
  const int64_t before = std::exchange(named->second, subscription.sub_version);
  return is_newer || before != subscription.sub_version;
}

struct SubscriptionChange {
  bool topics = false;  // came or went
  bool any = false;     // also the tags of one
};

// Takes over what counts; forgets topics that are no longer subscribed.
SubscriptionChange UpdateSubscriptions(ConsumerGroup& group, const std::string& client_id,
                                       const std::vector<wire::SubscriptionData>& data) {
  SubscriptionChange changed;
  std::set<std::string, std::less<>> named;
  std::map<std::string, int64_t>& named_by_member = group.named_versions[client_id];
  for (const wire::SubscriptionData& subscription : data) {
    named.insert(subscription.topic);
    const auto [found, is_new] = group.subscriptions.try_emplace(subscription.topic, subscription);
    const bool counts = Counts(subscription, found->second, named_by_member);
    if (is_new) {
      changed.topics = true;
    } else if (counts) {
      changed.any |= found->second.sub_string != subscription.sub_string;
      const int64_t newest = std::max(subscription.sub_version, found->second.sub_version);
      found->second = subscription;
      found->second.sub_version = newest;  // Else pulls of other members were of no known version.
    }
  }
  changed.topics |= std::erase_if(group.subscriptions, [&](const auto& entry) {
                      return !named.contains(entry.first);
                    }) > 0;
  std::erase_if(named_by_member, [&](const auto& entry) { return !named.contains(entry.first); });
  changed.any |= changed.topics;
  std::vector<wire::SimpleSubscriptionData>& own = group.named_subscriptions[client_id];
  own.clear();
  for (const wire::SubscriptionData& one : data) {
    own.push_back({one.sub_string, one.expression_type, one.topic});
  }
  std::ranges::sort(own, {}, &wire::SimpleSubscriptionData::topic);
  return changed;
}

// Whether the group knows everything that a member has named last (BROKER-32): heartbeats of others
// may have taken a topic away, or have brought it back with an older version.
bool HasWhatWasNamed(const ConsumerGroup& group, const std::string& client_id) {
  const auto named = group.named_versions.find(client_id);
  if (named == group.named_versions.end()) return false;
  return std::ranges::all_of(named->second, [&](const auto& topic_and_version) {
    const auto present = group.subscriptions.find(topic_and_version.first);
    return present != group.subscriptions.end() &&
           present->second.sub_version >= topic_and_version.second;
  });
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

std::vector<std::string> ConsumerGroup::MemberIds() const {
  std::vector<std::string> ids;
  for (const auto& [client_id, channel] : members) {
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
    known->second = channel;
    return false;
  }
  const bool is_new = !members.contains(channel.client_id);
  members.emplace(channel.client_id, channel);
  memberships_[channel.connection->id()].insert(std::move(what));
  return is_new;
}

// True: a member has left. A client that is no member over `connection` has lost its own
// connection, and the broker may not know that yet. It then leaves over all connections.
bool ClientTable::Leave(Members& members, const Membership& what,
                        const remoting::Connection& connection) {
  auto [first, last] = members.equal_range(what.client_id);
  if (first == last) return false;
  if (const auto own = FindOver(connection, members, what.client_id); own != members.end()) {
    first = own;
    last = std::next(own);
  }
  for (auto member = first; member != last; ++member) {
    const uint64_t id = member->second.connection->id();
    std::set<Membership>& of_connection = memberships_[id];
    of_connection.erase(what);
    if (of_connection.empty()) memberships_.erase(id);
  }
  members.erase(first, last);
  return true;
}

// In broadcasting everybody has all queues, whoever else is there.
void ClientTable::HasChanged(std::string_view name, const ConsumerGroup& group) {
  if (group.message_model == wire::MessageModel::kBroadcasting) return;
  if (group.members.size() < kLargeGroup) return changed_(name, group);
  untold_.emplace(name);
  if (telling_.armed()) return;
  telling_.Arm(executor_.Now() + kLargeGroupsArePatient, [this] {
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
  SubscriptionChange changed;
  if (!without_subscriptions) {
    changed = UpdateSubscriptions(group, channel.client_id, data.subscription_data_set);
  }
  if (tell && (is_new || changed.topics)) HasChanged(data.group_name, group);
  return changed.any || !HasWhatWasNamed(group, channel.client_id);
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
  if (group == consumers_.end() || !Leave(group->second.members, what, connection)) return;
  HasLeft(group, client_id);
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

void ClientTable::HasLeft(ConsumerGroups::iterator group, std::string_view client_id) {
  const Members& members = group->second.members;
  const auto named = group->second.named_versions.find(client_id);
  if (named != group->second.named_versions.end() && !members.contains(client_id)) {
    group->second.named_subscriptions.erase(named->first);
    group->second.named_versions.erase(named);
  }
  HasChanged(group->first, group->second);
  if (members.empty()) consumers_.erase(group);
}

void ClientTable::ConnectionClosed(const remoting::Connection& connection) {
  const auto memberships = memberships_.extract(connection.id());
  if (memberships.empty()) return;
  const auto leaves = [&](Members& members, const std::string& client_id) {
    const auto gone = FindOver(connection, members, client_id);
    if (gone == members.end()) return false;
    members.erase(gone);
    return true;
  };
  for (const Membership& was : memberships.mapped()) {
    if (was.consumes) {
      const auto group = consumers_.find(was.group);
      const bool left = group != consumers_.end() && leaves(group->second.members, was.client_id);
      RMQ_SOMETIMES("broker: a consumer ends without a goodbye", left);
      if (left) HasLeft(group, was.client_id);
    } else {
      const auto group = producers_.find(was.group);
      if (group == producers_.end() || !leaves(group->second, was.client_id)) continue;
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

void ClientTable::ExpireBefore(Tick before) {
  if (inherited_at_ < before) inherited_.clear();
  std::vector<std::shared_ptr<remoting::Connection>> silent;
  for (const auto& [name, group] : consumers_) {
    for (const auto& [client_id, channel] : group.members) {
      if (channel.last_heartbeat < before) silent.push_back(channel.connection);
    }
  }
  for (const auto& [name, members] : producers_) {
    for (const auto& [client_id, channel] : members) {
      if (channel.last_heartbeat < before) silent.push_back(channel.connection);
    }
  }
  RMQ_SOMETIMES("broker: a client is silent for too long", !silent.empty());
  for (const auto& connection : silent) connection->Close();
}

const ClientChannel* ClientTable::FindProducer(std::string_view client_id) const {
  for (const auto& [group, members] : producers_) {
    if (const ClientChannel* found = HeardOfLast(members, client_id)) return found;
  }
  return nullptr;
}

const ConsumerGroup* ClientTable::FindConsumers(std::string_view group) const {
  const auto found = consumers_.find(group);
  return found == consumers_.end() ? nullptr : &found->second;
}

}  // namespace rmq::broker
