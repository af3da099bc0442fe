// ReplicaScenario is a ReplicaGroup with a NameServer, and a client on the test's own machine that
// talks to the members directly.
//
// On fibers of the test process. Its end closes the client and kills the group.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "harness/cluster/replica_group.h"
#include "scenarios/scenario.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {

std::string OneProperty(std::string_view name, std::string_view value);
GroupOptions SyncPair(KeyValues keys = {});

class ReplicaScenario {
 public:
  static constexpr const char* kTopic = "orders";
  static constexpr const char* kFirstLogFile = "store/commitlog/00000000000000000000";

  // The keys of `options` come behind those of SmallFiles.
  ReplicaScenario(Context& ctx, sim::Simulation& sim, GroupOptions options);
  ~ReplicaScenario();
  ReplicaScenario(const ReplicaScenario&) = delete;
  ReplicaScenario& operator=(const ReplicaScenario&) = delete;

  // Starts the founders, waits until they follow one master, and makes the topic there.
  int Begin();
  // The member that takes messages and has so many replicas; -1: none within half a minute.
  int AwaitMaster(int replicas = 0);
  bool AwaitEqualLogs(int a, int b);

  // Code -1: no answer.
  wire::RemotingCommand Ask(int member, wire::RemotingCommand request) {
    return Ask(ctx_, member, std::move(request));
  }
  // To queue 0.
  wire::ResponseCode Send(int member, const std::string& body, const std::string& properties = {},
                          const std::string& topic = kTopic) {
    return Send(ctx_, member, body, properties, topic);
  }
  // From another fiber than the test's.
  wire::ResponseCode Send(Context& ctx, int member, const std::string& body,
                          const std::string& properties = {}, const std::string& topic = kTopic);
  // Sends "`name`-0" and so on, each of which has to be acknowledged.
  std::vector<std::string> SendMany(int member, std::string_view name, int count);
  wire::RemotingCommand Pull(int member, int64_t offset, const std::string& topic = kTopic,
                             const std::string& group = "TOOLS_CONSUMER");
  std::vector<std::string> Read(int member, const std::string& topic = kTopic);
  // Of the group "billing"; -1: none.
  int64_t Committed(int member);
  wire::ResponseCode Commit(int member, int64_t offset);
  bool HasTopic(int member, const std::string& topic);
  // Stops the member, changes the first byte of `body` in its first log file, and starts it.
  void Rot(int member, std::string_view body);
  // The same for the byte at `at`, which becomes `byte`.
  void RotAt(int member, size_t at, char byte);
  void Isolate(int member);
  void SleepFor(nanoseconds duration) { static_cast<void>(ctx_.SleepFor(duration)); }

  ReplicaGroup& group() { return group_; }
  Cluster& name_servers() { return name_servers_; }
  client::ClientInstance& client() { return *client_; }

 private:
  wire::RemotingCommand Ask(Context& ctx, int member, wire::RemotingCommand request);

  Context& ctx_;
  Oracle oracle_;
  Cluster name_servers_;
  ReplicaGroup group_;
  std::unique_ptr<client::ClientInstance> client_;
};

// Where member 0 has stored a message of queue 0.
int64_t LogOffsetOf(ReplicaScenario& pair, std::string_view topic, int64_t queue_offset);
// The request that commits the half message with this queue offset.
wire::RemotingCommand CommitOfHalf(ReplicaScenario& pair, int64_t half);

}  // namespace rmq::simtest
