// The Workload runs a Plan: it starts and stops the producers, the members of the consumer groups
// and the proxies, each on a machine of its own. All cluster shapes run it. SWARM-4.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <vector>

#include "harness/workloads/consumers.h"
#include "harness/workloads/producers.h"
#include "harness/workloads/scene.h"
#include "proxy/proxy_config.h"

namespace rmq::simtest {

class Workload {
 public:
  Workload(Cluster& cluster, Model& model, Plan plan);
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;

  // Creates the topics and consumer groups at this broker. It may be repeated.
  Result<void> SetUp(Context& ctx, client::ClientInstance& admin, int broker);
  // The same at each broker of a healed cluster.
  void SetUpEverywhere(Context& ctx);

  void StartProducers();
  void StartConsumers();
  // Kills, stops and starts the proxies until `ctx` ends.
  void DisturbProxies(Context& ctx);
  // Restarts each member once whose group takes its new release that way, unless `ctx` ends first.
  void RestartMembers(Context& ctx);
  // From now on all proxies run, and no listener fails or takes time.
  void Heal();
  // Producers finish what they are sending and end. Those that don't in time are I15.
  void StopProducers(Context& ctx, nanoseconds at_most) { StopKind(ctx, true, at_most); }
  void StopConsumers(Context& ctx, nanoseconds at_most);
  // ORACLE-66. REQUIRES: the plan has proxies, and the clients have stopped.
  void CheckProxy(Context& ctx);
  void StopProxies(Context& ctx);
  // Ends all clients at once.
  void KillClients();

  // --- faults ---
  void LocksMayBeLost() { scene_.locks_are_good = false; }
  [[nodiscard]] int client_count() const { return static_cast<int>(clients_.size()); }
  void KillClient(int number);
  void RestartClient(int number);
  // Stops a client cleanly and starts its successor, `shift` after it has ended; with a negative
  // one, so long before it is told to.
  void ReplaceClient(Context& ctx, int number, nanoseconds shift);
  // Each member of a clustering group gets a successor, all at once. Both work until
  // StopFormerConsumers.
  void StartSuccessorsOfConsumers();
  void StopFormerConsumers();
  // Brokers may not learn that a member has left.
  void ConnectionsMayBeSilent() { connections_may_be_silent_ = true; }
  [[nodiscard]] bool IsConsumer(int number) const { return clients_[number].group != nullptr; }
  sim::Process* client(int number) { return clients_[number].process; }
  sim::Machine& client_machine(int number) { return *clients_[number].machine; }

  // In a world that has just been healed: the producers and groups that have lived through the
  // faults get a new message of each topic through, ORACLE-39.
  void CheckRevival(Context& ctx, nanoseconds at_most);
  // Restarts dead consumers and waits until every group has everything that it is owed: I6.
  // With `adds_clock_doubt` it waits longer by what the brokers' wall clocks may be wrong.
  void DrainAndCheck(Context& ctx, nanoseconds at_most, bool adds_clock_doubt = false);
  // Starts the producers, which connect and then rest for `rest`. After that they send one request
  // each 200 ms, so that pulls wait for messages, and Promptness is told of each.
  void BeginCalm(nanoseconds rest);

  Scene& scene() { return scene_; }
  [[nodiscard]] const Plan& plan() const { return scene_.plan; }
  Producers& producers() { return producers_; }
  Consumers& consumers() { return consumers_; }

 private:
  struct Client : Program {
    sim::Process* process = nullptr;
    bool was_killed = false;

    // Two broadcasting members can't share their file of offsets.
    [[nodiscard]] bool may_overlap() const {
      return group == nullptr || group->kind != GroupKind::kBroadcasting;
    }
  };
  void AddClient(const GroupPlan* group, int number);
  void Start(Client& client);
  void AwaitEnd(Context& ctx, sim::Process& process, Tick deadline);
  void StopKind(Context& ctx, bool producers, nanoseconds at_most);

  Scene scene_;
  sim::Simulation& sim_;
  proxy::ProxyConfig proxy_config_;
  Producers producers_;
  Consumers consumers_;
  std::vector<Client> clients_;
  std::vector<sim::Process*> former_consumers_;
  bool connections_may_be_silent_ = false;
};

}  // namespace rmq::simtest
