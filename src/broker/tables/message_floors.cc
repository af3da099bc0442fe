#include "broker/tables/message_floors.h"

#include <utility>

namespace rmq::broker {

bool MessageFloors::ClampTo(CommitLogOffset log_end) {
  if (!floors_.ClampTo(log_end)) return false;
  MarkChanged();
  return true;
}

void MessageFloors::ApplyChange(FloorsChange change, const RecordInfo& record) {
  if (change.log_begin.has_value()) floors_.ForgetEndsUpTo(CommitLogOffset{*change.log_begin});
  const CommitLogOffset floor{change.floor.value_or(record.offset.value)};
  for (const std::string& topic : change.topics) floors_.Raise(topic, floor);
  MarkChanged();
}

Result<FloorsState> MessageFloors::CopyState(Context& ctx) const {
  FloorsState state;
  RMQ_TRY(ForEachInSteps(ctx, floors_.all(), [&](const std::string& topic, CommitLogOffset floor) {
    state.floors.emplace_hint(state.floors.end(), topic, floor.value);
  }));
  return state;
}

void MessageFloors::ReplaceState(FloorsState state) {
  store::Floors::ByTopic floors;
  for (const auto& [topic, floor] : state.floors) {
    floors.emplace_hint(floors.end(), topic, CommitLogOffset{floor});
  }
  floors_.Replace(std::move(floors));
}

}  // namespace rmq::broker
