#include "config/plain_acl.h"

#include <fmt/format.h>

#include <set>

#include "base/text.h"
#include "base/trim.h"
#include "config/yaml_file.h"

namespace rmq::config {
namespace {

using Node = YamlFile::Node;
using Mapping = YamlFile::Mapping;

constexpr std::string_view kYamlBlanks = " \t";

// Adds what `words`, such as "PUB|SUB", allow on `resource`, and denies the rest.
Result<void> AddPermission(std::string_view words, const std::string& resource,
                           wire::PolicyInfo& policy) {
  access::Actions allowed = 0;
  for (std::string_view rest = words; !rest.empty();) {
    const std::string_view word = Trim(TakePart(rest, '|'), kYamlBlanks);
    if (SameIgnoringCase(word, "PUB")) {
      allowed |= access::kPub;
    } else if (SameIgnoringCase(word, "SUB")) {
      allowed |= access::kSub;
    } else if (SameIgnoringCase(word, "ANY")) {
      allowed |= access::kPub | access::kSub;
    } else if (!SameIgnoringCase(Trim(words, kYamlBlanks), "DENY")) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("'{}' is not PUB, SUB, PUB|SUB, ANY or DENY", words));
    }
  }
  RMQ_TRY(access::Resource::Parse(resource));
  const auto denied = static_cast<access::Actions>((access::kPub | access::kSub) & ~allowed);
  for (const auto& [actions, decision] : {std::pair(allowed, "Allow"), std::pair(denied, "Deny")}) {
    if (actions == 0) continue;
    policy.entries.push_back(
        {.resource = resource, .actions = access::ActionWords(actions), .decision = decision});
  }
  return {};
}

struct PermissionKeys {
  std::string_view type;
  std::string_view of_default;
  std::string_view of_list;
};

// ACCESS-25. No refusal: earlier releases and Apache's broker start with such a file.
Result<void> WarnOfIdleDenial(const YamlFile& file, Node item, std::string_view key,
                              const wire::PolicyInfo& of_item, PlainAcl& acl) {
  RMQ_TRY(const access::Policies policies, access::Policies::From({of_item}));
  if (const Result<void> checked = policies.CheckDenials(); !checked.has_value()) {
    acl.warnings.push_back(
        fmt::format("{}: {}: {}", file.Place(item), key, checked.error().message()));
  }
  return {};
}

Result<access::Policies> ReadPolicies(const YamlFile& file, Mapping& account, PlainAcl& acl) {
  wire::PolicyInfo custom{.policy_type = "Custom"};
  wire::PolicyInfo defaults{.policy_type = "Default"};
  for (const PermissionKeys& keys : {PermissionKeys{"Topic:", "defaultTopicPerm", "topicPerms"},
                                     PermissionKeys{"Group:", "defaultGroupPerm", "groupPerms"}}) {
    const Node node = account[keys.of_default];
    RMQ_TRY(const std::string_view words, file.Text(node, keys.of_default));
    Result<void> added = AddPermission(words, std::string(keys.type) + "*", defaults);
    if (!added.has_value()) return file.Refuse(node, keys.of_default, added.error().message());
    for (const Node item : YamlFile::ItemsOf(account[keys.of_list])) {
      RMQ_TRY(std::string_view rest, file.Text(item, keys.of_list));
      const std::string name(Trim(TakePart(rest, '='), kYamlBlanks));
      if (rest.empty()) return file.Refuse(item, keys.of_list, "must be like name=PUB|SUB");
      wire::PolicyInfo of_item;
      added = AddPermission(rest, std::string(keys.type) + name, of_item);
      if (!added.has_value()) return file.Refuse(item, keys.of_list, added.error().message());
      RMQ_TRY(WarnOfIdleDenial(file, item, keys.of_list, of_item, acl));
      custom.entries.insert(custom.entries.end(), of_item.entries.begin(), of_item.entries.end());
    }
  }
  return access::Policies::From({custom, defaults});
}

Result<access::Credentials> ReadCredentials(const YamlFile& file, Node node, Mapping& members) {
  RMQ_TRY(const std::string_view name, file.Text(members["accessKey"], "accessKey"));
  RMQ_TRY(const std::string_view secret, file.Text(members["secretKey"], "secretKey"));
  if (name.empty() != secret.empty()) {
    return file.Refuse(node, name.empty() ? "accessKey" : "secretKey", "is missing");
  }
  return access::Credentials{std::string(name), std::string(secret)};
}

Result<void> WarnOfAddresses(const YamlFile& file, Mapping& members, std::string_view key,
                             PlainAcl& acl) {
  for (const Node item : YamlFile::ItemsOf(members[key])) {
    RMQ_TRY(const std::string_view address, file.Text(item, key));
    acl.warnings.push_back(fmt::format("{}: {}: clients at {} have to sign their requests, too",
                                       file.Place(item), key, address));
  }
  return {};
}

Result<void> ReadAccount(const YamlFile& file, Node node, std::set<std::string>& names,
                         PlainAcl& acl) {
  RMQ_TRY(Mapping members,
          file.Members(node, "accounts",
                       {"accessKey", "secretKey", "whiteRemoteAddress", "admin", "defaultTopicPerm",
                        "defaultGroupPerm", "topicPerms", "groupPerms"}));
  PlainAccount account;
  RMQ_TRY(account.credentials, ReadCredentials(file, node, members));
  const std::string& name = account.credentials.name;
  if (name.empty()) return file.Refuse(node, "accessKey", "is missing");
  if (!names.insert(name).second) {
    return file.Refuse(members["accessKey"], "accessKey", name + " is there twice");
  }
  RMQ_TRY(account.is_admin, file.Flag(members["admin"], "admin"));
  RMQ_TRY(account.policies, ReadPolicies(file, members, acl));
  RMQ_TRY(WarnOfAddresses(file, members, "whiteRemoteAddress", acl));
  acl.accounts.push_back(std::move(account));
  return {};
}

}  // namespace

Result<PlainAcl> ParsePlainAcl(std::string_view path, std::string_view text) {
  YamlFile file(path);
  RMQ_TRY(const Node root, file.Load(text));
  RMQ_TRY(Mapping members, file.Members(root, "the file",
                                        {"globalWhiteRemoteAddresses", "accounts", "dataVersion"}));
  PlainAcl acl;
  RMQ_TRY(WarnOfAddresses(file, members, "globalWhiteRemoteAddresses", acl));
  std::set<std::string> names;
  for (const Node account : YamlFile::ItemsOf(members["accounts"])) {
    RMQ_TRY(ReadAccount(file, account, names, acl));
  }
  return acl;
}

Result<access::Credentials> ParseToolsFile(std::string_view path, std::string_view text) {
  YamlFile file(path);
  RMQ_TRY(const Node root, file.Load(text));
  RMQ_TRY(Mapping members, file.Members(root, "the file", {"accessKey", "secretKey"}));
  return ReadCredentials(file, root, members);
}

}  // namespace rmq::config
