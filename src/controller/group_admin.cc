#include "controller/group_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "access/refusal_log.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"
#include "raft/generation.h"
#include "wire/controller_bodies.h"
#include "wire/controller_headers.h"

namespace rmq::controller {
namespace {

using remoting::Answer;
using remoting::Request;
using wire::ResponseCode;

// Apache's mqadmin waits 3 s for the answer.
constexpr milliseconds kElectionWait{2500};
constexpr size_t kMostRetired = 256;

std::unexpected<Error> Rejection(std::string remark) {
  return Fail(ErrorCode::kRejected, std::move(remark));
}

raft::InSyncSet InSyncOf(const Group& group) {
  return group.stored().witness.in_sync.value_or(raft::InSyncSet());
}

// By member id: the roster, updated by the members that are alive. A member that only the in-sync
// set names has the broker id 0 and no address.
std::map<std::string, wire::ReplicaIdentity> KnownMembers(Group& group) {
  std::map<std::string, wire::ReplicaIdentity> members;
  const auto add = [&](const raft::MemberInfo& info, bool alive) {
    wire::ReplicaIdentity& member = members[info.id];
    member.alive = alive;
    member.broker_name = group.stored().name;
    member.broker_address = info.address;
    if (info.broker_id != 0) member.broker_id = info.broker_id;
  };
  for (const std::string& id : InSyncOf(group).members) add({.id = id}, false);
  for (const raft::MemberInfo& info : group.stored().roster) add(info, false);
  for (const auto& [id, member] : group.alive().by_id()) add(member.info, true);
  return members;
}

wire::ReplicasInfo ReplicasOf(Group& group) {
  const raft::InSyncSet in_sync = InSyncOf(group);
  const auto members = KnownMembers(group);
  wire::ReplicasInfo info;
  info.master_epoch = raft::TermInGeneration(in_sync.term);
  info.sync_state_set_epoch = in_sync.epoch;
  for (const auto& [id, member] : members) {
    (in_sync.members.contains(id) ? info.in_sync_replicas : info.not_in_sync_replicas)
        .push_back(member);
  }
  std::ranges::stable_sort(info.in_sync_replicas, {}, &wire::ReplicaIdentity::broker_id);
  std::ranges::stable_sort(info.not_in_sync_replicas, {}, &wire::ReplicaIdentity::broker_id);
  const LiveMember* leader = group.Leader();
  if (leader != nullptr && members.contains(leader->info.id)) {
    info.master_address = members.at(leader->info.id).broker_address;
    info.master_broker_id = members.at(leader->info.id).broker_id;
  }
  return info;
}

// Returns the member id.
Result<std::string> FindLiveMember(Group& group, int64_t broker_id) {
  bool is_known = false;
  for (const auto& [id, member] : KnownMembers(group)) {
    if (broker_id == 0 || member.broker_id != broker_id) continue;
    if (member.alive) return id;
    is_known = true;
  }
  const std::string& name = group.stored().name;
  if (is_known) {
    return Rejection(fmt::format(
        "broker {} of {} is not alive at this controller. Start it, or name another one", broker_id,
        name));
  }
  return Rejection(
      fmt::format("{} has no broker {}. getSyncStateSet lists the ids", name, broker_id));
}

Result<void> CheckElectable(Group& group, const std::string& id, int64_t broker_id,
                            bool allows_unclean) {
  const StoredGroup& stored = group.stored();
  if (!group.designated().empty()) {
    return Rejection(fmt::format("another electMaster of {} is under way. Try again", stored.name));
  }
  if (!stored.witness.in_sync.has_value() || stored.witness.in_sync->members.contains(id))
    return {};
  const std::string reason =
      fmt::format("broker {} of {} is not in the in-sync set", broker_id, stored.name);
  if (group.Leader() != nullptr) {
    return Rejection(reason + ". Wait until it has caught up with the master");
  }
  if (allows_unclean) return {};
  return Rejection(reason +
                   ", so it may lack acknowledged messages. Start a member of the set, or accept "
                   "the loss with enableElectUncleanMaster=true");
}

bool Serves(Group& group, const std::string& id) {
  const LiveMember* leader = group.Leader();
  return leader != nullptr && leader->info.id == id && leader->serves;
}

// Also waits for the new master's in-sync set, so that the answer has its epochs.
void Designate(Context& ctx, Group& group, const std::string& id) {
  group.set_designated(id);
  Context waiting = ctx.WithTimeout(kElectionWait);
  while (!Serves(group, id) || InSyncOf(group).leader != id) {
    if (!group.heard().Wait(waiting).has_value()) break;
  }
  group.set_designated({});
}

wire::RemotingCommand ElectedAnswer(const Request& request, Group& group) {
  const wire::ReplicasInfo replicas = ReplicasOf(group);
  wire::ElectMasterResponseBody body;
  body.broker_member_group.cluster = group.stored().cluster;
  body.broker_member_group.broker_name = group.stored().name;
  for (const auto& [id, member] : KnownMembers(group)) {
    if (member.broker_id == 0) continue;
    body.broker_member_group.broker_addrs[member.broker_id] = member.broker_address;
  }
  for (const auto& member : replicas.in_sync_replicas) body.sync_state_set.insert(member.broker_id);
  wire::RemotingCommand response = request.Ok();
  // Apache's mqadmin skips brokerMemberGroup, and can't skip a key without quotes.
  response.body = Bytes::Copy(wire::ToJson(body, wire::kStandardJson));
  wire::EncodeHeader(
      wire::ElectMasterResponseHeader{.master_broker_id = replicas.master_broker_id.value_or(0),
                                      .master_address = replicas.master_address.value_or(""),
                                      .master_epoch = replicas.master_epoch,
                                      .sync_state_set_epoch = replicas.sync_state_set_epoch},
      response.ext_fields);
  return response;
}

Result<std::set<int64_t>> ParseBrokerIds(std::string_view list) {
  std::set<int64_t> ids;
  while (!list.empty()) {
    const std::string_view text = Trim(TakePart(list, ';'), kSpaceAndTab);
    const auto id = ParseInteger(text);
    if (!id.has_value()) {
      return Rejection(fmt::format("brokerControllerIdsToClean: '{}' is not a broker id. Write 1;2",
                                   access::Printable(text)));
    }
    ids.insert(*id);
  }
  return ids;
}

Result<std::set<int64_t>> IdsToRetire(Group& group,
                                      const wire::CleanControllerBrokerDataRequestHeader& header) {
  RMQ_TRY(const std::set<int64_t> named, ParseBrokerIds(header.broker_ids));
  std::set<int64_t> ids;
  for (const auto& [id, member] : KnownMembers(group)) {
    if (!named.empty() && !named.contains(member.broker_id)) continue;
    if (member.alive && !header.clean_living_broker) {
      return Rejection(fmt::format("broker {} of {} is still alive. Stop it first, or add -l",
                                   member.broker_id, header.broker_name));
    }
    if (member.broker_id != 0) ids.insert(member.broker_id);
  }
  for (const int64_t id : named) {
    if (ids.contains(id)) continue;
    return Rejection(
        fmt::format("{} has no broker {}. getSyncStateSet lists the ids", header.broker_name, id));
  }
  return ids;
}

// CONTROLLER-43. The term and the vote stay, so that no term is granted twice.
StoredGroup WithoutMembers(StoredGroup stored) {
  if (stored.witness.in_sync.has_value()) stored.dropped = stored.witness.in_sync;
  stored.witness.in_sync.reset();
  stored.roster.clear();
  stored.retired.clear();
  return stored;
}

}  // namespace

Answer RefuseApacheBroker(Request& request) {
  return request.Refuse(ResponseCode::kControllerInvalidRequest,
                        "this is a controller of rocketmq-cpp, which serves only brokers of "
                        "rocketmq-cpp. Apache's brokers need Apache's controller");
}

Result<std::shared_ptr<Group>> GroupAdmin::FindGroup(const std::string& cluster,
                                                     const std::string& name) {
  std::shared_ptr<Group> group = groups_.Find(name);
  if (group == nullptr) {
    return Rejection(
        fmt::format("this controller knows no broker name {}", access::Printable(name)));
  }
  if (cluster.empty() || cluster == group->stored().cluster) return group;
  return Rejection(fmt::format("{} belongs to the cluster {}, not to {}", name,
                               group->stored().cluster, access::Printable(cluster)));
}

Answer GroupAdmin::GetSyncStateData(Request& request) {
  RMQ_TRY(const auto names, request.DecodeJson<std::set<std::string>>());
  wire::BrokerReplicasInfo answer;
  for (const std::string& name : names) {
    const std::shared_ptr<Group> group = groups_.Find(name);
    if (group != nullptr && !group->IsFree()) answer.replicas_info_table[name] = ReplicasOf(*group);
  }
  return request.OkWithJson(answer);
}

Answer GroupAdmin::ElectMaster(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ElectMasterRequestHeader>());
  if (!header.designate_elect) return RefuseApacheBroker(request);
  const auto found = FindGroup(header.cluster_name, header.broker_name);
  if (!found.has_value()) {
    return request.Refuse(ResponseCode::kControllerBrokerNeedToBeRegistered,
                          found.error().message());
  }
  Group& group = **found;
  const auto failed = [&](std::string remark) {
    return request.Refuse(ResponseCode::kControllerElectMasterFailed, std::move(remark));
  };
  const Result<std::string> id = FindLiveMember(group, header.broker_id);
  if (!id.has_value()) return failed(id.error().message());
  if (const LiveMember* leader = group.Leader(); leader != nullptr && leader->info.id == *id) {
    return request.Refuse(
        ResponseCode::kControllerMasterStillExist,
        fmt::format("broker {} is already the master of {}", header.broker_id, header.broker_name));
  }
  const Result<void> may = CheckElectable(group, *id, header.broker_id, config_.allows_unclean);
  if (!may.has_value()) return failed(may.error().message());

