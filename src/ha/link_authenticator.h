// LinkAuthenticator opens both ends of the connections on the HA port. With Options::secret, the
// two sides prove that secret to each other before the first request:
//
//   CHALLENGE  client's nonce ──►
//                             ◄──  server's nonce
//   PROOF      client's proof ──►
//                             ◄──  server's proof
//
// Options::enforcement says what happens to a peer that proves nothing. The frames that follow are
// neither encrypted nor signed. Used on one executor. Rules: HA-90 to HA-98.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "ha/link.h"
#include "ha/options.h"

namespace rmq::ha {

// With Enforcement::kRefuse: how long a connection may stay unauthenticated, and how many may be.
inline constexpr seconds kAuthenticationTimeout{5};
inline constexpr size_t kMaxUnauthenticatedConnections = 64;

class LinkAuthenticator {
 public:
  // How an admitted connection has begun.
  struct Arrival {
    std::optional<int64_t> java_offset;    // the first report of a Java slave
    std::optional<Request> first_request;  // received in place of a challenge; still to be served
  };

  // `warn` logs a line at a bounded rate. `runtime` and `options` must outlive this object.
  LinkAuthenticator(runtime::Runtime& runtime, const Options& options, std::string group,
                    std::function<void(std::string)> warn)
      : runtime_(runtime), options_(options), group_(std::move(group)), warn_(std::move(warn)) {}

  // Link::Connect, followed by the challenge. kRejected: one side refuses the other.
  Result<Link> Connect(Context& ctx, std::string_view address, nanoseconds idle_timeout);
  // Reads the beginning of an accepted connection. After an error the caller closes it.
  Result<Arrival> Accept(Context& ctx, Link& link);
  // Whether a Java broker at "host:port" may take the place of a master of ours (HA-95).
  Result<void> AdmitJavaMaster(Context& ctx, std::string_view address);

 private:
  struct Unauthenticated {
    IpAddress ip;
    runtime::Cancellation* evicted = nullptr;
  };

  bool refuses() const { return options_.enforcement == Enforcement::kRefuse; }
  bool is_open() const {
    return options_.secret.empty() && options_.enforcement == Enforcement::kOff;
  }
  Result<void> Challenge(Context& ctx, Link& link, std::string_view address,
                         const std::string& nonce);
  Result<Arrival> Greet(Context& ctx, Link& link);
  Result<void> AnswerChallenge(Context& ctx, Link& link, const std::string& client_nonce);
  void EvictOne();
  bool IsListed(const IpAddress& ip) const;
  Result<void> Judge(std::string_view peer, std::string_view fault);
  std::string MakeNonce();
  std::string MakeProof(std::string_view secret, std::string_view side,
                        std::string_view nonces) const;
  std::string_view FindSecret(const std::optional<std::string>& proof, std::string_view side,
                              std::string_view nonces) const;

  runtime::Runtime& runtime_;
  const Options& options_;
  const std::string group_;
  const std::function<void(std::string)> warn_;
  std::set<std::string> own_nonces_;            // of the challenges that this side has under way
  std::list<Unauthenticated> unauthenticated_;  // oldest first
};

}  // namespace rmq::ha
