#include "broker/admin/user_admin.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/same_machine.h"
#include "base/text.h"
#include "wire/table_rules.h"

namespace rmq::broker {
namespace {

using wire::kLongestUserText;
using wire::kMostAclBytes;
using wire::kMostUsers;

constexpr seconds kResealRetry{5};

auto Rejected(std::string why) {
  return Fail(ErrorCode::kInvalidArgument, std::move(why));
}

Result<std::string> UserOfSubject(std::string_view subject) {
  std::string_view name = subject;
  if (SameIgnoringCase(TakePart(name, ':'), "User") && !name.empty()) return std::string(name);
  return Rejected(fmt::format("subject '{}': must be User: and a name", subject));
}

// `word` is one of the two, or empty for `value` as it is.
Result<void> SetChoice(std::string_view key, std::string_view word, std::string_view yes,
                       std::string_view no, bool& value) {
  if (word.empty()) return {};
  value = SameIgnoringCase(word, yes);
  if (value || SameIgnoringCase(word, no)) return {};
  return Rejected(fmt::format("{} '{}': must be {} or {}", key, word, yes, no));
}

auto NoSuchUser(std::string_view name) {
  return Rejected(fmt::format("User:{} does not exist", name));
}

remoting::Answer OkWithText(const remoting::Request& request, const std::string& text) {
  wire::RemotingCommand response = request.Ok();
  response.body = Bytes::Copy(text);
  return response;
}

// ACCESS-82. A balancer or a replica names its client's address, which says nothing of the way from
// there to this broker.
bool MayCarryPasswords(const remoting::Connection& connection, const access::Options& access) {
  if (connection.forwarded()) return false;
  if (connection.encrypted()) return true;
  return !access.is_trusted_balancer &&
         IsOnSameMachine(connection.peer().ip, connection.local().ip);
}

}  // namespace

Result<bool> UserAdmin::ShowsPasswords(const remoting::Request& request) {
  if (!guard_.MaySeePasswords(request.command())) return false;
  if (MayCarryPasswords(*request.connection(), self_.config.access)) return true;
  if (!request.command().ext_fields.Find(wire::kNeedsPasswordsField).has_value()) return false;
  return Rejected(
      "this broker shows passwords only over TLS or to its own machine: run the command there, or "
      "remove tls.server.mode=disabled");
}

remoting::Answer UserAdmin::Change(Context& ctx, remoting::Request& request,
                                   const std::string& name, const Edit& edit) {
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  const Account* old = accounts_.Find(name);
  Result<UserRecord> record = edit(old);
  if (record.has_value() && old != nullptr && old->is_inner) {
    record =
        Rejected(fmt::format("User:{} is the inner user: only the configuration changes it", name));
  }
  if (!record.has_value()) {
    return request.Refuse(wire::ResponseCode::kNoPermission,
                          access::Printable(record.error().message()));
  }
  RMQ_TRY(catalog_.Commit(ctx, change, {EntryOf(*record)}, &request));
  return request.Ok();
}

// --- users ---

remoting::Answer UserAdmin::SetUser(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UserRequestHeader>());
  if (wire::IsBlank(header.username))
    return request.Refuse(wire::ResponseCode::kInvalidParameter, "The username is blank");
  RMQ_TRY(wire::UserInfo wanted, wire::DecodeUserInfo(request.command().body.text()));
  wanted.username = header.username;
  const bool creates = request.code() == wire::RequestCode::kAuthCreateUser;
  // Apache's copyUser updates each user that both brokers have.
  if (const Account* inner = accounts_.Find(wanted.username);
      inner != nullptr && inner->is_inner && !creates) {
    const bool keeps_password =
        wanted.password.empty() ||
        (wanted.password == inner->password && guard_.IsOfSuperUser(request.command()));
    if (keeps_password && wanted.user_type == "Super" && wanted.user_status == "enable")
      return request.Ok();
  }
  return Change(ctx, request, wanted.username, [&](const Account* old) -> Result<UserRecord> {
    if (old != nullptr && creates) {
      const bool is_repeated = GetsChangesRepeatedly() && old->password == wanted.password &&
                               old->record.is_super == SameIgnoringCase(wanted.user_type, "Super");
      if (is_repeated) return old->record;
      // ACCESS-8: scripts look for Apache's words.
      return Rejected(fmt::format("The user is existed: {}", wanted.username));
    }
    if (old == nullptr && !creates) return NoSuchUser(wanted.username);
    return EditedUser(old, wanted);
  });
}

