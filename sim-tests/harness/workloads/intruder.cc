#include "harness/workloads/intruder.h"

#include <fmt/format.h>

#include "access/signature.h"
#include "base/marks.h"
#include "broker/guard/request_rules.h"
#include "harness/cluster/proxies.h"
#include "harness/occasions.h"
#include "runtime/gate.h"
#include "wire/access_bodies.h"
#include "wire/client_bodies.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanTimeToIntrude{150};
constexpr seconds kIntrusionTimeout{3};
constexpr const char* kIntruderSecret = "intruder-secret";

wire::RemotingCommand GuestRequest(wire::RequestCode code, const wire::UserInfo& user) {
  wire::RemotingCommand request = wire::MakeRequest(code, wire::UserRequestHeader{user.username});
  request.body = Bytes::Copy(wire::EncodeUserInfo(user));
  return request;
}

wire::RemotingCommand GuestPolicyRequest(const std::string& name, const std::string& decision) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kAuthUpdateAcl);
  request.body = Bytes::Copy(wire::EncodeAclInfo(
      {"User:" + name,
       {{"", {{"Topic:t0", {"Sub"}, {}, "Allow"}, {"Group:" + name, {"Sub"}, {}, decision}}}}}));
  return request;
}

wire::RemotingCommand IntruderPolicyRequest() {
  const std::string name = kIntruderName;
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kAuthUpdateAcl);
  request.body = Bytes::Copy(wire::EncodeAclInfo(
      {"User:" + name,
       {{"",
         {{"Topic:" + name, {"All"}, {}, "Allow"}, {"Group:" + name, {"All"}, {}, "Allow"}}}}}));
  return request;
}

}  // namespace

Intruder::Intruder(Cluster& cluster, Oracle& oracle, const Fleet* proxies)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      proxies_(proxies),
      person_(sim_, "intruder"),
      guests_(cluster.broker_count()) {
  for (int node = 0; node < cluster.node_count(); ++node) {
    if (cluster.IsClosed(cluster.BrokerOf(node))) closed_nodes_.push_back(node);
  }
}

void Intruder::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

void Intruder::Work(Context& ctx, runtime::Runtime& runtime) {
  const auto admin = MakeAdminClient(cluster_, runtime);
  remoting::Client client(runtime, nullptr);
  runtime::TaskGroup both(ctx);
  both.Spawn("intrude", [&](Context& own) { Intrude(own, *admin, client); });
  both.Spawn("steal", [&](Context& own) { Steal(own, *admin, client); });
  both.Wait();
  client.Close(ctx);
  admin->Close(ctx);
}

int Intruder::DrawClosedNode(runtime::Site site) {
  return closed_nodes_[sim_.draws().Draw(site, sim::kNoObject, closed_nodes_.size())];
}

void Intruder::Intrude(Context& ctx, client::ClientInstance& admin, remoting::Client& client) {
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "intruder: pause", sim::kNoObject, kMeanTimeToIntrude))
             .has_value()) {
    const int node = DrawClosedNode("intruder: node");
    const uint64_t action = draws.Draw("intruder: action", sim::kNoObject, 8);
    if (!DrawHappens(draws, "intruder: happens")) continue;
    Context timed = ctx.WithTimeout(kIntrusionTimeout);
    if (action < 4) {
      TryAnyRequest(timed, client, node);
    } else if (action < 7) {
      TryToLock(timed, client, node, /*as_former=*/action < 6);
    } else {
      ChangeUsers(timed, admin, cluster_.BrokerOf(node));
    }
  }
}

