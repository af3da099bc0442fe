// A History is one run of a rig. A rig runs the real code of one part of the system, draws one
// command after the other, and places each fault itself. So its model knows the right response,
// and there are no excuses. Rules: spec/sim/rigs.md.
//
// All calls come from the one fiber that draws the commands.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "harness/seeded_buggifier.h"
#include "sim/simulation.h"

namespace rmq::simtest::rigs {

// Milliseconds since 1970. All clocks of a rig are right.
using Ms = int64_t;

struct Tally {
  size_t sent_count = 0;  // of messages
  size_t acknowledged_count = 0;
  size_t delivered_count = 0;
  std::map<std::string, int> faults;  // by kind
};

class History {
 public:
  // Gets the id of the broken invariant, and what was seen.
  using OnViolation = std::function<void(std::string_view invariant, std::string text)>;

  History(Context& ctx, sim::Simulation& sim, Tally& tally, OnViolation on_violation);
  History(const History&) = delete;
  History& operator=(const History&) = delete;

  Context& ctx() { return ctx_; }
  sim::Simulation& sim() { return sim_; }
  Tally& tally() { return tally_; }

  [[nodiscard]] Ms now() const;
  void Sleep(nanoseconds duration);
  void SleepUntil(Ms time);
  // Asks `is_done` at growing intervals. False: it has not held within `limit`.
  bool Await(milliseconds limit, const std::function<bool()>& is_done);

  // The draws from here on belong to a new command, which shrinking takes out as a whole. False: it
  // has been taken out.
  bool BeginCommand();
  // In [0, bound).
  int Draw(runtime::Site site, int64_t bound);
  bool OneIn(runtime::Site site, int n) { return Draw(site, n) == n - 1; }
  template <typename T>
  T Pick(runtime::Site site, std::initializer_list<T> choices) {
    return choices.begin()[Draw(site, std::ssize(choices))];
  }
  // REQUIRES: `choices` is not empty.
  template <typename Range>
  auto& PickOf(runtime::Site site, Range& choices) {
    return *std::next(std::begin(choices), Draw(site, std::ssize(choices)));
  }

  // A line of the history, which `--log info` shows.
  void Note(std::string_view text);
  void NoteFault(const std::string& kind);
  // Only the first violation is reported: after it, the model no longer knows the state.
  void Violate(std::string_view invariant, std::string text);
  [[nodiscard]] bool is_violated() const { return is_violated_; }

  // Whether the sites of RMQ_BUGGIFY_FAILURE fire.
  void AllowFailures(bool allows) { sites_.AllowFailures(allows); }

 private:
  Context& ctx_;
  sim::Simulation& sim_;
  Tally& tally_;
  const OnViolation on_violation_;
  uint64_t command_ = 0;
  bool is_violated_ = false;
  SeededBuggifier sites_;
};

using Rig = void (*)(History&);

void RunBrokerRig(History& history);
void RunReplicaGroupRig(History& history);
void RunProxyRig(History& history);

}  // namespace rmq::simtest::rigs
