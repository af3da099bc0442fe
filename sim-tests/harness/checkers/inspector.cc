#include "harness/checkers/inspector.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/client_instance.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

template <typename Inspect>
void WithReader(Context& ctx, sim::Simulation& sim, const std::string& name_servers,
                const std::string& name, Inspect inspect) {
  WithClient(ctx, sim, name_servers, name, [&](client::ClientInstance& client) {
    auto reader = client::PullConsumer::Create(client, {.group = "inspector"});
    inspect(**reader);
    (*reader)->Close(ctx);
  });
}

}  // namespace

Inspector::Inspector(Cluster& cluster, Plan plan)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(cluster.oracle()),
      plan_(std::move(plan)),
      topics_(plan_.TopicNames()),
      groups_(plan_.GroupNames()) {}

void Inspector::WaitForRoutes(Context& ctx, nanoseconds at_most) {
  for (int i = 0; i < cluster_.name_server_count(); ++i) {
    // A new client each time: it would keep the route of a topic that the NameServer has forgotten.
    const std::string fault = WaitUntilFine(ctx, at_most, [&] {
      std::string found;
      WithReader(ctx, sim_, cluster_.name_server_address(i), fmt::format("router-{}", i),
                 [&](client::PullConsumer& reader) { found = RouteFault(ctx, reader, i); });
      return found;
    });
    if (!fault.empty()) oracle_.Report("I12", fault);
  }
}

// What is wrong with the routes of a NameServer; empty if nothing. A broker that is down must not
// be shown, one that serves must be.
std::string Inspector::RouteFault(Context& ctx, client::PullConsumer& reader, int name_server) {
  std::map<std::string, std::set<std::string>> shown;
  for (const std::string& topic : topics_) {
    Context timed = ctx.WithTimeout(seconds(10));
    const auto queues = reader.FetchQueues(timed, topic);
    if (!queues.has_value()) continue;
    for (const MessageQueue& queue : *queues) shown[topic].insert(queue.broker_name);
  }
  for (int b = 0; b < cluster_.broker_count(); ++b) {
    const std::string broker = Cluster::BrokerName(b);
    const bool serves = cluster_.BrokerServes(cluster_.MasterOf(b));
    for (const std::string& topic : topics_) {
      const bool is_shown = shown[topic].contains(broker);
      if (is_shown && !serves) {
        return fmt::format("ns-{} shows {}, which does not serve", name_server, broker);
      }
      if (!is_shown && serves &&
          oracle_.AckedPlaces(/*doubtful_too=*/false).contains({topic, broker})) {
        return fmt::format("ns-{} does not show topic {} on {}", name_server, topic, broker);
      }
    }
  }
  return {};
}

// Of all brokers that hold acked messages: a NameServer whose connection to a broker has just been
// torn shows a part of the route until the broker is back.
Result<std::vector<MessageQueue>> Inspector::FetchAllQueues(Context& ctx,
                                                            client::PullConsumer& reader,
                                                            const std::string& topic,
                                                            bool doubtful_too) {
  RMQ_TRY(auto queues, reader.FetchQueues(ctx, topic));
  for (const auto& [acked_topic, broker] : oracle_.AckedPlaces(doubtful_too)) {
    const bool shown = std::ranges::any_of(
        queues, [&](const MessageQueue& queue) { return queue.broker_name == broker; });
    if (acked_topic == topic && !shown) {
      return Fail(ErrorCode::kUnavailable, fmt::format("{} is not shown", broker));
    }
  }
  return queues;
}

Result<std::vector<MessageQueue>> Inspector::AwaitAllQueues(Context& ctx,
                                                            client::PullConsumer& reader,
                                                            const std::string& topic) {
  auto queues = WithRetries(ctx, [&] { return FetchAllQueues(ctx, reader, topic, true); });
  if (queues.has_value()) return queues;
  // A broker that lost all of a topic does not know it either.
  return WithRetries(ctx, [&] { return FetchAllQueues(ctx, reader, topic, false); });
}

void Inspector::CheckContents(Context& ctx) {
  contents_.clear();
  const auto read_topic = [&](client::PullConsumer& reader, const std::string& topic) {
    Context timed = ctx.WithTimeout(minutes(10));
    const auto queues = AwaitAllQueues(timed, reader, topic);
    const bool has_messages = std::ranges::any_of(
        oracle_.AckedPlaces(/*doubtful_too=*/false),
        [&](const auto& topic_and_broker) { return topic_and_broker.first == topic; });
    if (!queues.has_value() && has_messages) {
      oracle_.Report("I12",
                     fmt::format("no route of topic {}: {}", topic, queues.error().ToString()));
    }
    if (!queues.has_value()) return;
    for (const MessageQueue& queue : *queues) {
      auto held = ReadQueue(timed, reader, queue, oracle_);
      if (held.has_value()) {
        contents_[queue] = std::move(*held);
      } else {
        oracle_.Report(
            "I15", fmt::format("{} can't be read: {}", ToString(queue), held.error().ToString()));
      }
    }
  };
  WithReader(ctx, sim_, cluster_.name_server_list(), "verifier", [&](client::PullConsumer& reader) {
    for (const std::string& topic : topics_) read_topic(reader, topic);
    for (const std::string& group : groups_) read_topic(reader, wire::RetryTopic(group));
    // Last: of what is on its way the original has been seen.
    read_topic(reader, std::string(wire::kScheduleTopic));
  });
  oracle_.CheckDurable(contents_);
}

