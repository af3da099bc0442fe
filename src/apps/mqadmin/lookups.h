// The steps that subcommands of several subjects share. A server that fails is reported in the
// Session.
#pragma once

#include "apps/mqadmin/session.h"
#include "client/admin/admin_settings.h"

namespace rmq::mqadmin {

// "+a=b,-c" as client::CreateTopic takes it. kInvalidArgument.
Result<client::TextMap> ParseAttributes(std::string_view text);

// Of kIntervalFlag.
std::optional<seconds> IntervalOf(const Session& session);

using client::ServerKind;
// Changes one setting, and returns the server's remark. kNotFound, with the nearest key, if the
// server has no such setting; the server itself answers SUCCESS then (MQADMIN-8).
Result<std::string> ChangeSetting(Context& ctx, client::ClientInstance& client, ServerKind kind,
                                  const std::string& address, const std::string& key,
                                  const std::string& value);

// Prints the settings of NameServers or of controllers.
void ShowSettings(Context& ctx, Session& session, ServerKind kind, const Brokers& servers);
// Sets their key -k to -v, and prints where that has worked. `noun` is Apache's for the servers.
void ChangeSettingAt(Context& ctx, Session& session, ServerKind kind, const Brokers& servers,
                     std::string_view noun);

// Sets a key of the key-value store, or without a value deletes it. False: a NameServer has failed.
// If none had the key to delete, a line on stderr says so.
bool SetKeyEverywhere(Context& ctx, Session& session, const std::string& space,
                      const std::string& key, const std::optional<std::string>& value);
// Deletes a topic on `masters` of `cluster`, and then its route. False: a server has failed, now or
// earlier in the session.
bool DeleteTopicEverywhere(Context& ctx, Session& session, const Brokers& masters,
                           const std::string& cluster, const std::string& topic);

// The members of a group on `brokers`, and for each client id a broker that it is connected to.
struct Members {
  wire::ConsumerConnection group;
  std::map<std::string, BrokerNode> broker_of;
  // Adds what one broker has answered.
  void Add(const BrokerNode& broker, const wire::ConsumerConnection& connected);
  // kNotFound: the group has no such member.
  Result<void> KeepOnly(const std::string& group_name, const std::string& client_id);
};
Members FetchMembers(Context& ctx, Session& session, const Brokers& brokers,
                     const std::string& group);

// What the members say of themselves, by client id. Those that don't answer are reported.
using RunningInfos = std::map<std::string, wire::ConsumerRunningInfo>;
RunningInfos FetchRunningInfos(Context& ctx, Session& session, const Members& members,
                               const std::string& group, bool with_stacks);

// The groups that read each of those among `topics` that a broker has.
Result<std::map<std::string, std::set<std::string>>> FetchReaders(
    Context& ctx, client::ClientInstance& client, const std::string& broker,
    const std::set<std::string>& topics);

// A user with rights on one group may not list all groups, which FindGroup does.
enum class IfDenied { kReport, kSkipBroker };

// The brokers among `brokers` that have a group. kNotFound: none has, and all have answered.
Result<std::vector<std::pair<BrokerNode, wire::SubscriptionGroupConfig>>> FindGroup(
    Context& ctx, Session& session, const Brokers& brokers, const std::string& group,
    IfDenied if_denied = IfDenied::kReport);

}  // namespace rmq::mqadmin
