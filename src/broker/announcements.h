// Announcements: which state of the topics each NameServer has heard of, so that nobody is told of
// a new topic before clients can find it (BROKER-68). One executor.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "runtime/mutex.h"
#include "wire/data_version.h"

namespace rmq::broker {

class Announcements {
 public:
  // `name_server`, or a replica, has taken the topics as of `version`. It counts as silent from
  // `until` on.
  void Heard(std::string_view name_server, const wire::DataVersion& version, Tick until = kNever);
  // `name_server` does not answer: Wait does not wait for it until it is Heard again.
  void Silent(std::string_view name_server);
  // Returns when all NameServers that answer know `version`, at the latest after kPatience.
  void Wait(Context& ctx, const wire::DataVersion& version);
  // Those that have taken the last registration.
  int64_t name_server_count() const;

 private:
  // Producers wait 3 s for an answer.
  static constexpr seconds kPatience{1};

  struct Listener {
    wire::DataVersion version;
    Tick until;
  };

  std::map<std::string, Listener, std::less<>> heard_;  // by NameServer
  runtime::Condition changed_;
};

}  // namespace rmq::broker
