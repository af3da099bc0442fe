#include "broker/cluster/replication.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "access/protected_mode.h"
#include "access/server_signature.h"
#include "base/parse_integer.h"
#include "broker/cluster/java_tables.h"
#include "broker/cluster/peers.h"
#include "broker/tables/saved_changes.h"
#include "ha/apache_member.h"
#include "ha/extract_copier.h"
#include "ha/log_repair.h"
#include "ha/operator_mode.h"
#include "ha/role_loop.h"
#include "ha/safety_net.h"
#include "ha/site_orders.h"
#include "ha/sites.h"
#include "ha/status.h"
#include "raft/generation.h"
#include "runtime/log_event.h"
#include "wire/admin_headers.h"
#include "wire/controller_bodies.h"
#include "wire/namesrv_headers.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using wire::RequestCode;

constexpr seconds kMemberTimeout{1};
// Apache's broker gathers its statistics on request, which takes long on a busy machine.
constexpr seconds kJavaStatusTimeout{15};
// ACCESS-54. A skipped term does no harm, but a promotion must not use up the terms.
constexpr int64_t kMostUnprovenTerms = 1000;
constexpr size_t kLongestZone = 127;

// Empty without DLedger. REQUIRES: the keys are checked.
std::vector<raft::Peer> PeersOf(const BrokerConfig& config) {
  if (!config.ha.dledger) return {};
  return ha::ParsePeers(config.ha.dledger_peers).value();
}

// 0 for what is negative or no number.
int64_t ParseCount(std::string_view text) {
  return std::max<int64_t>(ParseLeadingInteger(text).value_or(0), 0);
}

// The same whoever else is a member. Apache's DLedger makes 3 of "n2", too.
int64_t BrokerIdOf(const std::string& member) {
  const int64_t number = ParseCount(std::string_view(member).substr(1));
  if (number < 1000 && member == fmt::format("n{}", number)) return number + 1;
  return 1001 + static_cast<int64_t>(StableHash(member) % 1'000'000);
}

ha::Identity IdentityOf(const BrokerConfig& config, std::string_view host) {
  const ha::Place place{.cluster = config.cluster_name,
                        .name_servers = config.namesrv_addr,
                        .address = JoinHostAndPort(host, config.listen_port)};
  if (!config.ha.dledger) {
    return {.place = place,
            .group = config.broker_name,
            .member = fmt::format("{} {}", place.address, config.broker_id),
            .broker_id = config.broker_id};
  }
  const ha::Options& options = config.ha;
  return {.place = place,
          .group = options.dledger_group.empty() ? config.broker_name : options.dledger_group,
          .member = options.dledger_self_id,
          .broker_id = BrokerIdOf(options.dledger_self_id)};
}

// HA-98.
void SetUpAuthentication(runtime::Runtime& runtime, const AccessConfig& access,
                         ha::Options& options) {
  options.secret = access.inner_user.secret;
  options.former_secret = access.former_inner_secret;
  if (access.authentication_enabled) {
    options.enforcement = access.log_only ? ha::Enforcement::kLog : ha::Enforcement::kRefuse;
  }
  options.admits_java_broker = [networks = access.ha_admitted_addresses](const IpAddress& ip) {
    return access::AnyContains(networks, ip);
  };
  options.refuse_outsider = [mode = std::make_shared<access::ProtectedMode>(
                                 runtime, "broker", access.trust())](const IpAddress& peer,
                                                                     const IpAddress& local) {
    return mode->Serves({.caller = peer, .dialed = local}) ? "" : mode->Refuse("replication", peer);
  };
}

// Empty: nothing is wrong.
std::string FaultOfMember(const raft::Configuration& members, const std::string& id, bool leads) {
  const raft::Peer* peer = members.Find(id);
  if (peer == nullptr) return "dLegerPeers has no such member";
  return leads && peer->target_role != raft::TargetRole::kVoter ? "that member is not to vote" : "";
}

}  // namespace

