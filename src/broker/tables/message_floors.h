// MessageFloors says up to which place in the log the messages of a topic are gone: by its
// reserve.time, by a purge, or because a lite topic has expired. The store keeps the floors and
// hides what lies below them. One executor. Rules: RETAIN-15 to RETAIN-17, LITE-9.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/tables/state_machine.h"
#include "store/floors.h"

namespace rmq::broker {

struct FloorsChange {
  std::vector<std::string> topics;
  std::optional<int64_t> floor;  // of `topics`; empty: the place of this record
  // The floors of lite topics at or in front of this are forgotten: their messages are gone.
  std::optional<int64_t> log_begin;

  template <typename V>
  void Fields(V& v) {
    v.Field("floor", floor);
    v.Field("logBegin", log_begin);
    v.Field("topics", topics);
  }
};

struct FloorsState {
  std::map<std::string, int64_t> floors;  // by topic

  template <typename V>
  void Fields(V& v) {
    v.Field("floors", floors);
  }
};

class MessageFloors final : public Table<FloorsChange, FloorsState> {
 public:
  // `floors` outlives it.
  explicit MessageFloors(store::Floors& floors) : Table("messageFloors"), floors_(floors) {}

  // Without a record: later messages must not lie below a floor. False: no floor lay behind it.
  bool ClampTo(CommitLogOffset log_end);

 private:
  void ApplyChange(FloorsChange change, const RecordInfo& record) override;
  Result<FloorsState> CopyState(Context& ctx) const override;
  void ReplaceState(FloorsState state) override;

  store::Floors& floors_;
};

}  // namespace rmq::broker
