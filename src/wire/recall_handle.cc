#include "wire/recall_handle.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <optional>

#include "base/parse_integer.h"
#include "wire/base64.h"

namespace rmq::wire {
namespace {

constexpr std::string_view kVersion = "v1";

// The next word of `text`, which loses it.
std::string_view TakeWord(std::string_view& text) {
  const size_t end = std::min(text.find(' '), text.size());
  const std::string_view word = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return word;
}

}  // namespace

std::string RecallHandle::ToString() const {
  return ToBase64(
      fmt::format("{} {} {} {} {}", kVersion, topic, broker_name, deliver_time.ms, uniq_id),
      kBase64UrlDigits);
}

Result<RecallHandle> RecallHandle::Parse(std::string_view text) {
  const std::optional<std::string> words = FromBase64(text, kBase64UrlDigits);
  std::string_view rest = words ? std::string_view(*words) : std::string_view();
  const std::string_view version = TakeWord(rest);
  RecallHandle handle;
  handle.topic = TakeWord(rest);
  handle.broker_name = TakeWord(rest);
  const auto time = ParseInteger(TakeWord(rest));
  handle.deliver_time.ms = time.value_or(0);
  handle.uniq_id = TakeWord(rest);
  if (version == kVersion && time.has_value() && !handle.uniq_id.empty()) return handle;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("'{}' is not a recall handle", text.substr(0, 256)));
}

}  // namespace rmq::wire
