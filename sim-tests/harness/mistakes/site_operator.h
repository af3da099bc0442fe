// SiteOperator loses the home of a cluster with two sites, lets the other site take over, and
// brings the old home back, while the clients go on. SWARM-100, ORACLE-129.
//
// Called from fibers of the test process.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "harness/mistakes/runbook.h"

namespace rmq::simtest {

class SiteOperator {
 public:
  // All outlive it. Of `runbooks` it uses those with two sites.
  SiteOperator(Cluster& cluster, client::ClientInstance& client, std::span<Runbook> runbooks);

  // Each of these begins when all replica groups have settled, and moves them to the other site.
  // After a takeover the old home has just been started or connected again.
  void TakeOver(Context& ctx);
  void Switch(Context& ctx);

 private:
  [[nodiscard]] bool Settle(Context& ctx);
  void Count(const char* name);
  void Pause(Context& ctx);
  void KillHome();
  void StartSite(std::string_view site);
  void InterruptMove(Context& ctx, bool is_forced);
  void CheckRoutesShowHome(Context& ctx);
  void Move(Context& ctx, bool is_forced);

  Cluster& cluster_;
  client::ClientInstance& client_;
  std::vector<Runbook*> runbooks_;
  std::string_view home_ = kFirstHome;
};

}  // namespace rmq::simtest
