// MasterSlave runs a node in the role that brokerRole names. A slave copies its master's log. A
// master first recovers missing data from its slaves, and becomes a slave when it learns that
// another broker was promoted. When a role fails, the error is logged and the role is retried.
// Rules: spec/ha/master-slave.md.
#pragma once

#include <optional>
#include <vector>

#include "ha/node.h"

namespace rmq::ha {

class MasterSlave final : public Protocol {
 public:
  // The conditions at start-up.
  struct Start {
    bool may_have_lost = false;  // The end of the log may have been lost.
    bool accepts_loss = false;   // acceptDataLoss
  };
  MasterSlave(Node& node, const Start& start);

  void Run(Context& ctx) override;
  void Stop() override;
  Result<void> OnRequest(Context& ctx, const Request& request, Reply& reply) override;
  std::vector<std::string> Others() const override {
    return {node_.state.members.begin(), node_.state.members.end()};
  }
  Roster ExpectedReplicas() const override;
  void RoleChanged() override;

 private:
  // A member and its reply to kDescribe.
  struct MemberStatus {
    Member member;
    Reply described;
  };

  bool is_slave() const { return node_.options.role == kSlave; }
  Result<void> Follow(Context& ctx);
  void WatchChosenId(Context& ctx);
  Result<void> Copy(Context& ctx, const Member& master, const Role& role);
  Result<void> Lead(Context& ctx);
  bool IsRival(const Reply& described) const;
  bool MayRepeatPromotion(const Reply& rival) const;
  void RaiseTerm();
  Result<void> BecomeMaster(Context& ctx);
  Result<void> Recover(Context& ctx, const MemberStatus& found);
  void TakeOffsets(Context& ctx, const std::string& address);
  bool HasOnlyCopy(const Reply& described) const;
  Result<void> CheckSources(const std::vector<MemberStatus>& found) const;
  Roster AbsentSlaves(const std::vector<MemberStatus>& found) const;
  Roster SlavesToWaitFor(const std::vector<MemberStatus>& found) const;
  std::vector<MemberStatus> QueryMembers(Context& ctx);
  bool IsBlank() const;
  void Fence(int64_t term);

  Node& node_;
  std::optional<runtime::Cancellation> role_scope_;  // Cancelled when the current role must end.
  int64_t chosen_id_ = 0;      // the broker id that this slave took for lack of a configured one
  bool accepts_loss_ = false;  // acceptDataLoss
  bool stopping_ = false;
  bool may_lack_messages_ = false;
  std::optional<Tick> promoted_at_;  // by an operator, since this process started
  runtime::Mutex first_epoch_;
  runtime::Condition first_slave_;
};

}  // namespace rmq::ha
