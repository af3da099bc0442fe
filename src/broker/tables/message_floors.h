// MessageFloors says up to which place in the log the messages of a topic are gone: by its
// reserve.time, by a purge, or because a lite topic has expired. The store keeps the floors and
// hides what lies below them. The table also has the choice of the messages that outlive their log
// files. One executor. Rules: RETAIN-15 to RETAIN-17, LITE-9, KEPT-10.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/tables/state_machine.h"
#include "store/floors.h"
#include "store/kept/kept_choice.h"
#include "store/message_store.h"

namespace rmq::broker {

struct FloorsChange {
  std::vector<std::string> topics;
  std::optional<int64_t> floor;  // of `topics`; empty: the place of this record
  // The floors of lite topics at or in front of this are forgotten: their messages are gone.
  std::optional<int64_t> log_begin;
  std::optional<store::KeptChange> kept;

  template <typename V>
  void Fields(V& v) {
    v.Field("floor", floor);
    v.Field("kept", kept);
    v.Field("logBegin", log_begin);
    v.Field("topics", topics);
  }
};

struct FloorsState {
  std::map<std::string, int64_t> floors;  // by topic
  std::optional<store::KeptChange> kept;  // It makes the choice out of an empty one.

  template <typename V>
  void Fields(V& v) {
    v.Field("floors", floors);
    v.Field("kept", kept);
  }
};

class MessageFloors final : public Table<FloorsChange, FloorsState> {
 public:
  // `store` outlives it.
  explicit MessageFloors(store::MessageStore& store)
      : Table("messageFloors"), floors_(store.floors()), extracts_(store.extracts()) {}

  // Without a record: later messages must not lie below a floor. False: no floor lay behind it.
  bool ClampTo(CommitLogOffset log_end);

 private:
  void ApplyChange(FloorsChange change, const RecordInfo& record) override;
  Result<FloorsState> CopyState(Context& ctx) const override;
  void ReplaceState(FloorsState state) override;
  void ForgetEndsUpTo(CommitLogOffset log_begin);

  store::Floors& floors_;
  store::Extracts& extracts_;
};

}  // namespace rmq::broker
