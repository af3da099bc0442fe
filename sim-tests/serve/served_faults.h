// ServedFaults carries out the faults of a served run, on demand and at random, and restarts the
// servers as a supervisor would. SERVE-5, SERVE-25. The faults of messages wait in MessageFaults.
//
// Called from fibers of the test process.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "harness/cluster/fleet.h"
#include "runtime/gate.h"
#include "runtime/mutex.h"
#include "serve/backlog.h"
#include "serve/traffic.h"

namespace rmq::simtest {

// A broker looks this often how full its disk is.
inline constexpr milliseconds kDiskCheckInterval{100};

struct FaultRequest {
  FaultKind kind = FaultKind::kKillLeader;
  // A group, which stands for its leader; a broker's machine; or "all". Empty: the first group.
  std::string on;
  nanoseconds lasts{0};
  std::string topic;  // of a fault that waits for a request; empty: any
};

class ServedFaults {
 public:
  ServedFaults(Traffic& traffic, Fleet& proxies, sim::Machine& clients,
               client::ClientInstance& admin, Backlog& backlog, const ServedSetup& setup);

  void Start(Context& ctx);
  // Random faults come from the next send on. REQUIRES: none come now.
  void StartRandomFaults(Context& ctx);
  // Says what it has done. kNotFound: no such target. kUnavailable: the target has no leader, or
  // has that fault already, or there is no application to kill. kResourceExhausted: too many faults
  // wait for a request.
  Result<std::string> Inject(Context& ctx, const FaultRequest& request);
  // Ends all faults, and no random one comes any more. Returns when the cluster has settled.
  void Heal(Context& ctx);
  // The same, but returns at once if no fault has struck a machine since the cluster settled.
  void HealQuickly(Context& ctx);
  // Waits until each group follows one master: I15 if it does not in time.
  void AwaitSettled(Context& ctx);
  // Waits until the route of each group without a fault names a master that serves.
  Result<void> AwaitLeaders(Context& ctx);
  // Time has jumped. To a broker that is a pause, which explains an election or a late response.
  void NoteJump();
  // After it no server is restarted.
  void Close(Context& ctx) { gate_.Close(ctx); }

 private:
  Result<int> AwaitLeader(Context& ctx, int broker);
  Result<std::vector<int>> NodesNamed(Context& ctx, const std::string& name);
  Result<std::string> SetTrap(FaultKind kind, Trap trap);
  Result<std::string> KillProxy(Context& ctx, nanoseconds lasts);
  void Begin(FaultKind kind, int node, nanoseconds lasts);
  void End(FaultKind kind, int node);
  // Calls `end` after `lasts`, or at the next Heal.
  void EndLater(Context& ctx, nanoseconds lasts, UniqueFunction<void()> end);
  [[nodiscard]] sim::Simulation::Machines AllBut(int node) const;
  void Supervise(Context& ctx);
  void ReleaseAfterKills(Context& ctx);
  void EndFaults(Context& ctx);
  [[nodiscard]] bool MayStrikeAtRandom(FaultKind kind) const;
  Result<void> StrikeMachines(Context& ctx, const std::vector<FaultKind>& kinds,
                              nanoseconds interval);
  Result<void> SetTraps(Context& ctx, FaultKind kind, nanoseconds interval);
  std::deque<Trap>& TrapsOf(FaultKind kind) { return traffic_.message_faults.traps(kind); }

  Traffic& traffic_;
  Cluster& cluster_;
  sim::Simulation& sim_;
  Fleet& proxies_;
  sim::Machine& clients_;
  client::ClientInstance& admin_;
  Backlog& backlog_;
  const ServedSetup& setup_;
  std::map<int, FaultKind> struck_;  // by node
  int running_faults_ = 0;
  runtime::Condition healed_;
  bool has_settled_ = false;  // and has had no fault of a machine since
  std::optional<runtime::Gate> random_faults_;
  runtime::Gate gate_;
};

}  // namespace rmq::simtest
