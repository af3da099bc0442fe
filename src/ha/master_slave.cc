#include "ha/master_slave.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/marks.h"
#include "ha/java_wire.h"
#include "ha/log_copier.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

constexpr seconds kMemberTimeout{3};
constexpr milliseconds kRetryDelay{500};
constexpr int64_t kMostLostEpochs = 1'000'000;
constexpr seconds kQueryInterval{3};
constexpr seconds kRepeatPromotionWithin{60};
constexpr milliseconds kIdCheckInterval{5000};

Error WaitsForAny(const Roster& slaves) {
  std::string text;
  for (const RosterEntry& slave : slaves) text += (text.empty() ? "" : " or ") + slave.Describe();
  return Error(ErrorCode::kUnavailable,
               fmt::format("this master may lack messages that a slave has, and waits for {}. "
                           "Start that slave, or {}",
                           text.empty() ? "it" : "the slave " + text, store::kAcceptDataLossHint));
}

}  // namespace

MasterSlave::MasterSlave(Node& node, const Start& start)
    : node_(node), role_scope_(std::in_place), accepts_loss_(start.accepts_loss) {
  ReplicaState& state = node_.state;
  if (is_slave()) state.fenced = false;
  if (state.fenced) node_.host.Fenced();
  // HA-21.
  const bool waits = node_.options.role == kSyncMaster && start.may_have_lost &&
                     !state.epochs.empty() && !state.was_slave;
  const bool has_source = !node_.options.recover_from.empty() && !node_.log.has_messages();
  if (waits || has_source) state.recover_until = state.recover_until.value_or(0);
  if (start.accepts_loss && !has_source) state.recover_until.reset();
}

void MasterSlave::Stop() {
  stopping_ = true;
  role_scope_->Cancel();
}

void MasterSlave::RoleChanged() {
  node_.state.fenced = false;
  if (is_slave() || !node_.leads) return role_scope_->Cancel();
  node_.replicas.Update();
}

