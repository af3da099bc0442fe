#include "config/plain_acl.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <yaml.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>

#include "base/assert.h"
#include "base/text.h"
#include "base/trim.h"
#include "wire/saved_text.h"

namespace rmq::config {
namespace {

using Node = const yaml_node_t*;  // null: absent
using Mapping = std::map<std::string_view, Node>;

constexpr std::string_view kYamlBlanks = " \t";

class YamlFile {
 public:
  explicit YamlFile(std::string_view path) : path_(path) {}
  YamlFile(const YamlFile&) = delete;
  YamlFile& operator=(const YamlFile&) = delete;
  ~YamlFile() {
    if (is_loaded_) yaml_document_delete(&document_);
  }

  // Returns the root.
  Result<Node> Load(std::string_view saved) {
    std::string converted;
    const std::string text(wire::SavedText(saved, converted));
    yaml_parser_t parser;
    const bool is_ready = yaml_parser_initialize(&parser) == 1;
    RMQ_ASSERT(is_ready);
    yaml_parser_set_input_string(&parser, reinterpret_cast<const yaml_char_t*>(text.c_str()),
                                 text.size());
    is_loaded_ = yaml_parser_load(&parser, &document_) == 1;
    const std::optional<size_t> second = is_loaded_ ? LineOfNextDocument(parser) : std::nullopt;
    const bool is_yaml = parser.error == YAML_NO_ERROR;
    // An error of the encoding has an offset alone.
    const auto before = std::string_view(text).substr(0, parser.problem_offset);
    const size_t line = parser.error == YAML_READER_ERROR
                            ? static_cast<size_t>(std::ranges::count(before, '\n'))
                            : parser.problem_mark.line;
    const std::string problem = parser.problem == nullptr ? "out of memory" : parser.problem;
    yaml_parser_delete(&parser);
    if (second.has_value()) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{}:{}: a second YAML document begins; merge it into the first",
                              path_, *second));
    }
    if (is_yaml) return yaml_document_get_root_node(&document_);
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}:{}: not YAML: {}", path_, line + 1, problem));
  }

  [[nodiscard]] std::string Place(Node node) const {
    return fmt::format("{}:{}", path_, node == nullptr ? 1 : node->start_mark.line + 1);
  }
  [[nodiscard]] auto Refuse(Node node, std::string_view key, std::string_view what) const {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}: {}", Place(node), key, what));
  }

  Result<std::string_view> Text(Node node, std::string_view key) const {
    if (IsEmpty(node)) return "";
    if (node->type != YAML_SCALAR_NODE) return Refuse(node, key, "must be one value");
    return ScalarOf(node);
  }

  // One value counts as a list of one.
  std::vector<Node> Items(Node node) {
    if (IsEmpty(node)) return {};
    if (node->type != YAML_SEQUENCE_NODE) return {node};
    std::vector<Node> items;
    for (const int id : std::span(node->data.sequence.items.start, node->data.sequence.items.top)) {
      if (!IsEmpty(NodeOf(id))) items.push_back(NodeOf(id));
    }
    return items;
  }

  // By the spelling in `known`, whatever the case in the file.
  Result<Mapping> Members(Node node, std::string_view key,
                          std::initializer_list<std::string_view> known) {
    Mapping members;
    if (IsEmpty(node)) return members;
    if (node->type != YAML_MAPPING_NODE) return Refuse(node, key, "must be lines of key: value");
    for (const auto& pair :
         std::span(node->data.mapping.pairs.start, node->data.mapping.pairs.top)) {
      const Node name = NodeOf(pair.key);
      RMQ_TRY(const std::string_view text, Text(name, key));
      const auto* found = std::ranges::find_if(
          known, [&](std::string_view one) { return SameIgnoringCase(one, text); });
      if (found == known.end()) {
        return Refuse(name, text, fmt::format("unknown key; there are {}", fmt::join(known, ", ")));
      }
      if (!members.emplace(*found, NodeOf(pair.value)).second) {
        return Refuse(name, text, "is there twice");
      }
    }
    return members;
  }

 private:
  // Skips empty documents. Also empty if the rest is not YAML; `parser` then has the error.
  static std::optional<size_t> LineOfNextDocument(yaml_parser_t& parser) {
    for (yaml_document_t next{}; yaml_parser_load(&parser, &next) == 1;) {
      const Node root = yaml_document_get_root_node(&next);
      const bool is_end = root == nullptr;
      const auto line = IsEmpty(root) ? std::nullopt : std::optional(next.start_mark.line + 1);
      yaml_document_delete(&next);
      if (is_end || line.has_value()) return line;
    }
    return std::nullopt;
  }
  static std::string_view ScalarOf(Node node) {
    return {reinterpret_cast<const char*>(node->data.scalar.value), node->data.scalar.length};
  }
  static bool IsEmpty(Node node) {
    if (node == nullptr) return true;
    if (node->type != YAML_SCALAR_NODE) return false;
    const std::string_view text = ScalarOf(node);
    return text.empty() ||
           (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && (text == "~" || text == "null"));
  }
  Node NodeOf(int id) { return yaml_document_get_node(&document_, id); }

  const std::string_view path_;
  yaml_document_t document_{};
  bool is_loaded_ = false;
};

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

