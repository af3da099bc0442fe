// An HTTP/1.1 server over the seam's streams, with server-sent events. Rules: spec/http.md.
//
//   RMQ_TRY(auto server, Server::Listen(ctx, runtime, at, [](Context& ctx, const Request& request)
//   {
//     if (request.path != "/hello") return TextResponse(404, "no such page\n");
//     return TextResponse(200, "hello\n");
//   }));
//   …
//   server->Close(ctx);
//
// Each connection has a fiber on the executor that called Listen, so the handler may suspend, and
// runs for several requests at once. Close the server before what the handler uses dies.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/unique_function.h"
#include "http/message.h"
#include "http/parser.h"
#include "runtime/connection_limiter.h"
#include "runtime/preamble_listener.h"
#include "runtime/runtime.h"

namespace rmq::http {

class EventSink {
 public:
  virtual ~EventSink() = default;
  // Writes one event. `data` may have several lines; an empty `name` is the browser's "message".
  // Fails, and ends the stream, if the peer has left or takes nothing for `write_timeout`.
  // kInvalidArgument if the name has a line break.
  virtual Result<void> Send(Context& ctx, std::string_view name, std::string_view data) = 0;
};

// Sends events until it returns. Its Context has no deadline, and is cancelled when the peer leaves
// or the server closes. The Request lives as long as it runs.
using EventSource = UniqueFunction<void(Context&, EventSink&)>;

struct Response {
  int status = 200;
  Fields headers;  // the server adds Date, Content-Length and Connection
  std::string body;
  EventSource events;  // if set, in place of the body
};

Response TextResponse(int status, std::string text);
Response EventResponse(EventSource events);

// The Context ends after `handler_timeout`, or when the server closes.
using Handler = UniqueFunction<Response(Context&, const Request&)>;

struct ServerOptions {
  SizeLimits limits;
  // If set, it is called once for a request whose body has passed `unscreened_bytes` and is not
  // complete. If it returns a response, that is sent and the connection ends (HTTP-9).
  std::function<std::optional<Response>(Context&, const Request&)> screen;
  size_t unscreened_bytes = 0;
  size_t max_connections = 256;
  size_t max_connections_per_address = SIZE_MAX;
  milliseconds idle_timeout{120'000};  // between two requests
  // From a request's first byte to its last, and from the connection's start to its first byte.
  milliseconds request_timeout{10'000};
  milliseconds handler_timeout{30'000};
  milliseconds write_timeout{30'000};    // for a whole response, or one event
  milliseconds event_heartbeat{15'000};  // a comment shows proxies that a stream is alive
  // A port that enforces TLS answers a GET of these without it (METRICS-24).
  std::vector<std::string> probe_paths = {};
  // If set, the port reads PROXY preambles (CONN-24).
  std::optional<runtime::PreambleOptions> preambles = std::nullopt;
};

class Server {
 public:
  // kAlreadyExists if the port is taken; the message names it.
  static Result<std::unique_ptr<Server>> Listen(Context& ctx, runtime::Runtime& runtime,
                                                Endpoint at, Handler handler,
                                                ServerOptions options = {});
  ~Server();  // REQUIRES: closed, or its process is dead

  Endpoint local() const { return local_; }
  size_t connection_count() const { return connections_; }

  // Stops listening, cancels handlers and event sources, and waits for their end.
  void Close(Context& ctx);

 private:
  class Connection;

  Server(runtime::Runtime& runtime, std::unique_ptr<runtime::Listener> listener, Handler handler,
         ServerOptions options);
  void AcceptAll(Context& ctx);
  void Admit(Context& ctx, std::unique_ptr<runtime::Stream> stream);

  runtime::Runtime& runtime_;
  const Endpoint local_;
  std::unique_ptr<runtime::Listener> listener_;
  Handler handler_;
  const ServerOptions options_;
  size_t connections_ = 0;
  size_t refusals_ = 0;  // connections beyond the limit that are being told so
  runtime::ConnectionLimiter limiter_;
  runtime::Gate gate_;
};

}  // namespace rmq::http