Result<void> CheckReplicationKeys(const BrokerConfig& config, const config::ConfigSchema& schema) {
  const auto refuse = [&](std::string_view key, std::string_view cause, std::string_view why) {
    const config::ConfigKey& wrong = *schema.Find(key);
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format("{}: {}={}: {}", wrong.place.empty() ? schema.Find(cause)->place : wrong.place,
                    key, wrong.text, why));
  };
  if (config.ha.zone.size() > kLongestZone) {
    return refuse("zone", "zone", fmt::format("it is longer than {} bytes", kLongestZone));
  }
  if (config.ha.controller) {
    const std::string_view on = "enableControllerMode";
    if (config.ha.dledger) return refuse(on, on, "it excludes enableDLegerCommitLog=true");
    const std::vector<std::string> addresses = SplitAddresses(config.ha.controller_addresses);
    const bool are_addresses = std::ranges::all_of(
        addresses, [](const std::string& one) { return HostPort::Parse(one).has_value(); });
    if (are_addresses && !addresses.empty()) return {};
    return refuse("controllerAddr", on, "enableControllerMode needs its controllers: host:port;…");
  }
  if (!config.ha.dledger) {
    if (config.ha.role != ha::kSlave || config.broker_id > 0) return {};
    return refuse("brokerId", "brokerRole", "with brokerRole=SLAVE it must be greater than 0");
  }
  const auto peers = ha::ParsePeers(config.ha.dledger_peers);
  const std::string_view on = "enableDLegerCommitLog";
  if (!peers.has_value()) return refuse("dLegerPeers", on, peers.error().message());
  if (peers->empty()) return refuse("dLegerPeers", on, "DLedger needs its members: id-host:port;…");
  const raft::Configuration members = raft::Configuration::Initial(*peers);
  if (members.Voters().empty()) return refuse("dLegerPeers", on, "all members are learners");
  std::string fault = FaultOfMember(members, config.ha.dledger_self_id, /*leads=*/false);
  if (!fault.empty()) return refuse("dLegerSelfId", on, fault);
  if (config.ha.preferred_leader_id.empty()) return {};
  fault = FaultOfMember(members, config.ha.preferred_leader_id, /*leads=*/true);
  return fault.empty() ? Result<void>() : refuse("preferredLeaderId", on, fault);
}

Replication::Replication(runtime::Runtime& runtime, BrokerConfig& config,
                         config::ConfigSchema& schema, store::MessageStore& store,
                         Metadata& metadata, Rewinder& rewinder, const Announcements& announcements,
                         std::string host)
    : config_(config),
      schema_(schema),
      metadata_(metadata),
      rewinder_(rewinder),
      announcements_(announcements),
      host_(std::move(host)),
      client_(runtime, nullptr),
      trust_(runtime, config.access),
      node_(runtime, store, config.ha, *this, IdentityOf(config, host_)) {
  client_.SignWith(access::ServerSignerFor(config.access.inner_user));
}

void Replication::FollowJavaTables(Context& ctx, const ha::Member& master) {
  broker::FollowJavaTables(ctx, node_, client_, metadata_, master);
}

Result<void> Replication::Start(Context& ctx, store::PrimaryFile& primary) {
  SetUpAuthentication(node_.runtime, config_.access, config_.ha);
  node_.replicas.Close();
  const bool has_leader_elsewhere =
      config_.ha.dledger ? PeersOf(config_).size() > 1 : config_.is_replica();
  RMQ_TRY(node_.Load(ctx, primary, /*starts_as_replica=*/has_leader_elsewhere));
  node_.term_without_epochs = raft::GenerationOf(metadata_.topics().data_version().state_version) *
                              raft::kTermsPerGeneration;
  if (config_.ha.dledger) {
    StartDLedger();
  } else if (config_.ha.controller) {
    RMQ_TRY(StartControllerMode(ctx));
  } else {
    mode_ = std::make_unique<ha::OperatorMode>(node_, election_.emplace(node_));
  }
  rewinder_.WhenNoLossIsUnrecorded([this](Context& own) { return ForgetLoss(own); });
  rewinder_.HoldLossWhile([this] { return ha::AwaitsOldSite(node_); });
  watch_.emplace(node_, *mode_);
  RMQ_TRY(node_.Save(ctx));
  RMQ_TRY(Listen(ctx));
  if (config_.ha.waits_for_slaves() && config_.ha.in_sync_replicas < 2) {
    RMQ_LOG(node_.runtime.log(), kWarn, "ha",
            "{}: inSyncReplicas={}: this {} waits for no slave; 2 waits for one",
            schema_.Find("inSyncReplicas")->place, config_.ha.in_sync_replicas, config_.ha.role);
  }
  config_.followers.role.Connect(
      [this] { mode_->RoleChanged(); },
      [this](Context&, std::string_view role) { return PrepareRole(role); });
  config_.followers.replicas.Connect([this] { node_.replicas.Update(); });
  ctx.executor().Spawn(gate_, "replication", [this](Context& own) {
    ha::RunRoles(own, node_, *election_, *mode_);
    ended_.NotifyAll();
  });
  ctx.executor().Spawn(upkeep_, "mend log",
                       [this](Context& own) { ha::RepairFromReplicas(own, node_, *mode_); });
  ctx.executor().Spawn(upkeep_, "copy extracts",
                       [this](Context& own) { ha::CopyWantedExtracts(own, node_, *mode_); });
  ctx.executor().Spawn(upkeep_, "watch replicas", [this](Context& own) { watch_->Run(own); });
  ctx.executor().Spawn(upkeep_, "keep commit mark",
                       [this](Context& own) { ha::KeepCommitMark(own, node_); });
  ctx.executor().Spawn(upkeep_, "remove saved records",
                       [this](Context& own) { ha::RemoveOldRanges(own, node_); });
  return {};
}

