#include "harness/faults/added_faults.h"

#include <algorithm>

namespace rmq::simtest {
namespace {

constexpr uint64_t kMostAddedFaults = 32;
// The object of a draw is the number of its fault.
constexpr runtime::Site kAddedHappens = "added: happens";
constexpr runtime::Site kAddedKind = "added: kind";
constexpr runtime::Site kAddedBroker = "added: broker";
constexpr runtime::Site kAddedTime = "added: time";
constexpr runtime::Site kAddedDuration = "added: duration";

}  // namespace

void AddedFault::AddTo(sim::DrawRecord& record) const {
  uint64_t number = 0;
  for (const sim::Deviation& draw : record.deviations) {
    if (record.site_names.at(draw.site).starts_with("added:"))
      number = std::max(number, draw.object + 1);
  }
  const auto add = [&](runtime::Site site, int64_t value) {
    if (value == 0) return;
    record.site_names[site.id] = site.name;
    record.deviations.push_back(
        {.site = site.id, .object = number, .value = static_cast<uint64_t>(value)});
  };
  add(kAddedHappens, 1);
  add(kAddedKind, static_cast<int64_t>(kind));
  add(kAddedBroker, broker);
  add(kAddedTime, at.ns);
  add(kAddedDuration, lasts.count());
}

AddedFaults::AddedFaults(Context& ctx, sim::Simulation& sim, Tick storm_end, int brokers,
                         CarryOut carry_out)
    : carry_out_(std::move(carry_out)) {
  RMQ_LOG(sim.runtime().log(), kDebug, "storm", "the storm begins, and lasts {:.3f} s",
          static_cast<double>((storm_end - sim.Now()).count()) / 1e9);
  sim::Draws& draws = sim.draws();
  for (uint64_t number = 0; number < kMostAddedFaults; ++number) {
    if (!draws.Chance(kAddedHappens, number, 1, UINT64_MAX)) continue;
    const auto draw = [&](runtime::Site site, int64_t most) {
      return draws.Between(site, number, 0, most);
    };
    AddedFault fault;
    fault.kind =
        static_cast<AddedFault::Kind>(draw(kAddedKind, std::ssize(AddedFault::kNames) - 1));
    fault.broker = static_cast<int>(draw(kAddedBroker, brokers - 1));
    fault.at = Tick{draw(kAddedTime, storm_end.ns)};
    fault.lasts = std::min(nanoseconds(draw(kAddedDuration, storm_end.ns)), storm_end - fault.at);
    if (fault.at < sim.Now() || fault.at >= storm_end) continue;
    sim.scheduler().After(
        fault.at - sim.Now(), [this, &executor = ctx.executor(), fault, storm_end] {
          executor.Spawn(gate_, "added fault", [this, fault, storm_end](Context& own) {
            Context storm = own.WithDeadline(storm_end);
            carry_out_(storm, fault);
          });
        });
  }
}

}  // namespace rmq::simtest
