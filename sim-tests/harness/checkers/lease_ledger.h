// LeaseLedger judges the groups that pop one topic of one broker, by answers alone: ORACLE-61 to
// ORACLE-64. One sender sends one message after the other. Violations go to the Oracle.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class LeaseLedger {
 public:
  // When a request began.
  struct Moment {
    Tick at;
    int cuts = 0;
  };
  struct Group {
    std::string name;
    bool in_order = false;
    int32_t attempt_limit = 0;
  };
  struct Delivery {
    MessageId id;
    int64_t offset = 0;  // A send that was repeated leaves two messages with one id.
    int64_t pop_time = 0;
    int32_t earlier_attempts = 0;
    bool through_proxy = false;
  };

  LeaseLedger(Cluster& cluster, Oracle& oracle, int broker, std::string topic)
      : cluster_(cluster),
        oracle_(oracle),
        name_(Cluster::BrokerName(broker)),
        topic_(std::move(topic)) {}

  [[nodiscard]] Moment Now() const { return {cluster_.sim().Now(), oracle_.cuts()}; }

  // The group's settings were written.
  void Configured(const Group& group, Moment began);
  // `for_all`: false if the filter of the groups that are not in order rejects it.
  void SendBegan(const MessageId& id, const std::string& message_group, bool for_all);
  void SendAcked(const MessageId& id, Moment began);

  // The calls that end a request come right after its answer.
  void Popped(const Group& group, const std::vector<Delivery>& batch, Moment began,
              nanoseconds invisible);
  void AckBegan(const Group& group, const Delivery& delivery);
  void Acked(const Group& group, const Delivery& delivery, Moment began);
  void ChangeBegan(const Group& group, const Delivery& delivery, nanoseconds invisible,
                   bool suspend);
  void Changed(const Group& group, const Delivery& delivery, Moment began, nanoseconds invisible);
  // Its holder has been renewed for `period`.
  void Renewed(const Group& group, const Delivery& delivery, Moment began, nanoseconds period);
  // The group is reset to the begin of the topic, once in a run at most.
  void ResetBegan(const Group& group);
  void ResetAcked(const Group& group, Moment began);

  // What `group` still owes or is owed; empty: nothing. `names` are those of Cluster::NamesInLogs.
  [[nodiscard]] std::string Unfinished(const Group& group, const RecordNames& names) const;

 private:
  // An answer that a record stands behind.
  struct Fact {
    Moment began;
    Tick answered;
  };
  struct Sent {
    MessageId id;
    std::string message_group;
    bool for_all = true;
    Tick began;
    std::optional<Fact> acked;
  };
  struct Leased {
    Fact fact;
    Tick not_before;
    int32_t attempts = 0;  // at least, with this one
  };
  struct Copy {
    std::map<int64_t, Leased> leases;  // by pop time
    std::optional<Fact> acked;
    Tick acked_pop_began;
  };
  struct Seen {
    std::map<int64_t, Copy> copies;  // by offset
    Tick last_delivered{-1};
    int32_t attempts_before_last = 0;
    int cuts_before_last_pop = 0;
    bool ack_began = false;
  };
  struct OfGroup {
    std::map<MessageId, Seen> messages;
    std::vector<Interval> configured;
    std::optional<Interval> reset;  // It ends with kNever unless it was answered.
    std::optional<Fact> reset_fact;
  };

  [[nodiscard]] Fact AnsweredNow(Moment began) const { return {began, cluster_.sim().Now()}; }
  [[nodiscard]] bool MayBeUndone(const Group& group, const Fact& fact) const;
  [[nodiscard]] bool MayBeLost(const Sent& sent) const;
  [[nodiscard]] bool MayHaveDefaults(const Group& group, Tick since) const;
  Leased& LeaseOf(const Group& group, const Delivery& delivery);
  void CheckAgain(const Group& group, const Delivery& delivery, Moment began);
  void CheckOrder(const Group& group, size_t number, bool is_first_attempt);
  void Report(const char* invariant, const Group& group, const MessageId& id,
              const std::string& what);

  Cluster& cluster_;
  Oracle& oracle_;
  const std::string name_;
  const std::string topic_;
  std::vector<Sent> sent_;
  std::map<MessageId, size_t> numbers_;
  std::map<std::string, OfGroup> groups_;
};

}  // namespace rmq::simtest
