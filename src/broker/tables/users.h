// Users has the users that operators have made or changed, with their policies.
// Passwords in it are sealed. One executor. Rules: ACCESS-8, ACCESS-12.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/tables/state_machine.h"

namespace rmq::broker {

// The password before the last change, which works for a while beside the new one (ACCESS-39).
struct FormerPassword {
  std::string sealed;    // under the same secret as the new one
  int64_t until_ms = 0;  // wall time

  bool operator==(const FormerPassword&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Field("sealed", sealed);
    v.Field("until", until_ms);
  }
};

// A record replaces all that was known of its user.
struct UserRecord {
  std::string acl;  // JSON of a wire::AclInfo; empty: no policies
  bool deleted = false;
  bool enabled = true;
  bool is_configured = false;  // The configuration had a user of this name.
  bool is_super = false;
  std::string name;
  std::string sealed_password;  // empty: the one of the configuration
  std::optional<FormerPassword> former_password = std::nullopt;

  template <typename V>
  void Fields(V& v) {
    v.Field("acl", acl);
    v.Field("configured", is_configured);
    v.Field("deleted", deleted);
    v.Field("enabled", enabled);
    v.Field("formerPassword", former_password);
    v.Field("name", name);
    v.Field("sealedPassword", sealed_password);
    v.Field("super", is_super);
  }
};

struct UserTable {
  std::map<std::string, UserRecord> users;

  template <typename V>
  void Fields(V& v) {
    v.Field("users", users);
  }
};

class Users final : public Table<UserRecord, UserTable> {
 public:
  Users() : Table("users") {}

  [[nodiscard]] const Rows<std::string, UserRecord>& all() const { return users_; }
  // `changed` is called after each change, with the name of the user. That is empty if any user may
  // have changed.
  void WhenChanged(std::function<void(const std::string&)> changed) {
    changed_ = std::move(changed);
  }

 private:
  void ApplyChange(UserRecord user, const RecordInfo& /*record*/) override {
    // The record of a deletion keeps a user of the configuration out.
    if (user.deleted && !user.is_configured) {
      users_.erase(user.name);
    } else {
      users_[user.name] = user;
    }
    MarkChanged();
    if (changed_) changed_(user.name);
  }
  Result<UserTable> CopyState(Context& ctx) const override {
    UserTable table;
    RMQ_TRY(CopyInSteps(ctx, users_, table.users));
    return table;
  }
  void ReplaceState(UserTable table) override {
    users_.clear();
    users_.merge(table.users);
    if (changed_) changed_({});
  }

  Rows<std::string, UserRecord> users_;
  std::function<void(const std::string&)> changed_;
};

}  // namespace rmq::broker
