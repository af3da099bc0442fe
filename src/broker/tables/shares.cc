#include "broker/tables/shares.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/assert.h"

namespace rmq::broker {
namespace {

// The index of the turn that holds at `offset`.
size_t TurnAt(const std::vector<Turn>& turns, int64_t offset) {
  const auto later = std::ranges::upper_bound(turns, offset, {}, &Turn::from);
  return later == turns.begin() ? 0 : static_cast<size_t>(later - turns.begin()) - 1;
}

bool IsInAnyTurn(const std::vector<Turn>& turns, int64_t set) {
  return std::ranges::any_of(
      turns, [&](const Turn& turn) { return std::ranges::contains(turn.order, set); });
}

}  // namespace

Shares Shares::OfWholeGroup(int64_t floor, int64_t until) {
  Shares whole{.shares = {{.position = floor}}, .turns = {{.from = floor, .order = {kWholeGroup}}}};
  if (until > floor) whole.Reorder(until, {kWholeGroup});
  return whole;
}

bool Shares::IsWellFormed() const {
  const auto has_its_shares = [&](const Turn& turn) {
    return !turn.order.empty() &&
           std::ranges::all_of(turn.order, [&](int64_t set) { return Find(set) != nullptr; });
  };
  const auto is_named = [&](const Share& share) {
    return Find(share.set) == &share && IsInAnyTurn(turns, share.set);
  };
  return !turns.empty() && std::ranges::is_sorted(turns, {}, &Turn::from) &&
         std::ranges::all_of(turns, has_its_shares) && std::ranges::all_of(shares, is_named);
}

int64_t Shares::floor() const {
  return std::ranges::min(shares | std::views::transform(&Share::position));
}

const Share* Shares::Find(int64_t set) const {
  const auto found = std::ranges::find(shares, set, &Share::set);
  return found == shares.end() ? nullptr : &*found;
}

const std::vector<int64_t>& Shares::OrderAt(int64_t offset) const {
  return turns[TurnAt(turns, offset)].order;
}

std::optional<int64_t> Shares::OwnerOf(int64_t offset,
                                       const std::function<bool(const Share&)>& selects) const {
  for (const int64_t set : OrderAt(offset)) {
    if (selects(*Find(set))) return set;
  }
  return std::nullopt;
}

void Shares::Join(int64_t set, std::vector<SetFilter> filters,
                  const std::function<bool(int64_t)>& yields) {
  RMQ_ASSERT(set != kWholeGroup && Find(set) == nullptr);
  shares.push_back({.set = set, .position = floor(), .filters = std::move(filters)});
  for (Turn& turn : turns) {
    std::erase(turn.order, kWholeGroup);
    turn.order.insert(std::ranges::find_if(turn.order, yields), set);
  }
  Prune();
}

void Shares::Reorder(int64_t from, std::vector<int64_t> order) {
  if (from > turns.back().from) turns.push_back({.from = from});
  turns.back().order = std::move(order);
  Prune();
  RMQ_ASSERT(IsWellFormed());
}

void Shares::Demote(int64_t set) {
  const int64_t from = Find(set)->position;
  size_t first = TurnAt(turns, from);
  if (turns[first].from < from) {
    Turn rest{.from = from, .order = turns[first].order};
    turns.insert(turns.begin() + static_cast<ptrdiff_t>(++first), std::move(rest));
  }
  for (Turn& turn : turns | std::views::drop(first)) {
    if (std::erase(turn.order, set) > 0) turn.order.push_back(set);
  }
  for (Share& share : shares) share.position = std::min(share.position, from);
  Prune();
}

void Shares::Advance(int64_t set, int64_t position) {
  for (Share& share : shares) {
    if (share.set == set) share.position = std::max(share.position, position);
  }
  Prune();
}

void Shares::AdvanceAll(int64_t position) {
  for (Share& share : shares) share.position = std::max(share.position, position);
  Prune();
}

void Shares::MoveAll(int64_t position) {
  for (Share& share : shares) share.position = position;
  Prune();
}

void Shares::ClampTo(int64_t end) {
  for (Share& share : shares) share.position = std::min(share.position, end);
  for (Turn& turn : turns) turn.from = std::min(turn.from, end);
  Prune();
}

// A set that leaves may have held the floor, so more turns may then be over.
void Shares::Prune() {
  for (;;) {
    std::erase_if(shares, [&](const Share& share) { return !IsInAnyTurn(turns, share.set); });
    if (turns.size() == 1 || turns[1].from > floor()) return;
    turns.erase(turns.begin());
  }
}

}  // namespace rmq::broker
