#include "http/client_for_test.h"

#include <fmt/format.h>

#include <array>

#include "base/text.h"

namespace rmq::http {

Result<Client> Client::Connect(Context& ctx, runtime::Runtime& runtime, Endpoint server) {
  RMQ_TRY(auto stream, runtime.network().Connect(ctx, server));
  return Client(std::move(stream));
}

Result<Reply> Client::Call(Context& ctx, std::string_view method, std::string_view target,
                           Fields headers, std::string_view body) {
  if (!FindHeader(headers, "Host")) headers.emplace_back("Host", stream_->peer().ToString());
  if (!body.empty()) headers.emplace_back("Content-Length", std::to_string(body.size()));
  const std::optional<std::string> lines = HeaderLines(headers);
  if (!lines.has_value()) return Fail(ErrorCode::kInvalidArgument, "a forbidden header");
  RMQ_TRY(Write(ctx, fmt::format("{} {} HTTP/1.1\r\n{}\r\n{}", method, target, *lines, body)));
  return ReadReply(ctx, method == "HEAD" ? Parser::Kind::kResponseToHead : Parser::Kind::kResponse);
}

Result<void> Client::Write(Context& ctx, std::string_view bytes) {
  return runtime::WriteFully(ctx, *stream_, AsBytes(bytes));
}

Result<Reply> Client::ReadReply(Context& ctx, Parser::Kind kind) {
  Parser parser(kind, {.body_bytes = 256 << 20});
  Parser::Message& message = parser.message();
  for (;;) {
    if (const auto taken = parser.Take(input_); !taken.has_value()) {
      return Fail(ErrorCode::kCorruption, taken.error().reason);
    }
    if (message.done || message.ends_with_stream) break;
    RMQ_TRY(Fill(ctx));
  }
  if (!message.done) input_ = std::exchange(message.request.body, {});  // The first events.
  return Reply{.status = message.status,
               .headers = std::move(message.request.headers),
               .body = std::move(message.request.body)};
}

Result<Event> Client::NextEvent(Context& ctx) {
  for (;;) {
    while (!input_.contains("\n\n")) RMQ_TRY(Fill(ctx));
    const std::string block = input_.substr(0, input_.find("\n\n"));
    input_.erase(0, block.size() + 2);
    Event event;
    for (std::string_view lines = block; !lines.empty();) {
      const std::string_view line = TakePart(lines, '\n');
      if (line.starts_with("event: ")) event.name = line.substr(7);
      if (line.starts_with("data: ")) event.data.append(line.substr(6)).push_back('\n');
    }
    if (event.data.empty()) continue;  // A comment.
    event.data.pop_back();
    return event;
  }
}

Result<void> Client::Fill(Context& ctx) {
  std::array<std::byte, 4096> buffer;
  RMQ_TRY(const size_t size, runtime::ReadSome(ctx, *stream_, buffer));
  if (size == 0) return Fail(ErrorCode::kClosed, "the stream ended");
  input_ += AsText(Slice(buffer).first(size));
  return {};
}

Result<Reply> Get(Context& ctx, runtime::Runtime& runtime, Endpoint server, std::string_view target,
                  Fields headers) {
  RMQ_TRY(Client client, Client::Connect(ctx, runtime, server));
  return client.Get(ctx, target, std::move(headers));
}

}  // namespace rmq::http
