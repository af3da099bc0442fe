#include "broker/tables/message_floors.h"

#include <utility>

#include "store/kept/extracts.h"

namespace rmq::broker {

bool MessageFloors::ClampTo(CommitLogOffset log_end) {
  // The log has been lost, and the choice would be about other messages.
  const bool is_choice_ahead = extracts_.choice().until > log_end.value;
  if (is_choice_ahead) extracts_.Replace({});
  if (!floors_.ClampTo(log_end) && !is_choice_ahead) return false;
  MarkChanged();
  return true;
}

// KEPT-11: the extracts may still have messages that these floors hide.
void MessageFloors::ForgetEndsUpTo(CommitLogOffset log_begin) {
  store::KeptChange change;
  for (const auto& [topic, floor] : floors_.all()) {
    const store::KeptQueue* kept = extracts_.choice().Find(topic, 0);
    if (kept == nullptr || floors_.EndOfLastLife(topic).value <= kept->since) continue;
    change.queues.push_back({topic, 0, store::KeptQueue{.from = kept->from, .since = floor.value}});
  }
  extracts_.Apply(change);
  floors_.ForgetEndsUpTo(log_begin);
}

void MessageFloors::ApplyChange(FloorsChange change, const RecordInfo& record) {
  if (change.log_begin.has_value()) ForgetEndsUpTo(CommitLogOffset{*change.log_begin});
  if (change.kept.has_value()) extracts_.Apply(*change.kept);
  const CommitLogOffset floor{change.floor.value_or(record.offset.value)};
  for (const std::string& topic : change.topics) floors_.Raise(topic, floor);
  MarkChanged();
}

Result<FloorsState> MessageFloors::CopyState(Context& ctx) const {
  FloorsState state;
  RMQ_TRY(ForEachInSteps(ctx, floors_.all(), [&](const std::string& topic, CommitLogOffset floor) {
    state.floors.emplace_hint(state.floors.end(), topic, floor.value);
  }));
  const store::KeptChoice& choice = extracts_.choice();
  if (choice.until == 0 && choice.topics.empty()) return state;
  store::KeptChange& kept = state.kept.emplace();
  kept.added_files.assign_range(choice.files);
  kept.until = choice.until;
  RMQ_TRY(ForEachInSteps(ctx, choice.topics, [&](const std::string& topic, const auto& queues) {
    for (const auto& [id, queue] : queues) kept.queues.push_back({topic, id, queue});
    ctx.Spend(std::ssize(queues));
  }));
  return state;
}

void MessageFloors::ReplaceState(FloorsState state) {
  store::Floors::ByTopic floors;
  for (const auto& [topic, floor] : state.floors) {
    floors.emplace_hint(floors.end(), topic, CommitLogOffset{floor});
  }
  floors_.Replace(std::move(floors));
  store::KeptChoice choice;
  if (state.kept.has_value()) choice.Apply(*state.kept);
  extracts_.Replace(std::move(choice));
}

}  // namespace rmq::broker
