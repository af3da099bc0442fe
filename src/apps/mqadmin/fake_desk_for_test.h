// FakeDesk runs mqadmin in front of one fake broker, which has the topic "orders" with four queues.
#pragma once

#include <algorithm>
#include <string>

#include "apps/mqadmin/mqadmin.h"
#include "apps/mqadmin/text.h"
#include "base/assert.h"
#include "client/fake_cluster_for_test.h"

namespace rmq::mqadmin {

struct FakeDesk {
  FakeDesk(Context& ctx, sim::Simulation& sim)
      : cluster(sim), broker(cluster.AddBroker("broker-a")) {
    broker.AddTopic("orders", 4);
    const bool started = cluster.Start(ctx);
    RMQ_ASSERT(started);
    shell.name_servers = cluster.name_server_list();
    shell.out = [this](std::string_view text) { out += text; };
    shell.err = [this](std::string_view text) { err += text; };
    shell.in = [this](Context& own, std::span<char> buffer) -> Result<size_t> {
      while (input.empty() && !input_ends) RMQ_TRY(own.SleepFor(milliseconds(10)));
      const size_t count = input.copy(buffer.data(), std::min(buffer.size(), most_in_a_read));
      input.erase(0, count);
      return count;
    };
  }

  // Returns the exit code.
  int Run(Context& ctx, std::string_view line) {
    shell.arguments = SplitList(line, ' ');
    return RunMqadmin(ctx, cluster.sim().runtime(), shell);
  }

  // Runs `meanwhile` beside mqadmin, which has a minute. Returns the exit code, or -1 if mqadmin
  // has not ended by itself.
  int RunBeside(Context& ctx, std::string_view line, UniqueFunction<void(Context&)> meanwhile) {
    runtime::TaskGroup beside(ctx);
    beside.Spawn("meanwhile", std::move(meanwhile));
    Context limited = ctx.WithTimeout(minutes(1));
    const int code = Run(limited, line);
    const bool in_time = limited.Check().has_value();
    beside.Wait();
    return in_time ? code : -1;
  }

  client::FakeCluster cluster;
  client::FakeBroker& broker;
  Shell shell;
  std::string input;  // This is the part of stdin that has not been read.
  bool input_ends = true;
  size_t most_in_a_read = SIZE_MAX;
  std::string out;
  std::string err;
};

}  // namespace rmq::mqadmin