Result<UserRecord> UserAdmin::EditedUser(const Account* old, const wire::UserInfo& wanted) {
  RMQ_TRY(wire::ValidateUser(wanted.username));
  if ((old == nullptr && wanted.password.empty()) || wanted.password.size() > kLongestUserText) {
    return Rejected(fmt::format("a password has 1 to {} bytes", kLongestUserText));
  }
  if (old == nullptr && table_.all().size() >= kMostUsers)
    return Rejected(fmt::format("a broker has at most {} users", kMostUsers));
  UserRecord record = old == nullptr ? UserRecord{.name = wanted.username} : old->record;
  RMQ_TRY(SetChoice("userType", wanted.user_type, "Super", "Normal", record.is_super));
  RMQ_TRY(SetChoice("userStatus", wanted.user_status, "enable", "disable", record.enabled));
  if (!wanted.password.empty()) {
    RMQ_TRY(record.sealed_password, accounts_.Seal({wanted.username, wanted.password}));
  }
  RMQ_TRY(record.former_password, FormerPasswordAfter(old, wanted));
  return record;
}

// ACCESS-39, ACCESS-40.
Result<std::optional<FormerPassword>> UserAdmin::FormerPasswordAfter(const Account* old,
                                                                     const wire::UserInfo& wanted) {
  const int64_t keep_ms = wanted.keep_former_password_ms.value_or(0);
  if (keep_ms < 0 || keep_ms > wire::kLongestFormerPasswordMs) {
    return Rejected(fmt::format("keepFormerPasswordMillis {}: must be from 0 to {}", keep_ms,
                                wire::kLongestFormerPasswordMs));
  }
  if (old == nullptr) return std::nullopt;
  if (wanted.password.empty() && !wanted.keep_former_password_ms.has_value()) {
    return old->record.former_password;
  }
  if (keep_ms == 0) return std::nullopt;

  std::string kept;
  if (!wanted.password.empty() && wanted.password != old->password) {
    kept = old->password;
  } else if (accounts_.FormerPasswordEnd(*old).has_value()) {
    kept = old->former_password;  // Also for a change that comes again through a replica.
  } else if (wanted.password.empty()) {
    return Rejected(
        fmt::format("User:{} has no former password that still works", wanted.username));
  }
  if (kept.empty()) return std::nullopt;
  // Without a new password the present one keeps its seal, and so must the former one.
  FormerPassword former = old->record.former_password.value_or(FormerPassword());
  if (!wanted.password.empty()) {
    RMQ_TRY(former.sealed, accounts_.Seal({wanted.username, kept}));
  }
  former.until_ms = self_.runtime.clock().WallNow().ms + keep_ms;
  return former;
}

remoting::Answer UserAdmin::DeleteUser(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UserRequestHeader>());
  if (wire::IsBlank(header.username) || header.username.size() > kLongestUserText) {
    return request.Refuse(wire::ResponseCode::kInvalidParameter,
                          "The username is blank or too long");
  }
  return Change(ctx, request, header.username, [&](const Account*) -> Result<UserRecord> {
    return UserRecord{.deleted = true, .name = header.username};
  });
}

wire::UserInfo UserAdmin::Describe(const Account& account, bool with_password) const {
  // Apache's dashboard checks a login against the password, so that of the first user is shown.
  const bool is_for_servers =
      account.is_inner && account.record.name != self_.config.access.first_user.name;
  const std::optional<WallTime> former_end = accounts_.FormerPasswordEnd(account);
  return {.username = account.record.name,
          .password = with_password && !is_for_servers ? account.password : "",
          .user_type = account.record.is_super ? "Super" : "Normal",
          .user_status = account.record.enabled ? "enable" : "disable",
          .former_password_until =
              former_end.has_value() ? std::optional(former_end->ms) : std::nullopt};
}

remoting::Answer UserAdmin::ReadUser(remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UserRequestHeader>());
  if (wire::IsBlank(header.username))
    return request.Refuse(wire::ResponseCode::kInvalidParameter, "The username is blank");
  RMQ_TRY(const bool with_password, ShowsPasswords(request));
  const Account* account = accounts_.Find(header.username);
  wire::RemotingCommand response = request.Ok();
  response.ext_fields.Set(wire::kKeepsFormerPasswordsField, true);
  if (account != nullptr) {
    response.body = Bytes::Copy(wire::EncodeUserInfo(Describe(*account, with_password)));
  }
  return response;
}

remoting::Answer UserAdmin::ListUsers(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ListUsersRequestHeader>());
  RMQ_TRY(const bool with_passwords, ShowsPasswords(request));
  std::vector<wire::UserInfo> users;
  RMQ_TRY(accounts_.ForEach(ctx, [&](const Account& account) {
    if (account.record.name.contains(header.filter))
      users.push_back(Describe(account, with_passwords));
  }));
  wire::RemotingCommand response = request.Ok();
  if (!users.empty()) {
    ctx.executor().Offload(ctx, [&] { response.body = Bytes::Copy(wire::EncodeUserInfos(users)); });
  }
  const Account* inner = accounts_.Find(self_.config.access.inner_user.name);
  if (inner != nullptr && inner->is_inner) {
    response.ext_fields.Set(wire::kInnerUserField, inner->record.name);
  }
  return response;
}

