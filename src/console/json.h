// Json is one value of an answer, kept as its text: standard JSON in UTF-8, whatever bytes go in.
//
//   Json row = Json::Object({{"name", topic.name}, {"lag", lag}});   // an empty optional is null
//   row.Set("queues", Json::Array().Push(1).Push(2));
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>

#include "wire/json.h"

namespace rmq::console {

class Json {
 public:
  struct Member;

  // All convert.
  Json() : text_("null") {}
  Json(bool value) : text_(value ? "true" : "false") {}
  template <std::integral T>
  Json(T value) : text_(std::to_string(value)) {}
  Json(double value);            // to three places
  Json(std::string_view value);  // bytes that are no UTF-8 become U+FFFD
  Json(const char* value) : Json(std::string_view(value)) {}
  Json(const std::string& value) : Json(std::string_view(value)) {}
  Json(const std::map<std::string, std::string>& values);
  template <typename T>
  Json(const std::optional<T>& value) : Json(value.has_value() ? Json(*value) : Json()) {}

  static Json Object(std::initializer_list<Member> members);
  static Json Array() { return Raw("[]"); }
  template <std::ranges::range Items>
  static Json Array(const Items& items) {
    Json array = Array();
    for (const auto& item : items) array.Push(item);
    return array;
  }
  // In standard form, whatever liberties its text took.
  static Json Of(const wire::JsonValue& value);
  // REQUIRES: `text` is JSON.
  static Json Raw(std::string text);
  // In quotes: JavaScript's numbers have 53 bits.
  static Json Offset(int64_t offset) { return {std::to_string(offset)}; }
  // Null in place of a text that is empty, and of a time that is not positive.
  static Json TextOrNull(std::string_view text) { return text.empty() ? Json() : Json(text); }
  static Json TimeOrNull(int64_t ms) { return ms > 0 ? Json(ms) : Json(); }

  // REQUIRES: an object that lacks `name`.
  Json& Set(std::string_view name, const Json& value);
  // REQUIRES: an array.
  Json& Push(const Json& item);

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

struct Json::Member {
  std::string_view name;
  Json value;
};

// How many bytes at the begin of `text` are whole characters of UTF-8.
size_t Utf8Prefix(std::string_view text);

}  // namespace rmq::console
