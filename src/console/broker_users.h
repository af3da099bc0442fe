// The users and policies that one broker has, as the Console reads, compares and changes them.
// Rules: CONSOLE-54 to CONSOLE-56; spec/access.md has the broker's side.
//
// A broker tells passwords to a Super user. They are here only to be compared and copied, and must
// not reach an answer, the audit or the log. The errors are those of client/admin/admin.h.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/client_instance.h"
#include "wire/access_bodies.h"

namespace rmq::console {

// An entry of a policy. Its lists are sorted, so that those of two brokers can be compared.
struct AclEntry {
  std::string policy_type;  // Custom or Default
  std::string resource;
  std::set<std::string> actions;
  std::set<std::string> source_ips;
  std::string decision;

  // A user has one entry for each type of policy and resource.
  [[nodiscard]] bool SameSlot(const AclEntry& other) const {
    return policy_type == other.policy_type && resource == other.resource;
  }
  auto operator<=>(const AclEntry&) const = default;
};

struct BrokerUser {
  bool is_super = false;
  bool enabled = true;
  std::string password;  // empty: the broker does not tell it
  std::set<AclEntry> entries;
  std::optional<int64_t> former_password_until = std::nullopt;
};
using BrokerUsers = std::map<std::string, BrokerUser>;

std::set<AclEntry> EntriesOf(const std::vector<wire::PolicyInfo>& policies);

// In what the copies of a user differ: "presence", "type", "status", "password", "policies". A null
// stands for a broker that lacks the user.
std::vector<std::string_view> DifferencesOf(const std::vector<const BrokerUser*>& copies);

// The calls to one broker. It borrows all that it is given.
class UserTable {
 public:
  UserTable(Context& ctx, client::ClientInstance& client, const std::string& address)
      : ctx_(ctx), client_(client), address_(address) {}

  // What the broker checks: "off", "log_only", "authentication" or "enforced".
  Result<std::string_view> FetchMode();
  // The users that have `part` in their name.
  Result<BrokerUsers> Fetch(const std::string& part);

  Result<void> Create(const wire::UserInfo& user);
  // An empty field stays as it is.
  Result<void> Update(const wire::UserInfo& user);
  Result<void> Delete(const std::string& name);
  // Each replaces the entry in its slot.
  Result<void> PutEntries(const std::string& name, const std::set<AclEntry>& entries);
  Result<void> DeleteEntry(const std::string& name, const AclEntry& slot);
  // Makes the user `wanted` of `present`, which is null if the broker lacks it. It takes several
  // requests, so a failure may leave a part done.
  Result<void> Overwrite(const std::string& name, const BrokerUser* present,
                         const BrokerUser& wanted);

 private:
  Result<void> Tell(wire::RemotingCommand request, std::string_view body, std::string_view what);

  Context& ctx_;
  client::ClientInstance& client_;
  const std::string& address_;
};

}  // namespace rmq::console
