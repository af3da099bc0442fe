// A drain moves waiting messages and dead letters to another replica group. A rig has only one, so
// it undoes the drain, and has the same broker adopt them later (SCALE-20 to SCALE-25).

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "rigs/broker/stage.h"
#include "wire/base64.h"
#include "wire/inspection.h"
#include "wire/json_bean.h"
#include "wire/scaling.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

constexpr Ms kLongestMove = 8 * kLongestBurst;

Command SwitchDrain(bool drains) {
  return ChangeOf(drains ? "begin a drain" : "undo the drain",
                  WithBody(wire::MakeRequest(RequestCode::kUpdateDrain),
                           wire::ToJson(wire::DrainSwitch{.draining = drains})),
                  [](Reference&) {});
}

// SCALE-13, SCALE-22.
Command CountOfWaiting() {
  RemotingCommand request = wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo);
  request.ext_fields.Set(wire::kInspectField, wire::kInspectDrain);
  return {.text = "count what waits",
          .invariant = "I9",
          .request = std::move(request),
          .predict =
              [](Reference& state) { return Reply{.facts = fmt::to_string(state.waiting.size())}; },
          .read =
              [](const RemotingCommand& response) {
                int64_t count = 0;
                const auto status = wire::FromJson<wire::DrainStatus>(response.body);
                for (const wire::Leftover& left : status.value_or({}).left) {
                  if (left.kind == "timers" || left.kind == "delays") count += left.count;
                }
                return fmt::to_string(count);
              }};
}

// A timer counts twice while it rolls, which it does at the beginning of a slot.
void CountWaiting(Stage& stage) {
  constexpr Ms kTimeOfARequest = 50;
  const Ms into_slot = (stage.history.now() + kTimeOfARequest) % kTimerPrecision;
  if (into_slot > kTimeOfARequest + kLatency) stage.judge.Run(CountOfWaiting());
}

std::string NameOf(const std::string& topic, const std::string& id) {
  return fmt::format("{}:{}", topic, id);
}

std::string NameOf(const Waiting& one) {
  return NameOf(one.to.topic, one.message.content->id);
}

// The listed messages, each with its name.
using Listing = std::multimap<std::string, wire::MovableMessage>;

Listing ListMovable(Stage& stage) {
  Listing listing;
  const auto read = [&](const RemotingCommand& response) {
    const auto body = wire::FromJson<wire::MovableMessages>(response.body);
    for (const wire::MovableMessage& listed : body.value_or({}).messages) {
      const std::string record = wire::FromBase64(listed.record).value_or("");
      const auto stored = wire::DecodeStoredMessage(AsBytes(record), {.verify_crc = true});
      listing.emplace(NameOf(listed.topic, stored ? stage.IdOf(*stored) : "corrupt"), listed);
    }
    return fmt::to_string(fmt::join(listing | std::views::keys, " "));
  };
  const auto predict = [](Reference& state) {
    std::multiset<std::string> names;
    for (const Waiting& one : state.Movable()) names.insert(NameOf(one));
    return Reply{.facts = fmt::to_string(fmt::join(names, " "))};
  };
  stage.judge.Run({.text = "list what can be moved",
                   .invariant = "I1",
                   .request = wire::MakeRequest(RequestCode::kListMovableMessages),
                   .predict = predict,
                   .read = read});
  return listing;
}

}  // namespace

void MoveMessagesAway(Stage& stage) {
  stage.Settle(kLongestMove);
  stage.Audit();
  const Ms boundary = stage.history.now() + kShortestMovedWait;
  const auto is_at_boundary = [&](const Waiting& one) {
    return one.due.until >= boundary && one.due.from <= boundary + kLongestMove;
  };
  if (stage.judge.candidates().size() > 1 ||
      std::ranges::any_of(stage.reference().waiting, is_at_boundary)) {
    return;
  }
  stage.judge.Run(SwitchDrain(true));
  CountWaiting(stage);
  const Listing listing = ListMovable(stage);
  if (stage.history.is_violated()) return;

  Reference before = stage.reference();
  before.now = {stage.history.now(), stage.history.now()};
  wire::MovableMessages dropped;
  for (const Waiting& one : before.Movable()) {
    const std::string& id = one.message.content->id;
    std::erase_if(stage.timers, [&](const Stage::Timer& timer) { return timer.id == id; });
    std::erase_if(stage.repeatable_sends,
                  [&](const Send& send) { return send.contents.front()->id == id; });
    // SCALE-21: two dead letters of one message have one copy.
    const bool is_twin = one.due == Span() && !stage.moved_dead_letters.insert(NameOf(one)).second;
    if (listing.count(NameOf(one)) == 1 && !is_twin) {
      stage.moved.push_back({one, wire::ToJson(wire::MovableMessages{
                                      .messages = {listing.find(NameOf(one))->second}})});
    }
  }
  dropped.messages.append_range(listing | std::views::values);
  stage.judge.Run(
      ChangeOf("drop what was listed",
               WithBody(wire::MakeRequest(RequestCode::kDropMovedMessages), wire::ToJson(dropped)),
               [](Reference& state) { state.DropMovable(); }));
  ListMovable(stage);
  CountWaiting(stage);
  stage.judge.Run(SwitchDrain(false));
}

std::optional<Command> DrawAdoption(Stage& stage) {
  if (stage.moved.empty()) return std::nullopt;
  const int number = stage.history.Draw("command: which", std::ssize(stage.moved));
  const Waiting one = stage.moved[number].original;
  return stage.From(
      {.text = "adopt " + NameOf(one),
       .invariant = "I1",
       .request =
           WithBody(wire::MakeRequest(RequestCode::kAdoptMessages), stage.moved[number].body),
       .predict = [one, number](Reference& state) { return state.Adopt(number, one); },
       .may_be_cut_off = true},
      {});
}

}  // namespace rmq::simtest::rigs
