// A RequestWatch reads the requests and responses of one connection to a broker. Its two parts tell
// the MessageLedger what they mean, and carry out the faults of messages.
#pragma once

#include "serve/consumer_watch.h"
#include "serve/producer_watch.h"

namespace rmq::simtest {

class RequestWatch final : public FrameWatch {
 public:
  RequestWatch(Traffic& traffic, Path path, TapLink& link)
      : producers_(traffic, path, link), consumers_(traffic, path, link) {}

  Fate Requested(wire::RemotingCommand& request) override {
    const Fate fate = producers_.Requested(request);
    return fate == Fate::kPasses ? consumers_.Requested(request) : fate;
  }
  Fate Answered(wire::RemotingCommand& response) override {
    const Fate fate = producers_.Answered(response);
    return fate == Fate::kPasses ? consumers_.Answered(response, !producers_.is_breaking()) : fate;
  }

 private:
  ProducerWatch producers_;
  ConsumerWatch consumers_;
};

}  // namespace rmq::simtest
