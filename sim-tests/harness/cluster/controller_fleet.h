// ControllerFleet is the controllers of a simulated cluster, each on a machine of its own.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/checkers/oracle.h"
#include "raft/witness.h"
#include "sim/disk.h"
#include "sim/simulation.h"

namespace rmq::simtest {

class ControllerFleet {
 public:
  using Keys = std::vector<std::pair<std::string, std::string>>;
  // Each controller has `keys` beside those of its identity.
  ControllerFleet(sim::Simulation& sim, Oracle& oracle, int count, Keys keys,
                  std::string_view machine_name = "controller");

  // Nothing happens to a controller that runs. `keys` count for this start alone.
  void Start(int number, const Keys& keys = {});
  void StartAll();
  void StopAll();
  void Kill(int number);
  void KillAll();
  void PowerCut(int number);
  // A power cut after which the disk is empty.
  void LoseDisk(int number) { ReplaceDisk(number, {}); }
  // A power cut after which the disk holds `image`.
  void ReplaceDisk(int number, const sim::DiskImage& image);
  [[nodiscard]] bool had_disk_replaced() const { return had_disk_replaced_; }

  // What the disk of a controller has of `group`.
  raft::WitnessRecord RecordOf(int number, const std::string& group);
  // Whether each controller has stored a set, and each of these sets has `store_id`.
  bool AllHaveInSync(const std::string& group, const std::string& store_id);

  // The keys of a broker that uses them.
  [[nodiscard]] Keys BrokerKeys() const;
  [[nodiscard]] std::string address(int number) const;
  [[nodiscard]] sim::Machine& machine(int number) const { return *nodes_.at(number).machine; }
  [[nodiscard]] sim::Simulation::Machines machines() const;
  [[nodiscard]] int size() const { return static_cast<int>(nodes_.size()); }

 private:
  struct Node {
    sim::Machine* machine = nullptr;
    sim::Process* process = nullptr;
  };
  [[nodiscard]] bool Runs(int number) const;

  sim::Simulation& sim_;
  Oracle& oracle_;
  Keys keys_;
  std::vector<Node> nodes_;
  bool had_disk_replaced_ = false;
};

}  // namespace rmq::simtest
