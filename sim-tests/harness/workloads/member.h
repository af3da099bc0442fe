// A Member is one life of a member of a consumer group. All kinds of members handle their messages
// here, and so tell the Oracle the same. SWARM-4.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/client_instance.h"
#include "harness/workloads/scene.h"

namespace rmq::simtest {

class Member {
 public:
  // The messages that the push consumers of an ordered group are handling, by queue.
  using InHand = std::map<MessageQueue, std::string>;

  Member(Scene& its_scene, const Program& program, client::ClientInstance& instance);

  // These return when the process is told to stop.
  void RunPushConsumer(Context& ctx, InHand& in_hand);
  void RunLitePullConsumer(Context& ctx);
  void RunPullConsumer(Context& ctx);
  void RunPopper(Context& ctx);

  // False: the application has failed with the message, or `ctx` has ended. `queue` is where it was
  // read, and `topic` the one of the Plan that it was sent to.
  bool Handle(Context& ctx, const client::MessageExt& message, const MessageQueue& queue,
              const std::string& topic, ClientProtocol protocol = ClientProtocol::kRemoting);

  // The present filter, which is an SQL filter if the group uses those.
  [[nodiscard]] std::string filter() const;
  [[nodiscard]] bool Subscribes(const std::string& topic) const {
    return !group.adds_topic || release() > 0 || topic != group.topics.back();
  }
  // An index of the group's filters, or their number for the union of them.
  [[nodiscard]] size_t release() const { return release_; }
  template <typename Consumer>
  void Subscribe(Consumer& consumer) const {
    for (const std::string& topic : group.topics) {
      if (!Subscribes(topic)) {
        consumer.Unsubscribe(topic);
        continue;
      }
      (group.uses_sql ? consumer.SubscribeWhere(topic, filter())
                      : consumer.Subscribe(topic, filter()))
          .value();
    }
  }
  // Until the process is told to stop, calls `changed` now and then in the fault phase, and once
  // more when that phase is over. Before a call it may go on to another release (SWARM-95).
  void ChangeFilters(Context& ctx, const std::function<void(Context&)>& changed);

  // A number below `below` in the fault phase, and 0 after it.
  uint64_t Draw(runtime::Site site, uint64_t below);
  [[nodiscard]] Context UntilStop(Context& ctx) const {
    return ctx.WithCancellation(client.runtime().stop());
  }

  Scene& scene;
  const Program& self;
  const GroupPlan& group;
  client::ClientInstance& client;

 private:
  void BeginHandling(const MessageId& id, const client::MessageExt& message,
                     const MessageQueue& queue);
  void TakeRelease(size_t release);
  [[nodiscard]] size_t LastRelease() const;
  [[nodiscard]] bool HasSelected(const client::MessageExt& message) const;
  bool HandleUntilDone(Context& ctx, const client::MessageExt& message);
  [[nodiscard]] std::vector<MessageQueue> OwnQueues() const;
  [[nodiscard]] client::PushConsumerOptions PushOptions() const;

  size_t release_ = 0;
  std::set<size_t> filters_held_;  // in this life, as indexes of the group's
};

// What a member reads for a topic: the topic itself, or each of its light queues.
std::vector<std::string> NamesToRead(const GroupPlan& group, const TopicPlan& topic);

// A member waits so long after a request has failed.
inline constexpr milliseconds kPauseAfterFailedRead{500};

}  // namespace rmq::simtest
