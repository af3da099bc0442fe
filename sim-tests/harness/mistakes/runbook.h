// The Runbook is the right way to run one broker of a Cluster in the phase of mistakes: the
// configuration files of its members, and the manual's steps for a replica group that waits.
// SWARM-92.
//
// Called from fibers of the test process. Members are numbered from 0.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class Runbook {
 public:
  // `controllers` serve the broker while it is in controller mode.
  Runbook(Cluster& cluster, client::ClientInstance& client, ControllerFleet& controllers,
          int broker);

  // Starts a member that is down with its file, and with `keys` on top of that.
  void Start(int member, const KeyValues& keys = {});
  void StartAll();
  void Kill(int member);
  // A member has ended now, perhaps before it had saved the mark of what it has acknowledged.
  void NoteInterruption() { interruptions_.push_back(cluster_.sim().Now()); }
  [[nodiscard]] bool WasInterrupted(Interval time) const;
  // Waits for a clean stop.
  void Stop(Context& ctx, int member);
  // The replication keys in the member's file.
  [[nodiscard]] KeyValues KeysOf(int member) const;
  // Rewrites all files. `master` matters in the modes without elections.
  void SetMode(GroupMode mode, int master);
  // The site at which the operator wants the master.
  void SetHome(std::string_view site) { home_ = site; }
  // The member has a copy of another member's store. A backup may bring that copy back later.
  void NoteClone(int member) { clones_.insert(member); }

  // Starts all members, and waits until they follow one master. Returns its node. Reports I15 and
  // returns nothing if the manual's steps do not lead there.
  std::optional<int> Settle(Context& ctx);

  [[nodiscard]] int broker() const { return broker_; }
  [[nodiscard]] int size() const { return shape_.size; }
  [[nodiscard]] int node(int member) const { return nodes_.at(member); }
  [[nodiscard]] sim::Machine& machine(int member) const {
    return cluster_.broker_machine(node(member));
  }
  [[nodiscard]] const GroupShape& shape() const { return shape_; }

 private:
  struct Status {
    std::vector<int> masters;
    bool is_settled = false;
    std::string text;  // what each member says
  };
  Status FetchStatus(Context& ctx);
  bool SharesItsId(int member);
  void Intervene(Context& ctx, const Status& status, int attempt);
  void RepeatTakeover(Context& ctx, const Status& status);
  void ChooseMaster(Context& ctx, const Status& status, int attempt);
  void ForceElection(Context& ctx, int attempt);
  void SetRole(Context& ctx, int member, const char* role);

  Cluster& cluster_;
  client::ClientInstance& client_;
  ControllerFleet& controllers_;
  const int broker_;
  const std::vector<int> nodes_;
  GroupShape shape_;
  int master_ = 0;  // by the files
  std::string_view home_ = kFirstHome;
  std::set<int> clones_;
  std::vector<Tick> interruptions_;
};

}  // namespace rmq::simtest
