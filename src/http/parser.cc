#include "http/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>

#include "base/text.h"
#include "base/trim.h"

namespace rmq::http {
namespace {

namespace beast = boost::beast;

std::unexpected<Refusal> Refuse(int status, std::string reason) {
  return std::unexpected(Refusal{.status = status, .reason = std::move(reason)});
}

// A name or an address, and perhaps a port. It may be empty.
bool IsAuthority(std::string_view text) {
  const bool bracketed = text.starts_with('[');
  if (bracketed && !text.contains(']')) return false;
  const std::string_view host = text.substr(0, bracketed ? text.find(']') + 1 : text.find(':'));
  const std::string_view port = text.substr(host.size());
  const auto in_host = [](char c) {
    return c > ' ' && c <= '~' && !std::string_view("\"#/<>?@[\\]^`{|}").contains(c);
  };
  return std::ranges::all_of(bracketed ? host.substr(1, host.size() - 2) : host, in_host) &&
         (port.empty() ||
          (port[0] == ':' && port.find_first_not_of("0123456789", 1) == std::string_view::npos));
}

// HTTP-3: a proxy before us must not be able to see another host or another end of the body.
std::expected<void, Refusal> CheckHeaders(const Parser::Message& message) {
  int hosts = 0;
  for (const auto& [name, value] : message.request.headers) {
    if (SameIgnoringCase(name, "Host") && ++hosts > 1) return Refuse(400, "two Host headers");
    if (!SameIgnoringCase(name, "Transfer-Encoding")) continue;
    if (message.is_http_1_0) return Refuse(400, "HTTP/1.0 has no Transfer-Encoding");
    if (!SameIgnoringCase(value, "chunked")) {
      const std::string_view last = std::string_view(value).substr(value.rfind(',') + 1);
      return Refuse(SameIgnoringCase(Trim(last, kSpaceAndTab), "chunked") ? 501 : 400,
                    "the only Transfer-Encoding is chunked");
    }
  }
  return {};
}

// HTTP-10: turns "http://host/path" into "/path", with that host in the Host header.
std::expected<void, Refusal> MoveHostToHeader(Request& request) {
  std::string_view rest = request.target;
  const std::string_view scheme = TakePart(rest, ':');
  if ((!SameIgnoringCase(scheme, "http") && !SameIgnoringCase(scheme, "https")) ||
      !rest.starts_with("//")) {
    return Refuse(400, "the target begins neither with / nor with http://");
  }
  rest.remove_prefix(2);
  const std::string_view host = rest.substr(0, rest.find_first_of("/?"));
  if (host.empty() || host.starts_with(':') || !IsAuthority(host)) {
    return Refuse(400, "the host of the target is not host:port");
  }
  std::erase_if(request.headers,
                [](const auto& header) { return SameIgnoringCase(header.first, "Host"); });
  request.headers.emplace_back("Host", host);
  rest.remove_prefix(host.size());
  request.target = fmt::format("{}{}", rest.starts_with('/') ? "" : "/", rest);
  return {};
}

std::expected<void, Refusal> DecodeTarget(Request& request) {
  if (request.method == "OPTIONS" && request.target == "*") return {};
  if (!request.target.starts_with('/')) RMQ_TRY(MoveHostToHeader(request));
  std::string_view rest = request.target;
  request.path = PercentDecode(TakePart(rest, '?'));
  request.query = ParseForm(rest);
  return {};
}

// Whether a request line ends in "HTTP/2.0", or in another version that is not 1.
bool HasOtherMajorVersion(std::string_view line) {
  const std::string_view version = line.substr(line.rfind(' ') + 1);
  return version.size() == 8 && version.starts_with("HTTP/") && version[5] != '1';
}

// Whether `text` has the line of a chunk and, if that is the last one, its trailers.
bool HasWholeChunkLine(std::string_view text) {
  const size_t end = text.find("\r\n");
  if (end == std::string_view::npos) return false;
  const size_t digits = text.find_first_not_of("0123456789abcdefABCDEF");
  const bool last = digits > 0 && text.find_first_not_of('0') == digits;
  return !last || text.find("\r\n\r\n", end) != std::string_view::npos;
}

}  // namespace

class Parser::Syntax {
 public:
  virtual ~Syntax() = default;
  // Returns how many bytes it has used: 0 if it needs more.
  virtual std::expected<size_t, Refusal> Put(std::string_view input) = 0;
};

template <bool kIsRequest>
class Parser::BeastSyntax final : public Syntax, private beast::http::basic_parser<kIsRequest> {
 public:
  explicit BeastSyntax(Parser& parser) : limits_(parser.limits_), message_(parser.message_) {
    this->header_limit(static_cast<uint32_t>(limits_.header_bytes));
    this->body_limit(limits_.body_bytes);
    this->skip(parser.kind_ == Kind::kResponseToHead);
  }

