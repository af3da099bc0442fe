// The faults of one seed: how many, of which kinds, when and for how long, drawn before the storm.
// SWARM-12.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "harness/cluster/cluster.h"
#include "harness/faults/added_faults.h"
#include "harness/faults/group_faults.h"
#include "harness/faults/log_watch.h"
#include "harness/faults/mark_watch.h"
#include "harness/workloads/workload.h"

namespace rmq::simtest {

class FaultPlan {
 public:
  // Draws the number of faults (geometric, mean 9, with replicas 20) and their places in `storm`.
  FaultPlan(Cluster& cluster, Workload& workload, nanoseconds storm);

  // TWIN-3: some marks are reached only with a wrong clock. REQUIRES: Run has not begun.
  void AimAtNoMarks();

  // Carries them out, in time; returns at the end of the storm.
  void Run(Context& ctx);

  int count() const { return count_; }

 private:
  enum class Kind {
    kKillBroker,
    kPowerCutBroker,
    kStopBroker,
    kPauseBroker,
    kSlowBroker,
    kStallDisk,
    kKillNameServer,
    kPowerCutNameServer,
    kIsolateBroker,
    kIsolateNameServer,
    kOneWay,
    kResetConnections,
    kKillClient,
    kStepClock,
    // The broker goes on until it waits for its disk, then it is killed or loses power.
    kHangDisk,
    // Until it is repaired, with or without a restart of the broker.
    kFailDisk,
    kFailSync,
    kFillDisk,
    kDamageDisk,
    kSilenceConnection,
    kUnevenDisk,
    kOfGroup,  // GroupFault
  };
  static constexpr int kKinds = 21;
  struct Event {
    nanoseconds at{0};  // of the storm; from then on it waits for what is below
    Kind kind = Kind::kKillBroker;
    GroupFault::Kind of_group = GroupFault::Kind::kLoseDisk;
    int target = 0;
    int node = -1;  // of the broker that is the target; chosen when its time comes
    nanoseconds lasts{0};
    std::optional<nanoseconds> after_send;  // the next request, and then so long
    std::optional<LogMoment> at_log;        // of the broker that is the target
    uint64_t nth_write = 0;
    uint64_t place = 0;  // on the disk
    // SWARM-38. Not 0: it comes at the nth operation on the files of a step. Of a GroupFault: a
    // crash then follows it.
    uint64_t nth_of_step = 0;
    uint64_t at_mark = 0;  // SWARM-85. Not 0: the salt that chooses its marks
    bool repeats = false;
    uint64_t variant = 0;  // 0: the plain fault of its kind
  };

  void DrawHabitsOfOperator();
  void CarryOutAdded(Context& ctx, const AddedFault& fault);
  void CarryOut(Context& ctx, Event event);
  int ChooseNode(const Event& event) const;
  void AwaitSend(Context& ctx, nanoseconds delay);
  void AwaitLog(Context& ctx, const Event& event);
  void StrikeInsideStep(Context& ctx, Event event);
  void StrikeAtMark(Context& ctx, Event event);
  void Interrupt(Context& ctx, Event event, const sim::Machine& machine);

  // strict_faults.cc. No fault begins after `end`.
  void StrikeInTurn(Context& ctx, Tick end);
  static bool CanOutlastFailover(const Event& event);
  void OutlastFailover(Context& ctx, Event event);
  [[nodiscard]] bool MayCutPower(int node) const;
  void MakeHarmless(Event& event) const;

  // Each of these carries the fault out, and undoes it after `lasts`, unless `ctx` ends first.
  void Strike(Context& ctx, Event event);
  void StrikeBroker(Context& ctx, const Event& event);
  void StrikeDisk(Context& ctx, const Event& event);
  void StrikeClient(Context& ctx, const Event& event);
  void StrikeGroup(Context& ctx, const Event& event);
  void Isolate(Context& ctx, const char* name, sim::Machine& machine, nanoseconds lasts);

  void FillDisks(Context& ctx, const Event& event);
  const char* BreakDisk(const Event& event, uint64_t nth_operation);
  void EndHang(int node, bool by_power_cut);
  void EndAll();
  // Counts the fault and waits for its end. False: the fault phase has ended first.
  bool Last(Context& ctx, const char* kind, const sim::Machine& machine, nanoseconds lasts);
  void Count(const char* kind, const sim::Machine& machine, nanoseconds lasts);

  Cluster& cluster_;
  Workload& workload_;
  sim::Simulation& sim_;
  const nanoseconds storm_;
  std::vector<Event> events_;
  std::optional<LogWatch> logs_;  // if somebody waits for one
  std::optional<MarkWatch> marks_;
  int count_ = 0;
};

}  // namespace rmq::simtest
