#include "console/input.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>

#include "base/parse_integer.h"

namespace rmq::console {
namespace {

using JsonType = wire::JsonValue::Type;

bool IsScalar(const wire::JsonValue& value) {
  return !value.is_null() && value.type() != JsonType::kArray && value.type() != JsonType::kObject;
}

// Takes one of `before`, if that is not empty, and `count` digits off `text`; -1 if they aren't
// there.
int TakeDigits(std::string_view& text, std::string_view before, size_t count) {
  const size_t at = before.empty() ? 0 : 1;
  if (text.size() < at + count || (at == 1 && !before.contains(text[0]))) return -1;
  const std::string_view digits = text.substr(at, count);
  if (digits.find_first_not_of("0123456789") != std::string_view::npos) return -1;
  text.remove_prefix(at + count);
  return static_cast<int>(*ParseInteger(digits));
}

}  // namespace

Input::Input(const wire::JsonValue& object) : object_(&object) {
  if (object.type() != JsonType::kObject) fault_ = "a JSON object is expected";
}

const wire::JsonValue* Input::Field(std::string_view name) {
  if (object_ == nullptr) return nullptr;
  read_.emplace(name);
  for (const wire::JsonMember& member : object_->members()) {
    if (member.key.text() == name) return member.value.is_null() ? nullptr : &member.value;
  }
  return nullptr;
}

std::optional<std::string> Input::Text(std::string_view name) {
  if (query_ != nullptr) {
    const auto value = http::FindField(*query_, name);
    return value.value_or("").empty() ? std::nullopt : std::optional<std::string>(*value);
  }
  const wire::JsonValue* value = Field(name);
  if (value == nullptr) return std::nullopt;
  if (IsScalar(*value)) return std::string(value->text());
  Refuse(name, "must be a single value");
  return std::nullopt;
}

std::string Input::RequiredText(std::string_view name) {
  std::string text = Text(name).value_or("");
  if (text.empty()) Refuse(name, "is missing");
  return text;
}

std::optional<std::string> Input::OneOf(std::string_view name,
                                        std::initializer_list<std::string_view> choices) {
  auto text = Text(name);
  if (!text.has_value() || std::ranges::find(choices, *text) != choices.end()) return text;
  Refuse(name, fmt::format("is '{}', and must be one of {}", *text, fmt::join(choices, ", ")));
  return std::nullopt;
}

std::optional<int64_t> Input::Int(std::string_view name, int64_t min, int64_t max) {
  const auto text = Text(name);
  if (!text.has_value()) return std::nullopt;
  const auto number = ParseInteger(*text);
  if (number.has_value() && *number >= min && *number <= max) return number;
  Refuse(name, fmt::format("is '{}', and must be a whole number from {} to {}", *text, min, max));
  return std::nullopt;
}

std::optional<int32_t> Input::Int32(std::string_view name, int32_t min, int32_t max) {
  const auto number = Int(name, min, max);
  return number.has_value() ? std::optional(static_cast<int32_t>(*number)) : std::nullopt;
}

std::optional<bool> Input::Bool(std::string_view name) {
  const auto text = OneOf(name, {"true", "false", "1", "0"});
  return text.has_value() ? std::optional(text == "true" || text == "1") : std::nullopt;
}

std::span<const wire::JsonValue> Input::Items(std::string_view name, size_t most) {
  const wire::JsonValue* value = Field(name);
  if (value != nullptr && !value->items().empty() && value->items().size() <= most) {
    return value->items();
  }
  Refuse(name, fmt::format("must be a list of 1 to {} items", most));
  return {};
}

std::optional<std::vector<std::string>> Input::Texts(std::string_view name, size_t most) {
  if (Field(name) == nullptr) return std::nullopt;
  std::vector<std::string> texts;
  for (const wire::JsonValue& item : Items(name, most)) {
    if (!IsScalar(item)) Refuse(name, "must be a list of texts");
    if (std::ranges::find(texts, item.text()) == texts.end()) texts.emplace_back(item.text());
  }
  return texts;
}

std::map<std::string, std::string> Input::TextsByName(std::string_view name) {
  std::map<std::string, std::string> texts;
  const wire::JsonValue* value = Field(name);
  if (value == nullptr) return texts;
  if (value->type() != JsonType::kObject) Refuse(name, "must be an object");
  for (const wire::JsonMember& member : value->members()) {
    if (!IsScalar(member.value)) Refuse(member.key.text(), "must be a single value");
    texts[std::string(member.key.text())] = member.value.text();
  }
  return texts;
}

void Input::Refuse(std::string_view name, std::string_view why) {
  if (fault_.empty()) fault_ = fmt::format("{} {}", name, why);
}

Result<void> Input::Check() const {
  if (!fault_.empty()) return Fail(ErrorCode::kInvalidArgument, fault_);
  if (object_ == nullptr) return {};
  for (const wire::JsonMember& member : object_->members()) {
    if (read_.contains(member.key.text())) continue;
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format("there is no field '{}', only {}", member.key.text(), fmt::join(read_, ", ")));
  }
  return {};
}

std::optional<int64_t> ParseTime(std::string_view text) {
  namespace chrono = std::chrono;
  if (const auto ms = ParseInteger(text)) return *ms >= 0 ? ms : std::nullopt;
  const int year = TakeDigits(text, "", 4);
  const int month = TakeDigits(text, "-", 2);
  const int day = TakeDigits(text, "-", 2);
  const int hour = TakeDigits(text, "T ", 2);
  const int minute = TakeDigits(text, ":", 2);
  const int second = std::max(TakeDigits(text, ":", 2), 0);
  const int ms = std::max(TakeDigits(text, ".", 3), 0);
  if (std::min({year - 1970, month, day, hour, minute}) < 0) return std::nullopt;
  const chrono::year_month_day date{chrono::year(year), chrono::month(month), chrono::day(day)};
  if (!date.ok() || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  chrono::minutes east{0};
  if (!text.empty() && text != "Z") {
    const int sign = text[0] == '-' ? -1 : 1;
    const int hours = TakeDigits(text, "+-", 2);
    const int minutes = TakeDigits(text, ":", 2);
    if (hours < 0 || minutes < 0 || !text.empty()) return std::nullopt;
    east = chrono::minutes(sign * (hours * 60 + minutes));
  }
  const auto time = chrono::sys_days(date).time_since_epoch() + chrono::hours(hour) +
                    chrono::minutes(minute) + chrono::seconds(second) - east;
  return std::max<int64_t>(time / chrono::milliseconds(1) + ms, 0);
}

}  // namespace rmq::console
