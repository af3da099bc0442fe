#include "client/admin/admin_targets.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "client/admin/admin_call.h"
#include "client/admin/admin_catalog.h"
#include "client/admin/admin_topics.h"
#include "wire/inspection.h"

namespace rmq::client {
namespace {

// A NameServer that hangs must not cost each command a whole timeout.
constexpr seconds kWaitForOtherNameServers{1};

using ViewAnswers = std::vector<Result<wire::ClusterView>>;

// In the order of `addresses`.
ViewAnswers FetchViewsSoon(Context& ctx, ClientInstance& client,
                           const std::vector<std::string>& addresses) {
  ViewAnswers answers(addresses.size(), Fail(ErrorCode::kCancelled, "not asked"));
  runtime::Cancellation enough;
  size_t open = addresses.size();
  runtime::TaskGroup group(ctx);
  for (size_t i = 0; i < addresses.size(); ++i) {
    group.Spawn("ask", [&, i](Context& own) {
      Context asking = own.WithCancellation(enough);
      answers[i] = FetchClusterViewAt(asking, client, addresses[i]);
      const bool knows_brokers =
          answers[i].has_value() && !answers[i]->registered.broker_addr_table.empty();
      if (--open > 0 && !knows_brokers) return;
      if (open > 0) static_cast<void>(asking.SleepFor(kWaitForOtherNameServers));
      enough.Cancel();
    });
  }
  group.Wait();
  return answers;
}

// Of two NameServers the one is right that knows a master, then the one that knows more members.
void MergeRegistered(const wire::ClusterInfo& other, wire::ClusterInfo& all) {
  const auto rank = [](const wire::BrokerData& group) {
    return std::pair(group.broker_addrs.contains(wire::kMasterId), group.broker_addrs.size());
  };
  for (const auto& [name, group] : other.broker_addr_table) {
    wire::BrokerData& known = all.broker_addr_table.try_emplace(name, group).first->second;
    if (rank(group) > rank(known)) known = group;
  }
  for (const auto& [cluster, names] : other.cluster_addr_table) {
    all.cluster_addr_table[cluster].insert(names.begin(), names.end());
  }
}

wire::ClusterView MergeViews(const ViewAnswers& answers) {
  wire::ClusterView all;
  std::map<std::string, wire::VanishedGroup> vanished;
  for (const Result<wire::ClusterView>& view : answers) {
    if (!view.has_value()) continue;
    MergeRegistered(view->registered, all.registered);
    for (const wire::VanishedGroup& group : view->vanished) {
      if (group.forgotten) continue;
      wire::VanishedGroup& known = vanished.try_emplace(group.name, group).first->second;
      if (group.gone_ms < known.gone_ms) known = group;
    }
  }
  for (auto& [name, group] : vanished) {
    if (!all.registered.broker_addr_table.contains(name)) all.vanished.push_back(std::move(group));
  }
  return all;
}

std::string RoughDuration(int64_t ms) {
  const int64_t whole_seconds = ms / 1000;
  if (whole_seconds < 120) return fmt::format("{} s", whole_seconds);
  if (whole_seconds < 7200) return fmt::format("{} min", whole_seconds / 60);
  return fmt::format("{} h", whole_seconds / 3600);
}

// CATALOG-9. Without a keeper the brokers refuse the change, and say why.
void GoThroughCatalog(Context& ctx, ClientInstance& client, const ChangeScope& scope,
                      const std::vector<BrokerNode>& masters, ChangeTargets& targets) {
  const auto catalog = FindCatalog(ctx, client, masters).value_or(std::nullopt);
  if (!catalog.has_value() || !catalog->keeper.has_value()) return;
  const BrokerNode& keeper = *catalog->keeper;
  const auto is_member = [&](const BrokerNode& broker) {
    return std::ranges::count(catalog->members, broker.name) > 0;
  };
  std::erase_if(targets.missed, [&](const MissedGroup& group) { return is_member(group.member); });
  if (scope.kind != ChangeKind::kTopics) {
    std::erase_if(targets.brokers, is_member);
    targets.brokers.push_back(keeper);
  }
  for (const std::string& name : catalog->members) {
    if (std::ranges::count(masters, name, &BrokerNode::name) > 0) continue;
    const BrokerNode away = ThroughCatalog(keeper, name);
    if (!scope.topic.empty()) {
      const auto topic = FetchTopicConfig(ctx, client, away.address, scope.topic);
      if (!topic.has_value() && topic.error().code() == ErrorCode::kNotFound) continue;
    }
    targets.away.push_back(name);
    if (scope.kind == ChangeKind::kTopics) targets.brokers.push_back(away);
  }
}

// CATALOG-13.
Result<void> ForgetInCatalog(Context& ctx, ClientInstance& client, const wire::ClusterView& view,
                             const std::string& cluster, const std::string& broker_name) {
  const bool is_last_group =
      !view.registered.cluster_addr_table.contains(cluster) &&
      std::ranges::count(view.vanished, cluster, &wire::VanishedGroup::cluster) == 1 &&
      std::ranges::count(view.vanished, broker_name, &wire::VanishedGroup::name) == 1;
  if (is_last_group) return {};
  RMQ_TRY(const auto catalog, FindCatalog(ctx, client, MastersOf(view.registered, cluster)));
  if (!catalog.has_value() || std::ranges::count(catalog->members, broker_name) == 0) return {};
  if (!catalog->keeper.has_value()) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{} keeps the catalog and has no master. Start it, or see moveCatalog",
                            catalog->keeper_name));
  }
  RMQ_TRY(
      ManageCatalog(ctx, client, catalog->keeper->address, wire::kForgetInCatalog, broker_name));
  return {};
}

}  // namespace

