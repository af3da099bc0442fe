// A ProducerWatch follows the sends, transactions and recalls of one connection to a broker. It
// refuses and duplicates sends, and loses responses and outcomes. SERVE-7, SERVE-20 to SERVE-22.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "serve/frame_tap.h"
#include "serve/traffic.h"

namespace rmq::simtest {

class ProducerWatch {
 public:
  using Fate = FrameWatch::Fate;

  ProducerWatch(Traffic& traffic, Path path, TapLink& link)
      : traffic_(traffic), path_(path), link_(link) {}

  Fate Requested(const wire::RemotingCommand& request);
  Fate Answered(const wire::RemotingCommand& response);
  // A fault is about to reset the connection.
  [[nodiscard]] bool is_breaking() const { return broken_by_ != 0; }

 private:
  struct Pending {
    wire::RemotingCommand request;
    // Of a send or a recall. The first is not null, and others of a batch may be.
    std::vector<TrackedMessage*> messages;
  };

  void HeartbeatRequested(const wire::RemotingCommand& request);
  Fate SendRequested(const wire::RemotingCommand& request);
  void RecallRequested(const wire::RemotingCommand& request);
  Fate SendSucceeded(Pending send, const wire::RemotingCommand& response);
  bool LosesAnswer(const TrackedMessage& message);
  // Returns whether the messages of `send` are to be stored once more.
  bool Duplicates(const Pending& send);
  void Acknowledge(const Pending& send, const wire::RemotingCommand& response);

  void RegisterProducer(const std::string& group);
  Fate EndRequested(const wire::RemotingCommand& request);
  void LoseOutcome(const wire::RemotingCommand& request, Half& half);
  void EndPasses(const wire::RemotingCommand& request, Half& half);
  void CommitCopy(Half& half);

  Traffic& traffic_;
  const Path path_;
  TapLink& link_;
  std::map<int32_t, Pending> pending_;     // by opaque
  std::set<std::string> producer_groups_;  // that the broker knows this connection by
  int broken_by_ = 0;                      // the number of a fault
};

}  // namespace rmq::simtest
