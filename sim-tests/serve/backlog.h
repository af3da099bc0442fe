// Backlog tells whether messages wait for the application: for a consumer group that has a member,
// or for the outcome of their transaction. Timers and retries that are not due do not count.
// SERVE-25.
//
// Called from fibers of the test process.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "client/client_instance.h"
#include "serve/traffic.h"

namespace rmq::simtest {

class Backlog {
 public:
  Backlog(Traffic& traffic, client::ClientInstance& admin) : traffic_(traffic), admin_(admin) {}

  // Returns when the messages that wait now are done with and a killed application is back, or
  // after 90 s. Fails if `ctx` ends.
  Result<void> AwaitPresent(Context& ctx);
  // Returns when no message waits. kDeadlineExceeded names one that does.
  Result<void> AwaitAll(Context& ctx, nanoseconds timeout);

 private:
  struct Lag {
    int64_t acknowledged = 0;  // the offset of the consumer group
    int64_t end = 0;
  };
  using Lags = std::map<std::pair<std::string, MessageQueue>, Lag>;  // by consumer group

  // Of the queues in which a consumer group is behind. Fails while a replica group has no master.
  Result<Lags> FetchLags(Context& ctx);
  // Null: no transaction that was sent until then is open.
  [[nodiscard]] const TrackedMessage* OpenTransaction(Tick until) const;

  Traffic& traffic_;
  client::ClientInstance& admin_;
};

}  // namespace rmq::simtest
