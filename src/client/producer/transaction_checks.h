// TransactionChecks are the questions of brokers for transactions whose end they have not heard of.
// The program answers them, one after the other unless told otherwise. Each has a deadline, and a
// broker that gets no answer asks again.
//
// A broker may store a half message anew with each question, and forget the old one: the newest
// question for a message is the one that is answered. One executor.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/endpoint.h"
#include "client/calls.h"
#include "client/client_instance.h"
#include "client/half_message.h"
#include "client/producer/transaction_options.h"
#include "runtime/gate.h"

namespace rmq::client {

class TransactionChecks {
 public:
  // All outlive it. `calls` counts the checks under way, `gate` has their fibers.
  TransactionChecks(ClientInstance& client, const TransactionOptions& options,
                    const TransactionCheck& check, Calls& calls, runtime::Gate& gate)
      : client_(client), options_(options), check_(check), calls_(calls), gate_(gate) {}

  void Add(TransactionQuestion question);
  // Leaves out those that no check has begun with.
  void Clear() { waiting_.clear(); }

 private:
  using Key = std::pair<Endpoint, std::string>;  // the broker that has it, msg_id
  struct Asked {
    TransactionQuestion question;
    Tick deadline;
  };

  void DropOverdue();
  void AnswerAll(Context& ctx);
  void Answer(Context& ctx, const Key& key);

  ClientInstance& client_;
  const TransactionOptions& options_;
  const TransactionCheck& check_;
  Calls& calls_;
  runtime::Gate& gate_;
  std::map<Key, Asked> asked_;  // those that wait and those that are being checked
  std::deque<Key> waiting_;
  int workers_ = 0;
};

}  // namespace rmq::client