Result<void> Replication::ForgetLoss(Context& ctx) {
  if (!node_.integrity.unrecorded_loss().has_value()) return {};
  node_.election->ChangeIntegrity([](raft::LogIntegrity& integrity) { integrity.LossRecorded(); });
  return node_.Save(ctx);
}

ha::SavedInGroup Replication::ListSaved(Context& ctx) {
  return ha::ListSavedInGroup(ctx, node_, mode_->Others());
}

Result<ha::SavedPage> Replication::ReadSaved(Context& ctx, const ha::SavedInGroup::Copy& copy,
                                             int64_t position) {
  return ha::ReadSavedCopy(ctx, node_, copy, position);
}

// SHARED-6.
std::map<std::string, std::string> Replication::SharedSettings() const {
  std::map<std::string, std::string> settings;
  for (const config::ConfigKey& key : schema_.keys()) {
    if (key.shared) settings[key.name] = key.used_text;
  }
  return settings;
}

int64_t Replication::CountUnrecovered() const {
  return ha::CountUnrecovered(node_);
}

void Replication::StartDLedger() {
  // NameServers know the term as this version, which outlasts a note that was deleted.
  if (node_.state.term == 0) node_.state.term = metadata_.topics().data_version().state_version;
  election_.emplace(node_);
  auto dledger = std::make_unique<ha::DLedgerMode>(node_, *election_, PeersOf(config_));
  dledger_ = dledger.get();
  mode_ = std::move(dledger);
  const ha::Membership& membership = dledger_->membership();
  // After a move between sites, the file still has the roles with which the replica group began.
  const bool has_moved =
      !config_.ha.zone.empty() &&
      std::ranges::equal(membership.configuration().peers, membership.static_configuration().peers,
                         {}, &raft::Peer::id, &raft::Peer::id);
  if (!has_moved &&
      !ha::HaveSameTarget(membership.configuration(), membership.static_configuration())) {
    RMQ_LOG(node_.runtime.log(), kWarn, "ha",
            "{}: dLegerPeers={} is ignored: the members in this broker's store ({}) take "
            "precedence. Change them with mqadmin updateBrokerConfig at the leader",
            schema_.Find("dLegerPeers")->place, config_.ha.dledger_peers,
            membership.configuration().Describe());
  }
  MembersChanged();
  config_.followers.members.Connect(
      [this] { dledger_->membership().SetStaticPeers(PeersOf(config_)); },
      [this](Context& ctx, std::string_view peers) { return PrepareMembers(ctx, peers); });
  config_.followers.preferred_leader.Connect(
      nullptr, [this](Context&, std::string_view id) { return PreparePreferredLeader(id); });
}

Result<void> Replication::StartControllerMode(Context& ctx) {
  const auto path = [&](const std::string& configured, std::string_view name) {
    return configured.empty() ? fmt::format("{}/{}", config_.store_root, name) : configured;
  };
  const ha::ApacheMemberFiles apaches{
      .epochs = path(config_.ha.apache_epoch_file, "epochFileCheckpoint"),
      .identity = path(config_.ha.apache_identity_file, "brokerIdentity")};
  RMQ_TRY(ha::AdoptApacheMember(ctx, node_, apaches));
  if (node_.state.term == 0) node_.state.term = metadata_.topics().data_version().state_version;
  ha::JoinControllerMode(node_);
  auto mode = std::make_unique<ha::ControllerMode>(node_, election_.emplace(node_));
  controller_mode_ = mode.get();
  mode_ = std::move(mode);
  RMQ_TRY(node_.Save(ctx));
  return ha::SetApacheMemberAside(ctx, node_, apaches);
}

