#include "console/broker_users.h"

#include <algorithm>

#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"

namespace rmq::console {
namespace {

constexpr std::string_view kUserSubject = "User:";

std::string SubjectOfUser(const std::string& name) {
  return std::string(kUserSubject) + name;
}

}  // namespace

std::set<AclEntry> EntriesOf(const std::vector<wire::PolicyInfo>& policies) {
  std::set<AclEntry> entries;
  for (const wire::PolicyInfo& policy : policies) {
    for (const wire::PolicyEntryInfo& entry : policy.entries) {
      entries.insert({SameIgnoringCase(policy.policy_type, "Default") ? "Default" : "Custom",
                      entry.resource,
                      {entry.actions.begin(), entry.actions.end()},
                      {entry.source_ips.begin(), entry.source_ips.end()},
                      SameIgnoringCase(entry.decision, "Allow") ? "Allow" : "Deny"});
    }
  }
  return entries;
}

std::vector<std::string_view> DifferencesOf(const std::vector<const BrokerUser*>& copies) {
  std::vector<const BrokerUser*> present = copies;
  std::vector<std::string_view> differences;
  if (std::erase(present, nullptr) > 0) differences.emplace_back("presence");
  const auto compare = [&](std::string_view what, auto field) {
    const auto differs = [&](const BrokerUser* one) { return one->*field != present[0]->*field; };
    if (std::ranges::any_of(present, differs)) differences.push_back(what);
  };
  compare("type", &BrokerUser::is_super);
  compare("status", &BrokerUser::enabled);
  compare("policies", &BrokerUser::entries);
  std::erase_if(present, [](const BrokerUser* one) { return one->password.empty(); });
  compare("password", &BrokerUser::password);
  return differences;
}

Result<std::string_view> UserTable::FetchMode() {
  RMQ_TRY(client::TextMap config, client::FetchBrokerConfig(ctx_, client_, address_));
  const bool has_plain_acl = IsTrue(config["aclEnable"]);
  if (!has_plain_acl && !IsTrue(config["authenticationEnabled"])) return "off";
  if (IsTrue(config["accessLogOnly"])) return "log_only";
  return has_plain_acl || IsTrue(config["authorizationEnabled"]) ? "enforced" : "authentication";
}

Result<BrokerUsers> UserTable::Fetch(const std::string& part) {
  RMQ_TRY(const wire::RemotingCommand listed_users,
          client::AskServer(ctx_, client_, address_,
                            wire::MakeRequest(wire::RequestCode::kAuthListUser,
                                              wire::ListUsersRequestHeader{part}),
                            "list users"));
  RMQ_TRY(const wire::RemotingCommand listed_acls,
          client::AskServer(ctx_, client_, address_,
                            wire::MakeRequest(wire::RequestCode::kAuthListAcl,
                                              wire::ListAclsRequestHeader{.subject_filter = part}),
                            "list policies"));
  RMQ_TRY(const auto infos, wire::DecodeUserInfos(listed_users.body.text()));
  RMQ_TRY(const auto acls, wire::DecodeAclInfos(listed_acls.body.text()));
  BrokerUsers users;
  for (const wire::UserInfo& info : infos) {
    users[info.username] = {.is_super = SameIgnoringCase(info.user_type, "Super"),
                            .enabled = !SameIgnoringCase(info.user_status, "disable"),
                            .password = info.password,
                            .former_password_until = info.former_password_until};
  }
  for (const wire::AclInfo& acl : acls) {
    if (!acl.subject.starts_with(kUserSubject)) continue;
    const auto user = users.find(acl.subject.substr(kUserSubject.size()));
    if (user != users.end()) user->second.entries = EntriesOf(acl.policies);
  }
  return users;
}

Result<void> UserTable::Tell(wire::RemotingCommand request, std::string_view body,
                             std::string_view what) {
  request.body = Bytes::Copy(body);
  return client::TellServer(ctx_, client_, address_, std::move(request), what);
}

Result<void> UserTable::Create(const wire::UserInfo& user) {
  return Tell(
      wire::MakeRequest(wire::RequestCode::kAuthCreateUser, wire::UserRequestHeader{user.username}),
      wire::EncodeUserInfo(user), "create user");
}

Result<void> UserTable::Update(const wire::UserInfo& user) {
  return Tell(
      wire::MakeRequest(wire::RequestCode::kAuthUpdateUser, wire::UserRequestHeader{user.username}),
      wire::EncodeUserInfo(user), "update user");
}

Result<void> UserTable::Delete(const std::string& name) {
  return Tell(wire::MakeRequest(wire::RequestCode::kAuthDeleteUser, wire::UserRequestHeader{name}),
              "", "delete user");
}

Result<void> UserTable::PutEntries(const std::string& name, const std::set<AclEntry>& entries) {
  wire::AclInfo acl{.subject = SubjectOfUser(name)};
  for (const AclEntry& entry : entries) {
    if (acl.policies.empty() || acl.policies.back().policy_type != entry.policy_type)
      acl.policies.push_back({.policy_type = entry.policy_type});
    acl.policies.back().entries.push_back({entry.resource,
                                           {entry.actions.begin(), entry.actions.end()},
                                           {entry.source_ips.begin(), entry.source_ips.end()},
                                           entry.decision});
  }
  return Tell(
      wire::MakeRequest(wire::RequestCode::kAuthUpdateAcl, wire::AclRequestHeader{acl.subject}),
      wire::EncodeAclInfo(acl), "update policy");
}

Result<void> UserTable::DeleteEntry(const std::string& name, const AclEntry& slot) {
  const wire::DeleteAclRequestHeader header{SubjectOfUser(name), slot.policy_type, slot.resource};
  return Tell(wire::MakeRequest(wire::RequestCode::kAuthDeleteAcl, header), "", "delete entry");
}

// The entries come before the user's own fields, so that it is not enabled with its former rights.
Result<void> UserTable::Overwrite(const std::string& name, const BrokerUser* present,
                                  const BrokerUser& wanted) {
  const wire::UserInfo info{name, wanted.password, wanted.is_super ? "Super" : "Normal",
                            wanted.enabled ? "enable" : "disable"};
  if (present == nullptr) RMQ_TRY(Create(info));
  if (!wanted.entries.empty()) RMQ_TRY(PutEntries(name, wanted.entries));
  if (present == nullptr) return {};
  for (const AclEntry& old : present->entries) {
    const auto replaces_it = [&](const AclEntry& entry) { return entry.SameSlot(old); };
    if (std::ranges::none_of(wanted.entries, replaces_it)) RMQ_TRY(DeleteEntry(name, old));
  }
  return Update(info);
}

}  // namespace rmq::console
