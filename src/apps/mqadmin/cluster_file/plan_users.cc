#include "apps/mqadmin/cluster_file/plan_users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <span>

#include "config/yaml_file.h"
#include "wire/header_codec.h"
#include "wire/table_rules.h"

namespace rmq::mqadmin::cluster_file {
namespace {

std::string TypeOf(const User& user) {
  return user.is_super ? "Super" : "Normal";
}
std::string StatusOf(const User& user) {
  return user.enabled ? "enable" : "disable";
}

// "Allow Pub on Topic:orders-* from 10.0.0.0/8 (Custom)"
std::string PoliciesText(const PolicyTable& table) {
  const access::Policies policies = access::Policies::From(InfosOf(table)).value();
  std::vector<std::string> texts;
  for (const access::PolicyEntry& entry : policies.entries()) {
    std::string text = entry.ToString();
    if (!entry.is_default) text.erase(text.rfind(" ("));
    texts.push_back(std::move(text));
  }
  return fmt::to_string(fmt::join(texts, "; "));
}

// Empty unless all brokers that have the user show the same.
std::string PasswordInCluster(const ClusterState& cluster, const std::string& name) {
  std::set<std::string> passwords;
  for (const BrokerState& broker : cluster.brokers) {
    if (const User* user = Find(broker.users, name)) passwords.insert(user->password);
  }
  return passwords.size() == 1 ? *passwords.begin() : "";
}

// The changes of one user of the file at one broker.
class UserPlanner {
 public:
  UserPlanner(const ClusterFile& file, const ClusterState& cluster, const BrokerState& broker,
              const std::string& name)
      : path_(file.path),
        cluster_(cluster),
        broker_(broker),
        name_(name),
        wanted_(file.users->at(name)),
        present_(Find(broker.users, name)) {}

  // CLUSTER-FILE-9: a user is enabled or promoted after its policies have changed.
  Result<Changes> Plan(bool prunes_policies) const {
    RMQ_TRY(Changes changes, PolicyChanges(prunes_policies));
    if (std::optional<Change> change = present_ == nullptr ? Creation() : Update()) {
      const bool is_promoted = wanted_.is_super && present_ != nullptr && !present_->is_super;
      const bool is_first =
          present_ == nullptr || !wanted_.enabled || (present_->enabled && !is_promoted);
      changes.insert(is_first ? changes.begin() : changes.end(), *std::move(change));
    }
    if (broker_.inner_user != name_) return changes;
    for (Change& change : changes) {
      change.refusal = Refusal(
          "name", fmt::format("{} is the inner user of {}: only the configuration changes it",
                              name_, broker_.name));
    }
    return changes;
  }

 private:
  [[nodiscard]] Error Refusal(std::string_view key, std::string_view why) const {
    return config::YamlRefusal(path_, wanted_.origin.LineOf(key), key, why);
  }

  [[nodiscard]] Change Write(Verb verb, std::string detail, const std::string& password) const {
    wire::RemotingCommand request =
        wire::MakeRequest(verb == Verb::kCreate ? wire::RequestCode::kAuthCreateUser
                                                : wire::RequestCode::kAuthUpdateUser,
                          wire::UserRequestHeader{name_});
    request.body = Bytes::Copy(wire::EncodeUserInfo({.username = name_,
                                                     .password = password,
                                                     .user_type = TypeOf(wanted_),
                                                     .user_status = StatusOf(wanted_)}));
    return {.verb = verb,
            .kind = "user",
            .name = name_,
            .detail = std::move(detail),
            .request = std::move(request)};
  }

  [[nodiscard]] std::optional<Change> Creation() const {
    const std::string password =
        wanted_.password.empty() ? PasswordInCluster(cluster_, name_) : wanted_.password;
    Change change = Write(
        Verb::kCreate,
        fmt::format("userType: {}, userStatus: {}", TypeOf(wanted_), StatusOf(wanted_)), password);
    if (password.empty()) {
      change.refusal = Refusal(
          "name",
          fmt::format("{} is new at {} and needs passwordFile, passwordEnv or --passwordDir", name_,
                      broker_.name));
    }
    return change;
  }

  [[nodiscard]] std::optional<Change> Update() const {
    std::vector<std::string> details;
    std::string_view key;
    const bool has_new_password =
        !wanted_.password.empty() && wanted_.password != present_->password;
    if (has_new_password) {
      key = wanted_.password_file.empty() ? "passwordEnv" : "passwordFile";
      if (!wanted_.origin.lines.contains(key)) key = "name";
      details.emplace_back("password");
    }
    if (wanted_.is_super != present_->is_super) {
      key = "userType";
      details.push_back(fmt::format("userType: {} -> {}", TypeOf(*present_), TypeOf(wanted_)));
    }
    if (wanted_.enabled != present_->enabled) {
      key = "userStatus";
      details.push_back(
          fmt::format("userStatus: {} -> {}", StatusOf(*present_), StatusOf(wanted_)));
    }
    if (details.empty()) return std::nullopt;
    Change change = Write(Verb::kUpdate, fmt::to_string(fmt::join(details, ", ")),
                          has_new_password ? wanted_.password : "");
    if (name_ == cluster_.caller) {
      change.refusal = Refusal(
          key, fmt::format("this command signs as {}, and the change ({}) would lock it out "
                           "halfway. Sign as another Super user, or use updateUser",
                           name_, change.detail));
    }
    return change;
  }

