#include "ha/master_slave.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/marks.h"
#include "ha/java_wire.h"
#include "ha/log_copier.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

constexpr seconds kMemberSilence{3};
constexpr milliseconds kPauseAfterFailure{500};
constexpr milliseconds kCountInterval{500};
constexpr seconds kSurveyInterval{3};

}  // namespace

MasterSlave::MasterSlave(Node& node, const Start& start) : node_(node), episode_(std::in_place) {
  Note& note = node_.note;
  if (is_slave()) note.fenced = false;
  if (note.fenced) node_.host.Fenced();
  // HA-21.
  const bool waits = node_.options.role == kSyncMaster && start.may_have_lost &&
                     !note.epochs.empty() && !note.was_slave;
  const bool told = !node_.options.recover_from.empty() && !node_.log.has_messages();
  if (waits || told) note.owed_until = note.owed_until.value_or(0);
  if (start.accepts_loss && !told) note.owed_until.reset();
}

void MasterSlave::Stop() {
  stopping_ = true;
  episode_->Cancel();
}

void MasterSlave::RoleChanged() {
  node_.note.fenced = false;
  if (is_slave() || !node_.leads) return episode_->Cancel();
  node_.replicas.Update();
}

void MasterSlave::Run(Context& ctx) {
  while (!stopping_) {
    episode_.emplace();
    const Result<void> ended = is_slave() ? Follow(ctx) : Lead(ctx);
    if (episode_->cancelled()) continue;
    node_.Complain(ended.error().message());
    Context pause = ctx.WithCancellation(*episode_);
    static_cast<void>(pause.SleepFor(kPauseAfterFailure));
  }
}

// --- a slave ---

// Ends with an error.
Result<void> MasterSlave::Follow(Context& ctx) {
  Context stoppable = ctx.WithCancellation(*episode_);
  if (!node_.note.was_slave) {
    RMQ_TRY(node_.Save(ctx));
    RMQ_TRY(node_.shifts.Withdraw(stoppable));
    node_.Resign();
  }
  node_.note.was_slave = true;
  node_.note.promoted = false;
  node_.note.owed_until.reset();
  RMQ_TRY(node_.Save(ctx));
  int64_t& own_id = node_.identity.broker_id;
  if (own_id != 0) node_.shifts.Offer({.broker_id = own_id});
  const std::vector<Member> members = node_.host.FindMembers(stoppable);
  for (int64_t id = 1; own_id == 0; ++id) {
    if (std::ranges::find(members, id, &Member::broker_id) == members.end()) own_id = id;
  }
  const Role role{.broker_id = own_id};
  node_.shifts.Offer(role);

  const auto listed = std::ranges::find(members, 0, &Member::broker_id);
  Member master = listed != members.end() ? *listed : Member{};
  if (!node_.options.master_address.empty()) master.ha_address = node_.options.master_address;
  if (master.ha_address.empty()) {
    return Fail(ErrorCode::kNotFound,
                fmt::format("no master of {} is found; this slave waits", node_.identity.group));
  }
  const Result<void> copied = Copy(ctx, master, role);
  return Fail(WithContext(copied.error(),
                          fmt::format("the master at {} is not followed: {}", master.ha_address,
                                      ErrorCodeName(copied.error().code()))));
}

// Ends with an error.
Result<void> MasterSlave::Copy(Context& ctx, const Member& master, const Role& role) {
  if (master.java) {
    runtime::Gate tables;
    ctx.executor().Spawn(tables, "ha tables",
                         [&](Context& own) { node_.host.FollowJavaTables(own, master); });
    const Result<void> copied = FollowJavaMaster(ctx, node_, *episode_, master);
    tables.Close(ctx);
    return copied;
  }
  LogCopier copier(node_, *episode_, LogCopier::Purpose::kFollow, kMemberSilence);
  RMQ_TRY(copier.Connect(ctx, master.ha_address));
  if (copier.described().term < node_.note.term) {
    return Fail(ErrorCode::kUnavailable, "another broker was promoted after it");
  }
  node_.note.members = {master.ha_address};
  RMQ_TRY(copier.Match(ctx));
  node_.note.term = std::max(node_.note.term, copier.described().term);
  node_.shifts.Offer(role);
  for (;;) RMQ_TRY(copier.Step(ctx));
}