// HA-70.
Roster MasterSlave::ExpectedReplicas() const {
  std::set<std::string_view> retired;
  for (std::string_view rest = node_.options.retired_ids; !rest.empty();) {
    const size_t end = std::min(rest.find_first_of(",; "), rest.size());
    retired.insert(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  Roster expected = node_.state.roster;
  std::erase_if(expected, [&](const RosterEntry& entry) {
    return entry.id == kMasterMemberId || entry.address == node_.identity.place.address ||
           retired.contains(entry.id);
  });
  return expected;
}

void MasterSlave::Run(Context& ctx) {
  while (!stopping_) {
    role_scope_.emplace();
    const Result<void> ended = is_slave() ? Follow(ctx) : Lead(ctx);
    if (role_scope_->cancelled()) continue;
    node_.WarnOnce(ended.error().message());
    Context pause = ctx.WithCancellation(*role_scope_);
    static_cast<void>(pause.SleepFor(kRetryDelay));
  }
}

// --- a slave ---

// Always returns an error.
Result<void> MasterSlave::Follow(Context& ctx) {
  Context stoppable = ctx.WithCancellation(*role_scope_);
  if (!node_.state.was_slave) {
    RMQ_TRY(node_.Save(ctx));
    RMQ_TRY(node_.role_sessions.Revoke(stoppable));
    node_.StepDown();
  }
  node_.state.was_slave = true;
  node_.state.promoted = false;
  node_.state.recover_until.reset();
  RMQ_TRY(node_.Save(ctx));
  int64_t& own_id = node_.identity.broker_id;
  if (own_id != 0) node_.role_sessions.Assign({.broker_id = own_id});
  const std::vector<Member> members = node_.host.FindMembers(stoppable);
  for (int64_t id = 1; own_id == 0; ++id) {
    if (std::ranges::find(members, id, &Member::broker_id) == members.end())
      own_id = chosen_id_ = id;
  }
  const Role role{.broker_id = own_id};
  node_.role_sessions.Assign(role);

  const auto listed = std::ranges::find(members, 0, &Member::broker_id);
  Member master = listed != members.end() ? *listed : Member{};
  if (!node_.options.master_address.empty()) master.ha_address = node_.options.master_address;
  if (master.ha_address.empty()) {
    return Fail(ErrorCode::kNotFound,
                fmt::format("no master of {} was found; this slave waits", node_.identity.group));
  }
  runtime::Gate watching;
  if (own_id == chosen_id_) {
    ctx.executor().Spawn(watching, "ha broker id", [this](Context& own) { WatchChosenId(own); });
  }
  const Result<void> copied = Copy(ctx, master, role);
  watching.Close(ctx);
  return Fail(WithContext(copied.error(),
                          fmt::format("can't follow the master at {}: {}", master.ha_address,
                                      ErrorCodeName(copied.error().code()))));
}

// HA-24. The pauses differ, so that two slaves with one id do not move on together.
void MasterSlave::WatchChosenId(Context& ctx) {
  for (;;) {
    const milliseconds jitter(
        node_.runtime.random().Draw("ha: id check", 0, kIdCheckInterval.count()));
    if (!ctx.SleepFor(kIdCheckInterval + jitter).has_value()) return;
    const std::vector<Member> members = node_.host.FindMembers(ctx);
    if (role_scope_->cancelled()) return;
    const auto other = std::ranges::find(members, chosen_id_, &Member::broker_id);
    if (other == members.end()) continue;
    RMQ_LOG(node_.runtime.log(), kWarn, "ha",
            "the broker at {} has brokerId {}, too: this one takes another", other->address,
            chosen_id_);
    node_.identity.broker_id = 0;
    return role_scope_->Cancel();
  }
}

// Always returns an error.
Result<void> MasterSlave::Copy(Context& ctx, const Member& master, const Role& role) {
  if (master.java) {
    // HA-95: a stranger must not evade the challenge by posing as a Java master.
    if (!node_.state.epochs.empty()) {
      Context stoppable = ctx.WithCancellation(*role_scope_);
      RMQ_TRY(node_.authenticator.AdmitJavaMaster(stoppable, master.address));
      RMQ_TRY(node_.authenticator.AdmitJavaMaster(stoppable, master.ha_address));
    }
    // HA-16: the log may get messages that the group never had.
    node_.state.copied_group_id = 0;
    RMQ_TRY(node_.Save(ctx));
    runtime::Gate tables;
    ctx.executor().Spawn(tables, "ha tables",
                         [&](Context& own) { node_.host.FollowJavaTables(own, master); });
    const Result<void> copied = FollowJavaMaster(ctx, node_, *role_scope_, master);
    node_.source.reset();
    tables.Close(ctx);
    return copied;
  }
  LogCopier copier(node_, *role_scope_, LogCopier::Purpose::kFollow, kMemberTimeout);
  RMQ_TRY(copier.Connect(ctx, master.ha_address));
  if (copier.described().term < node_.state.term) {
    return Fail(ErrorCode::kUnavailable, "another broker was promoted after it");
  }
  node_.state.members = {master.ha_address};
  RMQ_TRY(copier.Match(ctx));
  node_.state.term = std::max(node_.state.term, copier.described().term);
  node_.role_sessions.Assign(role);
  for (;;) RMQ_TRY(copier.Step(ctx));
}

// --- a master ---

// Always returns an error.
Result<void> MasterSlave::Lead(Context& ctx) {
  RMQ_TRY(node_.host.CheckTables());
  if (!node_.leads) RMQ_TRY(BecomeMaster(ctx));
  Context stoppable = ctx.WithCancellation(*role_scope_);
  // A broker that never had a slave has no members to watch.
  while (node_.state.epochs.empty()) RMQ_TRY(first_slave_.Wait(stoppable));
  for (;;) {
    const std::vector<MemberStatus> found = QueryMembers(stoppable);
    RMQ_TRY(stoppable.Check());  // An answer may have fenced this master.
    // HA-20: the slave was down when this master started with an empty disk.
    if (std::ranges::any_of(found, [&](const MemberStatus& other) {
          return !other.described.master && HasOnlyCopy(other.described);
        })) {
      node_.StepDown();
      RMQ_TRY(BecomeMaster(ctx));
    }
    for (const MemberStatus& other : found) {
      if (!IsRival(other.described)) continue;
      if (MayRepeatPromotion(other.described)) {
        RMQ_LOG(node_.runtime.log(), kWarn, "ha",
                "the broker at {} was promoted in term {}, too: this one takes over its log",
                other.member.ha_address, node_.state.term);
        node_.StepDown();
        RaiseTerm();
        RMQ_TRY(BecomeMaster(ctx));
        break;
      }
      node_.WarnOfPeer(
          fmt::format("the broker at {} is a master of {}, too: their logs diverge. Set "
                      "brokerRole=SLAVE at one of them",
                      other.member.ha_address, node_.identity.group));
      break;
    }
    // Saves the members' addresses. A failure is harmless: the NameServers list them too.
    static_cast<void>(node_.Save(ctx));
    RMQ_TRY(stoppable.SleepFor(kQueryInterval));
  }
}

bool MasterSlave::IsRival(const Reply& described) const {
  return described.master && described.term == node_.state.term;
}

// HA-27.
bool MasterSlave::MayRepeatPromotion(const Reply& rival) const {
  return promoted_at_.has_value() &&
         node_.runtime.clock().Now() - *promoted_at_ < kRepeatPromotionWithin &&
         !node_.IsForeign(GroupIdOf(rival.log.epochs)) && rival.log.IsAheadOf(node_.history());
}

void MasterSlave::RaiseTerm() {
  node_.state.promoted = true;
  ++node_.state.term;
}

Result<void> MasterSlave::BecomeMaster(Context& ctx) {
  Context stoppable = ctx.WithCancellation(*role_scope_);
  ReplicaState& state = node_.state;
  if (state.was_slave) {  // HA-23
    RMQ_REACHED("ha: a slave is promoted");
    state.was_slave = state.fenced = false;
    promoted_at_ = node_.runtime.clock().Now();
    RaiseTerm();
    const auto former = std::ranges::find(state.roster, kMasterMemberId, &RosterEntry::id);
    if (former != state.roster.end()) {
      AddToRoster(state.roster, {.id = std::string(kFormerMasterId),
                                 .address = former->address,
                                 .log_format = former->log_format});
      AddToRoster(state.roster, node_.Introduce().member);
    }
    RMQ_LOG(node_.runtime.log(), kWarn, "ha", "this slave becomes the master, in term {}",
            state.term);
  }
  RMQ_TRY(node_.Save(ctx));
  RMQ_TRY(node_.role_sessions.Revoke(stoppable));
  const bool has_group = !state.epochs.empty() || state.term > 0 || !node_.log.has_messages() ||
                         !node_.options.recover_from.empty();
  std::vector<MemberStatus> found =
      has_group ? QueryMembers(stoppable) : std::vector<MemberStatus>();
  RMQ_TRY(stoppable.Check());
  RMQ_TRY(CheckSources(found));
  std::ranges::stable_sort(found, [](const MemberStatus& a, const MemberStatus& b) {
    return a.described.log.IsAheadOf(b.described.log);
  });
  for (const MemberStatus& other : found) {
    if (other.described.master) continue;  // Two brokers are configured as master.
    RMQ_TRY(Recover(ctx, other));
  }
  for (const MemberStatus& other : found) {
    // An offset in a log that differs counts other messages than this log has.
    const auto common = FindCommonPrefix(node_.history(), other.described.log);
    if (!common.has_value() || common->end < other.described.log.end) continue;
    if (!other.described.master) TakeOffsets(stoppable, other.member.ha_address);
  }
  const Roster awaited = SlavesToWaitFor(found);
  if (state.recover_until.has_value() &&
      (found.empty() || !awaited.empty() || node_.log.held().value < *state.recover_until)) {
    RMQ_REACHED("ha: a master waits for its slave");
    return Fail(WaitsForAny(awaited.empty() ? ExpectedReplicas() : awaited));
  }
  if (state.promoted || state.recover_until.has_value()) {
    RMQ_TRY(node_.NoteLoss(ctx));  // before the state forgets it
    may_lack_messages_ = true;
  }
  // HA-10: lost epochs of this term may come back with a backup, and must not look newer.
  const int64_t skipped = state.recover_until > 0 ? kMostLostEpochs : 0;
  state.recover_until.reset();
  state.promoted = false;
  // HA-26: the broker has noted a power cut itself, at its start.
  const bool after_loss = may_lack_messages_ || node_.host.LossIsRecent();
  RMQ_TRY(state.epochs.empty() && state.term == 0 ? node_.Save(ctx)
                                                  : node_.BeginEpoch(ctx, {}, after_loss, skipped));
  RMQ_TRY(stoppable.Check());
  node_.WarnOnce({});
  node_.leads = true;
  node_.replicas.Open();
  node_.role_sessions.Assign(
      {.term = state.term, .may_lack_messages = std::exchange(may_lack_messages_, false)});
  return {};
}

// HA-21: fails while the slave to recover from has not answered. Another slave may have less, and
// that one would then truncate its log.
Result<void> MasterSlave::CheckSources(const std::vector<MemberStatus>& found) const {
  if (!node_.state.recover_until.has_value()) return {};
  const std::string& source = node_.options.recover_from;
  const auto is_source = [&](const MemberStatus& other) {
    return other.member.ha_address == source;
  };
  if (!source.empty() && !node_.log.has_messages() && std::ranges::none_of(found, is_source)) {
    return Fail(
        ErrorCode::kUnavailable,
        fmt::format("this master has no messages, and waits for the slave at {}. Start that "
                    "slave, or remove recoverFromSlave",
                    source));
  }
  const int64_t end = *node_.state.recover_until;
  const auto has_end = [&](const MemberStatus& other) {
    return !other.described.master && other.described.log.end >= end;
  };
  if (accepts_loss_ || node_.log.held().value >= end || std::ranges::any_of(found, has_end)) {
    return {};
  }
  const Roster absent = AbsentSlaves(found);
  if (absent.empty()) return {};
  return Fail(WaitsForAny(absent));
}

// The expected slaves that are not among `found`.
Roster MasterSlave::AbsentSlaves(const std::vector<MemberStatus>& found) const {
  Roster absent = ExpectedReplicas();
  // A Java slave can't answer, and a former master has not followed this one. Both have broker id
  // 0.
  std::erase_if(absent, [](const RosterEntry& slave) { return slave.broker_id == 0; });
  for (const MemberStatus& other : found) {
    const std::optional<Sender>& sender = other.described.sender;
    if (!sender.has_value()) continue;
    const RosterEntry& member = sender->member;
    std::erase_if(absent, [&](const RosterEntry& slave) {
      return slave.id == member.id || slave.address == member.address;
    });
  }
  return absent;
}

// HA-21: the slaves that have not answered, if they alone may have an acknowledged message.
Roster MasterSlave::SlavesToWaitFor(const std::vector<MemberStatus>& found) const {
  const Options& options = node_.options;
  if (options.role != kSyncMaster || node_.state.promoted || accepts_loss_) return {};
  // A slave with an emptied disk may have acknowledged a message, and lost it.
  std::vector<MemberStatus> with_log = found;
  std::erase_if(with_log,
                [](const MemberStatus& other) { return other.described.log.epochs.empty(); });
  const int32_t copies =
      options.auto_in_sync_replicas ? options.min_in_sync_replicas : options.in_sync_replicas;
  if (std::cmp_less(AbsentSlaves(with_log).size() + 1, copies)) return {};
  return AbsentSlaves(found);
}

// HA-43. If this fails, consumers receive some messages again.
void MasterSlave::TakeOffsets(Context& ctx, const std::string& address) {
  const Result<Reply> reply =
      node_.CallOnce(ctx, address, node_.MakeRequest(RequestType::kOffsets), kMemberTimeout);
  const Result<void> taken =
      reply.has_value() ? node_.host.TakeUnloggedOffsets(reply->body.text()) : Fail(reply.error());
  if (taken.has_value() || !ctx.Check().has_value()) return;
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "can't take the offsets of the slave at {}: {}",
          address, taken.error().ToString());
}

// Whether the other member has messages and this one has none.
bool MasterSlave::HasOnlyCopy(const Reply& described) const {
  return described.has_messages && !node_.log.has_messages();
}

// HA-20: copies the log and the tables of `found` if it is ahead of this node.
Result<void> MasterSlave::Recover(Context& ctx, const MemberStatus& found) {
  ReplicaState& state = node_.state;
  const auto is_ahead = [&](const Reply& described) {
    if (node_.log.has_messages() && !described.has_messages) return false;
    return HasOnlyCopy(described) || described.log.IsAheadOf(node_.history());
  };
  if (!is_ahead(found.described)) return {};
  LogCopier copier(node_, *role_scope_, LogCopier::Purpose::kRecover, kMemberTimeout);
  Result<void> matched = copier.Connect(ctx, found.member.ha_address);
  if (matched.has_value() && !is_ahead(copier.described())) return {};
  if (matched.has_value()) matched = copier.Match(ctx);
  if (!matched.has_value()) {
    Error error = WithContext(
        matched.error(),
        fmt::format("can't recover the log from the slave at {}", found.member.ha_address));
    if (error.code() != ErrorCode::kInvalidArgument || !node_.log.has_messages()) {
      return Fail(error);
    }
    node_.WarnOnce(error.message());
    return {};
  }
  RMQ_REACHED("ha: a master recovers its log from a slave");
  state.recover_until = copier.described().log.end;
  state.term = std::max(state.term, copier.described().term);
  RMQ_TRY(node_.Save(ctx));
  while (!copier.caught_up()) RMQ_TRY(copier.Step(ctx));
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "the log up to {} was recovered from the slave at {}",
          node_.log.held().value, found.member.ha_address);
  return {};
}

