#include "remoting/change_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "access/delegation.h"
#include "access/refusal_log.h"
#include "access/signature.h"
#include "wire/catalog.h"
#include "wire/json.h"
#include "wire/operator_field.h"
#include "wire/properties_text.h"

namespace rmq::remoting {
namespace {

constexpr size_t kLongestLoggedName = 255;
constexpr size_t kMostLoggedNames = 20;  // of one kind
constexpr size_t kLongestSubject = 1024;
constexpr size_t kOriginLength = 16;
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
    "resource",  "actions", "decision",  "userType",      "userStatus", "keepFormerPasswordMillis",
    "id",        "site"};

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
struct Changer {
  explicit Changer(const wire::ExtFields& fields)
      : user(CutName(fields.Find(access::kUserField).value_or(""))),
        proxied(access::Proxied::Parse(fields.Find(access::kProxiedField).value_or(""))) {
    const auto proof = access::Proof::Parse(fields.Find(access::kProofField).value_or(""));
    if (proxied.has_value() && proof.has_value()) user = CutName(proof->user);
  }

  std::string user;
  std::optional<access::Proxied> proxied;
};

std::string DescribeChanger(const Request& request) {
  const Changer changer(request.command().ext_fields);
  std::string text = changer.user.empty() ? "(unsigned)" : "User:" + changer.user;
  if (changer.proxied.has_value()) {
    text += fmt::format(" at {} through a proxy", changer.proxied->source.ToString());
  }
  const Connection& connection = *request.connection();
  return fmt::format("{} at {}{}", text, connection.peer().ToString(),
                     connection.forwarded() ? " through a replica" : "");
}

// " topic orders perm 4", or nothing.
std::string DescribeChangeSubject(const Request& request, const Subject& subject) {
  std::string text;
  const auto add = [&](std::string_view what, std::string_view field) {
    const std::string_view value = request.command().ext_fields.Find(field).value_or("");
    if (!field.empty() && !value.empty()) text += NamesText(what, {value});
  };
  add("topic", subject.topic_field);
  add("group", subject.group_field);
  for (const std::string_view field : kLoggedHeaderFields) add(field, field);
  return text + DescribeChangeBody(request.command());
}

// "; was a=1, b=2", or nothing. The value of a NameServer's key is never logged.
std::string DescribeOldValues(const Request& request) {
  if (request.noted_values() == nullptr || request.code() == wire::RequestCode::kPutKvConfig ||
      request.code() == wire::RequestCode::kDeleteKvConfig) {
    return {};
  }
  std::vector<std::string> old;
  for (const wire::ChangedValue& value : request.noted_values()->items) {
    if (!value.before.has_value() || old.size() == kMostLoggedNames) continue;
    old.push_back(access::Printable(fmt::format("{}={}", value.name, *value.before)));
  }
  return old.empty() ? "" : fmt::format("; was {}", fmt::join(old, ", "));
}

// The rows of these requests say that they change, because only a master may serve them.
bool OnlyReads(const Request& request) {
  using enum wire::RequestCode;
  if (request.code() == kUpdateAndGetGroupForbidden) {
    return !request.command().ext_fields.Find("readable").has_value();
  }
  if (request.code() == kManageCatalog) {
    const auto order = request.DecodeJson<wire::CatalogOrder>();
    return order.has_value() && order->action == wire::kCompareWithCatalog;
  }
  return request.code() == kListMovableMessages;
}

}  // namespace

bool IsOperatorChange(const Request& request, const Subject& subject) {
  return subject.access == Access::kChange || subject.access == Access::kDelete ||
         (request.code() == wire::RequestCode::kUpdateConsumerOffset &&
          request.command().ext_fields.Find(wire::kByOperatorField).has_value());
}

bool GetsChangeEntry(const Request& request, wire::ResponseCode result) {
  if (result != wire::ResponseCode::kSuccess && request.connection()->is_stranger()) return false;
  // A drain sends thousands of these batches. Its entry is that of UPDATE_DRAIN.
  const bool moves_messages = request.code() == wire::RequestCode::kAdoptMessages ||
                              request.code() == wire::RequestCode::kDropMovedMessages;
  return !moves_messages && !OnlyReads(request);
}

std::string DescribeChange(const Request& request, const Subject& subject,
                           wire::ResponseCode result) {
  return fmt::format("{}{} by {}: {}{}", wire::RequestCodeName(request.code()),
                     DescribeChangeSubject(request, subject), DescribeChanger(request),
                     wire::ResponseCodeName(result), DescribeOldValues(request));
}

wire::ChangeEntry ChangeEntryOf(const Request& request, const Subject& subject,
                                wire::ResponseCode result) {
  const wire::ExtFields& fields = request.command().ext_fields;
  const Changer changer(fields);
  std::string named = DescribeChangeSubject(request, subject);
  named.erase(0, 1);
  const wire::ChangedValues* values = request.noted_values();
  return {.user = changer.user,
          .source = changer.proxied.has_value() ? changer.proxied->source.ToString()
                                                : request.connection()->peer().ToString(),
          .origin = fields.Find(wire::kChangeOriginField).transform(ChangeOriginOf).value_or(""),
          .action = std::string(wire::RequestCodeName(request.code())),
          .subject = wire::AbridgedText(named, kLongestSubject),
          .result = std::string(wire::ResponseCodeName(result)),
          .values = values == nullptr ? wire::ChangedValues() : *values};
}

std::string ChangeOriginOf(std::string_view secret) {
  if (secret.empty()) return {};
  return access::SigningKey(secret).SignText(wire::kChangeOriginField).substr(0, kOriginLength);
}

}  // namespace rmq::remoting