// --- a master ---

// Ends with an error.
Result<void> MasterSlave::Lead(Context& ctx) {
  if (!node_.leads) RMQ_TRY(TakeOffice(ctx));
  Context stoppable = ctx.WithCancellation(*episode_);
  // A broker without slaves has nothing to look for.
  while (node_.note.epochs.empty()) RMQ_TRY(first_slave_.Wait(stoppable));
  runtime::Gate counting;
  // A silent slave falls out of sync as the log grows, without a report.
  ctx.executor().Spawn(counting, "ha count slaves", [this](Context& own) {
    while (own.SleepFor(kCountInterval).has_value()) node_.replicas.Update();
  });
  const Result<void> ended = WatchOthers(ctx);
  counting.Close(ctx);
  return ended;
}

// Ends with an error.
Result<void> MasterSlave::WatchOthers(Context& ctx) {
  Context stoppable = ctx.WithCancellation(*episode_);
  for (;;) {
    const std::vector<Found> found = Survey(stoppable);
    // HA-20: the slave was away when this master began with an empty disk.
    if (std::ranges::any_of(found, [&](const Found& other) {
          return !other.described.master && HasOnlyCopy(other.described);
        })) {
      node_.Resign();
      RMQ_TRY(TakeOffice(ctx));
    }
    static_cast<void>(node_.Save(ctx));  // The members; without them NameServers say who there is.
    RMQ_TRY(stoppable.SleepFor(kSurveyInterval));
  }
}

Result<void> MasterSlave::TakeOffice(Context& ctx) {
  Context stoppable = ctx.WithCancellation(*episode_);
  Note& note = node_.note;
  if (note.was_slave) {  // HA-23
    RMQ_REACHED("ha: a slave is promoted");
    note.was_slave = note.fenced = false;
    note.promoted = true;
    ++note.term;
    RMQ_LOG(node_.runtime.log(), kWarn, "ha", "this slave becomes the master, in term {}",
            note.term);
  }
  RMQ_TRY(node_.Save(ctx));
  RMQ_TRY(node_.shifts.Withdraw(stoppable));
  const bool has_group = !note.epochs.empty() || note.term > 0 || !node_.log.has_messages() ||
                         !node_.options.recover_from.empty();
  std::vector<Found> found = has_group ? Survey(stoppable) : std::vector<Found>();
  RMQ_TRY(stoppable.Check());
  std::ranges::stable_sort(found, [](const Found& a, const Found& b) {
    return a.described.log.IsAheadOf(b.described.log);
  });
  for (const Found& other : found) {
    if (other.described.master) continue;  // Two are configured alike.
    RMQ_TRY(Recover(ctx, other));
  }
  for (const Found& other : found) {
    if (!other.described.master) TakeOffsets(stoppable, other.member.ha_address);
  }
  if (note.owed_until.has_value() && (found.empty() || node_.log.held().value < *note.owed_until)) {
    RMQ_REACHED("ha: a master waits for its slave");
    return Fail(ErrorCode::kUnavailable,
                fmt::format("this master may lack messages that a slave has, and waits for it; {}",
                            store::kAcceptDataLossHint));
  }
  may_lack_messages_ = may_lack_messages_ || note.promoted || note.owed_until.has_value();
  note.owed_until.reset();
  note.promoted = false;
  RMQ_TRY(note.epochs.empty() && note.term == 0 ? node_.Save(ctx) : node_.BeginEpoch(ctx));
  RMQ_TRY(stoppable.Check());
  node_.leads = true;
  node_.replicas.Open();
  node_.shifts.Offer(
      {.term = note.term, .may_lack_messages = std::exchange(may_lack_messages_, false)});
  return {};
}

// HA-43. Without them consumers get some messages again.
void MasterSlave::TakeOffsets(Context& ctx, const std::string& address) {
  const Result<Reply> reply =
      node_.AskOnce(ctx, address, node_.Asking(Ask::kOffsets), kMemberSilence);
  const Result<void> taken =
      reply.has_value() ? node_.host.TakeUnloggedOffsets(reply->body.text()) : Fail(reply.error());
  if (taken.has_value() || !ctx.Check().has_value()) return;
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "the offsets of the slave at {} are not taken: {}",
          address, taken.error().ToString());
}

