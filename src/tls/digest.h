// Digests that protocols ask for, by OpenSSL's fast implementations. Pure; any thread.
#pragma once

#include <string>

#include "base/bytes.h"

namespace rmq::tls {

// 32 upper-case hex digits. Not for secrets.
std::string Md5Hex(Slice bytes);

}  // namespace rmq::tls
