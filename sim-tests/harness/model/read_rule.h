// ReadRule judges the records that pulls, pops, peeks, views and queries return, and the offsets in
// the response to a pull. ORACLE-69, ORACLE-53.
#pragma once

#include <array>
#include <map>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "harness/model/known_records.h"
#include "harness/model/subscriptions.h"

namespace rmq::simtest {

class ReadRule final : public Rule {
 public:
  ReadRule(Cluster& cluster, KnownRecords& records) : cluster_(cluster), records_(records) {}

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;

  [[nodiscard]] const Subscriptions& subscriptions() const { return subscriptions_; }

 private:
  using Records = std::span<const wire::StoredMessage>;
  // A pull with its response.
  struct Pull {
    const Exchange& call;
    std::string group;
    MessageQueue queue;
    int64_t from = 0;
    int64_t next = 0;
    int64_t min = 0;
    int64_t max = 0;
  };
  // Messages become readable in the order of the log (STORE-13).
  struct Readable {
    std::pair<int, int> life_and_cuts;
    std::map<int64_t, Tick> since;  // by log offset: when the node first returned that record
  };

  // False: the record is not as it was sent.
  bool CheckRecord(const Exchange& call, const wire::StoredMessage& record);
  void CheckPull(const Exchange& call, const wire::RemotingCommand& response, Records records);
  void CheckPulledRecords(const Pull& pull, Records records);
  void CheckAgainstKnownQueue(const Pull& pull, Records records);
  [[nodiscard]] bool MaySkip(const Pull& pull, std::string_view properties) const;
  void CheckWasWoken(const Pull& pull, const wire::StoredMessage& first);
  void CheckPop(const Exchange& call, Records records);
  void CheckQuery(const Exchange& call, Records records);
  void Report(const char* invariant, const Exchange& call, std::string_view fault);

  // Null unless the master is called.
  Readable* ReadableAt(const Exchange& call);
  // kNever: no response has shown that the called master can read its log up to there.
  Tick ReadableSince(const Exchange& call, int64_t log_offset);

  Cluster& cluster_;
  KnownRecords& records_;
  Subscriptions subscriptions_;
  // Hashes of records. Most are read several times, and are checked again only after a cut.
  std::unordered_set<uint64_t> checked_;
  std::map<int, Readable> readable_;  // by node
  // By connection: its last two answered calls that lie some seconds apart.
  std::unordered_map<uint64_t, std::array<Interval, 2>> answered_;
  bool limits_may_have_changed_ = false;
};

}  // namespace rmq::simtest
