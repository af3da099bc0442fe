// Digests that protocols ask for, by OpenSSL's fast implementations. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"

namespace rmq::tls {

// 32 upper-case hex digits. Not for secrets.
std::string Md5Hex(Slice bytes);

// 32 bytes (RFC 2104).
std::string HmacSha256(std::string_view key, std::string_view text);
// Whether both are equal. The time that this takes depends on their sizes alone.
bool SameInConstantTime(std::string_view a, std::string_view b);

}  // namespace rmq::tls