Result<access::Policies> ReadPolicies(YamlFile& file, Mapping& account) {
  wire::PolicyInfo custom{.policy_type = "Custom"};
  wire::PolicyInfo defaults{.policy_type = "Default"};
  for (const PermissionKeys& keys : {PermissionKeys{"Topic:", "defaultTopicPerm", "topicPerms"},
                                     PermissionKeys{"Group:", "defaultGroupPerm", "groupPerms"}}) {
    const Node node = account[keys.of_default];
    RMQ_TRY(const std::string_view words, file.Text(node, keys.of_default));
    Result<void> added = AddPermission(words, std::string(keys.type) + "*", defaults);
    if (!added.has_value()) return file.Refuse(node, keys.of_default, added.error().message());
    for (const Node item : file.Items(account[keys.of_list])) {
      RMQ_TRY(std::string_view rest, file.Text(item, keys.of_list));
      const std::string name(Trim(TakePart(rest, '='), kYamlBlanks));
      if (rest.empty()) return file.Refuse(item, keys.of_list, "must be like name=PUB|SUB");
      added = AddPermission(rest, std::string(keys.type) + name, custom);
      if (!added.has_value()) return file.Refuse(item, keys.of_list, added.error().message());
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

Result<void> WarnOfAddresses(YamlFile& file, Mapping& members, std::string_view key,
                             PlainAcl& acl) {
  for (const Node item : file.Items(members[key])) {
    RMQ_TRY(const std::string_view address, file.Text(item, key));
    acl.warnings.push_back(fmt::format("{}: {}: clients at {} have to sign their requests, too",
                                       file.Place(item), key, address));
  }
  return {};
}

Result<void> ReadAccount(YamlFile& file, Node node, PlainAcl& acl) {
  RMQ_TRY(Mapping members,
          file.Members(node, "accounts",
                       {"accessKey", "secretKey", "whiteRemoteAddress", "admin", "defaultTopicPerm",
                        "defaultGroupPerm", "topicPerms", "groupPerms"}));
  PlainAccount account;
  RMQ_TRY(account.credentials, ReadCredentials(file, node, members));
  const std::string& name = account.credentials.name;
  if (name.empty()) return file.Refuse(node, "accessKey", "is missing");
  if (std::ranges::any_of(acl.accounts, [&](auto& one) { return one.credentials.name == name; })) {
    return file.Refuse(members["accessKey"], "accessKey", name + " is there twice");
  }
  RMQ_TRY(const std::string_view admin, file.Text(members["admin"], "admin"));
  account.is_admin = IsTrue(admin);
  if (!account.is_admin && !admin.empty() && !SameIgnoringCase(admin, "false")) {
    return file.Refuse(members["admin"], "admin", "must be true or false");
  }
  RMQ_TRY(account.policies, ReadPolicies(file, members));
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
  for (const Node account : file.Items(members["accounts"]))
    RMQ_TRY(ReadAccount(file, account, acl));
  return acl;
}

Result<access::Credentials> ParseToolsFile(std::string_view path, std::string_view text) {
  YamlFile file(path);
  RMQ_TRY(const Node root, file.Load(text));
  RMQ_TRY(Mapping members, file.Members(root, "the file", {"accessKey", "secretKey"}));
  return ReadCredentials(file, root, members);
}

}  // namespace rmq::config
