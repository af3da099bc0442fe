// CONN-27.
#include "remoting/outbound_budget.h"

#include "sim/sim_test.h"

namespace rmq::remoting {
namespace {

struct BudgetedReader final : OutboundBudget::Account {
  BudgetedReader(OutboundBudget& shared, size_t backlog) : budget(shared) { SetBacklog(backlog); }
  void SetBacklog(size_t bytes) { budget.Update(*this, OutboundBudget::kFreeBytes + bytes); }
  void Cut() override {
    is_cut = true;
    SetBacklog(0);
  }

  OutboundBudget& budget;
  bool is_cut = false;
};

SIM_TEST(OutboundBudget, HoldsBackOnlyReadersWithABacklogAndCutsNoneWithinItsLimit) {
  OutboundBudget budget(ctx.executor(), 1000);
  BudgetedReader slow(budget, 500);
  const BudgetedReader quick(budget, 0);
  EXPECT_FALSE(budget.HoldsBack(slow));
  slow.SetBacklog(1000);
  EXPECT_TRUE(budget.HoldsBack(slow));
  EXPECT_FALSE(budget.HoldsBack(quick));
  ctx.SleepFor(seconds(60)).value();
  EXPECT_FALSE(slow.is_cut);
}

SIM_TEST(OutboundBudget, CutsTheReaderWhoseBytesHaveWaitedLongest) {
  OutboundBudget budget(ctx.executor(), 1000);
  BudgetedReader busy(budget, 300);
  BudgetedReader trickling(budget, 400);
  busy.SetBacklog(1000);
  ctx.SleepFor(milliseconds(400)).value();
  busy.SetBacklog(700);
  trickling.SetBacklog(399);
  EXPECT_TRUE(budget.exhausted());
  EXPECT_FALSE(trickling.is_cut);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_TRUE(trickling.is_cut);
  EXPECT_FALSE(busy.is_cut);
  EXPECT_FALSE(budget.exhausted());
}

SIM_TEST(OutboundBudget, CutsAtOnceAboveTwiceItsLimit) {
  OutboundBudget budget(ctx.executor(), 1000);
  BudgetedReader first(budget, 1100);
  BudgetedReader second(budget, 1100);
  ctx.SleepFor(milliseconds(50)).value();
  EXPECT_TRUE(first.is_cut);
  EXPECT_FALSE(second.is_cut);
}

}  // namespace
}  // namespace rmq::remoting