// A user whose change has failed is not used again.
void Intruder::ChangeUsers(Context& ctx, client::ClientInstance& admin, int broker) {
  using enum wire::RequestCode;
  Guests& guests = guests_[broker];
  const auto change = [&](wire::RemotingCommand request) {
    return Tell(ctx, admin, cluster_.broker_at(broker), std::move(request)).has_value();
  };
  const auto leaving = std::exchange(guests.present, std::nullopt);
  if (!leaving.has_value()) {
    const access::Credentials guest{fmt::format("guest-{}", ++guest_count_), "guest-secret"};
    if (change(GuestRequest(kAuthCreateUser, {guest.name, guest.secret})) &&
        change(GuestPolicyRequest(guest.name, "Allow"))) {
      guests.present = guest;
    }
    return;
  }
  const wire::RemotingCommand revocations[] = {
      GuestRequest(kAuthDeleteUser, {leaving->name}),
      GuestRequest(kAuthUpdateUser, {.username = leaving->name, .user_status = "disable"}),
      GuestRequest(kAuthUpdateUser, {leaving->name, "another-secret"}),
      GuestPolicyRequest(leaving->name, "Deny")};
  const Tick began = sim_.Now();
  if (!change(revocations[sim_.draws().Draw("intruder: revocation", sim::kNoObject,
                                            std::size(revocations))]))
    return;
  guests.former = leaving;
  guests.revocation = {began, sim_.Now()};
}

// It names a topic and a group on which no guest has a right.
void Intruder::TryAnyRequest(Context& ctx, remoting::Client& client, int node) {
  sim::Draws& draws = sim_.draws();
  const broker::RequestRule& rule = broker::kRequestRules[draws.Draw(
      "intruder: request", sim::kNoObject, broker::kRequestRules.size())];
  wire::RemotingCommand request = wire::MakeRequest(rule.code);
  for (const char* field :
       {"topic", "b", "parentTopic", "consumerGroup", "group", "groupName", "destGroup"})
    request.ext_fields.Set(field, "t1");
  request.body = Bytes::Copy(
      R"({"topic":"t1","consumerGroup":"t1","groupName":"t1","consumerDataSet":[{"groupName":"t1"}],)"
      R"("acks":[{"c":"t1","t":"t1"}],"topicConfigList":[{"topicName":"t1"}],)"
      R"("topicList":["t1"],"groupNameList":["t1"],"subscriptionSet":[{"group":"t1","topic":"t1"}],)"
      R"("groupConfigList":[{"groupName":"t1"}]})");
  // Any user may have a filter checked, and learn that no message is at an offset.
  const bool needs_right = rule.offset_field.empty() &&
                           rule.code != wire::RequestCode::kEndTransaction &&
                           rule.code != wire::RequestCode::kCheckClientConfig;
  const access::Credentials users[] = {
      {},
      {cluster_.credentials().name, "a guess"},
      guests_[cluster_.BrokerOf(node)].present.value_or(access::Credentials())};
  const access::Credentials& user =
      users[draws.Draw("intruder: user", sim::kNoObject, needs_right ? 3 : 2)];
  if (!user.empty()) access::SignerFor(user)(request);
  const auto answer = client.Call(ctx, cluster_.broker_address(node), std::move(request));
  if (!answer.has_value() || answer->response_code() == wire::ResponseCode::kNoPermission) return;
  oracle_.Report(
      "I19", fmt::format("{} answers {} of '{}' with code {}", cluster_.broker_machine(node).name(),
                         wire::RequestCodeName(rule.code), user.name, answer->code));
}

// A lock is granted at its commit, so by a master that has each earlier change.
void Intruder::TryToLock(Context& ctx, remoting::Client& client, int node, bool as_former) {
  const Guests& guests = guests_[cluster_.BrokerOf(node)];
  const std::optional<access::Credentials>& user = as_former ? guests.former : guests.present;
  if (!user.has_value()) return;
  const BrokerAt broker = cluster_.node_at(node);
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kLockBatchMq);
  // Another queue than before: a lock that is only renewed needs no record.
  request.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
      .client_id = user->name,
      .consumer_group = user->name,
      .mq_set = {{.topic = "t0", .broker_name = broker.name, .queue_id = as_former ? 1 : 0}}}));
  access::SignerFor (*user)(request);
  const auto answer = client.Call(ctx, broker.address, std::move(request));
  if (!answer.has_value()) return;
  const auto body = wire::FromJson<wire::LockBatchResponseBody>(answer->body);
  const bool is_granted = body.has_value() && !body->lock_ok_mq_set.empty();
  RMQ_SOMETIMES("swarm: a guest gets a lock", is_granted && !as_former);
  if (!is_granted || !as_former || oracle_.MayBeUndone(broker.name, guests.revocation)) return;
  oracle_.Report("I19", fmt::format("{} grants a lock to {}, who has lost the right",
                                    cluster_.broker_machine(node).name(), user->name));
}

