// TLS as a runtime::Stream around another one.
//
// A failed handshake or a bad record is kConnectionReset, with OpenSSL's reason.
//
// Up to 128 KiB that TryWrite has taken may wait inside for a slow peer, and the destructor drops
// them. To end in order, call CloseWrite and read until the peer has ended too.
#pragma once

#include <memory>
#include <string>

#include "runtime/mutex.h"
#include "runtime/network.h"
#include "tls/endpoint_context.h"

namespace rmq::tls {

// The first byte that a TLS client sends.
inline constexpr char kHandshakeRecord = 0x16;

struct HandshakeOptions {
  WallTime now;                         // at which the peer's certificate must be valid
  std::string host;                     // that a client has dialed: a name or an IP address
  std::string received;                 // bytes that have been read from the stream already
  runtime::Semaphore* turns = nullptr;  // bounds the handshakes that compute at one time
};

// Returns the stream after its handshake, whose computation is offloaded. Under TLS 1.3 a client
// learns only at its first read that its own certificate was refused. `inner` belongs to ctx's
// executor. REQUIRES: `ctx` has a deadline.
Result<std::unique_ptr<runtime::Stream>> ShakeHands(Context& ctx, const EndpointContext& context,
                                                    std::unique_ptr<runtime::Stream> inner,
                                                    HandshakeOptions options);

// Returns the stream at once. The handshake runs on `executor` inside the first reads, without a
// fiber: the owner must read, and must give a silent peer a deadline. What is written before its
// end waits for it, and a server's stream is encrypted() after it. `inner` belongs to `executor`.
// kResourceExhausted: no memory.
// REQUIRES: `context` checks no host.
Result<std::unique_ptr<runtime::Stream>> Secure(runtime::Executor& executor,
                                                const EndpointContext& context,
                                                std::unique_ptr<runtime::Stream> inner);

}  // namespace rmq::tls
