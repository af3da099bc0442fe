// The Scene is what the producers, the consumers and the operator of a Workload share.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/client_instance.h"
#include "harness/checkers/promptness.h"
#include "harness/cluster/fleet.h"
#include "harness/model/model.h"
#include "harness/workloads/plan.h"

namespace rmq::simtest {

// One life of a producer or of a consumer group's member, on a machine of its own.
struct Program {
  const GroupPlan* group = nullptr;  // null: it is a producer
  int number = 0;                    // among the producers, or in its group
  uint64_t draws = 0;                // the object of its draws
  int life = 0;
  sim::Machine* machine = nullptr;

  [[nodiscard]] std::string audience() const { return group->AudienceOf(number); }
};

struct Scene {
  using Places = std::set<std::pair<std::string, std::string>>;  // topics, each with a name

  Cluster& cluster;
  Oracle& oracle;
  Model& model;
  const Plan plan;
  Promptness promptness;
  std::optional<Fleet> proxies;  // if the plan has some
  bool is_healed = false;        // From then on no listener fails or takes time.
  bool is_calm = false;          // SWARM-10
  // False: a member of an ordered group may have lost its lock without knowing.
  bool locks_are_good = true;
  // The audiences that have not got a probe of a topic yet (ORACLE-39). A probe's id has a '?'.
  Places deaf;

  // Those of a client that signs as the user of `group`.
  [[nodiscard]] client::ClientOptions ClientOptions(std::string_view group) const;
  // Tells the Oracle of a message before its first send, and which audiences want it. Each of them
  // is owed it once it is acknowledged in its queue, or is found there in the end.
  void Announce(const MessageId& id, const client::Message& message, Tick not_before = {});
  // Tells the Oracle where the queues with removals begin at `broker`. A pop passes removed
  // messages without a response that says so.
  Result<void> ShowMinimums(Context& ctx, client::ClientInstance& client, int broker);
};

}  // namespace rmq::simtest
