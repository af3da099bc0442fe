#include "broker/tables/state_machine.h"

#include "base/assert.h"
#include "runtime/executor.h"

namespace rmq::broker {

Proposer::Outcome Proposer::Begin(std::vector<TableChange> changes, Flush flush, Done done) {
  auto outcome = std::make_shared<runtime::Future<Result<void>>>();
  Propose(std::move(changes), flush,
          [outcome, done = std::move(done)](const Result<void>& result) mutable {
            if (done) done(result);
            outcome->Set(result);
          });
  return outcome;
}

void StateMachine::Advance(CommitLogOffset end) {
  RMQ_ASSERT(end > applied_offset_);
  applied_offset_ = end;
}

void StateMachine::Rebase(CommitLogOffset end) {
  applied_offset_ = end;
  MarkChanged();
}

void StateMachine::Install(const Parsed& parsed, CommitLogOffset log_end) {
  parsed.replace_rows();
  Rebase(CommitLogOffset{parsed.applied_offset.value_or(log_end.value)});
}

Result<void> StateMachine::Restore(Context& ctx, std::string_view json, CommitLogOffset log_end) {
  Result<Parsed> parsed;
  ctx.executor().Offload(ctx, [&] { parsed = Parse(json); });
  if (!parsed.has_value()) return Fail(parsed.error());
  Install(*parsed, log_end);
  return {};
}

}  // namespace rmq::broker