void Inspector::CheckDeadLetters(Context& ctx) {
  WithClient(ctx, sim_, cluster_.name_server_list(), "verifier",
             [&](client::ClientInstance& client) {
               for (const std::string& group : groups_) {
                 CompareDeadLetters(ctx, client, group, oracle_);
               }
             });
}

Oracle::CommittedOffsets Inspector::FetchAllCommitted(Context& ctx,
                                                      client::ClientInstance& client) {
  Oracle::CommittedOffsets all;
  for (int b = 0; b < cluster_.broker_count(); ++b) {
    const BrokerAt broker = cluster_.broker_at(b);
    auto committed = WithRetries(ctx, [&] { return FetchCommitted(ctx, client, broker); });
    if (committed.has_value()) {
      all.merge(*committed);
    } else {
      oracle_.Report("I15", fmt::format("{} can't be asked for offsets: {}", broker.name,
                                        committed.error().ToString()));
    }
  }
  std::erase_if(all, [&](const auto& entry) {
    return std::ranges::find(groups_, entry.first.first) == groups_.end();
  });
  return all;
}

Oracle::CommittedOffsets Inspector::Committed(Context& ctx) {
  Oracle::CommittedOffsets committed;
  WithClient(ctx, sim_, cluster_.name_server_list(), "auditor",
             [&](client::ClientInstance& client) { committed = FetchAllCommitted(ctx, client); });
  return committed;
}

std::vector<Oracle::CommittedOffsets> Inspector::CommittedAtSlaves(Context& ctx) {
  std::vector<Oracle::CommittedOffsets> all;
  WithClient(ctx, sim_, cluster_.name_server_list(), "auditor",
             [&](client::ClientInstance& client) {
               for (int node = 0; node < cluster_.node_count(); ++node) {
                 const int broker = cluster_.BrokerOf(node);
                 if (cluster_.shape(broker).elects() || node == cluster_.MasterOf(broker)) continue;
                 auto committed = FetchCommitted(ctx, client, cluster_.node_at(node));
                 if (committed.has_value()) all.push_back(*std::move(committed));
               }
             });
  return all;
}

std::string Inspector::CommitFault(const Oracle::CommittedOffsets& committed) const {
  for (const GroupPlan& planned : plan_.groups) {
    const std::string& group = planned.name;
    for (const auto& [queue, held] : contents_) {
      if (!planned.has_offsets() || std::ranges::count(planned.topics, queue.topic) == 0) continue;
      const auto found = committed.find({group, queue});
      const int64_t offset = found == committed.end() ? 0 : found->second;
      if (offset == held.max || held.min == held.max) continue;
      return fmt::format("group {} has consumed all {} of {}, but its committed offset stays at {}",
                         group, held.max, ToString(queue), offset);
    }
  }
  return {};
}

void Inspector::WaitForCommits(Context& ctx, nanoseconds at_most) {
  Oracle::CommittedOffsets committed;
  std::string fault;
  WithClient(ctx, sim_, cluster_.name_server_list(), "auditor",
             [&](client::ClientInstance& client) {
               fault = WaitUntilFine(ctx, at_most, [&] {
                 committed = FetchAllCommitted(ctx, client);
                 return CommitFault(committed);
               });
             });
  if (!fault.empty()) oracle_.Report("I15", fault);
  for (const auto& [place, offset] : committed) {
    const auto held = contents_.find(place.second);
    if (held == contents_.end()) continue;  // a retry topic, or of a broker without acked messages
    int64_t max = held->second.max;
    // MEMBERS-8: a handover may have stored retries since the queue was read.
    if (offset > max && wire::IsRetryTopic(place.second.topic)) {
      WithReader(ctx, sim_, cluster_.name_server_list(), "verifier",
                 [&](client::PullConsumer& reader) {
                   max = reader.MaxOffset(ctx, place.second).value_or(QueueOffset{max}).value;
                 });
    }
    oracle_.CheckCommitted(place.first, place.second, offset, max);
  }
}

}  // namespace rmq::simtest