Result<raft::HeartbeatReply> Replication::CallController(Context& ctx, const std::string& address,
                                                         const raft::Heartbeat& heartbeat) {
  wire::RemotingCommand request = wire::MakeRequest(static_cast<RequestCode>(raft::kHeartbeatCode));
  request.body = Bytes::Copy(wire::ToJson(heartbeat));
  const ServerTrust::Challenge challenge = trust_.Ask(Callee::kService, address, request);
  RMQ_TRY(const wire::RemotingCommand answer, client_.Call(ctx, address, std::move(request)));
  if (answer.response_code() == wire::ResponseCode::kRequestCodeNotSupported) {
    return Fail(ErrorCode::kRejected, "it is Apache's controller, or no controller at all");
  }
  if (answer.response_code() != wire::ResponseCode::kSuccess) {
    return Fail(ErrorCode::kRejected, answer.remark);
  }
  RMQ_TRY(trust_.Check(challenge, answer));
  return wire::FromJson<raft::HeartbeatReply>(answer.body);
}

// The key shows the group's goal: an update to the text that a key has is passed over.
void Replication::MembersChanged() {
  if (dledger_ == nullptr) return;
  const ha::Membership& membership = dledger_->membership();
  static_cast<void>(schema_.Update(
      "dLegerPeers", ha::PeersText(membership.WithStaticAddresses(membership.configuration()))));
  std::string members = membership.configuration().Describe();
  if (members == told_members_) return;
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "the members: {}", members);
  told_members_ = std::move(members);
}

// DLEDGER-10. The next start must take the file that results.
Result<void> Replication::PrepareMembers(Context& ctx, std::string_view peers) {
  const auto refuse = [&](const std::string& why) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("dLegerPeers={}: {}", peers, why));
  };
  const auto wanted = ha::ParsePeers(peers);
  if (!wanted.has_value()) return refuse(wanted.error().message());
  const raft::Configuration members = raft::Configuration::Initial(*wanted);
  if (members.Voters().empty()) return refuse("no member would vote");
  if (members.Find(node_.identity.member) == nullptr) {
    return refuse(
        fmt::format("it lacks {}, this member. A leader can't remove itself: first make another "
                    "member the leader with preferredLeaderId",
                    node_.identity.member));
  }
  const std::string& preferred = config_.ha.preferred_leader_id;
  if (!preferred.empty() && !members.IsVoter(preferred)) {
    return refuse(fmt::format("{} would not vote: change preferredLeaderId first", preferred));
  }
  const Result<void> agreed = dledger_->ChangeConfiguration(ctx, *wanted);
  return agreed.has_value() ? agreed : Fail(WithContext(agreed.error(), "dLegerPeers"));
}

Result<void> Replication::PreparePreferredLeader(std::string_view id) const {
  if (id.empty()) return {};
  const ha::Membership& membership = dledger_->membership();
  for (const raft::Configuration* members :
       {&membership.configuration(), &membership.static_configuration()}) {
    const std::string fault = FaultOfMember(*members, std::string(id), /*leads=*/true);
    if (fault.empty()) continue;
    return Fail(ErrorCode::kInvalidArgument, fmt::format("preferredLeaderId={}: {}", id, fault));
  }
  return {};
}

// ROLE-4.
Result<void> Replication::PrepareRole(std::string_view role) {
  if (const Result<void> allowed = mode_->CheckRoleMayChange(); !allowed.has_value()) {
    return Fail(WithContext(allowed.error(), fmt::format("brokerRole={}", role)));
  }
  if (role != ha::kSlave) return {};
  const int64_t id = ParseCount(schema_.Find("brokerId")->text);
  if (id == 0) {
    return Fail(ErrorCode::kInvalidArgument,
                "brokerRole=SLAVE: set a brokerId greater than 0 first");
  }
  node_.identity.broker_id = id;
  return {};
}

