// judge_history: reads every queue of a topic of a real cluster and what groups have committed, and
// lets the Oracle of the simulator tests compare both with a history (history.h). Exit code 0:
// nothing that was promised is broken; 1: something is, and it is printed.

#include <fmt/format.h>

#include <fstream>

#include "apps/program.h"
#include "client/consumer/pull_consumer.h"
#include "harness/checkers/invariants.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "history.h"

namespace rmq::simtest {
namespace {

using apps::Flag;
using apps::FlagValues;

constexpr Flag kFlags[] = {
    {.long_name = "namesrv", .takes_value = true, .help = "NameServer addresses"},
    {.long_name = "topic", .takes_value = true, .help = "Topic of the history"},
    {.long_name = "history", .takes_value = true, .help = "The file that record_history wrote"},
    {.long_name = "seconds",
     .takes_value = true,
     .help = "The time limit for reading all queues and waiting for their broker (default: 60)"},
};

constexpr milliseconds kPoll{20};

// Its broker may just have come back, and not be known yet.
Result<std::vector<MessageQueue>> AwaitQueues(Context& ctx, client::PullConsumer& consumer,
                                              const std::string& topic) {
  auto queues = consumer.FetchQueues(ctx, topic);
  while (!queues.has_value() && ctx.SleepFor(kPoll).has_value()) {
    queues = consumer.FetchQueues(ctx, topic);
  }
  return queues;
}

// What groups have got, and what their broker says they have.
Result<void> CheckGroups(Context& ctx, client::ClientInstance& client,
                         const std::map<MessageQueue, Oracle::QueueContents>& contents,
                         Oracle& oracle) {
  for (const char* group : {kConcurrentGroup, kOrderlyGroup}) oracle.CheckDeliveredToAll(group);
  std::set<std::string> brokers;
  for (const auto& [queue, held] : contents) {
    if (!brokers.insert(queue.broker_name).second) continue;
    RMQ_TRY(const std::string address,
            client.BrokerAddress(ctx, queue.topic, queue.broker_name, wire::kMasterId, true));
    const BrokerAt broker{.name = queue.broker_name, .address = address};
    RMQ_TRY(const auto committed,
            WithRetries(ctx, [&] { return FetchCommitted(ctx, client, broker); }));
    for (const auto& [place, offset] : committed) {
      const auto found = contents.find(place.second);
      if (found == contents.end()) continue;
      oracle.CheckCommitted(place.first, place.second, offset, found->second.max);
    }
  }
  return {};
}

Result<size_t> CheckContents(Context& ctx, client::ClientInstance& client, const std::string& topic,
                             Oracle& oracle) {
  RMQ_TRY(const auto consumer, client::PullConsumer::Create(client, {.group = "judge"}));
  std::map<MessageQueue, Oracle::QueueContents> contents;
  const auto read = [&]() -> Result<void> {
    RMQ_TRY(const auto queues, AwaitQueues(ctx, *consumer, topic));
    for (const MessageQueue& queue : queues) {
      RMQ_TRY(contents[queue], ReadQueue(ctx, *consumer, queue, oracle));
    }
    return {};
  };
  const Result<void> done = read();
  consumer->Close(ctx);
  RMQ_TRY(done);
  oracle.CheckDurable(contents);
  RMQ_TRY(CheckGroups(ctx, client, contents, oracle));
  size_t held = 0;
  for (const auto& [queue, queue_contents] : contents) held += queue_contents.messages.size();
  return held;
}

Result<void> Judge(Context& ctx, runtime::Runtime& runtime, const FlagValues& flags) {
  const std::string topic(flags.Get("topic"));
  const std::string path(flags.Get("history"));
  RMQ_TRY(const int64_t time, apps::NumberFlag(flags, "seconds", 60, 1, 3600));
  Oracle oracle;
  std::ifstream lines(path);
  if (!lines) return Fail(ErrorCode::kNotFound, path);
  RMQ_TRY(TellHistory(lines, topic, oracle));

  RMQ_TRY(const auto client, client::ClientInstance::Create(
                                 runtime, {.name_servers = std::string(flags.Get("namesrv"))}));
  Context stoppable = ctx.WithCancellation(runtime.stop());
  Context limited = stoppable.WithTimeout(seconds(time));
  const Result<size_t> held = CheckContents(limited, *client, topic, oracle);
  client->Close(ctx);
  RMQ_TRY(held);
  fmt::print("{} began, {} acked, {} held\n", oracle.sent(), oracle.acked(), *held);
  for (const Violation& violation : oracle.violations()) {
    fmt::print("{}: {}\n", CheckerInWords(violation.checker), violation.text);
  }
  if (oracle.violations().empty()) return {};
  return Fail(ErrorCode::kCorruption,
              fmt::format("{} promises broken", oracle.violations().size()));
}

}  // namespace
}  // namespace rmq::simtest

int main(int argc, char** argv) {
  return rmq::apps::RunProgram("judge_history", rmq::simtest::kFlags, argc, argv,
                               rmq::simtest::Judge, rmq::runtime::LogLevel::kWarn);
}
