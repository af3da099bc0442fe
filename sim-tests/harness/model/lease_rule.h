// LeaseRule judges pops, acks and changes of the invisible time: ORACLE-61 to ORACLE-64. It keeps
// the latest delivery of each message to each consumer group, and learns the groups' settings and
// resets from the requests that make them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/consumer/pop_call.h"
#include "harness/checkers/oracle.h"
#include "harness/checkers/parsed_filter.h"
#include "harness/model/rule.h"

namespace rmq::simtest {

class LeaseRule final : public Rule {
 public:
  explicit LeaseRule(Oracle& oracle) : oracle_(oracle) {}

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;
  void Pushed(const Exchange& call) override;

  // The ids of the members that were told since the last call that they have lost a lite topic.
  std::string TakeDisplacedClients(const std::string& group) {
    return std::exchange(displaced_clients_[group], {});
  }

  // --- for gRPC consumers, which check their proxies ---

  // All members of this orderly consumer group leave the order of a pop to the group's settings.
  void ExpectOrder(const std::string& group) { settings_[group].is_order_expected = true; }
  // How many acks and changes of the message a broker has answered with success.
  [[nodiscard]] int ConfirmationsOf(const std::string& group, const std::string& topic,
                                    const wire::ReceiptHandle& handle);

 private:
  // A successful request, behind which a record stands.
  struct Fact {
    Moment began;
    Tick answered;
  };
  struct Holder;
  struct Lease {
    std::string record;
    std::string unique_key;
    int64_t commit_log_offset = -1;
    Fact fact;  // from the pop to the last response that has changed the lease
    int64_t first_pop_time = 0;
    int64_t pop_time = 0;
    int32_t attempts_before_first = 0;
    int32_t earlier_attempts = 0;
    // With this delivery. They differ while a suspension is in doubt.
    int32_t least_attempts = 0;
    int32_t most_attempts = 0;
    Tick since;  // It lasts for `period` from here, or for less if its holder has asked for that.
    nanoseconds period{0};
    int open_changes = 0;
    bool changes_overlap = false;
    const Holder* holder = nullptr;
    std::string attempt_id;
    std::optional<Tick> acked;
    std::optional<std::string> message_group;  // if the pop was in order
    int confirmations = 0;
  };
  struct MessageGroup {
    std::map<int64_t, const Lease*> open;  // No ack of these has begun. By CommitLog offset.
    int64_t newest = -1;                   // the CommitLog offset of the newest delivered message
    Fact newest_fact;
  };
  struct Queue {
    std::map<int64_t, Lease> leases;  // by offset
    std::map<std::string, MessageGroup> message_groups;
  };
  struct Holder {
    nanoseconds shortest_period = nanoseconds::max();
    std::set<Lease*> leases;
  };
  // Of all brokers, because they copy settings from one another.
  struct Settings {
    int64_t least_limit = INT64_MAX;  // of attempts
    int64_t most_limit = 0;
    bool is_always_orderly = true;
    bool is_order_expected = false;
    bool resets_lite_topics = false;  // LITE-7
    std::map<int, Fact> written;      // for the first time, by broker
  };
  // Requests that end leases. `until` is the last response.
  struct Resets {
    int open = 0;
    Tick until{-1};
  };
  // A broker, a consumer group and a topic. An empty name in a reset stands for all.
  using Scope = std::tuple<int, std::string, std::string>;
  struct Receipt {
    Queue* queue = nullptr;
    Lease* lease = nullptr;
    int64_t pop_time = 0;
  };
  struct Pop;

  std::vector<Scope> ResetsIn(const Exchange& call);
  Receipt Find(int broker, const wire::AckMessageRequestHeader& ack);
  std::vector<Receipt> ReceiptsIn(const Exchange& call);
  std::vector<Holder*> HoldersIn(const Exchange& call);
  void ChangeAnswered(const Exchange& call);
  void PopAnswered(const Exchange& call, const wire::RemotingCommand& response);
  void Deliver(Pop& pop, const client::PoppedMessage& popped);
  void CheckAgain(const Pop& pop, const Lease& lease, int32_t earlier_attempts, int64_t pop_time);
  void CheckOrder(const Pop& pop, MessageGroup& group, const Lease& lease, bool is_first);
  [[nodiscard]] bool MayBeReset(const Pop& pop, Tick since) const;
  [[nodiscard]] Subject SubjectOfMessage(const Pop& pop, const Lease& lease) const;
  bool Excuses(Promise promise, const Pop& pop, const std::string& record, const Fact& fact);
  void Report(const char* checker, const Pop& pop, const Lease& lease, const Fact& fact,
              const std::string& what);

  Oracle& oracle_;
  ParsedFilters filters_;
  std::map<std::pair<Scope, int32_t>, Queue> queues_;
  std::map<std::pair<int, std::string>, Holder> holders_;
  std::map<std::string, Settings> settings_;
  std::map<Scope, Resets> resets_;
  // Pops that may have leased messages without a response that says so.
  std::map<Scope, int> open_pops_;
  std::multiset<std::string> open_attempt_ids_;
  std::map<std::string, std::string> displaced_clients_;  // by consumer group
};

}  // namespace rmq::simtest