// Sends kDescribe to the other members, except Java brokers. The request tells them this node's
// term. A reply with a later term fences this node.
std::vector<MasterSlave::MemberStatus> MasterSlave::QueryMembers(Context& ctx) {
  // Includes the saved addresses: a master that waits for its slave is not registered at a
  // NameServer.
  std::set<std::string> addresses = node_.state.members;
  for (const Member& member : node_.host.FindMembers(ctx)) {
    if (!member.java) addresses.insert(member.ha_address);
  }
  if (!node_.options.recover_from.empty() && !node_.leads) {
    addresses.insert(node_.options.recover_from);
  }
  std::map<std::string, Reply> replies;
  runtime::TaskGroup group(ctx);
  for (const std::string& address : addresses) {
    group.Spawn("ha survey", [&](Context& own) {
      Result<Reply> reply =
          node_.CallOnce(own, address, node_.MakeRequest(RequestType::kDescribe), kMemberTimeout);
      if (!reply.has_value()) return;
      const bool is_foreign = node_.IsForeign(GroupIdOf(reply->log.epochs));
      if (reply->master || (!IsBlank() && !is_foreign)) Fence(reply->term);
      replies[address] = *std::move(reply);
    });
  }
  group.Wait();
  const bool blank = IsBlank();
  if (!replies.empty()) node_.state.members.clear();
  std::vector<MemberStatus> found;
  for (auto& [address, reply] : replies) {
    if (blank) node_.state.term = std::max(node_.state.term, reply.term);
    node_.state.members.insert(address);
    found.push_back({.member = {.ha_address = address}, .described = std::move(reply)});
  }
  return found;
}

