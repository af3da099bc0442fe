// An EndpointContext holds what all TLS connections of one side share: the versions and ciphers,
// and a server's key and certificate (PROXY-2).
//
// It offers TLS 1.2 and 1.3 with ECDHE and AEAD. It neither renegotiates nor resumes. A server
// selects the ALPN protocol h2 if the client offers it, and demands none. OpenSSL draws its own
// random numbers, so the bytes of a TLS connection do not follow from a simulator's seed.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

struct ssl_ctx_st;

namespace rmq::tls {

// In PEM.
struct Identity {
  std::string certificates;  // its own first, then those that lead to an authority
  std::string key;
  std::string key_password;  // empty: the key is not encrypted
  bool operator==(const Identity&) const = default;
};

// A new P-256 key and a certificate for `name` that it signs itself, valid for ten years.
Result<Identity> MakeIdentity(std::string_view name, WallTime now);

// Streams keep what they need of it: it may be replaced while they are open.
class EndpointContext {
 public:
  // kInvalidArgument: the certificate or the key can't be read, or they do not belong together.
  static Result<EndpointContext> ForServer(const Identity& identity);
  // It offers h2, and accepts any certificate.
  static Result<EndpointContext> ForTrustingClient();

  [[nodiscard]] bool serves() const { return !description_.empty(); }
  // Of a server's certificate: its subject and the end of its validity.
  [[nodiscard]] const std::string& description() const { return description_; }
  [[nodiscard]] ssl_ctx_st* native() const { return context_.get(); }

 private:
  static Result<EndpointContext> Make();
  EndpointContext() = default;

  std::shared_ptr<ssl_ctx_st> context_;
  std::string description_;
};

// Empties OpenSSL's errors of this thread, and returns the reason of the first.
std::string TakeOpenSslError();

}  // namespace rmq::tls
