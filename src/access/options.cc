#include "access/options.h"

#include <fmt/format.h>

#include "access/network.h"
#include "base/trim.h"
#include "wire/json.h"

namespace rmq::access {
namespace {

Result<Credentials> ParseUser(std::string_view json, std::string_view name_key,
                              std::string_view secret_key) {
  if (Trim(json, " \t").empty()) return Credentials{};
  const Result<wire::JsonDocument> document = wire::ParseJson(json);
  const auto text_of = [&](std::string_view key) {
    using enum wire::JsonValue::Type;
    if (!document.has_value() || document->root().type() != kObject) return std::string();
    const wire::JsonValue* value = document->root().Find(key);
    const bool is_text = value != nullptr && (value->type() == kString || value->type() == kNumber);
    return is_text ? std::string(value->text()) : std::string();
  };
  Credentials user{.name = text_of(name_key), .secret = text_of(secret_key)};
  if (!user.name.empty() && !user.secret.empty()) return user;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format(R"(must be JSON like {{"{}":"name","{}":"secret"}}, with neither empty)",
                          name_key, secret_key));
}

}  // namespace

Result<Credentials> ParseInnerUser(std::string_view json) {
  return ParseUser(json, "accessKey", "secretKey");
}

std::string InnerUserJson(const Credentials& user) {
  std::string json;
  wire::JsonWriter writer(json);
  writer.BeginObject();
  writer.Key("accessKey");
  writer.String(user.name);
  writer.Key("secretKey");
  writer.String(user.secret);
  writer.EndObject();
  return json;
}

Result<Credentials> ParseFirstUser(std::string_view json) {
  return ParseUser(json, "username", "password");
}

Result<AddressTest> ParseAddressList(std::string_view list) {
  RMQ_TRY(const std::vector<Network> networks, Network::ParseList(list));
  if (networks.empty()) return AddressTest();
  return AddressTest([networks](const IpAddress& ip) { return AnyContains(networks, ip); });
}

}  // namespace rmq::access
