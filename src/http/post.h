// One POST to a URL, on a connection of its own: for webhooks. Redirects are not followed. Rules
// CONSOLE-34 and TLS-11.
#pragma once

#include <string>
#include <string_view>

#include "runtime/runtime.h"

namespace rmq::http {

struct Url {
  std::string host;
  uint16_t port = 0;
  std::string target;  // path and query
  bool https = false;

  // "http[s]://host[:port][/path]". kInvalidArgument says what is wrong, and leaves the path out:
  // it may be a secret.
  static Result<Url> Parse(std::string_view text);
};

// Returns the status of the answer. Fails as Network and Stream do, with kClosed if the answer ends
// within its head, and with kCorruption if it is no HTTP. `ctx` must have a deadline.
Result<int> PostJson(Context& ctx, runtime::Network& network, const Url& url,
                     std::string_view body);

}  // namespace rmq::http
