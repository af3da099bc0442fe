// FaultLog has the faults of a served run, in the order in which they struck. A report names the
// cause of a duplicate by its number here.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "serve/setup.h"
#include "sim/simulation.h"

namespace rmq::simtest {

inline double InSeconds(nanoseconds duration) {
  return std::chrono::duration<double>(duration).count();
}

// Between a client and a group of brokers.
struct Path {
  int broker = 0;
  bool has_proxy = false;
};

struct Fault {
  int number = 0;  // from 1 on
  FaultKind kind = FaultKind::kKillLeader;
  std::string on;  // machines, or a message
  Tick at;
  nanoseconds lasts{0};
  int broker = -1;  // -1: it does not concern one group alone

  // The faults of messages concern their own messages alone, unless they end connections.
  [[nodiscard]] bool Disturbs(const Path& path) const {
    if (kind == FaultKind::kKillProxy) return path.has_proxy;
    const bool is_general = !WaitsForRequest(kind) || kind == FaultKind::kLoseSendAnswer ||
                            kind == FaultKind::kKillApplication;
    return is_general && (broker < 0 || broker == path.broker);
  }

  // "fault 3 (kill-leader, broker-a-1, at 21.500 s)"
  [[nodiscard]] std::string ToString() const {
    return fmt::format("fault {} ({}, {}, at {:.3f} s)", number, NameOf(kind), on,
                       InSeconds(at - Tick{}));
  }
};

class FaultLog {
 public:
  // `watcher` hears of each fault at once. It may be empty.
  FaultLog(sim::Simulation& sim, std::function<void(const Fault&)> watcher)
      : sim_(sim), watcher_(std::move(watcher)) {}

  // Returns its number.
  int Add(FaultKind kind, std::string on, nanoseconds lasts = {}, int broker = -1) {
    const int number = ++last_number_;
    faults_.push_back({number, kind, std::move(on), sim_.Now(), lasts, broker});
    // The timeline reads this form.
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, {}{}", NameOf(kind),
            faults_.back().on,
            lasts.count() == 0 ? "" : fmt::format(", {:.3f} s", InSeconds(lasts)));
    if (watcher_) watcher_(faults_.back());
    return number;
  }

  // The number of the last fault that has disturbed `path` between the two times; 0: none.
  [[nodiscard]] int LastBetween(const Path& path, Tick from, Tick until) const {
    const auto last = std::find_if(faults_.rbegin(), faults_.rend(), [&](const Fault& fault) {
      return fault.Disturbs(path) && fault.at <= until && fault.at + fault.lasts >= from;
    });
    return last == faults_.rend() ? 0 : last->number;
  }
  // The numbers go on rising.
  void Clear() { faults_.clear(); }
  [[nodiscard]] const std::vector<Fault>& all() const { return faults_; }

 private:
  sim::Simulation& sim_;
  const std::function<void(const Fault&)> watcher_;
  std::vector<Fault> faults_;
  int last_number_ = 0;
};

}  // namespace rmq::simtest
