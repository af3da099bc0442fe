#include "console/user_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"

namespace rmq::console {
namespace {

// For Apache's brokers, and after a refusal.
constexpr minutes kAgainForUsers{5};
constexpr seconds kAgainAfterSilence{15};
// The broker's survey waits meanwhile.
constexpr seconds kTimeForUsers{2};

UserDifference CompareUsers(const BrokerUsers& one, const BrokerUsers& other) {
  UserDifference difference;
  const auto add = [&](const BrokerUser& user, const BrokerUser* copy) {
    const std::vector<std::string_view> aspects = DifferencesOf({&user, copy});
    difference.count += aspects.empty() ? 0 : 1;
    difference.aspects.insert(aspects.begin(), aspects.end());
  };
  for (const auto& [name, user] : one) {
    const auto copy = other.find(name);
    add(user, copy == other.end() ? nullptr : &copy->second);
  }
  for (const auto& [name, user] : other) {
    if (!one.contains(name)) add(user, nullptr);
  }
  return difference;
}

}  // namespace

void UserComparison::Update(Context& ctx, const std::string& address,
                            const wire::BrokerSurvey& survey, bool hurry) {
  const bool is_native = !survey.version.empty();
  // Each of our brokers that has users counts its refusals.
  if (is_native && !survey.status.contains("accessRefusals")) return Remove(address);
  if (const auto known = tables_.find(address); known != tables_.end()) {
    // Versions count from the beginning of a role session, whose first survey is whole.
    const bool may_have_changed =
        survey.users_version.has_value()
            ? survey.whole || survey.users_version != known->second.version
            : hurry;
    if (!may_have_changed && ctx.Now() < known->second.due) return;
  }
  Context limited = ctx.WithTimeout(kTimeForUsers);
  Result<BrokerUsers> users = UserTable(limited, client_, address).Fetch("");
  Table table{
      .cluster = survey.cluster, .broker_name = survey.name, .version = survey.users_version};
  if (users.has_value()) {
    for (auto& [name, user] : *users) {
      if (!user.password.empty()) user.password = fmt::to_string(StableHash(user.password));
    }
    table.users = *std::move(users);
    if (!survey.users_version.has_value()) table.due = ctx.Now() + kAgainForUsers;
  } else {
    const bool is_refused = users.error().code() == ErrorCode::kRejected;
    table.due = ctx.Now() + (is_refused ? kAgainForUsers : kAgainAfterSilence);
  }
  tables_.insert_or_assign(address, std::move(table));
  changed_ = true;
}

const std::map<std::string, UserDifference>& UserComparison::Differences() {
  if (!std::exchange(changed_, false)) return differences_;
  differences_.clear();
  // By cluster: the addresses of the masters, in sets that have the same users.
  using Alike = std::vector<const std::string*>;
  std::map<std::string_view, std::vector<Alike>> clusters;
  const auto first_of = [this](const Alike& alike) -> const Table& {
    return tables_.at(*alike.front());
  };
  for (const auto& [address, table] : tables_) {
    if (!table.users.has_value()) continue;
    std::vector<Alike>& sets = clusters[table.cluster];
    const BrokerUsers& users = *table.users;
    const auto same = std::ranges::find_if(sets, [&](const Alike& alike) {
      return CompareUsers(users, *first_of(alike).users).count == 0;
    });
    (same == sets.end() ? sets.emplace_back() : *same).push_back(&address);
  }
  for (const auto& [cluster, sets] : clusters) {
    const Table& usual = first_of(*std::ranges::max_element(sets, {}, [&](const Alike& alike) {
      return std::pair(alike.size(), first_of(alike).users->size());
    }));
    for (const Alike& alike : sets) {
      UserDifference difference = CompareUsers(*first_of(alike).users, *usual.users);
      if (difference.count == 0) continue;
      difference.broker_name = usual.broker_name;
      for (const std::string* address : alike) differences_.emplace(*address, difference);
    }
  }
  return differences_;
}

}  // namespace rmq::console
