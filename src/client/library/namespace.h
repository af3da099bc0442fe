// A Namespace turns the names of a program's topics and groups into those that servers know, and
// back, as Apache's Java client does (CLIENT-100). Immutable.
#pragma once

#include <string>
#include <string_view>

namespace rocketmq::internal {

class Namespace {
 public:
  // Empty: all names stay as they are.
  explicit Namespace(std::string_view name);

  // "orders" becomes "shop%orders", and "%DLQ%billing" becomes "%DLQ%shop%billing". Names of the
  // system, and those that have the namespace, stay.
  [[nodiscard]] std::string Add(std::string_view name) const;
  [[nodiscard]] std::string Remove(std::string_view name) const;

 private:
  std::string prefix_;
};

}  // namespace rocketmq::internal
