// What gRPC adds to HTTP/2: a prefix for each message, compression, a timeout and a status. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace rmq::http2 {

// The first bytes that an HTTP/2 client sends.
inline constexpr std::string_view kPrefaceStart = "PRI ";
inline constexpr std::string_view kGzipStart = "\x1f\x8b";
// A flag for compression, and the length in four bytes.
inline constexpr size_t kMessagePrefixSize = 5;

// The values of grpc-status that we send.
enum class GrpcStatus : uint8_t {
  kOk = 0,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
};

// The message of `size` bytes has to follow.
void AppendMessagePrefix(std::string& to, size_t size);

// Unpacks gzip, and stops once it has more than `max_size` bytes. Empty: it is damaged or cut
// short.
std::optional<std::string> Gunzip(std::string_view packed, size_t max_size);
// The size that the last four bytes of gzip claim for its content; 0 if it is no gzip.
size_t ClaimedSizeOfGzip(std::string_view packed);

// Reads grpc-timeout, such as "2900m"; a year at most. Empty: it is malformed.
std::optional<nanoseconds> ParseGrpcTimeout(std::string_view text);

// `text` as the value of grpc-message.
std::string EscapeGrpcMessage(std::string_view text);

}  // namespace rmq::http2
