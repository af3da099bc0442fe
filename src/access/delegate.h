// Delegate sends the requests of a proxy or a Filter Server to brokers, each for a Principal
// (ACCESS-13).
//
// A client's request has its Proof and no AccessKey. A broker that knows no proofs therefore takes
// it for unsigned, and never for the inner user's. One executor.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "access/delegation.h"
#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"

namespace rmq::access {

class Delegate {
 public:
  using Done = UniqueFunction<void(Result<wire::RemotingCommand>)>;
  // remoting::Client::CallAsync of a client that signs nothing itself.
  using Transport =
      std::function<void(std::string_view address, wire::RemotingCommand, nanoseconds, Done)>;

  // Brokers check clients at least as far as `level`. Without an inner user all requests go
  // unsigned.
  Delegate(Transport transport, const Credentials& inner_user, Level level);

  // `done` is called once, through the run queue.
  void Call(const std::string& address, const Principal& principal, wire::RemotingCommand request,
            nanoseconds timeout, Done done);
  // For a request that the client at `source` has signed itself.
  void MarkRelayed(const IpAddress& source, wire::RemotingCommand& request);

 private:
  const Transport transport_;
  const std::string inner_name_;
  const Level level_;
  std::optional<SigningKey> key_;
};

}  // namespace rmq::access
