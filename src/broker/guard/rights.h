// Rights checks what one request needs against the policies of its user (ACCESS-6). It reads the
// broker's tables, and lives for one check.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/broker_config.h"
#include "broker/guard/accounts.h"
#include "broker/guard/request_rules.h"
#include "broker/tables/metadata.h"
#include "wire/message.h"

namespace rmq::broker {

class Rights {
 public:
  // The references outlive it.
  Rights(const BrokerConfig& config, Metadata& tables, const Account& user, IpAddress source)
      : config_(config), tables_(tables), user_(user), source_(source) {}

  void RequireFor(const RequestRule& rule, const wire::RemotingCommand& request);
  // The part of RequireFor that depends only on the rule's `topic_field` and `group_field`.
  void RequireOnNames(const RequestRule& rule, std::string_view topic, std::string_view group);
  // LITE-11: the part of RequireFor that depends on the message of a send.
  void RequireOnLightQueues(std::string_view topic, std::string_view properties, Slice body);
  // `group` is the consumer group that the request names, or empty (ACCESS-30).
  void Require(access::Need need, std::string_view group = {});
  // ACCESS-27.
  void RequireOnMessage(const wire::StoredMessage& message, access::Actions actions,
                        std::string_view group);

  [[nodiscard]] bool suffice() const { return lack_.empty(); }
  // The first need that is not met, for the user to read.
  [[nodiscard]] const std::string& lack() const { return lack_; }
  // The entry that has met the last need; null if none was asked.
  [[nodiscard]] const access::PolicyEntry* last_entry() const { return last_entry_; }

 private:
  void RequireForBody(const wire::RemotingCommand& request, access::Actions actions);
  void RequireOnLiteParents(std::string_view group, access::Actions actions);
  void RequireToSave(const wire::SubscriptionGroupConfig& group, access::Actions actions);
  template <typename Body>
  Body BodyOf(const wire::RemotingCommand& request);
  void RequireOnTopic(std::string_view topic, access::Actions actions, std::string_view group);
  void RequireOnRetryTopic(std::string_view topic, access::Actions actions, std::string_view group);
  void RequireOnCopies(std::string_view topic, access::Actions actions, std::string_view group,
                       std::string_view origin);
  void RequireUnlessOwnRetries(std::string_view topic, access::Actions actions,
                               std::string_view group);

  [[nodiscard]] std::vector<std::string_view> OwnersOf(std::string_view retry_topic,
                                                       std::string_view group) const;
  [[nodiscard]] bool IsTraceTopic(std::string_view topic) const;
  [[nodiscard]] bool HoldsCopies(std::string_view topic) const;
  [[nodiscard]] bool KeepsDefaultRight(std::string_view topic) const;
  [[nodiscard]] access::Decision Decide(const access::Need& need) const {
    return user_.policies.Decide(need, source_);
  }
  void Demand(const access::Need& need) { Note(need, Decide(need)); }
  void Note(const access::Need& need, const access::Decision& decision);

  const BrokerConfig& config_;
  Metadata& tables_;
  const Account& user_;
  const IpAddress source_;
  std::string lack_;
  const access::PolicyEntry* last_entry_ = nullptr;
};

}  // namespace rmq::broker
