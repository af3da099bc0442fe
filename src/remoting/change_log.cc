#include "remoting/change_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "access/delegation.h"
#include "wire/json.h"
#include "wire/operator_field.h"
#include "wire/properties_text.h"

namespace rmq::remoting {
namespace {

constexpr size_t kLongestLoggedName = 255;
constexpr size_t kMostLoggedNames = 20;  // of one kind
constexpr size_t kLargestLoggedBody = 1 << 20;

// Only what these two lists name is logged, so a secret in a new field stays out.
constexpr std::string_view kLoggedHeaderFields[] = {
    // What is changed.
    "username", "subject", "policyType", "resource", "namespace", "key", "clusterName",
    "brokerName", "brokerId", "brokerControllerIdsToClean", "srcGroup", "queueId", "msgId",
    // How.
    "readQueueNums", "writeQueueNums", "perm", "attributes", "timestamp", "offset", "commitOffset"};
// At any depth of a JSON body.
constexpr std::string_view kLoggedBodyFields[] = {
    "topicName", "topic",   "groupName", "consumerGroup", "mode",       "subject",
    "resource",  "actions", "decision",  "userType",      "userStatus", "keepFormerPasswordMillis"};

std::string_view CutName(std::string_view name) {
  return name.substr(0, kLongestLoggedName);
}

// " what a,b,c", or nothing without names.
std::string NamesText(std::string_view what, std::vector<std::string_view> names) {
  if (names.empty()) return {};
  const size_t count = names.size();
  names.resize(std::min(count, kMostLoggedNames));
  std::ranges::transform(names, names.begin(), CutName);
  return fmt::format(" {} {}{}", what, fmt::join(names, ","),
                     count > names.size() ? fmt::format(" and {} more", count - names.size()) : "");
}

// The depth is bounded by the parser. `is_wanted`: `value` lies in a member called `field`.
void CollectBodyField(const wire::JsonValue& value, std::string_view field, bool is_wanted,
                      std::vector<std::string_view>& found) {
  if (is_wanted && !value.text().empty()) found.push_back(value.text());
  for (const wire::JsonValue& item : value.items()) CollectBodyField(item, field, is_wanted, found);
  for (const wire::JsonMember& member : value.members()) {
    CollectBodyField(member.value, field, member.key.text() == field, found);
  }
}

// Settings logs the values of the keys that it takes.
std::string DescribeChangedSettings(std::string_view body) {
  const auto properties = wire::ParseProperties(body);
  if (!properties.has_value()) return {};
  std::vector<std::string_view> keys;
  for (const wire::ConfigProperty& property : *properties) keys.push_back(property.key);
  return NamesText("keys", std::move(keys));
}

std::string DescribeChangeBody(const wire::RemotingCommand& command) {
  using enum wire::RequestCode;
  const std::string_view body = command.body.text();
  if (body.empty()) return {};
  if (body.size() > kLargestLoggedBody) return fmt::format(" with {} bytes", body.size());
  const wire::RequestCode code = command.request_code();
  if (code == kUpdateBrokerConfig || code == kUpdateNamesrvConfig ||
      code == kUpdateControllerConfig) {
    return DescribeChangedSettings(body);
  }
  const Result<wire::JsonDocument> document = wire::ParseJson(body);
  if (!document.has_value()) return {};
  std::string text;
  for (const std::string_view field : kLoggedBodyFields) {
    if (command.ext_fields.Find(field).has_value()) continue;
    std::vector<std::string_view> found;
    CollectBodyField(document->root(), field, /*is_wanted=*/false, found);
    text += NamesText(field, std::move(found));
  }
  const wire::JsonValue* password = document->root().Find("password");
  if (password != nullptr && !password->text().empty()) text += " password (hidden)";
  return text;
}

// ACCESS-13. The daemon's guard has verified these fields, if it has access control.
std::string DescribeChanger(const Request& request) {
  const wire::ExtFields& fields = request.command().ext_fields;
  std::string user(fields.Find(access::kUserField).value_or(""));
  const auto proxied = access::Proxied::Parse(fields.Find(access::kProxiedField).value_or(""));
  const auto proof = access::Proof::Parse(fields.Find(access::kProofField).value_or(""));
  if (proxied.has_value() && proof.has_value()) user = proof->user;

  std::string text = user.empty() ? "(unsigned)" : fmt::format("User:{}", CutName(user));
  if (const auto other = fields.Find(access::kOnBehalfOfField)) {
    text += fmt::format(" for User:{}", CutName(*other));
  }
  if (proxied.has_value())
    text += fmt::format(" at {} through a proxy", proxied->source.ToString());
  const Connection& connection = *request.connection();
  return fmt::format("{} at {}{}", text, connection.peer().ToString(),
                     connection.forwarded() ? " through a replica" : "");
}

}  // namespace

bool IsOperatorChange(const Request& request, const Subject& subject) {
  return subject.access == Access::kChange || subject.access == Access::kDelete ||
         (request.code() == wire::RequestCode::kUpdateConsumerOffset &&
          request.command().ext_fields.Find(wire::kByOperatorField).has_value());
}

std::string DescribeChange(const Request& request, const Subject& subject) {
  std::string text(wire::RequestCodeName(request.code()));
  const auto add = [&](std::string_view what, std::string_view field) {
    const std::string_view value = request.command().ext_fields.Find(field).value_or("");
    if (!field.empty() && !value.empty()) text += NamesText(what, {value});
  };
  add("topic", subject.topic_field);
  add("group", subject.group_field);
  for (const std::string_view field : kLoggedHeaderFields) add(field, field);
  return fmt::format("{}{} by {}", text, DescribeChangeBody(request.command()),
                     DescribeChanger(request));
}

}  // namespace rmq::remoting
