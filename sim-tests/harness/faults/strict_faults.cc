// The faults of a strict seed. They come one at a time, each is survived without a loss, and
// service has to return after each. SWARM-101, SWARM-102, ORACLE-131.
#include <algorithm>
#include <ranges>

#include "harness/checkers/service_probe.h"
#include "harness/faults/fault_plan.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr seconds kLongestGap{2};    // between two faults
constexpr seconds kLongestAim{3};    // the wait for a mark or a file operation
constexpr seconds kLongestFault{5};  // unless it outlasts the failover
// From the begin of a fault to the probes. A master waits for 15 s for a slave that is gone.
constexpr seconds kFailoverEnds{16};
constexpr seconds kServiceReturns{8};
constexpr seconds kMembersCatchUp{60};

}  // namespace

void FaultPlan::StrikeInTurn(Context& ctx, Tick end) {
  const auto all = std::ranges::to<std::vector>(std::views::iota(0, cluster_.broker_count()));
  SetUpServiceProbe(ctx, cluster_);
  for (Event event : events_) {
    if (ctx.Now() >= end || !ctx.SleepFor(event.at % kLongestGap).has_value() ||
        !cluster_.oracle().is_strict())
      return;
    event.at = {};
    event.repeats = false;
    event.node = ChooseNode(event);
    if (event.kind == Kind::kOfGroup) event.nth_of_step = 0;  // That would be a second fault.
    if (event.place / 7 % 3 == 1 && CanOutlastFailover(event)) {
      OutlastFailover(ctx, event);
    } else {
      event.lasts = std::min<nanoseconds>(event.lasts, kLongestFault);
      Context limited = ctx.WithTimeout(kLongestAim + event.lasts);
      CarryOut(limited, event);
    }
    if (!cluster_.oracle().is_strict()) return;
    EndAll();
    for (int client = 0; client < workload_.client_count(); ++client)
      workload_.RestartClient(client);
    cluster_.HealAndWait(ctx, kMembersCatchUp);
    cluster_.PollGroupsRarely(false);
    CheckService(ctx, cluster_, all, kServiceReturns, "after a fault");
  }
}

bool FaultPlan::CanOutlastFailover(const Event& event) {
  using enum Kind;
  constexpr std::array kLasting = {kKillBroker,     kPowerCutBroker,     kStopBroker,
                                   kPauseBroker,    kStallDisk,          kIsolateBroker,
                                   kKillNameServer, kPowerCutNameServer, kIsolateNameServer};
  return std::ranges::contains(kLasting, event.kind) ||
         (event.kind == kOfGroup && event.of_group == GroupFault::Kind::kIsolateMember);
}

// Each replica group has to serve while the fault lasts, unless its mode needs the struck member.
void FaultPlan::OutlastFailover(Context& ctx, Event event) {
  using enum Kind;
  const int struck = cluster_.BrokerOf(event.node);
  const GroupShape shape = cluster_.shape(struck);
  const bool meets_name_server = event.kind == kKillNameServer ||
                                 event.kind == kPowerCutNameServer ||
                                 event.kind == kIsolateNameServer;
  const bool is_needed =
      !shape.elects() && (event.node == cluster_.MasterOf(struck) || shape.waits_for_all());
  std::vector<int> serving;
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    if (broker != struck || meets_name_server || !is_needed) serving.push_back(broker);
  }
  event.lasts = kFailoverEnds + kServiceReturns;
  Context limited = ctx.WithTimeout(event.lasts + kLongestAim);
  runtime::TaskGroup fault(limited);
  fault.Spawn("fault", [this, event](Context& own) { Strike(own, event); });
  (void)ctx.SleepFor(kFailoverEnds);
  CheckService(ctx, cluster_, serving, kServiceReturns / 2, "while a fault lasts");
  fault.Wait();
}

// A power cut takes what a master with ASYNC_FLUSH has not synced, unless a majority has it.
bool FaultPlan::MayCutPower(int node) const {
  const int broker = cluster_.BrokerOf(node);
  return !cluster_.oracle().is_strict() || cluster_.options().sync_flush ||
         cluster_.shape(broker).elects() || node != cluster_.MasterOf(broker);
}

void FaultPlan::MakeHarmless(Event& event) const {
  using Of = GroupFault::Kind;
  if (event.kind == Kind::kStepClock || event.kind == Kind::kDamageDisk ||
      (event.kind == Kind::kPowerCutBroker && !MayCutPower(event.node))) {
    event.kind = Kind::kKillBroker;
  }
  if (event.kind != Kind::kOfGroup) return;
  const int broker = cluster_.BrokerOf(event.node);
  // These are two faults at a time, outlast their end, or are more than the mode survives.
  constexpr std::array kTooMuch = {Of::kIsolateTwo, Of::kCorruptByte, Of::kCrashMajority,
                                   Of::kRetentionThenFailover, Of::kLossThenFailover};
  // Without elections these promote a slave, which may lack the master's last records.
  constexpr std::array kPromoting = {Of::kChangeMaster, Of::kChangeMembers,
                                     Of::kLoseMasterOfLaggard};
  const bool promotes =
      !cluster_.shape(broker).elects() &&
      (std::ranges::contains(kPromoting, event.of_group) ||
       (event.of_group == Of::kLoseDisk && event.node == cluster_.MasterOf(broker)));
  if (promotes || std::ranges::contains(kTooMuch, event.of_group))
    event.of_group = Of::kIsolateMember;
}

}  // namespace rmq::simtest
