// HalfMessage names a message that its broker keeps back until it hears how the program's
// transaction ended: what END_TRANSACTION (37) says about it (CLIENT-72).
#pragma once

#include <memory>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "client/client_options.h"
#include "client/message.h"
#include "remoting/connection.h"
#include "wire/remoting_command.h"

namespace rmq::client {

enum class TransactionState {
  kCommit,    // consumers get the message
  kRollback,  // it is forgotten
  kUnknown,   // not yet known: the broker asks later
};

struct HalfMessage {
  std::string group;
  std::string topic;
  std::string broker_name;
  QueueOffset queue_offset;  // in the broker's queue of half messages
  CommitLogOffset commit_log_offset;
  std::string msg_id;
  std::string transaction_id;

  // `asked`: the broker wants to know it (CHECK_TRANSACTION_STATE, 39).
  wire::RemotingCommand End(TransactionState state, bool asked) const;
};

// What a broker asks with CHECK_TRANSACTION_STATE: how did the transaction of `half` end?
struct TransactionQuestion {
  std::shared_ptr<remoting::Connection> broker;
  HalfMessage half;
  MessagePtr message;

  // kInvalidArgument, kCorruption: it can't be read, or the message names no producer group.
  static Result<TransactionQuestion> Read(std::shared_ptr<remoting::Connection> broker,
                                          const wire::RemotingCommand& request);
  // Success means written to the connection's queue. kClosed: the connection has ended.
  Result<void> Answer(TransactionState state, const ClientOptions& options) const;
};

}  // namespace rmq::client
