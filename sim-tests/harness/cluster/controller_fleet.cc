#include "harness/cluster/controller_fleet.h"

#include <fmt/format.h>

#include "controller/controller.h"
#include "controller/group_file.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {

ControllerFleet::ControllerFleet(sim::Simulation& sim, Oracle& oracle, int count, Keys keys,
                                 std::string_view machine_name)
    : sim_(sim), oracle_(oracle), keys_(std::move(keys)) {
  for (int i = 0; i < count; ++i) {
    nodes_.push_back({.machine = &sim.AddMachine(fmt::format("{}-{}", machine_name, i))});
  }
}

std::string ControllerFleet::address(int number) const {
  return fmt::format("{}:9878", machine(number).ip().ToString());
}

sim::Simulation::Machines ControllerFleet::machines() const {
  sim::Simulation::Machines all;
  for (const Node& node : nodes_) all.push_back(node.machine);
  return all;
}

ControllerFleet::Keys ControllerFleet::BrokerKeys() const {
  std::string addresses;
  for (int i = 0; i < size(); ++i) addresses += address(i) + ";";
  return {{"enableControllerMode", "true"}, {"controllerAddr", addresses}};
}

bool ControllerFleet::Runs(int number) const {
  const sim::Process* process = nodes_.at(number).process;
  return process != nullptr && process->alive();
}

void ControllerFleet::Start(int number, const Keys& keys) {
  if (Runs(number)) return;
  std::string peers;
  for (int i = 0; i < size(); ++i) peers += fmt::format("n{}-{};", i, address(i));
  Keys all = {{"controllerDLegerGroup", "group1"},
              {"controllerDLegerPeers", peers},
              {"controllerDLegerSelfId", fmt::format("n{}", number)},
              {"controllerStorePath", "/store"},
              {"metricsExporterType", "PROM"}};
  all.insert(all.end(), keys_.begin(), keys_.end());
  all.insert(all.end(), keys.begin(), keys.end());
  nodes_.at(number).process = &sim_.Start(
      machine(number), "controller", [this, number, all](Context& ctx, runtime::Runtime& runtime) {
        const Result<void> ran = controller::RunController(ctx, runtime, {.overrides = all});
        if (ran.has_value()) return;
        oracle_.Report("I13",
                       fmt::format("controller-{} ended: {}", number, ran.error().ToString()));
      });
}

void ControllerFleet::StartAll() {
  for (int i = 0; i < size(); ++i) Start(i);
}

void ControllerFleet::StopAll() {
  for (int i = 0; i < size(); ++i) {
    if (Runs(i)) sim_.Stop(*nodes_.at(i).process);
  }
}

void ControllerFleet::Kill(int number) {
  if (Runs(number)) sim_.Kill(*nodes_.at(number).process);
}

void ControllerFleet::KillAll() {
  for (int i = 0; i < size(); ++i) Kill(i);
}

void ControllerFleet::PowerCut(int number) {
  if (machine(number).up()) sim_.PowerCut(machine(number));
}

void ControllerFleet::ReplaceDisk(int number, const sim::DiskImage& image) {
  PowerCut(number);
  machine(number).disk().Restore(image);
  had_disk_replaced_ = true;
}

raft::WitnessRecord ControllerFleet::RecordOf(int number, const std::string& group) {
  const std::string path = fmt::format("store/witness-n{}/{}.group", number, group);
  const auto stored =
      controller::DecodeGroupFile(machine(number).disk().ReadFile(path).value_or(""));
  return stored.has_value() ? stored->witness : raft::WitnessRecord{};
}

bool ControllerFleet::AllHaveInSync(const std::string& group, const std::string& store_id) {
  for (int i = 0; i < size(); ++i) {
    const std::optional<raft::InSyncSet> set = RecordOf(i, group).in_sync;
    if (!set.has_value() || !set->members.contains(store_id)) return false;
  }
  return true;
}

}  // namespace rmq::simtest
