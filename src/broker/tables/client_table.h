// ClientTable: the producers and consumers that are connected, by group, as their heartbeats say.
//
// A client leaves by UNREGISTER_CLIENT, with its connection, or when no heartbeat came for
// channelExpiredTimeout. When the members of a consumer group change, those that are left are told
// (NOTIFY_CONSUMER_IDS_CHANGED), so that they share the queues anew: at once, or in a large group
// after a millisecond for each member, for thousands may come or go together. One executor.
//
// A client id is made of an address and a process id: in containers several clients may have the
// same. Each connection is a member of its own, and takes none of the others along.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "access/delegation.h"
#include "base/ids.h"
#include "base/rows.h"
#include "base/time.h"
#include "broker/tables/member_filters.h"
#include "remoting/connection.h"
#include "runtime/executor.h"
#include "wire/heartbeat_data.h"
#include "wire/language_code.h"
#include "wire/subscription_group_config.h"

namespace rmq::broker {

// Who has sent a heartbeat. Guard makes it, and checks it again before a half message (ACCESS-29)
// goes to that client.
struct ClientIdentity {
  std::string user;          // empty: not authenticated
  std::string password_tag;  // changes with the user's password
  IpAddress source;
  access::Level level = access::Level::kOpen;
  bool is_enforced = false;
};

struct ClientChannel {
  std::shared_ptr<remoting::Connection> connection;
  std::string client_id;
  wire::LanguageCode language = wire::LanguageCode::kJava;
  int32_t version = 0;
  Tick last_heartbeat;
  ClientIdentity identity = {};
  // Of a consumer. Its subscriptions are those of its last full heartbeat, or null before that.
  wire::ConsumeType consume_type = wire::ConsumeType::kPassively;
  wire::ConsumeFromWhere consume_from_where = wire::ConsumeFromWhere::kLastOffset;
  std::shared_ptr<const MemberSubscriptions> subscriptions = nullptr;
  int64_t set = -1;  // SetIdOf its subscriptions
};

// By client id; each connection once.
using Members = std::multimap<std::string, ClientChannel, std::less<>>;

struct ConsumerGroup {
  wire::ConsumeType consume_type = wire::ConsumeType::kPassively;
  wire::MessageModel message_model = wire::MessageModel::kClustering;
  wire::ConsumeFromWhere consume_from_where = wire::ConsumeFromWhere::kLastOffset;
  // BROKER-33: one for each topic that a member subscribes to.
  std::map<std::string, wire::SubscriptionData, std::less<>> subscriptions;
  Members members;
  Tick topics_changed_at;  // when a topic last came or went
  // For surveys: the last pull of each topic and queue.
  struct Pull {
    uint64_t connection = 0;
    QueueOffset from;
    Tick at;
  };
  std::map<std::string, std::map<int32_t, Pull>, std::less<>> pulls;

  // Of several with one client id the one that was heard of last; null if there is none.
  const ClientChannel* FindMember(std::string_view client_id) const;
  // Sorted, and each once: a second one would get queues that no member takes.
  std::vector<std::string> MemberIds(std::optional<int64_t> of_set = std::nullopt) const;
};

class ClientTable {
 public:
  using ConsumerGroups = Rows<std::string, ConsumerGroup>;
  using Producers = Rows<std::string, Members>;
  using GroupsByTopic = std::map<std::string, std::set<std::string>, std::less<>>;
  // Called for each group whose members have changed, unless told otherwise by its configuration.
  using GroupChanged = std::function<void(std::string_view group, const ConsumerGroup&)>;

  ClientTable(runtime::Executor& executor, GroupChanged changed)
      : executor_(executor), changed_(std::move(changed)), telling_(executor), filters_(executor) {}

