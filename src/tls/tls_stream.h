// TLS as a runtime::Stream around another one.
//
// The handshake runs inside the first reads, without a fiber: the owner must read, and must give a
// silent peer a deadline. What is written before its end waits for it. A failed handshake or a bad
// record is kConnectionReset, with OpenSSL's reason.
//
// Up to 128 KiB that TryWrite has taken may wait inside for a slow peer, and the destructor drops
// them. To end in order, call CloseWrite and read until the peer has ended too.
#pragma once

#include <memory>

#include "runtime/network.h"
#include "tls/endpoint_context.h"

namespace rmq::tls {

// The first byte that a TLS client sends.
inline constexpr char kHandshakeRecord = 0x16;

// `inner` belongs to `executor`. kResourceExhausted: no memory.
Result<std::unique_ptr<runtime::Stream>> Secure(runtime::Executor& executor,
                                                const EndpointContext& context,
                                                std::unique_ptr<runtime::Stream> inner);

}  // namespace rmq::tls