Result<wire::ClusterView> FetchClusterViewAt(Context& ctx, ClientInstance& client,
                                             const std::string& name_server) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerClusterInfo);
  request.ext_fields.Set(wire::kInspectField, wire::kInspectVanished);
  return AskForBody<wire::ClusterView>(ctx, client, name_server, std::move(request),
                                       "cluster info");
}

Result<wire::ClusterView> FetchClusterView(Context& ctx, ClientInstance& client) {
  const ViewAnswers answers = FetchViewsSoon(ctx, client, client.name_servers().addresses());
  std::vector<std::string_view> reasons;
  for (const Result<wire::ClusterView>& answer : answers) {
    if (answer.has_value()) return MergeViews(answers);
    reasons.push_back(answer.error().message());
  }
  return Fail(answers.back().error().code(), fmt::to_string(fmt::join(reasons, "; ")));
}

Result<void> CheckClusterIsKnown(ClientInstance& client, const wire::ClusterView& view,
                                 const std::string& cluster) {
  std::set<std::string_view> known;
  for (const auto& [name, groups] : view.registered.cluster_addr_table) known.insert(name);
  for (const wire::VanishedGroup& group : view.vanished) known.insert(group.cluster);
  if (known.empty()) {
    return Fail(ErrorCode::kNotFound, fmt::format("no broker has registered with the NameServer {}",
                                                  client.name_servers().current()));
  }
  if (cluster.empty() || known.contains(cluster)) return {};
  return Fail(ErrorCode::kNotFound, fmt::format("there is no cluster {}; the NameServer knows {}",
                                                cluster, fmt::join(known, ", ")));
}

std::string DescribeVanished(const wire::VanishedGroup& group) {
  return fmt::format(
      "{0} vanished {1} ago (last at {2}) and is left out. Start it and repeat this. If it is gone "
      "for good: mqadmin forgetBrokerGroup -c {3} -b {0}",
      group.name, RoughDuration(group.gone_ms), group.address, group.cluster);
}

