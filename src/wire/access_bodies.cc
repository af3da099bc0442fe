#include "wire/access_bodies.h"

#include <type_traits>

#include "wire/json_bean.h"

namespace rmq::wire {

// Lists a member that is not written while it is empty.
template <typename V, typename T>
static void FieldUnlessEmpty(V& v, std::string_view name, T& member) {
  if (std::is_same_v<V, BeanReader> || !member.empty()) v.Field(name, member);
}

// These are outside of the anonymous namespace so that json_bean.h finds them by their arguments.
template <typename V>
static void VisitFields(V& v, UserInfo& user) {
  v.Field("formerPasswordUntil", user.former_password_until);
  v.Field("keepFormerPasswordMillis", user.keep_former_password_ms);
  FieldUnlessEmpty(v, "password", user.password);
  FieldUnlessEmpty(v, "userStatus", user.user_status);
  FieldUnlessEmpty(v, "userType", user.user_type);
  FieldUnlessEmpty(v, "username", user.username);
}

template <typename V>
static void VisitFields(V& v, PolicyEntryInfo& entry) {
  FieldUnlessEmpty(v, "actions", entry.actions);
  FieldUnlessEmpty(v, "decision", entry.decision);
  FieldUnlessEmpty(v, "resource", entry.resource);
  v.Field("sourceIps", entry.source_ips);  // Apache's dashboard lists no ACL if one lacks it.
}

template <typename V>
static void VisitFields(V& v, PolicyInfo& policy) {
  FieldUnlessEmpty(v, "entries", policy.entries);
  FieldUnlessEmpty(v, "policyType", policy.policy_type);
}

template <typename V>
static void VisitFields(V& v, AclInfo& acl) {
  FieldUnlessEmpty(v, "policies", acl.policies);
  FieldUnlessEmpty(v, "subject", acl.subject);
}

namespace {

template <typename T>
Result<T> DecodeWithPasswords(std::string_view text) {
  const Result<JsonDocument> document = ParseJson(text);
  if (!document.has_value()) return Fail(ErrorCode::kCorruption, "UserInfo: it is not JSON");
  T value{};
  JsonFault fault;
  if (ReadJson(document->root(), value, fault)) return value;
  const std::string& what = fault.what();
  return Fail(ErrorCode::kCorruption, "UserInfo: json: " + what.substr(0, what.find(", found '")));
}

template <typename T>
Result<T> DecodePolicies(std::string_view text) {
  Result<T> value = FromJson<T>(text);
  if (!value.has_value()) return Fail(WithContext(value.error(), "AclInfo"));
  return value;
}

}  // namespace

std::string EncodeUserInfo(const UserInfo& user) {
  return ToJson(user);
}
std::string EncodeUserInfos(const std::vector<UserInfo>& users) {
  return ToJson(users);
}
std::string EncodeAclInfo(const AclInfo& acl) {
  return ToJson(acl);
}
std::string EncodeAclInfos(const std::vector<AclInfo>& acls) {
  return ToJson(acls);
}

Result<UserInfo> DecodeUserInfo(std::string_view text) {
  return DecodeWithPasswords<UserInfo>(text);
}

Result<std::vector<UserInfo>> DecodeUserInfos(std::string_view text) {
  return DecodeWithPasswords<std::vector<UserInfo>>(text.empty() ? "[]" : text);
}

Result<AclInfo> DecodeAclInfo(std::string_view text) {
  return DecodePolicies<AclInfo>(text);
}

Result<std::vector<AclInfo>> DecodeAclInfos(std::string_view text) {
  return DecodePolicies<std::vector<AclInfo>>(text.empty() ? "[]" : text);
}

}  // namespace rmq::wire
