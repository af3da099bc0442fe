#include "broker/cluster/announcements.h"

#include <algorithm>

#include "base/marks.h"

namespace rmq::broker {

void Announcements::Heard(std::string_view name_server, const wire::DataVersion& version) {
  heard_.insert_or_assign(std::string(name_server), version);
  changed_.NotifyAll();
}

void Announcements::Silent(std::string_view name_server) {
  const auto found = heard_.find(name_server);
  if (found != heard_.end()) heard_.erase(found);
  changed_.NotifyAll();
}

void Announcements::Wait(Context& ctx, const wire::DataVersion& version) {
  Context patient = ctx.WithTimeout(kPatience);
  const auto late = [&](const auto& name_server) {
    return name_server.second.counter < version.counter;
  };
  while (std::ranges::any_of(heard_, late)) {
    RMQ_REACHED("broker: a new topic waits for the NameServers");
    if (!changed_.Wait(patient).has_value()) return;
  }
}

}  // namespace rmq::broker
