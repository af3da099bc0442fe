// PopWatcher knows at which brokers a pop may find messages. It has a target for each topic at each
// of its brokers. A target is ready until a pop finds nothing there or fails. Then a fiber waits at
// that broker with NOTIFICATION, which leases nothing, and makes the target ready again.
//
// Owned by a SimpleConsumer; one executor. Rule: CLIENT-94 in spec/client/consumer.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client_instance.h"

namespace rmq::client {

// Whether a request that has failed with `error` will fail again until an operator acts.
bool IsLastingRefusal(const Error& error);

class PopWatcher {
 public:
  using TopicAndBroker = std::pair<std::string, std::string>;
  // A new master gets a new target.
  struct Target {
    std::string topic;
    std::string broker_name;
    std::string address;
    bool ready = true;
    bool watched = false;          // A fiber waits at the broker.
    bool just_notified = false;    // No pop has ended since the broker said that it has messages.
    std::optional<Error> failure;  // The last one since a pop has succeeded.
    uint64_t last_turn = 0;
    runtime::Cancellation dropped;
  };
  using TargetPtr = std::shared_ptr<Target>;

  PopWatcher(ClientInstance& client, std::string group, bool orderly)
      : client_(client), group_(std::move(group)), orderly_(orderly) {}

  void AddTopic(const std::string& topic);
  void RemoveTopic(const std::string& topic);
  // Fetches the routes, for one call's time at most, and goes on looking for those that it lacks.
  void Start(Context& ctx);
  // Makes the targets match the routes that the client knows.
  void FollowRoutes();

  // The ready targets. The one that was popped longest ago is the first.
  std::vector<TargetPtr> Ready() const;
  // Returns when a target is ready. kClosed; errors of `ctx`.
  Result<void> AwaitReady(Context& ctx);
  // Each pop reports its end by one of these.
  void Popped(const TargetPtr& target, bool found);
  void Failed(const TargetPtr& target, Error error);
  // Fails with the lasting refusal of a target, if one has any.
  Result<void> CheckRefusals() const;

  void Close(Context& ctx);

 private:
  void FetchRoutes(Context& ctx);
  void NoteFailure(Target& target, Error error);
  void BeginWatch(const TargetPtr& target, nanoseconds pause);
  void Watch(Context& ctx, Target& target, nanoseconds pause);
  Result<bool> AwaitNotification(Context& ctx, const Target& target, milliseconds poll_time);

  ClientInstance& client_;
  const std::string group_;
  const bool orderly_;
  std::map<std::string, bool> topics_;  // true: the log has said that it has no route
  std::map<TopicAndBroker, TargetPtr> targets_;
  uint64_t turns_ = 0;
  runtime::Condition topic_added_;
  runtime::Condition became_ready_;
  runtime::Gate gate_;
};

}  // namespace rmq::client