// HA-8.
Result<void> Replication::Listen(Context& ctx) {
  int port = config_.ha.listen_port;
  if (port == 0 && config_.listen_port > 0) port = config_.listen_port + 1;
  if (dledger_ != nullptr) {
    port = HostPort::Parse(
               dledger_->membership().static_configuration().Find(node_.identity.member)->address)
               ->port;
  }
  RMQ_TRY(const IpAddress ip, IpAddress::Parse(config_.bind_address));
  server_ = std::make_unique<ha::LogServer>(node_, *mode_);
  const Result<Endpoint> at = server_->Listen(ctx, {ip, static_cast<uint16_t>(port)});
  if (at.has_value()) {
    const std::string& announced = config_.ha.announced_ip;
    node_.identity.ha_address = JoinHostAndPort(announced.empty() ? host_ : announced, at->port);
    return schema_.Set("haListenPort", fmt::to_string(at->port), config::ConfigOrigin::kDefault);
  }
  const std::string_view key = config_.ha.dledger ? "dLegerPeers" : "haListenPort";
  const Error error = WithContext(at.error(), fmt::format("the port for replication ({})", key));
  if (!config_.ha.may_be_single()) return Fail(error);
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "{}; no slave can follow this broker",
          error.ToString());
  return {};
}

void Replication::Close(Context& ctx) {
  upkeep_.Close(ctx);
  if (election_.has_value()) election_->Stop();
  if (gate_.fiber_count() > 0) static_cast<void>(ended_.Wait(ctx));
  gate_.Close(ctx);
  node_.NoteCommits();
  if (node_.log.writing() != store::Writing::kAlone) node_.StepDown();
  if (server_ != nullptr) server_->Close(ctx);
  client_.Close(ctx);
  if (node_.log.writing() == store::Writing::kRefused) static_cast<void>(node_.log.Settle(ctx));
  if (mode_ == nullptr) return;
  node_.commit_mark.Save(ctx);
  static_cast<void>(node_.Save(ctx));  // It may have been fenced just now.
}

Result<void> Replication::StopWriting(Context& ctx) {
  node_.NoteCommits();
  node_.replicas.Close();
  return node_.log.Settle(ctx);
}

ha::SavedState Replication::StateOfSaved(const std::string& id) const {
  const RecoveryEntry* entry = metadata_.recoveries().Find(id);
  if (entry == nullptr) return ha::SavedState::kOpen;
  if (entry->state == wire::kRecoveryDiscarded) return ha::SavedState::kDiscarded;
  return entry->state == wire::kRecoveryDone ? ha::SavedState::kRecovered : ha::SavedState::kOpen;
}

std::vector<std::string> Replication::DescribeChanges(std::string_view record_body) const {
  return DescribeSavedChanges(record_body);
}

void Replication::Fenced() {
  RMQ_LOG_EVENT(
      node_.runtime.log(), kError, "ha", "ha.master-fenced",
      "another broker of {} was promoted: this one is a slave now. Set brokerRole=SLAVE and a "
      "brokerId in its file; mqadmin updateBrokerConfig -k brokerRole promotes it again",
      config_.broker_name);
  static_cast<void>(schema_.Update("brokerRole", ha::kSlave));
}

// Every broker has a topic of its own name. NameServers may differ: all are asked.
std::vector<ha::Member> Replication::FindMembers(Context& ctx) {
  std::map<std::string, int64_t> ids;  // by address
  const std::vector<std::string> name_servers = SplitAddresses(config_.namesrv_addr);
  {
    Context timed = ctx.WithTimeout(kMemberTimeout);
    runtime::TaskGroup group(timed);
    for (const std::string& name_server : name_servers) {
      group.Spawn("find members", [&](Context& own) {
        const auto route = AskForRoute(own, client_, name_server, config_.broker_name);
        if (!route.has_value()) return;
        for (const wire::BrokerData& brokers : route->broker_datas) {
          if (brokers.broker_name != config_.broker_name) continue;
          for (const auto& [id, address] : brokers.broker_addrs) ids.emplace(address, id);
        }
      });
    }
    group.Wait();
  }
  ids.erase(JoinHostAndPort(host_, config_.listen_port));
  std::vector<ha::Member> members;
  for (const auto& [address, id] : ids) {
    Result<ha::Member> member = Identify(ctx, id, address);
    if (member.has_value() && member->ha_address != node_.identity.ha_address) {
      members.push_back(*std::move(member));
    }
  }
  if (!has_had_replicas() && config_.ha.role != ha::kSlave) {
    for (const std::string& name_server : name_servers) client_.Disconnect(name_server);
  }
  return members;
}

