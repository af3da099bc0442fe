// YamlFile reads the nodes of one file as texts, flags, lists and mappings with known keys. Each
// refusal is kInvalidArgument, names path, line and key, and quotes no value. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "config/yaml.h"

namespace rmq::config {

// "cluster.yaml:7: perm: must be a number"
Error YamlRefusal(std::string_view path, size_t line, std::string_view key, std::string_view what);

class YamlFile {
 public:
  using Node = const YamlNode*;  // null: absent
  using Mapping = std::map<std::string_view, Node>;

  // `path` outlives it, and it outlives its nodes.
  explicit YamlFile(std::string_view path) : path_(path) {}

  // Returns the root.
  Result<Node> Load(std::string_view saved);

  static bool IsAbsent(Node node) { return node == nullptr || node->is_null(); }
  // One value counts as a list of one.
  static std::vector<Node> ItemsOf(Node node);

  [[nodiscard]] std::string Place(Node node) const;
  [[nodiscard]] std::unexpected<Error> Refuse(Node node, std::string_view key,
                                              std::string_view what) const;

  // Empty if it is absent.
  Result<std::string_view> Text(Node node, std::string_view key) const;
  // False if it is absent.
  Result<bool> Flag(Node node, std::string_view key) const;

  // By the spelling in `known`, whatever the case in the file. A mapping's own keys win over those
  // that it merges with <<, and an earlier merge wins over a later one.
  Result<Mapping> Members(Node node, std::string_view key,
                          const std::vector<std::string_view>& known) const;
  // The same for a mapping that may have any keys, by their spelling in the file.
  Result<Mapping> AnyMembers(Node node, std::string_view key) const;

 private:
  // `known` is null for any keys.
  Result<Mapping> MergedMembers(Node node, std::string_view key,
                                const std::vector<std::string_view>* known) const;
  Result<Mapping> OwnMembers(Node node, std::string_view key,
                             const std::vector<std::string_view>* known,
                             std::vector<Node>& merged) const;

  const std::string_view path_;
  YamlDocument document_;
};

}  // namespace rmq::config
