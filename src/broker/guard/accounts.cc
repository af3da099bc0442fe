#include "broker/guard/accounts.h"

#include <utility>

#include "access/seal.h"

namespace rmq::broker {
namespace {

using InnerUserOrigin = AccessConfig::InnerUserOrigin;

// Policies that can't be read allow nothing.
access::Policies PoliciesOf(const UserRecord& record) {
  const Result<wire::AclInfo> acl = wire::DecodeAclInfo(record.acl);
  if (!acl.has_value()) return {};
  return access::Policies::From(acl->policies).value_or(access::Policies());
}

}  // namespace

std::string AclTextOf(const std::string& user, const access::Policies& policies) {
  if (policies.entries().empty()) return {};
  return wire::EncodeAclInfo({.subject = "User:" + user, .policies = policies.ToInfos()});
}

std::optional<Account> Accounts::Configured(std::string_view name) const {
  const auto account_of = [](const access::Credentials& user, bool is_super) {
    return Account{.record = {.is_configured = true, .is_super = is_super, .name = user.name},
                   .password = user.secret};
  };
  if (name.empty()) return std::nullopt;
  if (name == config_.inner_user.name && config_.inner_user_origin != InnerUserOrigin::kAclFile) {
    return account_of(config_.inner_user, true);
  }
  if (name == config_.first_user.name) return account_of(config_.first_user, true);
  const auto listed = config_.acl_files.accounts().find(name);
  if (listed == config_.acl_files.accounts().end()) return std::nullopt;
  const config::PlainAccount& plain = listed->second;
  Account account = account_of(plain.credentials, plain.is_admin);
  account.record.acl = AclTextOf(plain.credentials.name, plain.policies);
  return account;
}

void Accounts::FilesChanged(const std::set<std::string>& names) {
  known_.clear();
  for (const std::string& name : names) {
    const Account* account = Find(name);
    if (name == config_.inner_user.name && config_.inner_user_origin == InnerUserOrigin::kAclFile) {
      if (account != nullptr && account->record.is_super &&
          account->password == config_.inner_user.secret) {
        continue;
      }
      RMQ_LOG(runtime_.log(), kError, "broker",
              "User:{} has changed in the ACL files, and was the inner user. Proxies and replicas "
              "that sign with its old secret are refused: restart them and this broker. "
              "innerClientAuthenticationCredentials gives servers a user of their own",
              name);
    } else if (name == config_.inner_user.name || name == config_.first_user.name) {
      RMQ_LOG(runtime_.log(), kWarn, "broker",
              "User:{} has changed in the ACL files, but the broker's keys take precedence", name);
    } else if (table_.all().contains(name)) {
      RMQ_LOG(runtime_.log(), kWarn, "broker",
              "User:{} has changed in the ACL files, but what mqadmin has set for it takes "
              "precedence; change or delete it with mqadmin",
              name);
    }
  }
}

Account* Accounts::Find(std::string_view name) {
  if (const auto known = known_.find(name); known != known_.end()) return &known->second;
  std::optional<Account> configured = Configured(name);
  const auto stored = table_.all().find(std::string(name));
  const bool is_inner = configured.has_value() && name == config_.inner_user.name;
  const bool is_stored = stored != table_.all().end() && !is_inner;
  if (is_stored ? stored->second.deleted : !configured.has_value()) return nullptr;

  Account account = std::move(configured).value_or(Account());
  account.is_inner = is_inner;
  if (is_stored) account.record = stored->second;
  if (!account.record.sealed_password.empty()) Unseal(account);
  if (!account.password.empty()) {
    account.key.emplace(account.password);
    account.signature_check = std::make_shared<access::UserSignatureCheck>(
        access::Credentials{.name = std::string(name), .secret = account.password});
  }
  if (!account.former_password.empty()) account.former_key.emplace(account.former_password);
  account.policies = PoliciesOf(account.record);
  return &known_.emplace(name, std::move(account)).first->second;
}

Account Accounts::AccountOf(const UserRecord& record) const {
  Account account = Configured(record.name).value_or(Account());
  account.record = record;
  if (!record.sealed_password.empty()) Unseal(account);
  return account;
}

void Accounts::Unseal(Account& account) const {
  account.password.clear();
  for (const std::string* secret :
       {&config_.inner_user.secret, &config_.former_inner_secret, &config_.first_user.secret}) {
    if (secret->empty()) continue;
    auto password = access::Unseal(*secret, account.record.name, account.record.sealed_password);
    if (!password.has_value()) continue;
    account.password = *std::move(password);
    account.has_old_seal = secret != &config_.inner_user.secret;
    if (const auto& former = account.record.former_password) {
      account.former_password =
          access::Unseal(*secret, account.record.name, former->sealed).value_or("");
    }
    return;
  }
}

std::optional<WallTime> Accounts::FormerPasswordEnd(const Account& account) const {
  if (account.former_password.empty() || !account.record.former_password.has_value()) {
    return std::nullopt;
  }
  const WallTime end{account.record.former_password->until_ms};
  return runtime_.clock().WallNow() < end ? std::optional(end) : std::nullopt;
}

Result<void> Accounts::ForEach(Context& ctx, const std::function<void(const Account&)>& visit) {
  constexpr int64_t kRowsOfAnAccount = 16;  // Its password may have to be unsealed.
  std::set<std::string> names = {config_.first_user.name, config_.inner_user.name};
  for (const auto& [name, account] : config_.acl_files.accounts()) names.insert(name);
  RMQ_TRY(ForEachInSteps(ctx, table_.all(),
                         [&](const std::string& name, const UserRecord&) { names.insert(name); }));
  for (const std::string& name : names) {
    if (const Account* account = Find(name)) visit(*account);
    RMQ_TRY(ctx.Pace(kRowsOfAnAccount));
  }
  return {};
}

void Accounts::TableChanged(const std::string& user) {
  if (user.empty()) {
    known_.clear();
  } else {
    known_.erase(user);
  }
}

Result<std::string> Accounts::Seal(const access::Credentials& user) {
  if (config_.inner_user.empty() || config_.inner_user_origin == InnerUserOrigin::kTemporary) {
    return Fail(ErrorCode::kInvalidArgument,
                "this broker has no secret with which to seal passwords: set "
                "initAuthenticationUser or innerClientAuthenticationCredentials");
  }
  access::SealNonce nonce{};
  runtime_.random().Fill("broker: nonce of a seal", nonce);
  return access::Seal(config_.inner_user.secret, user, nonce);
}

}  // namespace rmq::broker
