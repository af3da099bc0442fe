// Who may ask a NameServer what (ACCESS-16). One executor.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/options.h"
#include "access/refusal_log.h"
#include "access/signature.h"
#include "remoting/request.h"

namespace rmq::namesrv {

class NameServerGuard {
 public:
  // Both outlive it.
  NameServerGuard(runtime::Runtime& runtime, const access::Options& options);

  std::optional<wire::RemotingCommand> RefusalOf(const remoting::Request& request);

 private:
  const access::Options& options_;
  std::vector<std::pair<std::string, access::SigningKey>> super_users_;
  access::RefusalLog log_;
};

}  // namespace rmq::namesrv
