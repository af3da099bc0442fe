#include "config/yaml_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"

namespace rmq::config {

Error YamlRefusal(std::string_view path, size_t line, std::string_view key, std::string_view what) {
  return {ErrorCode::kInvalidArgument, fmt::format("{}:{}: {}: {}", path, line, key, what)};
}

Result<YamlFile::Node> YamlFile::Load(std::string_view saved) {
  RMQ_TRY(document_, ParseYaml(path_, saved));
  return document_.root;
}

std::vector<YamlFile::Node> YamlFile::ItemsOf(Node node) {
  if (IsAbsent(node)) return {};
  if (node->kind != YamlNode::Kind::kSequence) return {node};
  std::vector<Node> items = node->children;
  std::erase_if(items, IsAbsent);
  return items;
}

std::string YamlFile::Place(Node node) const {
  return fmt::format("{}:{}", path_, node == nullptr ? 1 : node->line);
}

std::unexpected<Error> YamlFile::Refuse(Node node, std::string_view key,
                                        std::string_view what) const {
  return Fail(YamlRefusal(path_, node == nullptr ? 1 : node->line, key, what));
}

Result<std::string_view> YamlFile::Text(Node node, std::string_view key) const {
  if (IsAbsent(node)) return "";
  if (node->kind != YamlNode::Kind::kScalar) return Refuse(node, key, "must be one value");
  return node->text;
}

Result<bool> YamlFile::Flag(Node node, std::string_view key) const {
  RMQ_TRY(const std::string_view text, Text(node, key));
  for (const std::string_view word : {"true", "yes", "on"}) {
    if (SameIgnoringCase(text, word)) return true;
  }
  for (const std::string_view word : {"false", "no", "off", ""}) {
    if (SameIgnoringCase(text, word)) return false;
  }
  return Refuse(node, key, "must be true or false");
}

Result<YamlFile::Mapping> YamlFile::Members(Node node, std::string_view key,
                                            const std::vector<std::string_view>& known) const {
  return MergedMembers(node, key, &known);
}

Result<YamlFile::Mapping> YamlFile::AnyMembers(Node node, std::string_view key) const {
  return MergedMembers(node, key, nullptr);
}

Result<YamlFile::Mapping> YamlFile::MergedMembers(
    Node node, std::string_view key, const std::vector<std::string_view>* known) const {
  Mapping members;
  for (std::vector<Node> pending = {node}; !pending.empty();) {
    const Node next = pending.back();
    pending.pop_back();
    std::vector<Node> merged;
    RMQ_TRY(Mapping own, OwnMembers(next, next == node ? key : "<<", known, merged));
    members.merge(own);
    pending.insert(pending.end(), merged.rbegin(), merged.rend());
  }
  return members;
}

Result<YamlFile::Mapping> YamlFile::OwnMembers(Node node, std::string_view key,
                                               const std::vector<std::string_view>* known,
                                               std::vector<Node>& merged) const {
  Mapping members;
  if (IsAbsent(node)) return members;
  if (node->kind != YamlNode::Kind::kMapping) {
    return Refuse(node, key, "must be lines of key: value");
  }
  for (size_t at = 0; at < node->children.size(); at += 2) {
    const Node name = node->children[at];
    const Node value = node->children[at + 1];
    RMQ_TRY(const std::string_view text, Text(name, key));
    if (text == "<<") {
      for (const Node item : ItemsOf(value)) merged.push_back(item);
      continue;
    }
    std::string_view spelling = text;
    if (known != nullptr) {
      const auto found = std::ranges::find_if(
          *known, [&](std::string_view one) { return SameIgnoringCase(one, text); });
      if (found == known->end()) {
        if (node == document_.root && value->has_anchor) continue;  // A template.
        // {secretKey:abc} lacks a blank, and so has the secret in its key.
        const std::string_view shown = text.substr(0, text.find_first_of(":="));
        return Refuse(name, shown,
                      shown == text
                          ? fmt::format("unknown key; there are {}", fmt::join(*known, ", "))
                          : "needs a colon and a blank before its value");
      }
      spelling = *found;
    }
    if (!members.emplace(spelling, value).second) return Refuse(name, text, "is there twice");
  }
  return members;
}

}  // namespace rmq::config
