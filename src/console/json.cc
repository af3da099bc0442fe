#include "console/json.h"

#include <fmt/format.h>

#include <cmath>

#include "wire/json_text.h"
#include "wire/unicode_escape.h"

namespace rmq::console {

Json::Json(double value)
    : text_(std::isfinite(value) ? fmt::format("{}", std::round(value * 1000) / 1000) : "null") {}

Json::Json(std::string_view value) {
  std::string mended;
  for (size_t good = Utf8Prefix(value); good < value.size(); good = Utf8Prefix(value)) {
    mended.append(value.substr(0, good)).append("\uFFFD");
    value.remove_prefix(good + 1);
  }
  wire::AppendJsonString(text_, mended.empty() ? value : mended.append(value));
}

Json::Json(const std::map<std::string, std::string>& values) : text_("{}") {
  for (const auto& [name, value] : values) Set(name, value);
}

Json Json::Object(std::initializer_list<Member> members) {
  Json object = Raw("{}");
  for (const Member& member : members) object.Set(member.name, member.value);
  return object;
}

Json Json::Of(const wire::JsonValue& value) {
  using Type = wire::JsonValue::Type;
  Json json = value.type() == Type::kArray ? Array() : Object({});
  switch (value.type()) {
    case Type::kNull:
      return {};
    case Type::kBool:
      return value.AsBool();
    case Type::kNumber:
      return value.AsInt().has_value() ? Json(value.AsInt()) : Json(value.AsDouble());
    case Type::kString:
      return value.text();
    case Type::kArray:
      for (const wire::JsonValue& item : value.items()) json.Push(Of(item));
      break;
    case Type::kObject:
      for (const wire::JsonMember& member : value.members())
        json.Set(member.key.text(), Of(member.value));
  }
  return json;
}

Json Json::Raw(std::string text) {
  Json json;
  json.text_ = std::move(text);
  return json;
}

Json& Json::Set(std::string_view name, const Json& value) {
  text_.pop_back();
  if (text_.size() > 1) text_ += ',';
  text_.append(Json(name).text_).append(":").append(value.text_).append("}");
  return *this;
}

Json& Json::Push(const Json& item) {
  text_.pop_back();
  if (text_.size() > 1) text_ += ',';
  text_.append(item.text_).append("]");
  return *this;
}

size_t Utf8Prefix(std::string_view text) {
  size_t at = 0;
  while (at < text.size()) {
    const size_t size = wire::Utf8CharacterSize(text.substr(at));
    if (size == 0) break;
    at += size;
  }
  return at;
}

}  // namespace rmq::console
