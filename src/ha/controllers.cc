#include "ha/controllers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/endpoint.h"
#include "raft/generation.h"
#include "runtime/log_event.h"

namespace rmq::ha {
namespace {

constexpr seconds kCallTimeout{1};
constexpr size_t kMostControllers = 16;

}  // namespace

void Controllers::Run(Context& ctx) {
  for (const std::string& address : SplitAddresses(node_.options.controller_addresses)) {
    Add(ctx, address);
  }
  while (hurried_.Wait(ctx).has_value()) {
  }
  callers_.Close(ctx);
}

void Controllers::Add(Context& ctx, const std::string& address) {
  if (addresses_.size() >= kMostControllers || !addresses_.insert(address).second) return;
  ctx.executor().Spawn(callers_, "controller heartbeat",
                       [this, address](Context& own) { KeepCalling(own, address); });
}

void Controllers::Hurry() {
  ++hurry_count_;
  hurried_.NotifyAll();
}

void Controllers::SetLeader(Leader* leader) {
  leader_ = leader;
  ++leader_count_;
  Hurry();
}

void Controllers::KeepCalling(Context& ctx, const std::string& address) {
  std::string id;
  while (ctx.Check().has_value()) {
    const uint64_t hurry_count = hurry_count_;
    const uint64_t leader_count = leader_count_;
    raft::Heartbeat heartbeat = MakeHeartbeat();
    const uint64_t number = leader_ != nullptr ? leader_->Prepare(id, heartbeat) : 0;
    const Result<raft::HeartbeatReply> reply = Send(ctx, address, heartbeat);
    if (reply.has_value()) {
      id = reply->controller;
      if (leader_ != nullptr && leader_count == leader_count_) leader_->OnReply(number, *reply);
      for (const auto& [controller, own_address] : reply->controllers) {
        if (needs_own_addresses_) Add(ctx, own_address);
      }
    }
    if (reply.has_value() && hurry_count != hurry_count_) continue;
    Context pause = ctx.WithTimeout(raft::kHeartbeatInterval);
    static_cast<void>(hurried_.Wait(pause));
  }
}

raft::Heartbeat Controllers::MakeHeartbeat() const {
  const Identity& own = node_.identity;
  return {.cluster = own.place.cluster,
          .group = own.group,
          .sender = {.id = own.member,
                     .broker_id = own.broker_id,
                     .address = own.place.address,
                     .ha_address = own.ha_address}};
}

Result<raft::HeartbeatReply> Controllers::Call(Context& ctx, const std::string& address,
                                               const raft::WitnessRequest& request) {
  raft::Heartbeat heartbeat = MakeHeartbeat();
  heartbeat.request = request;
  RMQ_TRY(raft::HeartbeatReply reply, Send(ctx, address, heartbeat));
  std::optional<raft::InSyncSet>& stored = reply.witness.record.in_sync;
  for (const Heard* heard : Recent(ctx.Now())) {
    const std::optional<raft::InSyncSet>& dropped = heard->reply.dropped;
    if (stored.has_value() && dropped.has_value() && !stored->IsLaterThan(*dropped)) stored.reset();
  }
  return reply;
}

Result<raft::HeartbeatReply> Controllers::Send(Context& ctx, const std::string& address,
                                               const raft::Heartbeat& heartbeat) {
  Context timed = ctx.WithTimeout(kCallTimeout);
  Result<raft::HeartbeatReply> reply = node_.host.CallController(timed, address, heartbeat);
  RMQ_TRY(ctx.Check());
  if (reply.has_value() &&
      (!reply->controllers.contains(reply->controller) || reply->witness.incarnation == 0 ||
       reply->controllers.size() > kMostControllers || reply->witness.record.term > kMaxTerm)) {
    reply = Fail(ErrorCode::kRejected, "its reply is malformed");
  }
  if (reply.has_value()) {
    failures_.erase(address);
    Note(*reply, ctx.Now());
    NoteAddress(address, reply->controller);
    WatchForDuplicate(address, *reply, ctx.Now());
    return reply;
  }
  const Error& error = reply.error();
  const bool is_refusal = error.code() == ErrorCode::kRejected;
  failures_[address] = is_refusal ? error.message() : std::string(ErrorCodeName(error.code()));
  node_.WarnOfPeer(fmt::format("the controller at {} {}: {}", address,
                               is_refusal ? "refuses this broker" : "does not respond",
                               failures_[address]));
  return reply;
}

void Controllers::Note(const raft::HeartbeatReply& reply, Tick now) {
  for (const auto& [id, address] : reply.controllers) {
    ids_.insert(id);
    own_addresses_[id] = address;
  }
  const auto [known, is_new] = heard_.try_emplace(reply.controller);
  Heard& heard = known->second;
  const bool goes_on = !is_new && now - heard.at < raft::kHeartbeatTimeout &&
                       heard.reply.witness.incarnation == reply.witness.incarnation;
  heard = {.reply = reply, .at = now, .since = goes_on ? heard.since : now};
  for (const raft::MemberInfo& member : reply.alive) {
    if (member.id != node_.identity.member) members_[member.id] = member;
  }
  // SITE-11: an operator has freed the broker name, so new or reset stores may lead in its term.
  if (reply.dropped.has_value() && node_.state.epochs.empty()) {
    const int64_t term = reply.witness.record.term;
    node_.term_without_epochs =
        std::max(node_.term_without_epochs, term - raft::TermInGeneration(term));
  }
  election_.OnTerm(reply.witness.record.term);
}

// CONTROLLER-50. Two addresses of one controller respond with the same incarnation.
void Controllers::WatchForDuplicate(const std::string& address, const raft::HeartbeatReply& reply,
                                    Tick now) {
  const auto other =
      duplicates_.Note({.scope = "",
                        .id = reply.controller,
                        .address = address,
                        .incarnation = static_cast<uint64_t>(reply.witness.incarnation)},
                       now);
  if (!other.has_value()) return;
  RMQ_LOG_EVENT(node_.runtime.log(), kWarn, "ha", "cluster.duplicate-identity",
                "the controllers at {} and {} both run with the id {}. Stop one of them, and check "
                "its controllerDLegerSelfId",
                *other, address, reply.controller);
}

// CONTROLLER-20. An address of controllerAddr may be a name or a load balancer in front of several
// controllers. Otherwise only controllerAddr is used, as the others may not be reachable from here.
void Controllers::NoteAddress(const std::string& address, const std::string& id) {
  const std::string before = std::exchange(id_at_[address], id);
  const bool is_shared = (!before.empty() && before != id) ||
                         std::ranges::count(id_at_, id, &decltype(id_at_)::value_type::second) > 1;
  if (addresses_.size() < ids_.size() || (is_shared && ids_.size() > 1)) {
    needs_own_addresses_ = true;
  }
}

void Controllers::ForgetFormerMembers(Tick now) {
  const raft::Ids alive = AliveMembers(now);
  std::erase_if(members_, [&](const auto& named) {
    return !alive.contains(named.first) &&
           std::ranges::count(node_.state.roster, named.first, &RosterEntry::store_id) == 0;
  });
}

std::vector<const Controllers::Heard*> Controllers::Recent(Tick now) const {
  std::vector<const Heard*> recent;
  for (const auto& [id, heard] : heard_) {
    if (now - heard.at < raft::kHeartbeatTimeout) recent.push_back(&heard);
  }
  return recent;
}

raft::Ids Controllers::AliveMembers(Tick now) const {
  raft::Ids alive;
  for (const Heard* heard : Recent(now)) {
    for (const raft::MemberInfo& member : heard->reply.alive) alive.insert(member.id);
  }
  return alive;
}

bool Controllers::MajorityAnswers(Tick now) const {
  return Recent(now).size() > ids_.size() / 2;
}

bool Controllers::MajorityHears(const std::string& member, Tick now) const {
  const auto hearing = std::ranges::count_if(Recent(now), [&](const Heard* heard) {
    return std::ranges::count(heard->reply.alive, member, &raft::MemberInfo::id) > 0;
  });
  return std::cmp_greater(hearing, ids_.size() / 2);
}

bool Controllers::MajorityAllowsUnclean(Tick now) const {
  const auto allowing = std::ranges::count_if(
      Recent(now), [](const Heard* heard) { return heard->reply.allows_unclean; });
  return std::cmp_greater(allowing, ids_.size() / 2);
}

std::string Controllers::Designated(Tick now) const {
  for (const Heard* heard : Recent(now)) {
    if (!heard->reply.designated.empty()) return heard->reply.designated;
  }
  return {};
}

std::set<int64_t> Controllers::Retired(Tick now) const {
  std::set<int64_t> retired;
  for (const Heard* heard : Recent(now)) {
    retired.insert(heard->reply.retired.begin(), heard->reply.retired.end());
  }
  return retired;
}

nanoseconds Controllers::AllHaveAnsweredFor(Tick now) const {
  const std::vector<const Heard*> recent = Recent(now);
  if (recent.empty() || recent.size() < ids_.size()) return {};
  return now - std::ranges::max(recent, {}, &Heard::since)->since;
}

std::string Controllers::DescribeFailures() const {
  std::string text;
  for (const auto& [address, why] : failures_) {
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", address, why);
  }
  return text;
}

std::string Controllers::FailureAt(const std::string& address) const {
  const auto failure = failures_.find(address);
  return failure == failures_.end() ? "it has not responded" : failure->second;
}

std::vector<wire::ControllerStatus> Controllers::Status(Tick now) const {
  std::vector<wire::ControllerStatus> all;
  if (own_addresses_.empty()) {
    for (const std::string& address : addresses_) {
      all.push_back({.addr = address, .error = FailureAt(address)});
    }
    return all;
  }
  for (const auto& [id, own_address] : own_addresses_) {
    wire::ControllerStatus status{.addr = own_address, .error = FailureAt(own_address), .id = id};
    for (const auto& [address, responder] : id_at_) {
      if (responder != id) continue;
      const Heard& heard = heard_.at(id);
      if (failures_.contains(address) || now - heard.at >= raft::kHeartbeatTimeout) {
        status.error = FailureAt(address);
        continue;
      }
      status.error.clear();
      status.has_in_sync_set = heard.reply.witness.record.in_sync.has_value();
      status.reachable = true;
      break;
    }
    all.push_back(std::move(status));
  }
  return all;
}

}  // namespace rmq::ha