// HA-23. Only our NameServers tell it.
int64_t Replication::RegisteredTerm(Context& ctx) {
  int64_t term = 0;
  const wire::GetBrokerMemberGroupRequestHeader header{.cluster_name = config_.cluster_name,
                                                       .broker_name = config_.broker_name};
  Context timed = ctx.WithTimeout(kMemberTimeout);
  runtime::TaskGroup group(timed);
  for (const std::string& name_server : SplitAddresses(config_.namesrv_addr)) {
    group.Spawn("ask for term", [&, name_server](Context& own) {
      wire::RemotingCommand request = wire::MakeRequest(RequestCode::kGetBrokerMemberGroup, header);
      const ServerTrust::Challenge challenge = trust_.Ask(Callee::kService, name_server, request);
      const auto answer = client_.Call(own, name_server, std::move(request));
      if (!answer.has_value()) return;
      const int64_t told = ParseCount(answer->ext_fields.Find("stateVersion").value_or(""));
      const bool is_far_ahead = told - node_.state.term > kMostUnprovenTerms;
      if (is_far_ahead && !trust_.Check(challenge, *answer).has_value()) return;
      if (told < ha::kMaxTerm) term = std::max(term, told);
    });
  }
  group.Wait();
  return term;
}

// HA-33.
Result<ha::Member> Replication::Identify(Context& ctx, int64_t broker_id,
                                         const std::string& address) {
  ServerTrust::Challenge challenge{};
  const auto call = [&](RequestCode code, seconds timeout) {
    Context timed = ctx.WithTimeout(timeout);
    wire::RemotingCommand request = wire::MakeRequest(code);
    challenge = trust_.Ask(Callee::kOwnMember, address, request);
    return client_.Call(timed, address, std::move(request));
  };
  RMQ_TRY(const auto answer, call(RequestCode::kExchangeBrokerHaInfo, kMemberTimeout));
  // One of our brokers that has no role yet.
  if (answer.response_code() == wire::ResponseCode::kServiceNotAvailable) {
    return Fail(ErrorCode::kUnavailable, answer.remark);
  }
  RMQ_TRY(const auto header, wire::DecodeHeader<wire::ExchangeHaInfoResponseHeader>(answer));
  if (header.own_broker_id.has_value()) {
    // ACCESS-54: the known replicas have proved the secret at the port for replication.
    if (std::ranges::count(node_.state.roster, address, &ha::RosterEntry::address) == 0) {
      RMQ_TRY(trust_.Check(challenge, answer));
    }
    return ha::Member{.broker_id = *header.own_broker_id,
                      .address = address,
                      .ha_address = header.master_ha_address};
  }
  ha::Member java{.broker_id = broker_id,
                  .address = address,
                  .ha_address = header.master_ha_address,
                  .java = true};
  if (broker_id != 0 || config_.ha.role != ha::kSlave) return java;
  RMQ_TRY(const HostPort at, HostPort::Parse(address));
  if (java.ha_address.empty()) java.ha_address = JoinHostAndPort(at.host, at.port + 1);
  RMQ_TRY(const auto status, call(RequestCode::kGetBrokerRuntimeInfo, kJavaStatusTimeout));
  RMQ_TRY(wire::KVTable facts, wire::FromJson<wire::KVTable>(status.body));
  java.java_log = {.begin = ParseCount(facts.table["commitLogMinOffset"]),
                   .end = ParseCount(facts.table["commitLogMaxOffset"])};
  return java;
}

void Replication::Describe(std::map<std::string, std::string>& facts) const {
  if (mode_ != nullptr) mode_->AddFacts(facts);
}

void Replication::DescribeHistory(std::map<std::string, std::string>& facts) const {
  constexpr size_t kMostShown = 20;
  const std::vector<ha::Epoch>& epochs = node_.state.epochs;
  for (size_t i = epochs.size() - std::min(epochs.size(), kMostShown); i < epochs.size(); ++i) {
    std::string& text = facts["haEpochs"];
    text += fmt::format("{}{}:{}", text.empty() ? "" : " ", epochs[i].term, epochs[i].begin);
  }
  if (mode_ != nullptr) mode_->AddHistoryFacts(facts);
}

Result<void> Replication::AwaitMajority(Context& ctx, CommitLogOffset end) {
  if (config_.ha.elects()) return {};
  const auto has_it = [&](const auto& named) {
    return named.second.end >= end && !named.second.IsSilent(ctx.Now());
  };
  while (1 + std::ranges::count_if(node_.replicas.all(), has_it) <= config_.total_replicas / 2) {
    RMQ_TRY(node_.replicas.AwaitUpdate(ctx));
  }
  return {};
}

