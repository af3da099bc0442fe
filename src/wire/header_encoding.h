// The prefix of a frame, and the two encodings of its header. Only this folder and tests use these:
// all others encode and decode frames.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "wire/remoting_command.h"

namespace rmq::wire {

inline constexpr size_t kLengthWordSize = 4;
inline constexpr size_t kFramePrefixSize = 8;
inline constexpr uint32_t kHeaderLengthMask = 0xffffff;

inline uint32_t HeaderLength(const std::byte* frame) {
  return LoadBigEndian<uint32_t>(frame + kLengthWordSize) & kHeaderLengthMask;
}

// The codes of the POP family do not fit the 16 bits of a binary header, and arrive cut off. No
// other request has such a number, so the full code can be restored. WIRE-9.
constexpr int32_t RestoreRequestCode(int32_t code) {
  const bool pop = code >= 3442 && code <= 3448;
  const bool lite = code >= 3462 && code <= 3471;
  return pop || lite || code == 3543 ? code + 0x30000 : code;
}

inline void StoreFramePrefix(std::byte* frame, HeaderType type, size_t header_size,
                             size_t body_size) {
  const size_t total = kFramePrefixSize - kLengthWordSize + header_size + body_size;
  StoreBigEndian(frame, static_cast<uint32_t>(total));
  StoreBigEndian(frame + kLengthWordSize,
                 static_cast<uint32_t>(type) << 24 | static_cast<uint32_t>(header_size));
}

// Fill all of `command` except header_type and body from frame[at, at + size). The ext fields
// share `frame`. Fail with kCorruption.
Result<void> DecodeJsonHeader(const Bytes& frame, size_t at, size_t size, RemotingCommand& command);
// The same without the shortcuts for compact text: what those are compared with (WIRE-19).
Result<void> DecodeJsonHeaderByTokens(const Bytes& frame, size_t at, size_t size,
                                      RemotingCommand& command);
Result<void> DecodeBinaryHeader(const Bytes& frame, size_t at, size_t size,
                                RemotingCommand& command);

void EncodeJsonHeader(const RemotingCommand& command, std::string& out);
void EncodeBinaryHeader(const RemotingCommand& command, std::string& out);

}  // namespace rmq::wire
