// Faults that no seed draws: a record names them, for a run that is forked at some time
// (REPLAY-11). Until its time an added fault has no fiber and no timer, so the run is that of the
// record without it. Called from the fiber of the test process that runs the storm.
#pragma once

#include <array>
#include <functional>
#include <string_view>

#include "runtime/gate.h"
#include "sim/simulation.h"

namespace rmq::simtest {

struct AddedFault {
  enum class Kind : uint8_t {
    kCrash,
    kPowerCut,
    kPartition,
    kPause,
    kSlowDisk,
    kClockSkew,
    kLoseDisk,  // Without replicas no promise covers it.
  };
  static constexpr std::array<std::string_view, 7> kNames = {
      "crash", "power-cut", "partition", "pause", "slow-disk", "clock-skew", "lose-disk"};

  // Of the two brokers of the swarm, each with up to five members.
  static constexpr int kMostTargets = 10;

  Kind kind = Kind::kCrash;
  int broker = 0;  // the broker's number, plus twice the member's
  Tick at;
  nanoseconds lasts{0};

  // Behind those that the record has. A run carries out the first 32.
  void AddTo(sim::DrawRecord& record) const;
};

class AddedFaults {
 public:
  // Gets a Context that ends with the storm, and a broker's number below `brokers`.
  using CarryOut = std::function<void(Context&, const AddedFault&)>;

  // The storm begins now. A fault whose time lies outside of it is left out.
  AddedFaults(Context& ctx, sim::Simulation& sim, Tick storm_end, int brokers, CarryOut carry_out);

  // REQUIRES: the storm is over.
  void Close(Context& ctx) { gate_.Close(ctx); }

 private:
  const CarryOut carry_out_;
  runtime::Gate gate_;
};

}  // namespace rmq::simtest
