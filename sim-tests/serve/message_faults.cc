#include "serve/message_faults.h"

#include <fmt/format.h>

#include <algorithm>

namespace rmq::simtest {
namespace {

constexpr hours kUntilHealed{24 * 365 * 10};
constexpr milliseconds kRandomRefusal{500};
// Apache's clients make three attempts of a send, which a slow machine spreads over some seconds.
constexpr int kAttemptsOfClients = 3;
constexpr seconds kTimeForAttempts{5};

}  // namespace

void MessageFaults::Start(const ServedSetup& setup) {
  random_ = {setup.faults.begin(), setup.faults.end()};
  interval_ = milliseconds(setup.fault_interval_ms);
  for (const FaultKind kind : {FaultKind::kDeliverTwice, FaultKind::kReorder}) {
    if (random_.contains(kind)) traps(kind).push_back({.lasts = kUntilHealed, .is_random = true});
  }
}

void MessageFaults::Heal() {
  random_.clear();
  traps_.clear();
  turns_.clear();
  lasting_.clear();
  refused_.clear();
}

std::optional<Trap> MessageFaults::Spring(FaultKind kind, std::string_view topic) {
  std::deque<Trap>& waiting = traps(kind);
  for (auto trap = waiting.begin(); trap != waiting.end(); ++trap) {
    if (!trap->topic.empty() && trap->topic != topic) continue;
    if (trap->skips > 0) {
      --trap->skips;
      continue;
    }
    Trap sprung = std::move(*trap);
    waiting.erase(trap);
    return sprung;
  }
  return std::nullopt;
}

bool MessageFaults::IsTurn(FaultKind kind, const std::string& subject, const Spacing& spacing) {
  if (!random_.contains(kind)) return false;
  const auto draw = [&](int64_t least, int64_t most) {
    return sim_.draws().Between("serve: occasions before a fault",
                                StableHash(NameOf(kind)) + StableHash(subject), least, most);
  };
  const auto [entry, is_new] = turns_.try_emplace({kind, subject});
  Turn& turn = entry->second;
  if (is_new) turn.skips = draw(spacing.least_at_first, spacing.most_at_first);
  if (turn.skips-- > 0 || sim_.Now() < turn.not_before) return false;
  turn = {.skips = draw(spacing.least, spacing.most), .not_before = sim_.Now() + spacing.pause};
  return true;
}

int MessageFaults::Hit(FaultKind kind, std::string_view topic, std::string_view what) {
  if (const auto trap = Spring(kind, topic)) return Begin(kind, *trap, topic, what);
  std::erase_if(lasting_, [this](const Lasting& one) { return one.until <= sim_.Now(); });
  const auto found = std::ranges::find_if(lasting_, [&](const Lasting& one) {
    return one.kind == kind && (one.topic.empty() || one.topic == topic);
  });
  return found == lasting_.end() ? 0 : found->number;
}

int MessageFaults::Begin(FaultKind kind, const Trap& trap, std::string_view topic,
                         std::string_view what) {
  const std::string on = trap.lasts.count() == 0 ? fmt::format("a message of {}", topic)
                         : trap.topic.empty()    ? fmt::format("{} of all topics", what)
                                                 : fmt::format("{} of {}", what, topic);
  const int number = log_.Add(kind, on, trap.lasts == kUntilHealed ? nanoseconds(0) : trap.lasts);
  lasting_.push_back({kind, trap.topic, sim_.Now() + trap.lasts, number});
  return number;
}

// SERVE-22.
int MessageFaults::RefuseSend(const TrackedMessage& message, std::string_view id) {
  constexpr FaultKind kKind = FaultKind::kRefuseSends;
  const Tick now = sim_.Now();
  if (const auto known = refused_.find(id); known != refused_.end()) {
    Refused& refused = known->second;
    if (now < refused.until && ++refused.attempts <= kAttemptsOfClients) return refused.number;
  }
  int number = Hit(kKind, message.topic, "sends");
  // A message whose response was lost is stored, so a swallowed refusal of it would do no harm.
  if (number == 0 && message.lost_answer == 0 &&
      IsTurn(kKind, message.topic, {1, 7, 10, 30, interval_ / 2})) {
    number =
        Begin(kKind, {.topic = message.topic, .lasts = kRandomRefusal}, message.topic, "sends");
  }
  if (number != 0) {
    refused_.try_emplace(std::string(id), number, 1, now + kTimeForAttempts);
  } else {
    std::erase_if(refused_, [now](const auto& one) { return one.second.until <= now; });
  }
  return number;
}

// SERVE-20, SERVE-24. A second copy would hide that the first was acknowledged too early.
int MessageFaults::Duplicate(TrackedMessage& message) {
  if (message.lost_answer != 0 && message.halves.empty()) return 0;  // It is stored twice already.
  if (message.lost_answer == 0 &&
      IsTurn(FaultKind::kKillApplication, message.topic, {2, 7, 0, 0, kUntilHealed})) {
    message.sets_off_kill = true;
    return 0;
  }
  return Hit(FaultKind::kDeliverTwice, message.topic, "messages");
}

// SERVE-21. Rollbacks are rare in most tests, so they have a count of their own.
bool MessageFaults::LosesOutcome(const TrackedMessage& message, bool commits) {
  return Spring(FaultKind::kLoseCommit, message.topic).has_value() ||
         IsTurn(FaultKind::kLoseCommit, fmt::format("{} {}", message.topic, commits),
                {0, commits ? 3 : 0, 2, 6, interval_ / 10});
}

int MessageFaults::Reorder(std::string_view topic) {
  return Hit(FaultKind::kReorder, topic, "deliveries");
}

bool MessageFaults::AwaitsAck(const TrackedMessage& message, const std::string& group) const {
  if (message.sets_off_kill && random_.contains(FaultKind::kKillApplication) &&
      !message.consumption.at(group).has_set_off_kill) {
    return true;
  }
  const auto waiting = traps_.find(FaultKind::kKillApplication);
  return waiting != traps_.end() && std::ranges::any_of(waiting->second, [&](const Trap& trap) {
           return trap.topic.empty() || trap.topic == message.topic;
         });
}

bool MessageFaults::KillsAtAck(TrackedMessage& message, const std::string& group) {
  if (!AwaitsAck(message, group)) return false;
  Spring(FaultKind::kKillApplication, message.topic);
  message.consumption.at(group).has_set_off_kill = true;
  return true;
}

}  // namespace rmq::simtest
