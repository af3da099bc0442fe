// Administration lets a few Administrators work at once. Each takes one drawn action after another
// from the table in administration.cc. SWARM-22.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <set>

#include "harness/workloads/bystander.h"
#include "harness/workloads/scene.h"

namespace rmq::simtest {

struct AdminAction;

class Administration {
 public:
  // With `present` the cluster grows and shrinks, and has only these replica groups. The
  // administrators then store no message, and so keep no drain from its end.
  explicit Administration(Scene& scene, const std::set<int>* present = nullptr)
      : scene_(scene), present_(present), program_(scene.cluster.sim(), "administrator") {}

  // From now on the administrators change nothing of the cluster, and compare what it shows.
  // TOUR-2.
  void OnlyCompareViews() { only_compares_ = true; }
  // Works until `ctx` ends with the fault phase.
  void Run(Context& ctx);
  // Ends the program, and takes each action until it succeeds: I15. REQUIRES: a healed cluster.
  void Finish(Context& ctx);
  // Reads all tables, for the Model to judge, and compares the routes with them. REQUIRES: a healed
  // cluster, after Finish.
  void CheckAll(Context& ctx);

 private:
  void Work(Context& ctx, runtime::Runtime& runtime, int number);
  [[nodiscard]] std::vector<int> Brokers() const;
  [[nodiscard]] bool Takes(const AdminAction& action) const;

  Scene& scene_;
  const std::set<int>* present_;
  Bystander program_;
  bool only_compares_ = false;
  bool is_over_ = false;
};

}  // namespace rmq::simtest
