#include "wire/header_codec.h"

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::wire {
namespace {

template <typename Integer>
bool ParseHeaderInteger(std::string_view text, Integer& into) {
  const auto value = ParseJavaInteger<Integer>(text);
  into = value.value_or(into);
  return value.has_value();
}

}  // namespace

bool HeaderReader::Parse(std::string_view text, std::string& into) {
  into = text;
  return true;
}

bool HeaderReader::Parse(std::string_view text, int32_t& into) {
  return ParseHeaderInteger(text, into);
}

bool HeaderReader::Parse(std::string_view text, int64_t& into) {
  return ParseHeaderInteger(text, into);
}

// As Boolean.parseBoolean, but for "1": so the clients in C++, up to 2.2.0, and those built on them
// say that a message is a batch. Java stores the whole batch as one message, whose body nobody can
// read.
bool HeaderReader::Parse(std::string_view text, bool& into) {
  into = SameIgnoringCase(text, "true") || text == "1";
  return true;
}

bool HeaderReader::Parse(std::string_view text, BoundaryType& into) {
  into = SameIgnoringCase(text, "upper") ? BoundaryType::kUpper : BoundaryType::kLower;
  return true;
}

void HeaderReader::Complain(std::string_view name, std::optional<std::string_view> text) {
  if (!ok()) return;
  bad_name_ = name;
  bad_text_ = text;
}

Error HeaderReader::TakeError(std::string_view header_name) const {
  constexpr size_t kShown = 40;
  std::string what = bad_text_.has_value()
                         ? fmt::format("not a number: '{}'", bad_text_->substr(0, kShown))
                         : "missing";
  return Error(ErrorCode::kInvalidArgument,
               fmt::format("{}: {}: {}", header_name, bad_name_, what));
}

}  // namespace rmq::wire
