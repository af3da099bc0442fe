// A RouteWatch reads the responses of a NameServer. Inside the simulation all servers have the
// address 127.0.0.1, and it puts the host in that place at which real clients reach them. SERVE-3.
#pragma once

#include <fmt/format.h>

#include <string>

#include "serve/frame_tap.h"

namespace rmq::simtest {

class RouteWatch final : public FrameWatch {
 public:
  explicit RouteWatch(std::string_view host) : advertised_(fmt::format("\"{}:", host)) {}

  Fate Requested(wire::RemotingCommand& /*request*/) override { return Fate::kPasses; }

  Fate Answered(wire::RemotingCommand& response) override {
    constexpr std::string_view kSimulated = "\"127.0.0.1:";
    if (advertised_ == kSimulated) return Fate::kPasses;
    std::string body(response.body.text());
    for (size_t at = body.find(kSimulated); at != std::string::npos;
         at = body.find(kSimulated, at + advertised_.size())) {
      body.replace(at, kSimulated.size(), advertised_);
    }
    response.body = Bytes::Copy(body);
    return Fate::kChanged;
  }

 private:
  const std::string advertised_;  // as an address begins in JSON
};

}  // namespace rmq::simtest