void UserAdmin::Reseal(Context& ctx) {
  const auto reseal = [&](const std::string& name) -> Result<void> {
    RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
    const Account* account = accounts_.Find(name);
    if (account == nullptr || !account->has_old_seal) return {};
    UserRecord record = account->record;
    if (record.former_password.has_value()) {
      RMQ_TRY(record.former_password->sealed, accounts_.Seal({name, account->former_password}));
    }
    RMQ_TRY(record.sealed_password, accounts_.Seal({name, account->password}));
    return catalog_.Commit(ctx, change, {EntryOf(record)}, /*request=*/nullptr);
  };
  std::vector<std::string> names;
  const auto note = [&](const Account& account) {
    if (account.has_old_seal) names.push_back(account.record.name);
  };
  if (!accounts_.ForEach(ctx, note).has_value()) return;
  for (const std::string& name : names) {
    while (!reseal(name).has_value()) {
      if (!ctx.SleepFor(kResealRetry).has_value()) return;
    }
  }
  if (!names.empty()) {
    RMQ_LOG(self_.runtime.log(), kInfo, "broker",
            "{} passwords are now sealed under the present inner secret", names.size());
  }
}

// --- policies ---

remoting::Answer UserAdmin::UpdatePolicies(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::AclRequestHeader>());
  RMQ_TRY(const wire::AclInfo acl, wire::DecodeAclInfo(request.command().body.text()));
  RMQ_TRY(const std::string name,
          UserOfSubject(acl.subject.empty() ? header.subject : acl.subject));
  return Change(ctx, request, name, [&](const Account* old) -> Result<UserRecord> {
    if (old == nullptr) return NoSuchUser(name);
    RMQ_TRY(const access::Policies added, access::Policies::From(acl.policies));
    if (added.entries().empty()) return Rejected("the request has no policies");
    RMQ_TRY(added.CheckDenials());
    access::Policies policies = old->policies;
    policies.Update(added);
    UserRecord record = old->record;
    record.acl = AclTextOf(name, policies);
    if (record.acl.size() <= kMostAclBytes) return record;
    return Rejected(fmt::format("the policies of a user have at most {} bytes", kMostAclBytes));
  });
}

remoting::Answer UserAdmin::DeletePolicies(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteAclRequestHeader>());
  RMQ_TRY(const std::string name, UserOfSubject(header.subject));
  return Change(ctx, request, name, [&](const Account* old) -> Result<UserRecord> {
    if (old == nullptr) return NoSuchUser(name);
    access::Policies policies;
    if (!header.resource.empty()) {
      policies = old->policies;
      RMQ_TRY(const bool is_default, access::IsDefaultPolicy(header.policy_type));
      RMQ_TRY(const access::Resource resource, access::Resource::Parse(header.resource));
      if (!policies.Remove(is_default, resource) && !GetsChangesRepeatedly()) {
        return Rejected(fmt::format("User:{} has no {} policy for {}", name,
                                    is_default ? "Default" : "Custom", header.resource));
      }
    }
    UserRecord record = old->record;
    record.acl = AclTextOf(name, policies);
    return record;
  });
}

remoting::Answer UserAdmin::ReadPolicies(remoting::Request& request) {
  if (request.command().ext_fields.Find(access::kQuestionField).has_value()) {
    RMQ_TRY(const auto question, request.DecodeJson<access::Question>());
    // A proxy that is no Super user could serve nobody.
    const bool is_checked = self_.config.access.enforces() || question.level > 0;
    if (question.signed_text.has_value() && is_checked &&
        !guard_.IsOfSuperUser(request.command())) {
      return request.Refuse(wire::ResponseCode::kNoPermission,
                            "only a Super user may ask on behalf of another");
    }
    return request.OkWithJson(guard_.Judge(question));
  }
  RMQ_TRY(const auto header, request.Decode<wire::AclRequestHeader>());
  RMQ_TRY(const std::string name, UserOfSubject(header.subject));
  const Account* account = accounts_.Find(name);
  if (account == nullptr) {
    return request.Refuse(wire::ResponseCode::kNoPermission,
                          access::Printable(NoSuchUser(name).error().message()));
  }
  return OkWithText(request, account->record.acl);
}

remoting::Answer UserAdmin::ListPolicies(Context& ctx, remoting::Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ListAclsRequestHeader>());
  std::vector<wire::AclInfo> acls;
  RMQ_TRY(accounts_.ForEach(ctx, [&](const Account& account) {
    wire::AclInfo acl{.subject = "User:" + account.record.name,
                      .policies = account.policies.ToInfos()};
    for (wire::PolicyInfo& policy : acl.policies) {
      std::erase_if(policy.entries, [&](const wire::PolicyEntryInfo& entry) {
        return !entry.resource.contains(header.resource_filter);
      });
    }
    std::erase_if(acl.policies,
                  [](const wire::PolicyInfo& policy) { return policy.entries.empty(); });
    if (acl.subject.contains(header.subject_filter) && !acl.policies.empty())
      acls.push_back(std::move(acl));
  }));
  std::string text;
  if (!acls.empty()) ctx.executor().Offload(ctx, [&] { text = wire::EncodeAclInfos(acls); });
  return OkWithText(request, text);
}

}  // namespace rmq::broker