  Result<Changes> PolicyChanges(bool prunes) const {
    const PolicyTable none;
    const PolicyTable& present = present_ == nullptr ? none : present_->policies;
    Changes changes;
    RMQ_TRY(PlanPolicyWrite(present, changes));
    // Without its Deny, an Allow that is about to go would open more than it did.
    for (const bool denials : {false, true}) {
      for (const auto& [key, rules] : present) {
        const bool denies = !std::ranges::all_of(rules, &PolicyRule::allows);
        if (denies != denials || wanted_.policies.contains(key)) continue;
        const wire::DeleteAclRequestHeader header{
            .subject = "User:" + name_,
            .policy_type = key.is_default ? "Default" : "Custom",
            .resource = key.resource};
        changes.push_back(Surplus(Step::kWrite, "policy", name_, prunes,
                                  wire::MakeRequest(wire::RequestCode::kAuthDeleteAcl, header)));
        changes.back().detail = PoliciesText({{key, rules}});
      }
    }
    return changes;
  }

  // One request has all new and changed policies, so an Allow comes together with its Deny.
  Result<void> PlanPolicyWrite(const PolicyTable& present, Changes& changes) const {
    PolicyTable written;
    std::vector<std::string> details;
    bool replaces = false;
    for (const auto& [key, rules] : wanted_.policies) {
      const std::set<PolicyRule>* before = Find(present, key);
      if (before != nullptr && *before == rules) continue;
      const PolicyTable one = {{key, rules}};
      const Result<void> denials = access::Policies::From(InfosOf(one)).value().CheckDenials();
      if (!denials.has_value()) {
        return Fail(config::YamlRefusal(path_, wanted_.policy_lines.at(key), "resources",
                                        denials.error().message()));
      }
      written[key] = rules;
      replaces |= before != nullptr;
      details.push_back((before == nullptr ? "" : PoliciesText({{key, *before}}) + " -> ") +
                        PoliciesText(one));
    }
    if (written.empty()) return {};
    const std::string subject = "User:" + name_;
    wire::RemotingCommand request = wire::MakeRequest(
        present.empty() ? wire::RequestCode::kAuthCreateAcl : wire::RequestCode::kAuthUpdateAcl,
        wire::AclRequestHeader{subject});
    request.body = Bytes::Copy(wire::EncodeAclInfo({subject, InfosOf(written)}));
    changes.push_back({.verb = replaces ? Verb::kUpdate : Verb::kCreate,
                       .kind = "policy",
                       .name = name_,
                       .detail = fmt::to_string(fmt::join(details, "; ")),
                       .request = std::move(request)});
    written.insert(present.begin(), present.end());
    if (wire::EncodeAclInfo({subject, InfosOf(written)}).size() > wire::kMostAclBytes) {
      changes.back().refusal =
          Refusal("policies",
                  fmt::format("the policies of a user have at most {} bytes", wire::kMostAclBytes));
    }
    return {};
  }

  const std::string& path_;
  const ClusterState& cluster_;
  const BrokerState& broker_;
  const std::string& name_;
  const UserEntry& wanted_;
  const User* const present_;  // null: the broker lacks it
};

}  // namespace

Result<void> PlanUsers(const ClusterFile& file, const ClusterState& cluster, const Kinds& prune,
                       const BrokerState& broker, Changes& plan) {
  const User* caller = Find(broker.users, cluster.caller);
  const bool is_super = caller != nullptr && caller->is_super;
  const auto needs_super = [&](std::string_view to_do) {
    return Error(ErrorCode::kRejected,
                 fmt::format("{}: only a Super user can {}; sign as one with ROCKETMQ_ACCESS_KEY "
                             "and ROCKETMQ_SECRET_KEY",
                             broker.name, to_do));
  };
  const size_t first = plan.size();
  size_t count = broker.users.size();
  for (const auto& [name, user] : *file.users) {
    const bool exists = broker.users.contains(name);
    if (!is_super && exists && !user.password.empty())
      return Fail(needs_super("compare passwords"));
    if (!exists && ++count > wire::kMostUsers) {
      return Fail(
          config::YamlRefusal(file.path, user.origin.line, "users",
                              fmt::format("a broker has at most {} users", wire::kMostUsers)));
    }
    RMQ_TRY(Changes changes, UserPlanner(file, cluster, broker, name).Plan(prune.policies));
    std::ranges::move(changes, std::back_inserter(plan));
  }
  for (const auto& [name, user] : broker.users) {
    if (file.users->contains(name) || name == cluster.caller || broker.inner_user == name) {
      continue;
    }
    plan.push_back(Surplus(
        Step::kDelete, "user", name, prune.users,
        wire::MakeRequest(wire::RequestCode::kAuthDeleteUser, wire::UserRequestHeader{name})));
  }
  for (Change& change : std::span(plan).subspan(first)) {
    if (change.verb == Verb::kExtra) {
      change.refusal.reset();
    } else if (!is_super) {
      change.refusal = needs_super("change users and policies");
    }
  }
  return {};
}

}  // namespace rmq::mqadmin::cluster_file
