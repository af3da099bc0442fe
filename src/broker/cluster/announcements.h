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
  // `name_server` has taken the topics as of `version`.
  void Heard(std::string_view name_server, const wire::DataVersion& version);
  // `name_server` does not answer: Wait does not wait for it until it is Heard again.
  void Silent(std::string_view name_server);
  // Returns when all NameServers that answer know `version`, at the latest after kPatience.
  void Wait(Context& ctx, const wire::DataVersion& version);
  // Those that have taken the last registration.
  int64_t name_server_count() const { return std::ssize(heard_); }

 private:
  // Producers wait 3 s for an answer.
  static constexpr seconds kPatience{1};

  std::map<std::string, wire::DataVersion, std::less<>> heard_;  // by NameServer
  runtime::Condition changed_;
};

}  // namespace rmq::broker
