// The phases of a run, in their order: Storm, Heal, Verify, Calm if it is drawn, End. Rules
// SWARM-7, SWARM-8, SWARM-9, SWARM-10 and SWARM-11 of spec/sim/swarm.md.
//
// Called on the main fiber of the test process.
#pragma once

#include "harness/checkers/auditor.h"
#include "harness/checkers/finder.h"
#include "harness/checkers/inspector.h"
#include "harness/cluster/cluster.h"
#include "harness/cluster/filter_fleet.h"
#include "harness/faults/fault_plan.h"
#include "harness/workloads/admin_changes.h"
#include "harness/workloads/administrator.h"
#include "harness/workloads/caller.h"
#include "harness/workloads/chats.h"
#include "harness/workloads/id_prober.h"
#include "harness/workloads/intruder.h"
#include "harness/workloads/lock_prober.h"
#include "harness/workloads/newsroom.h"
#include "harness/workloads/offset_prober.h"
#include "harness/workloads/operator.h"
#include "harness/workloads/poppers.h"
#include "harness/workloads/shop.h"
#include "harness/workloads/stranger.h"
#include "harness/workloads/sweeper.h"
#include "harness/workloads/tenant.h"
#include "harness/workloads/workload.h"

namespace rmq::simtest {

// How the brokers end when everything is over.
enum class Outage {
  kNone,       // they are stopped cleanly
  kShort,      // all lose power
  kForgotten,  // all lose power, and one stays away until no NameServer may show it any more
};

class Phases {
 public:
  Phases(Cluster& cluster, Workload& workload, Oracle& oracle);

  // TWIN-3: no check searches by keys or times, or counts the timers that wait.
  void IgnoreTimestamps() { checks_timestamps_ = false; }
  // Storm leaves out the operator, the stranger and the tenant.
  void OnlyClients() { only_clients_ = true; }
  // Storm has Filter Servers with these keys, or requests and replies.
  void AddFilterServers(KeyValues keys) { filters_.emplace(cluster_, oracle_, std::move(keys)); }
  void AddCaller() { caller_.emplace(cluster_, oracle_); }
  // Storm has a Shop, whose messages wait up to `longest_wait`; 0: it has none.
  void OpenShop(milliseconds longest_wait) { shop_wait_ = longest_wait; }
  // Storm has an Administrator, and probes of offsets, locks and message ids.
  void AddMetadataProbes() { probes_.emplace(cluster_, oracle_); }
  // Storm has groups that pop at this broker.
  void AddPoppers(int broker, bool with_proxies) {
    poppers_.emplace(cluster_, oracle_, broker, with_proxies);
  }
  // Storm has lite topics, repeated sends, retention by topic and purges at this broker.
  void AddLiteTopics(int broker) {
    chats_.emplace(cluster_, oracle_, broker);
    sweeper_.emplace(cluster_, oracle_, broker);
  }
  // The Shop sells through the poppers' proxies too. REQUIRES: AddPoppers with proxies.
  void SellThroughProxies() { shop_.UseProxies(*poppers_->proxies(), poppers_->broker()); }
  // Storm has a Newsroom. It uses the poppers' proxies, if AddPoppers has made some before.
  void AddNewsroom() {
    newsroom_.emplace(cluster_, oracle_, poppers_ ? poppers_->proxies() : nullptr);
  }
  // Storm has the admin calls that change something, and a client that writes traces.
  void AddAdminChanges() { admin_changes_.emplace(cluster_); }
  // Verify sends wrong requests.
  void AddWrongRequests() { sends_wrong_requests_ = true; }
  void AddFarTimers() { shop_.AddFarTimers(); }

  // Everybody works, while faults come.
  void Storm(Context& ctx, FaultPlan& faults);
  // Everything is repaired, work goes on for a while, then producers and the operator stop.
  void Heal(Context& ctx);
  // Everything that was promised is there, arrives, and is committed.
  void Verify(Context& ctx);
  // A long quiet, then an ordinary day in which everything has a deadline. Only where no connection
  // is ever torn.
  void Calm(Context& ctx);
  // Consumers stop, brokers end, start, are looked at once more, and stop.
  void End(Context& ctx, Outage outage);
  // After End: a file of the first broker is damaged. It starts, and serves all that is left.
  void Accident(Context& ctx);

 private:
  struct MetadataProbes {
    MetadataProbes(Cluster& cluster, Oracle& oracle)
        : administrator(cluster, oracle),
          offsets(cluster, oracle),
          locks(cluster, oracle),
          ids(cluster, oracle) {}
    Administrator administrator;
    OffsetProber offsets;
    LockProber locks;
    IdProber ids;
  };
  void CutPower(Context& ctx, Outage outage);
  void CheckMetadata(Context& ctx);

  Cluster& cluster_;
  Workload& workload_;
  Oracle& oracle_;
  Inspector inspector_;
  Finder finder_;
  Auditor auditor_;
  Operator operator_;
  Stranger stranger_;
  std::optional<Intruder> intruder_;  // if the cluster is closed
  Tenant tenant_;
  std::optional<FilterFleet> filters_;
  std::optional<Caller> caller_;
  std::optional<MetadataProbes> probes_;
  std::optional<Poppers> poppers_;
  std::optional<Chats> chats_;
  std::optional<Sweeper> sweeper_;
  std::optional<Newsroom> newsroom_;
  std::optional<AdminChanges> admin_changes_;
  Shop shop_;
  milliseconds shop_wait_{0};
  bool checks_timestamps_ = true;
  bool sends_wrong_requests_ = false;
  bool only_clients_ = false;
};

}  // namespace rmq::simtest