  // Heartbeat V2 clients leave out subscriptions that have not changed. True if they must name them
  // next time: the group's have changed, or this client has named none. Without `tell`, the
  // group's members hear of it by Tell.
  bool RegisterConsumer(const ClientChannel& channel, const wire::ConsumerData& data,
                        bool without_subscriptions, bool tell);
  void Tell(std::string_view group);
  // Nothing is kept of a group without members.
  void NotePull(std::string_view group, const std::string& topic, int32_t queue_id,
                const ConsumerGroup::Pull& pull);
  void RegisterProducer(const ClientChannel& channel, std::string_view group);
  // The client that has asked for it over `connection`.
  void UnregisterConsumer(std::string_view group, std::string_view client_id,
                          const remoting::Connection& connection);
  // A producer on another connection leaves only if it has signed as `user` too.
  void UnregisterProducer(std::string_view group, std::string_view client_id,
                          const remoting::Connection& connection, std::string_view user);
  void ConnectionClosed(const remoting::Connection& connection);
  // Closes connections of clients that were silent since `before`.
  Result<void> ExpireBefore(Context& ctx, Tick before);

  // Groups without members that a former master knew. Each stays until its first full heartbeat,
  // and expires as a client does.
  void Inherit(ConsumerGroups groups, Tick now);
  void ForgetInherited(const std::string& group) { inherited_.erase(group); }
  const ConsumerGroups& inherited() const { return inherited_; }
  // As FindConsumers, but the inherited group while no member has named a subscription.
  const ConsumerGroup* FindSubscribers(std::string_view group) const;

  const ConsumerGroup* FindConsumers(std::string_view group) const;
  // Whether the group has members, and has subscribed to the same topics for so long.
  [[nodiscard]] bool HasKeptItsTopics(std::string_view group, nanoseconds time) const;
  // The member of `group` whose heartbeats come over that connection; null if there is none.
  const ClientChannel* FindMemberOver(std::string_view group, uint64_t connection) const;
  MemberFilters& filters() { return filters_; }
  const MemberFilters& filters() const { return filters_; }
  // A producer with this client id, of whatever group; null if there is none.
  const ClientChannel* FindProducer(std::string_view client_id) const;
  const ConsumerGroups& consumers() const { return consumers_; }
  const Producers& producers() const { return producers_; }
  // The consumer groups whose members subscribe to `topic`.
  std::set<std::string> SubscribersOf(std::string_view topic) const;
  // Of all topics, the consumer groups whose subscription needs a Filter Server. No set is empty.
  const GroupsByTopic& class_filtered() const { return class_filtered_; }
  // Of the connections over which a client is registered.
  size_t connection_count() const { return memberships_.size(); }

 private:
  static constexpr size_t kLargeGroup = 100;
  static constexpr milliseconds kPauseForEachMember{1};

  // What a connection is a member of.
  struct Membership {
    bool consumes = false;
    std::string group;
    std::string client_id;
    auto operator<=>(const Membership&) const = default;
  };
  bool Join(Members& members, Membership what, const ClientChannel& channel);
  std::vector<ClientChannel> Leave(Members& members, const Membership& what,
                                   const remoting::Connection& connection);
  void Unsubscribe(ConsumerGroups::iterator group, const ClientChannel& member,
                   MemberFilters::End end);
  void Index(const std::string& name, const ConsumerGroup& group, const MemberSubscriptions& named);
  void HasLeft(ConsumerGroups::iterator group);
  void HasChanged(std::string_view name, const ConsumerGroup& group);

  runtime::Executor& executor_;
  GroupChanged changed_;
  std::map<uint64_t, std::set<Membership>> memberships_;  // by the connection's id
  std::set<std::string, std::less<>> untold_;             // large groups that have changed
  runtime::Timer telling_;
  ConsumerGroups consumers_;
  GroupsByTopic subscribers_;
  GroupsByTopic class_filtered_;
  Producers producers_;
  ConsumerGroups inherited_;
  Tick inherited_at_;
  MemberFilters filters_;
};

}  // namespace rmq::broker
