#include "console/refusal_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/text.h"

namespace rmq::console {
namespace {

// ACCESS-44: the group, the reason and the user follow, each behind a dot.
constexpr std::string_view kRefusalKey = "accessRefusals";
// An operator's mistyped password is no finding. A client tries again.
constexpr double kLeastRefusals = 5;

// It points into its broker.
struct Refusals {
  const BrokerState* broker = nullptr;
  std::string_view reason;
  std::string_view user;
  double count = 0;

  [[nodiscard]] bool is_rate_limit() const { return reason == "rate_limit"; }
};

// Looks at the keys that begin with `prefix`. A rate limit is the least of all reasons.
void KeepWorstRefusals(const BrokerState& broker, const std::string& prefix,
                       std::optional<Refusals>& worst) {
  if (!broker.up()) return;
  const auto rank = [](const Refusals& one) { return std::tuple(!one.is_rate_limit(), one.count); };
  for (auto entry = broker.status.lower_bound(prefix);
       entry != broker.status.end() && entry->first.starts_with(prefix); ++entry) {
    std::string_view rest = std::string_view(entry->first).substr(kRefusalKey.size() + 1);
    TakePart(rest, '.');
    const std::string_view reason = TakePart(rest, '.');
    const Refusals found{&broker, reason, rest, broker.Number(entry->first).value_or(0)};
    if (found.count >= kLeastRefusals && (!worst.has_value() || rank(found) > rank(*worst))) {
      worst = found;
    }
  }
}

struct RefusalWords {
  std::string cause;
  std::string remedy;
};

RefusalWords WordsForRefusals(const Refusals& refusals) {
  const auto& [broker, reason, user, count] = refusals;
  if (reason == "unsigned") {
    return {"they are not signed", "Give the clients an access key and a secret key."};
  }
  if (reason == "unknown_user") {
    return {"their user does not exist",
            "The broker's log has the name. Create that user, or give the clients another."};
  }
  if (reason == "wrong_password" || reason == "former_password") {
    return {reason == "wrong_password"
                ? fmt::format("User:{} signs with a wrong password", user)
                : fmt::format("User:{} signs with its former password", user),
            "Give the clients the current password. The broker's log has their addresses."};
  }
  if (reason == "disabled") {
    return {fmt::format("User:{} is disabled", user), "Enable the user, or stop its clients."};
  }
  if (reason == "no_permission" && !user.empty()) {
    return {fmt::format("User:{} lacks a permission", user),
            "The broker's log names the permission. Add it to the user's policy."};
  }
  if (reason == "storage_limit") {
    return {"they exceed a limit of stored bytes",
            "The broker's Disk tab shows who has reached a limit. Raise storedByteLimits, or wait "
            "for the retention time."};
  }
  if (refusals.is_rate_limit()) {
    return {"they exceed a rate limit", "Raise pullRateLimits. More members do not help."};
  }
  return {std::string(reason), "The broker's log has their addresses, and the cause."};
}

}  // namespace

void FindRefusedClients(const BrokerState& broker, std::vector<Finding>& findings) {
  std::optional<Refusals> worst;
  KeepWorstRefusals(broker, std::string(kRefusalKey) + '.', worst);
  if (!worst.has_value() || worst->is_rate_limit()) return;
  const RefusalWords words = WordsForRefusals(*worst);
  findings.push_back({"clients_refused", Level::kWarning,
                      fmt::format("{} refuses requests of clients: {}.", broker.name, words.cause),
                      words.remedy});
}

void FindRefusedConsumers(const GroupState& group, std::vector<Finding>& findings) {
  std::optional<Refusals> worst;
  const std::string prefix = (std::string(kRefusalKey) + '.').append(group.name) + '.';
  for (const GroupState::Part& part : group.parts) KeepWorstRefusals(*part.broker, prefix, worst);
  if (!worst.has_value()) return;
  const bool is_limited = worst->is_rate_limit();
  Level level = Level::kWarning;
  const size_t replaced = std::erase_if(findings, [&](const Finding& finding) {
    const std::string_view code = finding.code;
    const bool is_explained =
        code == "too_slow" || (!is_limited && (code == "stuck_queue" || code == "no_members" ||
                                               code == "queue_without_owner"));
    if (is_explained) level = std::max(level, finding.level);
    return is_explained;
  });
  if (is_limited && replaced == 0) return;
  const RefusalWords words = WordsForRefusals(*worst);
  findings.insert(findings.begin(), {"consumers_refused", level,
                                     fmt::format("{} refuses requests of this consumer group: {}.",
                                                 worst->broker->name, words.cause),
                                     words.remedy});
}

}  // namespace rmq::console
