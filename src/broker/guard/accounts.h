// Accounts are the broker's users as they count now: those of its configuration, overlaid by the
// table. One executor. Rules: ACCESS-8, ACCESS-12.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "access/policy.h"
#include "access/signature.h"
#include "broker/config/access_config.h"
#include "broker/tables/users.h"

namespace rmq::broker {

struct Account {
  UserRecord record;
  std::string password;                   // empty: it can't be unsealed
  std::optional<access::SigningKey> key;  // of the password
  // The same for other executors. Each change of the user makes a new one.
  wire::SignatureCheckPtr signature_check;
  // Of record.former_password, also after its end. Empty: none, or it can't be unsealed.
  std::string former_password;
  std::optional<access::SigningKey> former_key;
  access::Policies policies;
  bool is_inner = false;
  bool has_old_seal = false;  // under another secret than the inner user's present one
};

class Accounts {
 public:
  // All outlive it.
  Accounts(runtime::Runtime& runtime, const AccessConfig& config, const Users& table)
      : runtime_(runtime), config_(config), table_(table) {}

  // Null: there is none. Valid until the table or an ACL file changes.
  Account* Find(std::string_view name);
  // What the user would be if the table had this record.
  [[nodiscard]] Account AccountOf(const UserRecord& record) const;
  // Calls `visit` for each user, in the order of their names and in steps. It must not suspend.
  Result<void> ForEach(Context& ctx, const std::function<void(const Account&)>& visit);
  [[nodiscard]] bool IsConfigured(std::string_view name) const {
    return Configured(name).has_value();
  }
  // Empty: any user may have changed.
  void TableChanged(const std::string& user);
  // These accounts of the ACL files have come, gone or changed (ACCESS-34).
  void FilesChanged(const std::set<std::string>& names);

  // kInvalidArgument: the configuration has no secret to seal it with.
  Result<std::string> Seal(const access::Credentials& user);
  // When the former password stops working. Empty: there is none that works now.
  [[nodiscard]] std::optional<WallTime> FormerPasswordEnd(const Account& account) const;

 private:
  [[nodiscard]] std::optional<Account> Configured(std::string_view name) const;
  void Unseal(Account& account) const;

  runtime::Runtime& runtime_;
  const AccessConfig& config_;
  const Users& table_;
  std::map<std::string, Account, std::less<>> known_;
};

// For UserRecord::acl.
std::string AclTextOf(const std::string& user, const access::Policies& policies);

}  // namespace rmq::broker
