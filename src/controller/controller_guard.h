// Who may ask a controller what. It knows only the inner user. One executor.
// Rules: spec/ha/controller-server.md.
#pragma once

#include <optional>

#include "access/inner_user.h"
#include "access/refusal_log.h"
#include "config/port_keys.h"
#include "remoting/request.h"

namespace rmq::controller {

class ControllerGuard {
 public:
  // Both outlive it.
  ControllerGuard(runtime::Runtime& runtime, const config::PortConfig& config)
      : config_(config),
        inner_user_(config.access),
        log_(runtime, "controller", config.access.log_only) {}

  // Empty: the request is served.
  std::optional<wire::RemotingCommand> RefusalOf(const remoting::Request& request);

 private:
  const config::PortConfig& config_;
  access::InnerUser inner_user_;
  access::RefusalLog log_;
};

}  // namespace rmq::controller