// Whether this broker has an empty disk, and so does not know in which term it was the master.
bool MasterSlave::IsBlank() const {
  return !node_.log.has_messages() && node_.state.term == 0;
}

// HA-24.
void MasterSlave::Fence(int64_t term) {
  if (term <= node_.state.term) return;
  node_.state.term = term;
  role_scope_->Cancel();
  if (is_slave()) return;
  RMQ_REACHED("ha: a former master is fenced");
  node_.state.fenced = true;
  node_.StepDown();
  node_.host.Fenced();
}

Result<void> MasterSlave::OnRequest(Context& ctx, const Request& request, Reply& reply) {
  if (request.type == RequestType::kVote || request.type == RequestType::kLead) {
    return Fail(ErrorCode::kInvalidArgument, "it has no enableDLegerCommitLog=true");
  }
  // HA-63. A replica may have brought its term from elsewhere; QueryMembers finds those of this
  // group.
  if (!request.from_replica && request.sender.has_value() &&
      !node_.IsForeign(request.sender->group_id)) {
    Fence(request.term);
  }
  // HA-24: an empty master must not take the term of a promoted one for its own.
  reply.master = !is_slave() && !node_.state.was_slave && node_.state.term > 0;
  if (request.type != RequestType::kDescribe || !request.from_replica || !node_.leads) return {};
  RMQ_TRY(const auto locked, first_epoch_.Lock(ctx));
  if (!node_.state.epochs.empty()) return node_.Save(ctx);
  const Result<void> begun = node_.BeginEpoch(ctx);
  first_slave_.NotifyAll();
  return begun;
}

}  // namespace rmq::ha
