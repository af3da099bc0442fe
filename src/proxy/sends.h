// The calls of producers (PROXY-8 to PROXY-12). Each is held through a change of its broker's
// master, until its deadline.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "proxy/parts.h"

namespace rmq::proxy {

// Sends serves SendMessage. A send is a state machine, and takes a fiber only to look up its topic.
// So the sends of one read are at the broker's connection when that read ends, and leave in one
// write. One executor.
class Sends {
 public:
  explicit Sends(const Parts& parts);
  ~Sends();

  // Answers the call now or later, and then ends it among the calls under way.
  // REQUIRES: CallsUnderWay::Begin has just returned `deadline`.
  void Begin(const Caller& caller, Tick deadline, const v2::SendMessageRequest& request);

 private:
  struct Send;
  using SendPtr = std::unique_ptr<Send>;

  void LookUpTopic(SendPtr send, const v2::Resource& topic);
  void ResumeInOrder(const std::string& topic);
  void BeginRun(SendPtr send);
  void Attempt(SendPtr send);
  void Attempted(SendPtr send, Result<wire::RemotingCommand>&& answer);
  [[nodiscard]] bool MayGoElsewhere(const Send& send) const;
  Outcome<void> NoteStored(Send& send, Result<wire::RemotingCommand>&& answer);
  void Conclude(Send& send, Outcome<void> sent);
  void Answer(Send& send, const Outcome<void>& outcome);

  const Parts& parts_;
  // By topic, in the order of their arrival: the sends that wait for a lookup. No list is empty.
  std::map<std::string, std::deque<SendPtr>> looking_up_;
};

Outcome<void> EndTransaction(Context& ctx, const Parts& parts, const Caller& caller,
                             v2::EndTransactionRequest& request, v2::StatusResponse& response);

Outcome<void> RecallMessage(Context& ctx, const Parts& parts, const Caller& caller,
                            v2::RecallMessageRequest& request, v2::RecallMessageResponse& response);

}  // namespace rmq::proxy
