// A simulated proxy in front of a broker that has the topic "t" and has leased a message to the
// group "g". Whatever a fuzz target does to it, the proxy must go on serving, and stop cleanly.
#pragma once

#include <functional>
#include <string>

#include "proxy/client_for_test.h"

namespace rmq::fuzz {

struct FuzzedProxy {
  runtime::Runtime& runtime;
  std::string address;
  proxy::TestClient& client;
};

// The Context of `use` has a deadline. A violation ends the process.
void WithProxy(const std::function<void(Context&, const FuzzedProxy&)>& use);

}  // namespace rmq::fuzz