  std::expected<size_t, Refusal> Put(std::string_view input) override {
    // Beast 1.81 fails an assertion when the last chunk comes in pieces.
    const bool at_chunk_line = message_.head_done && this->chunked() && chunk_left_ == 0;
    const size_t end_of_chunk_before = message_.request.body.empty() ? 0 : 2;
    if (at_chunk_line &&
        !HasWholeChunkLine(input.substr(std::min(end_of_chunk_before, input.size())))) {
      return 0;
    }
    Code code;
    const size_t used = this->put(boost::asio::const_buffer(input.data(), input.size()), code);
    if (code == beast::http::error::body_limit) {
      return Refuse(413, fmt::format("the body has more than {} bytes", limits_.body_bytes));
    }
    if (code && (at_chunk_line || code != beast::http::error::need_more))
      return Refuse(400, code.message());
    if (this->is_header_done()) {
      message_.head_done = true;
      message_.done = this->is_done();
      message_.keep_alive = this->keep_alive();
      message_.ends_with_stream = this->need_eof();
    }
    return used;
  }

 private:
  using Code = beast::error_code;
  using Text = beast::string_view;

  void on_request_impl(beast::http::verb, Text method, Text target, int version, Code&) override {
    message_.is_http_1_0 = version == 10;
    message_.request.method.assign(method.data(), method.size());
    message_.request.target.assign(target.data(), target.size());
  }
  void on_response_impl(int status, Text, int, Code&) override { message_.status = status; }
  void on_field_impl(beast::http::field, Text name, Text value, Code&) override {
    if (message_.head_done) return;  // A trailer must not pass for a header.
    message_.request.headers.emplace_back(std::string(name), std::string(value));
  }
  size_t on_body_impl(Text part, Code&) override {
    message_.request.body.append(part.data(), part.size());
    return part.size();
  }
  size_t on_chunk_body_impl(uint64_t, Text part, Code& code) override {
    chunk_left_ -= part.size();
    return on_body_impl(part, code);
  }
  void on_header_impl(Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_chunk_header_impl(uint64_t size, Text, Code&) override { chunk_left_ = size; }
  void on_finish_impl(Code&) override {}

  const SizeLimits limits_;
  Message& message_;
  uint64_t chunk_left_ = 0;
};

Parser::Parser(Kind kind, SizeLimits limits) : kind_(kind), limits_(limits) {
  if (kind == Kind::kRequest) {
    syntax_ = std::make_unique<BeastSyntax<true>>(*this);
  } else {
    syntax_ = std::make_unique<BeastSyntax<false>>(*this);
  }
}

Parser::~Parser() = default;

std::expected<void, Refusal> Parser::Take(std::string& input) {
  if (!message_.head_done) RMQ_TRY(TakeHead(input));
  if (!message_.head_done) return {};
  size_t taken = 0;
  while (!message_.done && taken < input.size()) {
    // The window bounds the line of a chunk and the trailers, which Beast would wait for forever.
    const std::string_view window = std::string_view(input).substr(taken, limits_.header_bytes);
    RMQ_TRY(const size_t used, syntax_->Put(window));
    if (used == 0 && window.size() == limits_.header_bytes) {
      return Refuse(400, "the line of a chunk has no end");
    }
    if (used == 0) break;
    taken += used;
  }
  input.erase(0, taken);
  return {};
}

// Beast gets the head in one piece: its limit counts for each piece alone.
std::expected<void, Refusal> Parser::TakeHead(std::string& input) {
  if (searched_ == 0) input.erase(0, input.find_first_not_of("\r\n"));
  if (input.empty()) return {};
  if (input[0] < 'A' || input[0] > 'Z') return Refuse(400, "this port speaks HTTP, without TLS");

  const std::string_view head = std::string_view(input).substr(0, limits_.header_bytes);
  const size_t from = searched_ < 2 ? 0 : searched_ - 2;
  const size_t end = head.find("\n\r\n", from);
  if (head.find("\n\n", from) < end) return Refuse(400, "lines end with CR LF");
  if (end == std::string_view::npos) {
    searched_ = head.size();
    if (head.size() < limits_.header_bytes) return {};
    if (!head.contains('\n')) {
      return Refuse(414,
                    fmt::format("the first line has more than {} bytes", limits_.header_bytes));
    }
    return Refuse(431, fmt::format("the headers have more than {} bytes", limits_.header_bytes));
  }
  if (kind_ == Kind::kRequest && HasOtherMajorVersion(head.substr(0, head.find('\r')))) {
    return Refuse(505, "this port speaks HTTP/1.1");
  }
  RMQ_TRY(const size_t used, syntax_->Put(head.substr(0, end + 3)));
  if (!message_.head_done) return Refuse(400, "bad header");
  input.erase(0, used);
  RMQ_TRY(CheckHeaders(message_));
  if (kind_ != Kind::kRequest) return {};
  if (!IsAuthority(message_.request.header("Host").value_or(""))) {
    return Refuse(400, "the Host header is not host:port");
  }
  return DecodeTarget(message_.request);
}

}  // namespace rmq::http
