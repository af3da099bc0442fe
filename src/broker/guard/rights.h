// Rights checks what one request needs against the policies of its user (ACCESS-6). Pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/config/broker_config.h"
#include "broker/guard/accounts.h"
#include "broker/guard/request_rules.h"

namespace rmq::broker {

class Rights {
 public:
  // The references outlive it.
  Rights(const BrokerConfig& config, const Account& user, IpAddress source)
      : config_(config), user_(user), source_(source) {}

  void RequireFor(const RequestRule& rule, const wire::RemotingCommand& request);
  void Require(access::Need need);

  [[nodiscard]] bool suffice() const { return lack_.empty(); }
  // The first need that is not met, for the user to read.
  [[nodiscard]] const std::string& lack() const { return lack_; }
  // The entry that has met the last need; null if none was asked.
  [[nodiscard]] const access::PolicyEntry* last_entry() const { return last_entry_; }

 private:
  void RequireForBody(const wire::RemotingCommand& request, access::Actions actions);
  template <typename Body>
  Body BodyOf(const wire::RemotingCommand& request);

  const BrokerConfig& config_;
  const Account& user_;
  const IpAddress source_;
  std::string lack_;
  const access::PolicyEntry* last_entry_ = nullptr;
};

}  // namespace rmq::broker
