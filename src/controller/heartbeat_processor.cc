#include "controller/heartbeat_processor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "access/response_proof.h"
#include "base/buggify.h"
#include "base/sim_assert.h"
#include "controller/heartbeat_decoder.h"
#include "runtime/log_event.h"

namespace rmq::controller {
namespace {

using remoting::Answer;
using wire::ResponseCode;

// The broker has long sent the next heartbeat by then.
constexpr seconds kWriteTimeout{5};

// Random bytes, not a Draw: a shrunk simulated run would give each start the same number.
int64_t NewIncarnation(runtime::Random& random) {
  uint64_t bits = 0;
  random.Fill("controller: incarnation", std::as_writable_bytes(std::span(&bits, 1)));
  return static_cast<int64_t>(bits % (kNumberLimit - 1)) + 1;
}

// Its id. Empty: none.
std::string MemberWith(const std::vector<raft::MemberInfo>& roster, int64_t broker_id) {
  const auto found = std::ranges::find(roster, broker_id, &raft::MemberInfo::broker_id);
  return found == roster.end() ? std::string() : found->id;
}

void LogWitnessChange(runtime::Log& log, const raft::WitnessRecord& before,
                      const StoredGroup& group) {
  const raft::WitnessRecord& after = group.witness;
  if (after.term != before.term) {
    RMQ_LOG(log, kInfo, "controller", "{}: granted term {} to {}", group.name, after.term,
            after.voted_for);
  }
  if (after.in_sync.has_value() &&
      after.in_sync->IsLaterThan(before.in_sync.value_or(raft::InSyncSet()))) {
    RMQ_LOG(log, kInfo, "controller", "{}: epoch {} of term {} has the in-sync set {}", group.name,
            after.in_sync->epoch, after.in_sync->term, fmt::join(after.in_sync->members, " "));
  }
}

}  // namespace

HeartbeatProcessor::HeartbeatProcessor(runtime::Runtime& runtime, const ControllerConfig& config,
                                       const Peers& peers, GroupTable& groups,
                                       const access::Options& access)
    : runtime_(runtime),
      config_(config),
      peers_(peers),
      groups_(groups),
      access_(access),
      incarnation_(NewIncarnation(runtime.random())) {}

Answer HeartbeatProcessor::Process(remoting::Dispatcher& dispatcher, remoting::Request& request) {
  Result<raft::Heartbeat> heartbeat = DecodeHeartbeat(request.command().body.text());
  if (!heartbeat.has_value()) {
    return Refuse(request, ResponseCode::kControllerInvalidRequest,
                  WithContext(heartbeat.error(), "bad heartbeat"));
  }
  const auto noted = NoteSender(*heartbeat, request.connection()->id());
  if (!noted.has_value()) {
    return Refuse(request, ResponseCode::kControllerInvalidRequest, noted.error());
  }
  const std::shared_ptr<Group>& group = *noted;
  const bool saves_floor = group->RaiseFloor(heartbeat->request);
  const bool changes = Apply(*group, group->stored(), *heartbeat) != group->stored();
  if (!changes && !saves_floor) return Reply(request, *group);

  return dispatcher.InFiber(std::move(request), kWriteTimeout,
                            [this, group, changes, heartbeat = *std::move(heartbeat)](
                                Context& ctx, remoting::Request& moved) -> Answer {
                              const Result<void> stored = Store(ctx, *group, heartbeat);
                              if (stored.has_value() || !changes) return Reply(moved, *group);
                              return Refuse(moved, ResponseCode::kSystemError, stored.error());
                            });
}

Result<std::shared_ptr<Group>> HeartbeatProcessor::NoteSender(const raft::Heartbeat& heartbeat,
                                                              uint64_t connection) {
  RMQ_TRY(auto group, groups_.Admit(heartbeat.cluster, heartbeat.group));
  WatchForDuplicate(heartbeat, connection);
  RMQ_TRY(group->alive().Note(heartbeat, connection, runtime_.clock().Now()));
  group->heard().NotifyAll();
  return group;
}

// CONTROLLER-50.
void HeartbeatProcessor::WatchForDuplicate(const raft::Heartbeat& heartbeat, uint64_t connection) {
  const raft::MemberInfo& sender = heartbeat.sender;
  const auto other = duplicates_.Note({.scope = heartbeat.group,
                                       .id = sender.id,
                                       .address = sender.address,
                                       .incarnation = connection},
                                      runtime_.clock().Now());
  if (!other.has_value()) return;
  RMQ_LOG_EVENT(runtime_.log(), kWarn, "controller", "cluster.duplicate-identity",
                "the brokers at {} and {} of {} both run with the store id {}, so one store is a "
                "copy of the other. Stop the copy, and give it an id of its own: see "
                "\"Recovery in controller mode\" in the manual",
                *other, sender.address, heartbeat.group, sender.id);
}

StoredGroup HeartbeatProcessor::Apply(Group& group, StoredGroup stored,
                                      const raft::Heartbeat& heartbeat) const {
  stored.cluster = heartbeat.cluster;  // It differs only if the broker name was free.
  // A delayed heartbeat must not leave this witness with an older set than it has once had.
  const bool is_outdated = heartbeat.request.type == raft::WitnessRequest::Type::kStore &&
                           stored.dropped.has_value() &&
                           stored.dropped->IsLaterThan(heartbeat.request.in_sync);
  if (is_outdated) return stored;
  stored.witness = raft::ApplyAtWitness(std::move(stored.witness), incarnation_, heartbeat.request);
  RMQ_SIM_ASSERT(heartbeat.request.type != raft::WitnessRequest::Type::kVote ||
                 stored.witness.term >= heartbeat.request.term);
  if (stored.witness.in_sync.has_value()) stored.dropped.reset();
  const LiveMember* leader = group.alive().Leader(stored.witness.term);
  const bool is_of_leader = leader != nullptr && leader->info.id == heartbeat.sender.id &&
                            leader->led_term == heartbeat.led_term;
  if (!is_of_leader || heartbeat.roster.empty()) return stored;
  std::erase_if(stored.retired, [&](int64_t broker_id) {
    const std::string before = MemberWith(stored.roster, broker_id);
    const std::string after = MemberWith(heartbeat.roster, broker_id);
    // A new member may have got the number of the retired one.
    return after.empty() || (!before.empty() && before != after);
  });
  stored.roster = heartbeat.roster;
  return stored;
}

Result<void> HeartbeatProcessor::Store(Context& ctx, Group& group,
                                       const raft::Heartbeat& heartbeat) {
  raft::WitnessRecord before;
  RMQ_BUGGIFY_PAUSE(ctx, "controller: a heartbeat waits long for its turn");
  const Result<void> changed = group.Change(ctx, [&](StoredGroup stored) {
    before = stored.witness;
    return Apply(group, std::move(stored), heartbeat);
  });
  if (!changed.has_value()) {
    return Fail(changed.error().code(), fmt::format("can't store the record of {}: {}",
                                                    heartbeat.group, changed.error().ToString()));
  }
  RMQ_SIM_ASSERT(group.stored().witness.term >= before.term);
  LogWitnessChange(runtime_.log(), before, group.stored());
  group.heard().NotifyAll();
  return {};
}

Answer HeartbeatProcessor::Reply(const remoting::Request& request, Group& group) const {
  raft::HeartbeatReply reply;
  reply.controller = peers_.self;
  reply.controllers = peers_.addresses;
  reply.witness = {.record = group.stored().witness, .incarnation = incarnation_};
  for (const auto& [id, member] : group.alive().by_id()) reply.alive.push_back(member.info);
  if (const LiveMember* leader = group.Leader()) reply.leader = leader->info.id;
  reply.allows_unclean = config_.allows_unclean;
  reply.designated = group.designated();
  reply.retired = group.stored().retired;
  reply.dropped = group.stored().dropped;
  wire::RemotingCommand response = request.OkWithJson(reply);
  access::AddProof(access_, request.command(), response);
  return response;
}

Answer HeartbeatProcessor::Refuse(const remoting::Request& request, ResponseCode code,
                                  const Error& error) {
  if (warnings_.Admit(runtime_.clock().Now())) {
    RMQ_LOG(runtime_.log(), kWarn, "controller", "refused a heartbeat from {}: {}{}",
            request.connection()->peer().ToString(), error.message(), warnings_.TakeSuffix());
  }
  return request.Refuse(code, error.message());
}

}  // namespace rmq::controller
