// A Deployment is what the commands of the broker's rig run against: one broker, or a replica group
// that must look like one. It draws and carries out the faults, which it knows how to end.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "rigs/broker/judge.h"

namespace rmq::simtest::rigs {

using KeyValues = std::vector<std::pair<std::string, std::string>>;

// A broker on a machine of its own. It is a violation if it ends by itself, unless its disk fails.
class BrokerMachine {
 public:
  enum class Crash : uint8_t { kKill, kPowerCut, kStop };

  BrokerMachine(History& history, const std::string& name, const sim::DiskOptions& disk);
  ~BrokerMachine();
  BrokerMachine(const BrokerMachine&) = delete;
  BrokerMachine& operator=(const BrokerMachine&) = delete;

  // Does nothing while it runs.
  void Start();
  // Returns when the process has ended.
  void End(Crash crash);
  // One of the next disk operations fails, unless GetOverDiskError comes first.
  void FailDisk();
  // Returns when the broker has repeated what its disk has failed, or has ended (BROKER-48).
  void GetOverDiskError(Judge& judge);

  [[nodiscard]] bool runs() const { return process_ != nullptr && process_->alive(); }
  [[nodiscard]] bool has_started() const { return runs() && has_started_; }
  [[nodiscard]] std::string address() const;
  sim::Machine& machine() { return machine_; }
  sim::Process& process() { return *process_; }

  KeyValues keys;

 private:
  History& history_;
  sim::Machine& machine_;
  sim::Process* process_ = nullptr;
  bool has_started_ = false;
  bool may_end_ = false;
};

class Deployment {
 public:
  struct Fault {
    std::string kind;
    std::function<void()> strike;
    // Returns when a master serves again, which must not take long.
    std::function<void()> recover;
    // It strikes before the burst, and shows only when the burst meets it.
    bool lies_in_wait = false;
    // It takes the master's process at once, so it can strike between two disk operations.
    bool ends_master = false;
    // The next master may record a loss, after which it sends readers back (HA-25).
    bool records_loss = false;
    // The master saves everything before it ends.
    bool is_clean = false;
  };

  // The steps by which a member that lacks acknowledged messages becomes the master.
  struct Takeover {
    std::string kind;
    std::function<void()> stop_copy;  // The master goes on without that member.
    std::function<void()> force;      // All others end. It returns when that member serves.
    std::function<void()> rejoin;     // It returns when the others follow.
  };

  virtual ~Deployment() = default;

  // Returns when a master serves. `judge` outlives all later calls.
  virtual void Start(const KeyValues& keys, Judge& judge) = 0;
  virtual BrokerMachine& master() = 0;
  [[nodiscard]] virtual bool has_replicas() const { return false; }
  virtual Fault DrawFault() = 0;
  // REQUIRES: no fault lasts.
  virtual std::optional<Takeover> DrawTakeover() { return std::nullopt; }
  // Ends a fault that has lasted.
  virtual void MakeWhole() {}
  // Stops all servers, and starts them again after `duration`.
  virtual void Pause(milliseconds duration) = 0;
};

sim::DiskOptions DrawDisk(History& history);

// Draws a history of commands and faults, and judges every response.
void RunCommands(History& history, Deployment& deployment, int step_count);

}  // namespace rmq::simtest::rigs