// Whether the other member has messages, and this one none.
bool MasterSlave::HasOnlyCopy(const Reply& described) const {
  return described.has_messages && !node_.log.has_messages();
}

// HA-20: takes log and tables of `found` if it has more.
Result<void> MasterSlave::Recover(Context& ctx, const Found& found) {
  Note& note = node_.note;
  const auto is_ahead = [&](const Reply& described) {
    if (node_.log.has_messages() && !described.has_messages) return false;
    return HasOnlyCopy(described) || described.log.IsAheadOf(node_.history());
  };
  if (!is_ahead(found.described)) return {};
  LogCopier copier(node_, *episode_, LogCopier::Purpose::kRecover, kMemberSilence);
  Result<void> matched = copier.Connect(ctx, found.member.ha_address);
  if (matched.has_value() && !is_ahead(copier.described())) return {};
  if (matched.has_value()) matched = copier.Match(ctx);
  if (!matched.has_value()) {
    Error error = WithContext(
        matched.error(),
        fmt::format("the log of the slave at {} is not taken", found.member.ha_address));
    if (error.code() != ErrorCode::kInvalidArgument || !node_.log.has_messages()) {
      return Fail(error);
    }
    node_.Complain(error.message());
    return {};
  }
  RMQ_REACHED("ha: a master takes its log back from a slave");
  note.owed_until = copier.described().log.end;
  note.term = std::max(note.term, copier.described().term);
  RMQ_TRY(node_.Save(ctx));
  while (!copier.caught_up()) RMQ_TRY(copier.Step(ctx));
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "the log up to {} was taken back from the slave at {}",
          node_.log.held().value, found.member.ha_address);
  return {};
}

// Asks the other members of ours, who learn this node's term by it. May fence this node.
std::vector<MasterSlave::Found> MasterSlave::Survey(Context& ctx) {
  // A master that waits for its slave is known to no NameServer.
  std::set<std::string> addresses = node_.note.members;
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
          node_.AskOnce(own, address, node_.Asking(Ask::kDescribe), kMemberSilence);
      if (!reply.has_value()) return;
      if (reply->master || !IsBlank()) Fence(reply->term);
      replies[address] = *std::move(reply);
    });
  }
  group.Wait();
  const bool blank = IsBlank();
  if (!replies.empty()) node_.note.members.clear();
  std::vector<Found> found;
  for (auto& [address, reply] : replies) {
    if (blank) node_.note.term = std::max(node_.note.term, reply.term);
    node_.note.members.insert(address);
    found.push_back({.member = {.ha_address = address}, .described = std::move(reply)});
  }
  return found;
}

// An empty disk says nothing of the term in which this broker was the master.
bool MasterSlave::IsBlank() const {
  return !node_.log.has_messages() && node_.note.term == 0;
}

// HA-24.
void MasterSlave::Fence(int64_t term) {
  if (term <= node_.note.term) return;
  node_.note.term = term;
  episode_->Cancel();
  if (is_slave()) return;
  RMQ_REACHED("ha: a former master is fenced");
  node_.note.fenced = true;
  node_.Resign();
  node_.host.Fenced();
}

Result<void> MasterSlave::OnQuestion(Context& ctx, const Question& question, Reply&) {
  if (question.ask == Ask::kVote || question.ask == Ask::kLead) {
    return Fail(ErrorCode::kInvalidArgument, "it has no enableDLegerCommitLog=true");
  }
  if (!question.follows || !IsBlank()) Fence(question.term);
  if (question.ask != Ask::kDescribe || !question.follows || !node_.leads) return {};
  RMQ_TRY(const auto locked, first_epoch_.Lock(ctx));
  if (!node_.note.epochs.empty()) return node_.Save(ctx);
  const Result<void> begun = node_.BeginEpoch(ctx);
  first_slave_.NotifyAll();
  return begun;
}

}  // namespace rmq::ha
