// An EndpointContext holds what all TLS connections of one side share: versions, ciphers, its key
// and certificate, and the authorities that it trusts (TLS-3).
//
// It offers TLS 1.2 and 1.3 with ECDHE and AEAD. It neither renegotiates nor resumes. OpenSSL draws
// its own random numbers, so the bytes of a TLS connection do not follow from a simulator's seed.
// Immutable; any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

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

// A new P-256 key and a certificate that it signs itself, valid for ten years. `name` is a host's
// name or an IP address.
Result<Identity> MakeIdentity(std::string_view name, WallTime now);

// When a certificate is valid, both ends included.
struct Validity {
  WallTime begin;
  WallTime end;
  std::string description;  // the subject and both times

  [[nodiscard]] bool Covers(WallTime time) const { return begin <= time && time <= end; }
};

// Of each certificate in `pem`, which may be empty. kInvalidArgument: it can't be read.
Result<std::vector<Validity>> ReadValidities(const std::string& pem);

enum class Role { kClient, kServer };
enum class ClientAuth { kNone, kOptional, kRequire };

struct Policy {
  Role role = Role::kClient;
  bool tls12 = true;
  bool tls13 = true;
  std::vector<std::string> ciphers;            // of OfferedCiphers(); empty: all
  ClientAuth client_auth = ClientAuth::kNone;  // of a server
  bool checks_certificate = true;              // The peer's must lead to an authority.
  bool checks_host = true;                     // The server's must name the host that was dialed.
  bool h2 = false;  // A client offers this ALPN protocol; a server selects it if it is offered.
};

// By their standard names, which Java uses.
std::vector<std::string_view> OfferedCiphers();

// Streams keep what they need of it: it may be replaced while they are open.
class EndpointContext {
 public:
  // A client's `identity` may be empty. `authorities` are certificates in PEM; without any, a
  // client trusts those of the system, which OpenSSL reads from its files. kInvalidArgument: a text
  // can't be read, key and certificate do not belong together, or no version has a cipher.
  static Result<EndpointContext> Create(const Policy& policy, const Identity& identity,
                                        const std::string& authorities);
  // It offers h2, and accepts any certificate.
  static Result<EndpointContext> ForTrustingClient();

  [[nodiscard]] bool serves() const { return serves_; }
  [[nodiscard]] bool checks_host() const { return checks_host_; }
  // Of its own certificate: the subject and the end of its validity.
  [[nodiscard]] const std::string& description() const { return description_; }
  [[nodiscard]] ssl_ctx_st* native() const { return context_.get(); }

 private:
  EndpointContext() = default;

  std::shared_ptr<ssl_ctx_st> context_;
  std::string description_;
  bool serves_ = false;
  bool checks_host_ = false;
};

// Empties OpenSSL's errors of this thread, and returns the reason of the first.
std::string TakeOpenSslError();

}  // namespace rmq::tls
