#include "sim/policy.h"

#include <algorithm>
#include <array>
#include <set>
#include <unordered_map>

#include "base/hash.h"
#include "sim/sim_executor.h"

namespace rmq::sim {
namespace {

constexpr runtime::Site kScheduleExecutor{"sim: schedule executor"};
constexpr runtime::Site kScheduleEntry{"sim: schedule entry"};
constexpr runtime::Site kPriority{"sim: priority"};
constexpr runtime::Site kChanges{"sim: priorities that fall"};
constexpr runtime::Site kChangeAt{"sim: priority falls at"};
constexpr runtime::Site kSwapAt{"sim: swap at"};
constexpr runtime::Site kStarveVictim{"sim: starve whom"};
constexpr runtime::Site kStarveWindow{"sim: starve how long"};

class Fifo : public Policy {
 public:
  size_t ChooseExecutor(std::span<SimExecutor* const> /*runnable*/, Tick /*now*/) override {
    return 0;
  }
  size_t ChooseEntry(const SimExecutor& /*executor*/, size_t /*count*/) override { return 0; }
};

class Uniform : public Policy {
 public:
  explicit Uniform(Draws& draws) : draws_(draws) {}
  size_t ChooseExecutor(std::span<SimExecutor* const> runnable, Tick /*now*/) override {
    return draws_.Draw(kScheduleExecutor, 0, runnable.size());
  }
  size_t ChooseEntry(const SimExecutor& executor, size_t count) override {
    return draws_.Draw(kScheduleEntry, executor.object(), count);
  }

 private:
  Draws& draws_;
};

// About as many choices as a run of the swarm has.
constexpr uint64_t kTypicalChoices = 10'000;

// Of equals the oldest is chosen, so that without deviations this is Fifo.
class Priorities : public Policy {
 public:
  explicit Priorities(Draws& draws) : draws_(draws) {
    const uint64_t changes = draws.Draw(kChanges, 0, 5);
    for (uint64_t i = 0; i < changes; ++i) falls_.insert(draws.Draw(kChangeAt, 0, kTypicalChoices));
  }
  size_t ChooseExecutor(std::span<SimExecutor* const> runnable, Tick /*now*/) override {
    return Choose(runnable.size(), [&](size_t i) { return runnable[i]->object(); });
  }
  size_t ChooseEntry(const SimExecutor& executor, size_t count) override {
    return Choose(count, [&](size_t i) {
      return MixBits(executor.object() ^ executor.executor().ReadyName(i));
    });
  }

 private:
  static constexpr uint64_t kLevels = 1 << 20;

  template <typename KeyOf>
  size_t Choose(size_t count, KeyOf key_of) {
    size_t best = 0;
    for (size_t i = 1; i < count; ++i) {
      if (LevelOf(key_of(i)) < LevelOf(key_of(best))) best = i;
    }
    if (falls_.contains(choices_++)) levels_[key_of(best)] = kLevels + choices_;
    return best;
  }
  uint64_t LevelOf(uint64_t key) {
    const auto [level, is_new] = levels_.try_emplace(key, 0);
    if (is_new) level->second = draws_.Draw(kPriority, key, kLevels);
    return level->second;
  }

  Draws& draws_;
  std::unordered_map<uint64_t, uint64_t> levels_;  // looked up only; 0 runs first
  std::set<uint64_t> falls_;                       // choices after which the chosen one falls
  uint64_t choices_ = 0;
};

class FewSwaps : public Policy {
 public:
  explicit FewSwaps(Draws& draws) : uniform_(draws) {
    for (int i = 0; i < 3; ++i) swaps_.insert(draws.Draw(kSwapAt, 0, kTypicalChoices));
  }
  size_t ChooseExecutor(std::span<SimExecutor* const> runnable, Tick now) override {
    return swaps_.contains(choices_++) ? uniform_.ChooseExecutor(runnable, now) : 0;
  }
  size_t ChooseEntry(const SimExecutor& executor, size_t count) override {
    return swaps_.contains(choices_++) ? uniform_.ChooseEntry(executor, count) : 0;
  }

 private:
  Uniform uniform_;
  std::set<uint64_t> swaps_;
  uint64_t choices_ = 0;
};

class StarveOne : public Policy {
 public:
  explicit StarveOne(Draws& draws) : draws_(draws), uniform_(draws) {}

  size_t ChooseExecutor(std::span<SimExecutor* const> runnable, Tick now) override {
    if (now >= window_end_) OpenWindow(runnable, now);
    const size_t chosen = uniform_.ChooseExecutor(runnable, now);
    if (runnable.size() == 1 || runnable[chosen]->object() != victim_) return chosen;
    return (chosen + 1) % runnable.size();
  }
  size_t ChooseEntry(const SimExecutor& executor, size_t count) override {
    return uniform_.ChooseEntry(executor, count);
  }

 private:
  void OpenWindow(std::span<SimExecutor* const> runnable, Tick now) {
    constexpr nanoseconds kMeanWindow = milliseconds(20);
    victim_ = runnable[draws_.Draw(kStarveVictim, 0, runnable.size())]->object();
    window_end_ = now + nanoseconds(draws_.Exponential(kStarveWindow, 0, kMeanWindow.count()));
  }

  Draws& draws_;
  Uniform uniform_;
  uint64_t victim_ = 0;
  Tick window_end_;
};

}  // namespace

constexpr std::array<std::string_view, 5> kPolicyNames = {"fifo", "uniform", "starve", "priorities",
                                                          "swaps"};

std::string_view NameOf(PolicyKind kind) {
  return kPolicyNames.at(static_cast<size_t>(kind));
}

std::optional<PolicyKind> PolicyNamed(std::string_view name) {
  const auto found = std::ranges::find(kPolicyNames, name);
  if (found == kPolicyNames.end()) return std::nullopt;
  return static_cast<PolicyKind>(found - kPolicyNames.begin());
}

std::unique_ptr<Policy> MakePolicy(PolicyKind kind, Draws& draws) {
  switch (kind) {
    case PolicyKind::kFifo:
      return std::make_unique<Fifo>();
    case PolicyKind::kUniform:
      return std::make_unique<Uniform>(draws);
    case PolicyKind::kStarveOne:
      return std::make_unique<StarveOne>(draws);
    case PolicyKind::kPriorities:
      return std::make_unique<Priorities>(draws);
    case PolicyKind::kFewSwaps:
      return std::make_unique<FewSwaps>(draws);
  }
  return nullptr;
}

}  // namespace rmq::sim
