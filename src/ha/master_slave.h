// MasterSlave gives a node the role that its configuration names: a slave copies its master's log;
// a master first takes back from its slaves what it lacks, and becomes a slave when it learns that
// another one was promoted. A role that fails is logged and tried again.
// Rules: spec/ha/master-slave.md.
#pragma once

#include <optional>
#include <vector>

#include "ha/node.h"

namespace rmq::ha {

class MasterSlave final : public Protocol {
 public:
  // How this run begins.
  struct Start {
    bool may_have_lost = false;  // the end of the log
    bool accepts_loss = false;   // acceptDataLoss
  };
  MasterSlave(Node& node, const Start& start);

  void Run(Context& ctx) override;
  void Stop() override;
  Result<void> OnQuestion(Context& ctx, const Question& question, Reply& reply) override;
  std::vector<std::string> Others() const override {
    return {node_.note.members.begin(), node_.note.members.end()};
  }
  void RoleChanged() override;

 private:
  // A member, and what it says of itself.
  struct Found {
    Member member;
    Reply described;
  };

  bool is_slave() const { return node_.options.role == kSlave; }
  Result<void> Follow(Context& ctx);
  Result<void> Copy(Context& ctx, const Member& master, const Role& role);
  Result<void> Lead(Context& ctx);
  Result<void> WatchOthers(Context& ctx);
  Result<void> TakeOffice(Context& ctx);
  Result<void> Recover(Context& ctx, const Found& found);
  void TakeOffsets(Context& ctx, const std::string& address);
  bool HasOnlyCopy(const Reply& described) const;
  std::vector<Found> Survey(Context& ctx);
  bool IsBlank() const;
  void Fence(int64_t term);

  Node& node_;
  std::optional<runtime::Cancellation> episode_;  // of the role that is being played
  bool stopping_ = false;
  bool may_lack_messages_ = false;
  runtime::Mutex first_epoch_;
  runtime::Condition first_slave_;
};

}  // namespace rmq::ha
