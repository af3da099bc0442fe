// Bodies for `Content-Encoding: gzip`. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace rmq::http {

enum class GzipFor : uint8_t { kSpeed, kSize };

// kResourceExhausted: zlib has got no memory.
Result<std::string> Gzip(std::string_view text, GzipFor aim);

}  // namespace rmq::http
