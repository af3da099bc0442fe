#include "controller/live_members.h"

#include <fmt/format.h>

#include "base/sim_assert.h"
#include "controller/heartbeat_decoder.h"

namespace rmq::controller {

Result<void> LiveMembers::Note(const raft::Heartbeat& heartbeat, uint64_t connection, Tick now) {
  const raft::MemberInfo& sender = heartbeat.sender;
  const auto known = members_.find(sender.id);
  if (known == members_.end() && members_.size() >= kMostMembers) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("{} already has {} running members", heartbeat.group, kMostMembers));
  }
  if (known != members_.end() && known->second.info.address != sender.address) {
    return Fail(
        ErrorCode::kAlreadyExists,
        fmt::format("the brokers at {} and {} of {} have the same id {}, so one store is a "
                    "copy of the other. Give the copy an id of its own, and keep its log: see "
                    "\"Recovery in controller mode\" in the manual",
                    known->second.info.address, sender.address, heartbeat.group, sender.id));
  }
  // A late heartbeat on a connection that the member has replaced says nothing new.
  if (known != members_.end() && connection < known->second.connection) return {};
  members_[sender.id] = {.info = sender,
                         .led_term = heartbeat.led_term,
                         .serves = heartbeat.serves,
                         .connection = connection,
                         .heard_at = now};
  RMQ_SIM_ASSERT(members_.size() <= kMostMembers);
  return {};
}

void LiveMembers::RemoveSilent(Tick now) {
  std::erase_if(members_, [&](const auto& member) {
    return now - member.second.heard_at >= raft::kHeartbeatTimeout;
  });
}

void LiveMembers::RemoveConnection(uint64_t connection) {
  std::erase_if(members_,
                [&](const auto& member) { return member.second.connection == connection; });
}

const LiveMember* LiveMembers::Leader(int64_t term) const {
  const LiveMember* leader = nullptr;
  for (const auto& [id, member] : members_) {
    if (member.led_term == 0 || member.led_term < term) continue;
    if (leader == nullptr || member.led_term > leader->led_term) leader = &member;
  }
  return leader;
}

}  // namespace rmq::controller
