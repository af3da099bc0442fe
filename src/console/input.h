// Input is what a request says beside its path: the parameters of a GET, or the JSON object of a
// change. A value that is wrong reads as absent and is remembered, so a handler reads all and
// checks once:
//
//   const auto queues = input.Int("queues", 1, 1000);
//   RMQ_TRY(input.Check());
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "http/message.h"
#include "wire/json.h"

namespace rmq::console {

class Input {
 public:
  // Both outlive it. An empty parameter and a null are absent.
  explicit Input(const http::Fields& query) : query_(&query) {}
  explicit Input(const wire::JsonValue& object);

  // Whether a JSON object has this field.
  bool Has(std::string_view name) { return Field(name) != nullptr; }
  std::optional<std::string> Text(std::string_view name);
  std::string RequiredText(std::string_view name);
  std::optional<std::string> OneOf(std::string_view name,
                                   std::initializer_list<std::string_view> choices);
  std::optional<int64_t> Int(std::string_view name, int64_t min, int64_t max);
  std::optional<int32_t> Int32(std::string_view name, int32_t min, int32_t max);
  std::optional<bool> Bool(std::string_view name);
  // Of JSON alone.
  std::span<const wire::JsonValue> Items(std::string_view name, size_t most);
  std::optional<std::vector<std::string>> Texts(std::string_view name, size_t most);
  std::map<std::string, std::string> TextsByName(std::string_view name);

  void Refuse(std::string_view name, std::string_view why);
  // kInvalidArgument names the first value that was wrong, or a field of JSON that nobody has read.
  Result<void> Check() const;

 private:
  const wire::JsonValue* Field(std::string_view name);

  const http::Fields* query_ = nullptr;
  const wire::JsonValue* object_ = nullptr;
  std::set<std::string, std::less<>> read_;
  std::string fault_;
};

// Ms since 1970, as a number or as "2026-12-25T21:00:00Z". Seconds, their fraction and the zone may
// be left out; the zone is UTC then.
std::optional<int64_t> ParseTime(std::string_view text);

}  // namespace rmq::console
