// An HTTP client for tests in the simulator: one connection, one request at a time. Calls end with
// their Context alone.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "http/message.h"
#include "http/parser.h"
#include "runtime/runtime.h"

namespace rmq::http {

struct Reply {
  int status = 0;
  Fields headers;
  std::string body;

  std::optional<std::string_view> header(std::string_view name) const {
    return FindHeader(headers, name);
  }
};

struct Event {
  std::string name;
  std::string data;
  bool operator==(const Event&) const = default;
};

class Client {
 public:
  static Result<Client> Connect(Context& ctx, runtime::Runtime& runtime, Endpoint server);

  // `target` is sent as it is: see PercentEncode. Host is the server's address unless `headers`
  // has one. For a stream of events the reply has no body: call NextEvent.
  Result<Reply> Call(Context& ctx, std::string_view method, std::string_view target,
                     Fields headers = {}, std::string_view body = {});
  Result<Reply> Get(Context& ctx, std::string_view target, Fields headers = {}) {
    return Call(ctx, "GET", target, std::move(headers));
  }
  Result<Reply> Post(Context& ctx, std::string_view target, std::string_view body,
                     Fields headers = {}) {
    return Call(ctx, "POST", target, std::move(headers), body);
  }
  // kClosed at the end of the stream.
  Result<Event> NextEvent(Context& ctx);

  // The halves of Call, for requests that it would not make.
  Result<void> Write(Context& ctx, std::string_view bytes);
  Result<Reply> ReadReply(Context& ctx, Parser::Kind kind = Parser::Kind::kResponse);

 private:
  explicit Client(std::unique_ptr<runtime::Stream> stream) : stream_(std::move(stream)) {}
  Result<void> Fill(Context& ctx);

  std::unique_ptr<runtime::Stream> stream_;
  std::string input_;
};

// One request on a connection of its own.
Result<Reply> Get(Context& ctx, runtime::Runtime& runtime, Endpoint server, std::string_view target,
                  Fields headers = {});

}  // namespace rmq::http