  const LiveMember* former = group.Leader();
  request.changed_values().Note(
      header.broker_name + " master",
      former == nullptr ? std::nullopt : std::optional<std::string_view>(former->info.id), *id);
  Designate(ctx, group, *id);
  if (Serves(group, *id)) return ElectedAnswer(request, group);
  return failed(fmt::format(
      "broker {} of {} is not the master yet. It may still become it: check with getSyncStateSet",
      header.broker_id, header.broker_name));
}

Answer GroupAdmin::CleanBrokerData(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::CleanControllerBrokerDataRequestHeader>());
  const auto refused = [&](const Error& error) {
    return request.Refuse(ResponseCode::kControllerInvalidCleanBrokerMetadata, error.message());
  };
  const auto group = FindGroup(header.cluster_name, header.broker_name);
  if (!group.has_value()) return refused(group.error());
  const Result<std::set<int64_t>> ids = IdsToRetire(**group, header);
  if (!ids.has_value()) return refused(ids.error());
  if (header.broker_ids.empty() && (*group)->Leader() == nullptr) {
    RMQ_TRY((*group)->Change(ctx, WithoutMembers));
    return request.Ok();
  }
  if ((*group)->stored().retired.size() + ids->size() > kMostRetired) {
    return refused(Error(ErrorCode::kResourceExhausted,
                         fmt::format("too many brokers of {} wait for a master to remove them",
                                     header.broker_name)));
  }
  RMQ_TRY((*group)->Change(ctx, [&](StoredGroup stored) {
    stored.retired.insert(ids->begin(), ids->end());
    return stored;
  }));
  return request.Ok();
}

}  // namespace rmq::controller