// --- other users' messages ---

void Intruder::Steal(Context& ctx, client::ClientInstance& admin, remoting::Client& client) {
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "theft: pause", sim::kNoObject, kMeanTimeToIntrude))
             .has_value()) {
    const int node = DrawClosedNode("theft: node");
    const Theft theft = DrawTheft(cluster_.BrokerOf(node));
    const uint64_t way = draws.Draw("theft: way", sim::kNoObject, 8);
    if (!DrawHappens(draws, "theft: happens")) continue;
    MakeOwnUserAndTopic(ctx, admin);
    Context timed = ctx.WithTimeout(kIntrusionTimeout);
    TryTheft(timed, admin.runtime(), client, node, way, theft);
  }
}

// A broker without access control has the topic, too. So a proxy admits any call for it, and leaves
// the check to the broker that a handle names.
void Intruder::MakeOwnUserAndTopic(Context& ctx, client::ClientInstance& admin) {
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    if (prepared_brokers_.contains(broker)) continue;
    const BrokerAt master = cluster_.broker_at(broker);
    if (!SetTopicVersion(ctx, admin, master, kIntruderName, 1).has_value()) continue;
    if (cluster_.IsClosed(broker)) {
      // An earlier attempt may have made the user.
      static_cast<void>(
          Tell(ctx, admin, master,
               GuestRequest(wire::RequestCode::kAuthCreateUser, {kIntruderName, kIntruderSecret})));
      if (!Tell(ctx, admin, master, IntruderPolicyRequest()).has_value()) continue;
    }
    prepared_brokers_.insert(broker);
  }
}

Theft Intruder::DrawTheft(int broker) {
  const auto draw = [this](runtime::Site site, uint64_t below) {
    return sim_.draws().Draw(site, sim::kNoObject, below);
  };
  const access::Credentials own{kIntruderName, kIntruderSecret};
  const access::Credentials users[] = {own, own, {}, {cluster_.credentials().name, "a guess"}};
  Theft theft{.loot = *cluster_.LootAt(broker)};
  theft.target = static_cast<Theft::Target>(draw("theft: target", 4));
  theft.variant = draw("theft: variant", 28);
  theft.user = users[draw("theft: user", std::size(users))];
  theft.names_own_topic = draw("theft: topic", 2) == 0;
  theft.names_own_group = draw("theft: group", 2) == 0;
  return theft;
}

// With proxies, `way` sends half of the requests by gRPC and a quarter through a proxy's relay.
void Intruder::TryTheft(Context& ctx, runtime::Runtime& runtime, remoting::Client& client, int node,
                        uint64_t way, const Theft& theft) {
  std::optional<wire::RemotingCommand> request = RemotingRequestOf(theft);
  if (!request.has_value()) return;
  const BrokerAt broker = cluster_.node_at(node);
  const bool through_proxy = proxies_ != nullptr && way >= 2;
  const std::string address = through_proxy ? proxies_->address(way % 2) : broker.address;
  std::string served;
  if (through_proxy && way >= 4 && theft.target != Theft::Target::kConsumed) {
    if constexpr (kBuildHasProxies) served = TryByGrpc(ctx, runtime, address, theft);
  } else {
    request->ext_fields.Set("bname", broker.name);
    if (!theft.user.empty()) access::SignerFor(theft.user)(*request);
    const auto answer = client.Call(ctx, address, *request);
    if (answer.has_value() && answer->response_code() == wire::ResponseCode::kSuccess) {
      served = wire::RequestCodeName(request->request_code());
    }
  }
  if (served.empty()) return;
  if (theft.forges_handle() && theft.user.name == kIntruderName) {
    RMQ_REACHED("swarm: the intruder recalls another user's timer in its own topic");
    return;
  }
  oracle_.Report(
      "I19", fmt::format("{} serves {} of '{}'{}, which names another user's message", broker.name,
                         served, theft.user.name, through_proxy ? " through a proxy" : ""));
}

}  // namespace rmq::simtest
