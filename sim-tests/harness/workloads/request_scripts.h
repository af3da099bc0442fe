// A script is a series of requests under names of its own, each with the exact response that the
// spec gives. Scripts cover the refusals, the limits and the rare options of applications.
// TOUR-3.
#pragma once

#include <span>
#include <string_view>

#include "harness/workloads/scene.h"

namespace rmq::simtest {

// Each line of `steps` is `VERB name=value… -> CODE name=value…`. Without an arrow the step has to
// succeed. The verbs and their default fields are in script_runner.cc.
//
// Before the arrow:
// - A name that begins with no small letter is a property of the message. An empty one is left out.
// - `at=other` calls the other broker, and `at=ns` a NameServer.
// - `records=N` makes a batch of N messages.
// - With `held=N` the next N steps are taken while this one waits for its response.
// - With `after=MS` or `within=MS` the step is repeated until it gets its response. That has to
//   take at least `after`, and at most `within` longer.
// After the arrow, a name is a field of the response, a property of its last message, or one of
// those that script_runner.cc derives. `has=TEXT` looks for a text in the body.
//
// `$name` is a field of the step, or else of the latest successful response that had it. After the
// arrow an unknown `$name` takes the value. $T and $U are new topics, $G and $H new consumer
// groups, and $id is a new message id. The value `x*N` stands for N letters.
struct RequestScript {
  std::string_view subject;
  std::string_view steps;
  bool calls_other_broker = false;
};

std::span<const RequestScript> RequestScripts();

// Runs each script, and reports those that fail (ORACLE-84).
// REQUIRES: the cluster has no faults, and the producers have stopped.
void RunRequestScripts(Context& ctx, Scene& scene);

}  // namespace rmq::simtest
