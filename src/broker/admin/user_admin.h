// UserAdmin answers the requests that read and change users and policies (ACCESS-8, ACCESS-9). One
// executor.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"

namespace rmq::broker {

class UserAdmin {
 public:
  // All outlive it.
  UserAdmin(const LocalBroker& self, Guard& guard, Users& table, TableChanges& changes,
            Catalog& catalog, const Replication& replication)
      : self_(self),
        guard_(guard),
        accounts_(guard.accounts()),
        table_(table),
        changes_(changes),
        catalog_(catalog),
        replication_(replication) {}

  // Creates or updates.
  remoting::Answer SetUser(Context& ctx, remoting::Request& request);
  remoting::Answer DeleteUser(Context& ctx, remoting::Request& request);
  remoting::Answer ReadUser(remoting::Request& request);
  remoting::Answer ListUsers(Context& ctx, remoting::Request& request);

  remoting::Answer UpdatePolicies(Context& ctx, remoting::Request& request);
  remoting::Answer DeletePolicies(Context& ctx, remoting::Request& request);
  remoting::Answer ReadPolicies(remoting::Request& request);
  remoting::Answer ListPolicies(Context& ctx, remoting::Request& request);

  // At a new master: seals under the inner user's secret what is sealed under another.
  void Reseal(Context& ctx);

 private:
  // Gets null for a user that does not exist.
  using Edit = std::function<Result<UserRecord>(const Account* old)>;

  remoting::Answer Change(Context& ctx, remoting::Request& request, const std::string& name,
                          const Edit& edit);
  // ACCESS-8: mqadmin sends a change to each member of each group.
  [[nodiscard]] bool GetsChangesRepeatedly() const {
    return replication_.has_had_replicas() || catalog_.has_joined();
  }
  Result<UserRecord> EditedUser(const Account* old, const wire::UserInfo& wanted);
  // What the record has of a former password after the change to `wanted`.
  Result<std::optional<FormerPassword>> FormerPasswordAfter(const Account* old,
                                                            const wire::UserInfo& wanted);
  // kInvalidArgument: the request needs passwords, and its connection may not carry them.
  Result<bool> ShowsPasswords(const remoting::Request& request);
  [[nodiscard]] wire::UserInfo Describe(const Account& account, bool with_password) const;

  const LocalBroker& self_;
  Guard& guard_;
  Accounts& accounts_;
  Users& table_;
  TableChanges& changes_;
  Catalog& catalog_;
  const Replication& replication_;
};

}  // namespace rmq::broker
