// The Model sees each request and response between a client and a broker or NameServer, in the
// swarm and in served runs, and passes them to its rules. The rules keep what they learn in the
// Oracle, which also hears of each delivery to a listener. spec/sim/oracle.md.
//
// A request that a follower forwards is seen once, at the follower. A proxy or a Filter Server is a
// client. The Model changes nothing in a run. Make it before the processes start.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "harness/cluster/cluster.h"
#include "harness/model/frame_cutter.h"
#include "harness/model/rule.h"
#include "harness/trace_relay.h"

namespace rmq::simtest {

class Model final : private TraceRelay {
 public:
  explicit Model(Cluster& cluster);

  // For a program that knows what no request shows. REQUIRES: the Model has such a rule.
  template <typename Wanted>
  Wanted& rule() {
    for (const auto& one : rules_) {
      if (auto* const wanted = dynamic_cast<Wanted*>(one.get())) return *wanted;
    }
    AssertionFailed("the model has this rule", __FILE__, __LINE__);
  }

  // SERVE-10. What this machine and the servers write to each other is left out, because a tap
  // changes it on its way. The tap calls See with what the servers read and write.
  void LeaveToTap(std::string machine) { tapped_machines_.insert(std::move(machine)); }
  // The two directions of a connection are the pipes 2n and 2n + 1.
  void See(std::string_view process, std::string_view to_machine, uint64_t pipe, Slice bytes);

  // See Rule::CheckAtRest.
  void CheckAtRest();

 private:
  // One direction of a connection.
  struct Pipe {
    Exchange ends;  // without a request
    bool is_from_server = false;
    bool is_ignored = false;
    FrameCutter frames;
    std::map<int32_t, Exchange> unanswered;  // by opaque
  };

  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override;
  [[nodiscard]] Pipe OpenPipe(std::string_view process, std::string_view to_machine,
                              uint64_t number) const;
  void FrameWritten(uint64_t number, Pipe& pipe, wire::RemotingCommand frame);

  Cluster& cluster_;
  std::vector<std::unique_ptr<Rule>> rules_;
  std::unordered_map<uint64_t, Pipe> pipes_;
  std::set<std::string, std::less<>> tapped_machines_;
};

}  // namespace rmq::simtest
