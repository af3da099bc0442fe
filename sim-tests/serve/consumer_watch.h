// A ConsumerWatch follows the deliveries and acks of one connection to a broker. It loses acks,
// reorders deliveries, sets off kills of the application, and hides the messages from before a
// reset. SERVE-8, SERVE-23, SERVE-24, SERVE-27, SERVE-28.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "serve/frame_tap.h"
#include "serve/traffic.h"

namespace rmq::simtest {

// No delivery is held back for longer.
inline constexpr milliseconds kLongestHold{300};

class ConsumerWatch {
 public:
  using Fate = FrameWatch::Fate;

  ConsumerWatch(Traffic& traffic, Path path, TapLink& link)
      : traffic_(traffic), path_(path), link_(link) {}

  Fate Requested(wire::RemotingCommand& request);
  Fate Answered(wire::RemotingCommand& response, bool may_hold);

 private:
  struct Pending {
    wire::RemotingCommand request;
    Tick began;
    milliseconds may_wait;  // as the client has asked
  };
  struct Leased {
    GroupQueue queue;
    int64_t offset = 0;
  };

  void HeartbeatRequested(const wire::RemotingCommand& request);
  void LocksRequested(const wire::RemotingCommand& request);
  Fate PullRequested(wire::RemotingCommand& request);
  Fate PopRequested(wire::RemotingCommand& request);
  void NoteReader(const GroupQueue& queue);

  // False: the commit is lost.
  bool CommitPasses(const GroupQueue& queue, int64_t offset);
  bool AckPasses(const wire::RemotingCommand& request);
  // The acks of these deliveries go to the broker now.
  void PerhapsKill(const std::vector<Delivery>& deliveries, const std::string& group);

  Fate OffsetAnswered(const wire::RemotingCommand& request, wire::RemotingCommand& response);
  Fate MessagesAnswered(const Pending& pending, wire::RemotingCommand& response, bool may_hold);
  // Returns whether it has removed a record.
  bool HideForgotten(const wire::RemotingCommand& request, std::vector<DeliveredRecord>& records);
  [[nodiscard]] bool MayReverse(const wire::RemotingCommand& request,
                                const wire::RemotingCommand& response) const;
  // `reordered_by` is the number of a fault, or 0.
  void Deliver(const wire::RemotingCommand& request, const wire::RemotingCommand& response,
               int reordered_by);

  // The messages that an ack, a batch of acks or a change of the invisible time names.
  [[nodiscard]] std::vector<Leased> LeasesOf(const wire::RemotingCommand& request) const;
  [[nodiscard]] GroupQueue QueueOf(const wire::RemotingCommand& request) const;
  // The queue from which a pull or a pop has got `record`.
  [[nodiscard]] GroupQueue QueueOf(const wire::RemotingCommand& request,
                                   const wire::StoredMessage& record) const;

  Traffic& traffic_;
  const Path path_;
  TapLink& link_;
  const std::shared_ptr<const void> lives_ = std::make_shared<bool>();  // as the connection does
  std::string client_id_;
  std::map<int32_t, Pending> pending_;  // by opaque
};

}  // namespace rmq::simtest
