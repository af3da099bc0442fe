// A request of HTTP. Whole or byte by byte, it is read alike and within its limits.
#include <optional>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "http/accept_encoding.h"
#include "http/parser.h"

namespace {

constexpr rmq::http::SizeLimits kLimits{.header_bytes = 256, .body_bytes = 64};

std::optional<rmq::http::Request> Read(std::string_view bytes, size_t piece) {
  rmq::http::Parser parser(rmq::http::Parser::Kind::kRequest, kLimits);
  std::string input;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    input += bytes.substr(at, piece);
    if (!parser.Take(input).has_value()) break;
    RMQ_ASSERT(parser.message().request.body.size() <= kLimits.body_bytes);
    if (parser.message().done) return parser.message().request;
    RMQ_ASSERT(input.size() < kLimits.header_bytes);
  }
  return std::nullopt;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  RMQ_ASSERT(rmq::http::PercentDecode(rmq::http::PercentEncode(bytes)) == bytes);
  const auto whole = Read(bytes, size);
  const auto pieces = Read(bytes, 1);
  if (!whole.has_value() || !pieces.has_value()) return 0;
  RMQ_ASSERT(whole->target == pieces->target);
  RMQ_ASSERT(whole->headers == pieces->headers);
  RMQ_ASSERT(whole->body == pieces->body);
  RMQ_ASSERT(whole->header("Accept-Encoding").has_value() || !rmq::http::AcceptsGzip(*whole));
  RMQ_ASSERT(!whole->cookie("id").value_or("").contains(';'));
  return 0;
}
