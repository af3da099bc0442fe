#include "harness/workloads/catalog_changes.h"

#include <fmt/format.h>

#include <array>

#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "client/admin/admin_targets.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "wire/access_bodies.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanPauseOfCatalogChanges{700};
constexpr size_t kThingsAtATime = 6;

template <typename Config>
Result<ChangeLedger::Value> NumberOrNone(const Result<Config>& config, int32_t Config::* number) {
  if (config.has_value()) return (*config).*number;
  if (config.error().code() == ErrorCode::kNotFound) return std::nullopt;
  return Fail(config.error());
}

}  // namespace

ChangeLedger::Item CatalogChanges::ItemOf(const Thing& thing, const std::string& broker_name) {
  return {.broker = thing.kind == Kind::kTopic ? broker_name : "the cluster", .name = thing.name};
}

void CatalogChanges::Run(Context& ctx) {
  sim::Draws& draws = cluster_.sim().draws();
  std::array<int, kThingsAtATime> generations{};
  while (
      ctx.SleepFor(DrawPause(draws, "catalog: pause", sim::kNoObject, kMeanPauseOfCatalogChanges))
          .has_value()) {
    const bool happens = DrawHappens(draws, "catalog: a change happens");
    const uint64_t slot = draws.Draw("catalog: what changes", sim::kNoObject, kThingsAtATime);
    const bool deletes = draws.Chance("catalog: deletion", sim::kNoObject, 1, 3);
    const bool at_one_broker = draws.Chance("catalog: at one broker", sim::kNoObject, 1, 2);
    if (!happens) continue;
    const Thing thing{static_cast<Kind>(slot % 3),
                      fmt::format("thing-{}-{}", slot, generations.at(slot))};
    things_.insert(thing);
    const ChangeLedger::Value value = deletes ? std::nullopt : std::optional(++last_value_);
    // Such a change may still take effect, so the thing is left alone.
    if (!Change(ctx, thing, value, at_one_broker)) ++generations.at(slot);
  }
}

bool CatalogChanges::Change(Context& ctx, const Thing& thing, ChangeLedger::Value value,
                            bool at_one_broker) {
  using enum client::ChangeKind;
  constexpr std::array kScopes = {kUsers, kConsumerGroups, kTopics};
  const client::ChangeKind scope =
      at_one_broker ? kEachMaster : kScopes.at(static_cast<size_t>(thing.kind));
  const uint64_t drawn = cluster_.sim().draws().Draw("catalog: which broker", sim::kNoObject, 6);
  auto targets = client::BrokersToChange(ctx, client_, {.kind = scope, .cluster = "sim"});
  if (!targets.has_value() || targets->brokers.empty()) return true;
  std::vector<client::BrokerNode> brokers = std::move(targets->brokers);
  if (at_one_broker || thing.kind != Kind::kTopic) brokers = {brokers[drawn % brokers.size()]};
  for (const client::BrokerNode& broker : brokers) {
    const ChangeLedger::Item item = ItemOf(thing, broker.name);
    const Tick began = ctx.Now();
    ledger_.ChangeBegan(item, value);
    if (!Write(ctx, broker.address, thing, value).has_value()) return false;
    ledger_.ChangeAcked(item, {began, ctx.Now()});
  }
  return true;
}

Result<void> CatalogChanges::Write(Context& ctx, const std::string& address, const Thing& thing,
                                   ChangeLedger::Value value) {
  const auto number = static_cast<int32_t>(value.value_or(0));
  if (thing.kind == Kind::kTopic) {
    if (!value.has_value()) return client::DeleteTopicInBroker(ctx, client_, address, thing.name);
    return client::CreateTopic(
        ctx, client_, address,
        {.read_queue_nums = number, .topic_name = thing.name, .write_queue_nums = 1});
  }
  if (thing.kind == Kind::kGroup) {
    if (!value.has_value()) return client::DeleteGroup(ctx, client_, address, thing.name, true);
    return client::CreateGroup(ctx, client_, address,
                               {.group_name = thing.name, .retry_max_times = number});
  }
  using enum wire::RequestCode;
  const bool existed = users_that_exist_.erase(thing) > 0;
  const wire::RequestCode creation = existed ? kAuthUpdateUser : kAuthCreateUser;
  wire::RemotingCommand request = wire::MakeRequest(value.has_value() ? creation : kAuthDeleteUser,
                                                    wire::UserRequestHeader{thing.name});
  if (value.has_value()) {
    users_that_exist_.insert(thing);
    request.body = Bytes::Copy(
        wire::EncodeUserInfo({.username = thing.name, .password = fmt::to_string(number)}));
  }
  return client::TellServer(ctx, client_, address, std::move(request), "change a user");
}

Result<ChangeLedger::Value> CatalogChanges::Read(Context& ctx, const std::string& address,
                                                 const Thing& thing) {
  if (thing.kind == Kind::kTopic) {
    return NumberOrNone(client::FetchTopicConfig(ctx, client_, address, thing.name),
                        &wire::TopicConfig::read_queue_nums);
  }
  if (thing.kind == Kind::kGroup) {
    return NumberOrNone(client::FetchGroupConfig(ctx, client_, address, thing.name),
                        &wire::SubscriptionGroupConfig::retry_max_times);
  }
  RMQ_TRY(const wire::RemotingCommand answer,
          client::AskServer(ctx, client_, address,
                            wire::MakeRequest(wire::RequestCode::kAuthGetUser,
                                              wire::UserRequestHeader{thing.name}),
                            "read a user"));
  if (answer.body.empty()) return std::nullopt;
  RMQ_TRY(const wire::UserInfo user, wire::DecodeUserInfo(answer.body.text()));
  return std::stoll(user.password);
}

void CatalogChanges::CheckAll(Context& ctx, const std::set<int>& brokers) {
  Oracle& oracle = cluster_.oracle();
  for (const Thing& thing : things_) {
    std::set<ChangeLedger::Value> values;
    for (const int broker : brokers) {
      const Tick began = ctx.Now();
      const auto value =
          WithRetries(ctx, [&] { return Read(ctx, cluster_.broker_at(broker).address, thing); });
      if (!value.has_value()) return oracle.Report("I15", value.error().ToString());
      ledger_.Seen(ItemOf(thing, Cluster::BrokerName(broker)), *value, {began, ctx.Now()});
      values.insert(*value);
    }
    if (values.size() > 1 && thing.kind != Kind::kTopic) {
      oracle.Report("I14", fmt::format("the groups of the cluster differ in {}", thing.name));
    }
  }
}

}  // namespace rmq::simtest
