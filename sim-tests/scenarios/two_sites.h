// TwoSites is a ReplicaScenario whose first half of members is the home "east". The second half are
// learners at "west", 25 ms away. In controller mode each site has its own controllers. The
// NameServer and the operator reach both sites. On fibers of the test process.
#pragma once

#include <string>

#include "client/admin/admin_recovery.h"
#include "client/admin/group_tables.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/replica_scenario.h"
#include "wire/sites.h"

namespace rmq::simtest {

class TwoSites : public ReplicaScenario {
 public:
  TwoSites(Context& ctx, sim::Simulation& sim, GroupMode mode, KeyValues keys = {})
      : TwoSites(ctx, sim, OptionsOf(mode, std::move(keys))) {}
  TwoSites(Context& ctx, sim::Simulation& sim, GroupOptions options)
      : ReplicaScenario(ctx, sim, std::move(options)), test_ctx_(ctx), sim_(sim) {
    ChangeLink({.latency = milliseconds(25)});
  }

  // Starts all members, and returns the master when it has the topic and all its replicas.
  int Begin() {
    group().StartAll();
    AwaitComplete();
    EXPECT_THAT(Mqadmin("updateTopic -c sim -t orders"), testing::StartsWith("exit 0: "));
    return AwaitMaster();
  }
  // Returns the master, when all members follow it and haStatus passes.
  int AwaitComplete() {
    std::string said;
    for (const Tick until = now() + seconds(30); now() < until; SleepFor(milliseconds(500))) {
      said = Mqadmin("haStatus -c sim");
      if (said.starts_with("exit 0: ") && !said.contains("warning") &&
          said.contains(fmt::format("#SlaveNum\t{}", group().size() - 1))) {
        return AwaitMaster();
      }
    }
    ADD_FAILURE() << said;
    return 0;
  }
  int MasterAt(const std::string& site) {
    for (const Tick until = now() + seconds(30); now() < until; SleepFor(milliseconds(200))) {
      for (int member = 0; member < group().size(); ++member) {
        const auto status = group().Status(test_ctx_, client(), member);
        if (SiteOf(member) == site && status.has_value() && status->master) return member;
      }
    }
    ADD_FAILURE() << site << " has no master";
    return 0;
  }

  // "exit 1: ", and then what it has written to stdout and stderr.
  std::string Mqadmin(const std::string& line) {
    const MqadminRun run = RunMqadmin(test_ctx_, sim_, name_servers().name_server_list(), line);
    return fmt::format("exit {}: {}{}", run.code, run.out, run.err);
  }
  void RecoverAll() {
    const std::string master = group().broker_at(AwaitMaster()).address;
    const wire::RecoverableList list = client::ListRecoverable(test_ctx_, client(), master).value();
    for (const wire::Recoverable& item : list.items) {
      client::RecoverAndWait(test_ctx_, client(), {.address = master}, {.id = item.id}, seconds(30),
                             {})
          .value();
    }
  }
  std::string ZoneInRoute() {
    const wire::ClusterInfo info = client::FetchClusterInfo(test_ctx_, client()).value();
    return info.broker_addr_table.at(ReplicaGroup::kName).zone_name.value_or("");
  }

  std::string SiteOf(int member) { return member < 0 ? "none" : group().SiteOf(member); }
  // As elections know the member.
  std::string NameOf(int member) {
    const std::string store_id = group().NoteOf(member).store_id;
    return store_id.empty() ? fmt::format("n{}", member) : store_id;
  }
  void ChangeLink(const sim::LinkChange& change) {
    for (sim::Machine* east : group().MachinesAt("east")) {
      for (sim::Machine* west : group().MachinesAt("west")) {
        sim_.ChangeLink(*east, *west, change);
        sim_.ChangeLink(*west, *east, change);
      }
    }
  }
  void Part() { sim_.Partition(group().MachinesAt("east"), group().MachinesAt("west")); }
  void CutOffFromNameServer(const std::string& site) {
    sim_.Partition(group().MachinesAt(site), {&name_servers().name_server_machine(0)});
  }
  void Join() { sim_.Heal(); }
  void KillControllers(const std::string& site) { group().ControllersAt(site).KillAll(); }
  void Kill(const std::string& site) {
    for (int member = 0; member < group().size(); ++member) {
      if (SiteOf(member) == site) group().Kill(member);
    }
    KillControllers(site);
  }
  void Start(const std::string& site) {
    group().ControllersAt(site).StartAll();
    for (int member = 0; member < group().size(); ++member) {
      if (SiteOf(member) == site) group().Start(member);
    }
  }
  [[nodiscard]] Tick now() const { return test_ctx_.Now(); }
  uint64_t Draw(uint64_t below) { return sim_.runtime().random().Draw("test: sites", 0, below); }

 private:
  static GroupOptions OptionsOf(GroupMode mode, KeyValues keys) {
    const int at_each_site = mode == GroupMode::kDLedger ? 3 : 2;
    return {
        .mode = mode, .size = 2 * at_each_site, .keys = std::move(keys), .far_size = at_each_site};
  }

  Context& test_ctx_;
  sim::Simulation& sim_;
};

}  // namespace rmq::simtest
