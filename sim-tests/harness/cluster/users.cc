#include "harness/cluster/users.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace rmq::simtest {
namespace {

struct GroupRights {
  std::string_view group;
  std::string_view topics;  // A user with Sub on topics has it on its group, too.
};

constexpr std::string_view kReadsWorkload = "t0=SUB, t1=SUB, t2=SUB";
constexpr auto kGroupRights = std::to_array<GroupRights>({
    {"producers", "t0=PUB, t1=PUB, t2=PUB"},
    {"concurrent", kReadsWorkload},
    {"orderly", kReadsWorkload},
    {"broadcasting", kReadsWorkload},
    {"shop", "shop=PUB"},
    {"requesters", "calls=PUB"},
    {"service", "calls=SUB"},
    {"pop-senders", "popped=PUB"},
    {"poppers", "popped=SUB"},
    {"poppers-in-order", "popped=SUB"},
});

}  // namespace

access::Credentials UserOfGroup(std::string_view group) {
  RMQ_ASSERT(std::ranges::count(kGroupRights, group, &GroupRights::group) == 1);
  return {fmt::format("app-{}", group), fmt::format("secret-of-{}", group)};
}

std::string PlainAclOfUsers() {
  std::string text = "accounts:\n";
  for (const auto& [group, topics] : kGroupRights) {
    const access::Credentials user = UserOfGroup(group);
    text += fmt::format("- accessKey: {}\n  secretKey: {}\n  topicPerms: [{}]\n", user.name,
                        user.secret, topics);
    if (topics.contains("=SUB")) text += fmt::format("  groupPerms: [{}=SUB]\n", group);
  }
  return text;
}

bool IsRefusalOfUser(std::string_view line) {
  return line.starts_with("refused ") && line.contains("User:app-");
}

}  // namespace rmq::simtest