bool Replication::LogMayDiverge() const {
  return mode_ != nullptr && mode_->LogMayDiverge();
}

int64_t Replication::ExpectedReplicaCount() const {
  return mode_->ExpectedReplicaCount();
}

std::vector<int64_t> Replication::OtherBrokerIds() const {
  if (node_.master.has_value()) return {node_.master->broker_id, wire::kMasterId};
  std::vector<int64_t> ids;
  for (const auto& [name, replica] : node_.replicas.all()) {
    if (!replica.IsSilent(node_.runtime.clock().Now())) ids.push_back(replica.member.broker_id);
  }
  return ids;
}

// HA-72.
std::string Replication::WhyWaiting() const {
  if (std::string trouble = node_.log.disk().Trouble(); !trouble.empty()) return trouble;
  if (node_.source.has_value()) return {};
  if (!node_.leads) {
    return node_.last_warning().empty() ? "it looks for the other members" : node_.last_warning();
  }
  if (controller_mode_ != nullptr) return node_.last_warning();
  if (node_.log.writing() != store::Writing::kWithoutReplicas) return {};
  return fmt::format(
      "sends are refused with SLAVE_NOT_AVAILABLE while fewer than {} slaves are in sync. Start a "
      "slave, or lower inSyncReplicas",
      node_.replicas.Needed());
}

remoting::Answer Replication::Status(remoting::Request& request) {
  return request.OkWithJson(status());
}

remoting::Answer Replication::SiteStatus(Context& ctx, remoting::Request& request) {
  wire::SiteQuestion question;
  if (request.command().body.size() > 0) {
    RMQ_TRY(question, wire::FromJson<wire::SiteQuestion>(request.command().body));
  }
  wire::SiteStatus status = ha::DescribeSites(ctx, node_, *watch_, question);
  status.waiting = WhyWaiting();
  return request.OkWithJson(status);
}

remoting::Answer Replication::SwitchSite(remoting::Request& request) {
  RMQ_TRY(const auto order, wire::FromJson<wire::SiteOrder>(request.command().body));
  RMQ_TRY(ha::OrderSwitch(node_, *mode_, order));
  return request.Ok();
}

remoting::Answer Replication::TakeOverSite(remoting::Request& request) {
  RMQ_TRY(const auto order, wire::FromJson<wire::SiteOrder>(request.command().body));
  RMQ_TRY(ha::OrderTakeover(node_, *mode_, order));
  return request.Ok();
}

// Apache's NameServer takes the zone of whichever member has registered last.
std::string Replication::RegisteredZone() const {
  if (node_.leads || config_.ha.zone.empty()) return config_.ha.zone;
  if (node_.master.has_value()) return node_.master->site;
  const std::string home = ha::HomeOf(node_);
  return home.empty() ? config_.ha.zone : home;
}

// CONTROLLER-26: Apache's epochs are our terms.
int64_t Replication::TermBefore(int64_t term) const {
  int64_t previous = 0;
  for (const ha::Epoch& epoch : node_.state.epochs) {
    if (epoch.term < term) previous = epoch.term;
  }
  return previous;
}

remoting::Answer Replication::Epochs(remoting::Request& request) {
  if (controller_mode_ == nullptr) {
    return Fail(ErrorCode::kInvalidArgument, "this broker has no enableControllerMode=true");
  }
  wire::EpochEntryCache cache{.broker_id = node_.leads ? 0 : node_.identity.broker_id,
                              .broker_name = config_.broker_name,
                              .cluster_name = config_.cluster_name,
                              .max_offset = node_.log.written().value};
  for (const ha::Epoch& epoch : node_.state.epochs) {
    if (!cache.epoch_list.empty()) {
      if (cache.epoch_list.back().epoch == raft::TermInGeneration(epoch.term)) continue;
      cache.epoch_list.back().end_offset = epoch.begin;
    }
    cache.epoch_list.push_back(
        {.epoch = raft::TermInGeneration(epoch.term), .start_offset = epoch.begin});
  }
  return request.OkWithJson(cache);
}

wire::HaRuntimeInfo Replication::status() const {
  wire::HaRuntimeInfo info = ha::StatusOf(node_, *mode_, *watch_);
  if (std::string why = WhyWaiting(); !why.empty()) info.waiting = std::move(why);
  return info;
}

}  // namespace rmq::broker
