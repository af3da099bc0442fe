#include "client/library/namespace.h"

#include "wire/name_rules.h"

namespace rocketmq::internal {
namespace {

// Where the namespace stands in `name`.
size_t PlaceOfNamespace(std::string_view name) {
  if (rmq::wire::IsRetryTopic(name)) return rmq::wire::kRetryTopicPrefix.size();
  return rmq::wire::IsDlqTopic(name) ? rmq::wire::kDlqTopicPrefix.size() : 0;
}

}  // namespace

Namespace::Namespace(std::string_view name) : prefix_(name) {
  if (!prefix_.empty()) prefix_ += '%';
}

std::string Namespace::Add(std::string_view name) const {
  std::string full(name);
  const size_t at = PlaceOfNamespace(name);
  if (name.empty() || name.substr(at).starts_with(prefix_) || rmq::wire::IsSystemTopic(name) ||
      rmq::wire::IsSystemGroup(name)) {
    return full;
  }
  return full.insert(at, prefix_);
}

std::string Namespace::Remove(std::string_view name) const {
  std::string plain(name);
  const size_t at = PlaceOfNamespace(name);
  if (name.substr(at).starts_with(prefix_)) plain.erase(at, prefix_.size());
  return plain;
}

}  // namespace rocketmq::internal