Result<ChangeTargets> BrokersToChange(Context& ctx, ClientInstance& client,
                                      const ChangeScope& scope) {
  RMQ_TRY(const wire::ClusterView view, FetchClusterView(ctx, client));
  RMQ_TRY(CheckClusterIsKnown(client, view, scope.cluster));
  const auto is_named = [&](const std::string& name) {
    return !scope.only.has_value() || scope.only->contains(name);
  };
  const bool with_slaves =
      scope.kind == ChangeKind::kUsers || scope.kind == ChangeKind::kEachBroker;
  ChangeTargets targets;
  std::set<std::string> clusters;
  for (const BrokerNode& first : OneOfEachName(view.registered, scope.cluster)) {
    if (!is_named(first.name)) continue;
    clusters.insert(first.cluster);
    if (first.id == wire::kMasterId) {
      if (!with_slaves) targets.brokers.push_back(first);
      continue;
    }
    const std::string why =
        fmt::format("{} has no master{}", first.name, with_slaves ? "" : " and is left out");
    targets.missed.push_back({first, Error(ErrorCode::kUnavailable, why)});
  }
  for (const BrokerNode& broker : BrokersOf(view.registered, scope.cluster)) {
    if (with_slaves && is_named(broker.name)) targets.brokers.push_back(broker);
  }
  for (const wire::VanishedGroup& group : view.vanished) {
    if (!scope.cluster.empty() && group.cluster != scope.cluster) continue;
    if (!is_named(group.name) && !clusters.contains(group.cluster)) continue;
    targets.missed.push_back({{group.cluster, group.name, group.broker_id, group.address},
                              Error(ErrorCode::kUnavailable, DescribeVanished(group)),
                              /*has_vanished=*/true});
  }
  if (scope.kind == ChangeKind::kEachMaster || scope.kind == ChangeKind::kEachBroker)
    return targets;
  for (const std::string& cluster : clusters) {
    GoThroughCatalog(ctx, client, scope, MastersOf(view.registered, cluster), targets);
  }
  return targets;
}

Result<Gathered<std::vector<std::string>>> ForgetBrokerGroup(Context& ctx, ClientInstance& client,
                                                             const std::string& cluster,
                                                             const std::string& broker_name) {
  const std::vector<std::string>& servers = client.name_servers().addresses();
  const ViewAnswers views = AskEach(ctx, servers, [&](Context& own, const std::string& server) {
    return FetchClusterViewAt(own, client, server);
  });
  Gathered<std::vector<std::string>> done;
  std::vector<std::string> remembering;
  for (size_t i = 0; i < servers.size(); ++i) {
    if (!views[i].has_value()) {
      done.failures.push_back(views[i].error());
      continue;
    }
    if (views[i]->registered.broker_addr_table.contains(broker_name)) {
      return Fail(ErrorCode::kRejected,
                  fmt::format("{} is registered with the NameServer {}. Stop all its members first",
                              broker_name, servers[i]));
    }
    const auto group =
        std::ranges::find(views[i]->vanished, broker_name, &wire::VanishedGroup::name);
    if (group == views[i]->vanished.end() || group->forgotten) continue;
    if (group->cluster != cluster) {
      return Fail(ErrorCode::kRejected, fmt::format("{} was in the cluster {}, not in {}",
                                                    broker_name, group->cluster, cluster));
    }
    remembering.push_back(servers[i]);
  }
  RMQ_TRY(ForgetInCatalog(ctx, client, MergeViews(views), cluster, broker_name));
  const wire::ForgetBrokerGroupRequestHeader header{.cluster = cluster, .broker_name = broker_name};
  const auto told = AskEach(ctx, remembering, [&](Context& own, const std::string& server) {
    return TellServer(own, client, server, wire::MakeRequest(wire::kForgetBrokerGroup, header),
                      "forget " + broker_name);
  });
  for (size_t i = 0; i < remembering.size(); ++i) {
    if (told[i].has_value()) {
      done.value.push_back(remembering[i]);
    } else {
      done.failures.push_back(told[i].error());
    }
  }
  return done;
}

}  // namespace rmq::client
