// GracePeriods keeps the waits of a master running through a change of master.
//
// A master waits for absent clients: for the renewal of a lock or a lease, for a lite consumer's
// next request, for the outcome of a transaction. It keeps these times in memory, because a record
// for each renewal would be too costly. If each new master began them afresh, none would end while
// elections are frequent. So the master records the periods of overdue clients, and of clients that
// it has not heard yet. The next master goes on with what is left of them.
//
//   owners list their periods ─► Run writes what differs ─► the next master: Resume, Find, Left
//
// The table's clock counts the time in which masters have served, up to their last record. So a
// period can end late, and never ends early. One executor. Rules: META-30 to META-32.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/metadata_log.h"
#include "broker/tables/state_machine.h"
#include "runtime/clock.h"

namespace rmq::broker {

struct RecordedPeriod {
  int64_t ends_at = 0;  // by the table's clock, in ms
  int32_t count = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("count", count);
    v.Field("endsAt", ends_at);
  }
};

struct GracePeriodsChange {
  int64_t term = 0;
  int64_t previous_term = 0;  // The periods of a master before this term are dropped.
  int64_t clock = 0;
  std::map<std::string, RecordedPeriod> set;
  std::vector<std::string> remove;

  template <typename V>
  void Fields(V& v) {
    v.Field("clock", clock);
    v.Field("previousTerm", previous_term);
    v.Field("remove", remove);
    v.Field("set", set);
    v.Field("term", term);
  }
};

struct GracePeriodsState {
  int64_t term = 0;  // of the last record
  int64_t clock = 0;
  std::map<std::string, RecordedPeriod> periods;

  template <typename V>
  void Fields(V& v) {
    v.Field("clock", clock);
    v.Field("periods", periods);
    v.Field("term", term);
  }
};

class GracePeriods final : public Table<GracePeriodsChange, GracePeriodsState> {
 public:
  struct Period {
    nanoseconds left{};  // 0 or less: it is over
    int32_t count = 0;   // for an owner that limits its attempts
  };
  // The periods that the owners have now. Remove takes a name out of it, so a renewal may come
  // between the steps in which it is made.
  class List {
   public:
    explicit List(GracePeriods& table) : table_(table) {}
    // A name begins with a word that is its owner's alone.
    void Add(std::string name, const Period& period);

   private:
    GracePeriods& table_;
  };
  using Lister = std::function<Result<void>(Context&, List&)>;
  using Removals = std::vector<Proposer::Outcome>;

  // Both outlive it.
  GracePeriods(MetadataLog& log, const runtime::Clock& clock)
      : Table("gracePeriods"), log_(log), clock_(clock) {}

  // Call it when a master begins to serve, and before all other methods. `previous_term` is that of
  // the master before it. If that master has written no record here, it may have been of an earlier
  // release and have taken renewals, so all periods begin afresh.
  void Resume(int64_t term, int64_t previous_term);
  // Keeps the table equal to what `list_periods` lists, until `ctx` ends.
  void Run(Context& ctx, const Lister& list_periods);

  [[nodiscard]] std::optional<Period> Find(const std::string& name) const;
  [[nodiscard]] std::map<std::string, Period> FindAll(const std::string& prefix) const;
  // What is left for a client that this master has not heard. Without a recorded period, it has
  // `length` from Resume on.
  [[nodiscard]] nanoseconds Left(const std::string& name, nanoseconds length) const;

  // Proposes to remove those of `names` that are recorded, which usually are none. A renewal that
  // promises more time must not be confirmed before AwaitRemovals has succeeded.
  Removals Remove(const std::vector<std::string>& names);
  static Result<void> AwaitRemovals(Context& ctx, const Removals& removals);

 private:
  void ApplyChange(GracePeriodsChange change, const RecordInfo& record) override;
  Result<GracePeriodsState> CopyState(Context& ctx) const override;
  void ReplaceState(GracePeriodsState state) override;

  [[nodiscard]] int64_t now() const;
  // Empty if this master may not rely on them.
  [[nodiscard]] const std::map<std::string, RecordedPeriod>& recorded() const;
  [[nodiscard]] Period PeriodOf(const RecordedPeriod& period) const;
  Result<void> RecordListed(Context& ctx);
  [[nodiscard]] bool IsRecorded(const std::string& name, const RecordedPeriod& period) const;
  std::vector<Proposer::Outcome> Write(const std::map<std::string, RecordedPeriod>& set,
                                       const std::vector<std::string>& remove, Flush flush);

  MetadataLog& log_;
  const runtime::Clock& clock_;
  GracePeriodsState state_;
  const std::map<std::string, RecordedPeriod> none_;

  // Of the present master.
  int64_t term_ = 0;
  int64_t previous_term_ = 0;
  Tick resumed_at_;
  int64_t resumed_clock_ = 0;
  std::map<std::string, RecordedPeriod> listed_;  // and not yet compared with the table
  std::set<std::string> proposed_;  // the names that the last call of RecordListed has set
};

}  // namespace rmq::broker
