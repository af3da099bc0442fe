#include "console/mask_line.h"

#include <fmt/format.h>

#include "base/name_pattern.h"
#include "base/text.h"
#include "base/trim.h"
#include "console/json.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

// In a name without quotes these are meant as a separator, a pattern, a path or a comment.
constexpr std::string_view kPunctuation = "#*?[]{}()<>;=|/\\\"'`";
// What word processors and Chinese keyboards write for blanks, commas and quotes.
constexpr std::string_view kLookAlikes[] = {"\u00A0", "\u200B", "\u3000", "\uFEFF", "，", "、",
                                            "；",     "“",      "”",      "‘",      "’"};

auto WrongMask(std::string why) {
  return Fail(ErrorCode::kInvalidArgument, std::move(why));
}

bool IsAtLineEnd(std::string_view rest) {
  return rest.empty() || rest.starts_with('#');
}

// Takes the text in front of one of `ends`, and the blanks behind that text.
std::string_view TakeUntil(std::string_view& rest, std::string_view ends) {
  const std::string_view word = rest.substr(0, rest.find_first_of(ends));
  rest = Trim(rest.substr(word.size()), kLineBlanks);
  return word;
}

Result<void> CheckMaskedTopic(std::string_view pattern) {
  if (!IsPattern(pattern)) return WrongMask("a * may stand at the end of a topic alone");
  if (SameIgnoringCase(pattern, wire::kTraceTopic)) {
    return WrongMask(
        fmt::format("{} can't be masked: traces have only ids, tags and keys", pattern));
  }
  const std::string_view name = pattern.substr(0, pattern.find('*'));
  if (name.empty() || wire::ValidateTopic(name).has_value()) return {};
  return WrongMask(
      fmt::format("{} is not a topic's name: write one topic a line, without quotes", pattern));
}

bool IsPlainName(std::string_view name) {
  return !name.empty() && name.find_first_of(kPunctuation) == std::string_view::npos &&
         !name.starts_with("$.") && !name.starts_with('.') && !name.ends_with('.') &&
         !name.contains("..") && !name.starts_with(':') && !name.ends_with(':') &&
         std::ranges::none_of(name, [](char c) { return static_cast<unsigned char>(c) < ' '; }) &&
         std::ranges::none_of(kLookAlikes, [&](auto one) { return name.contains(one); });
}

// REQUIRES: `rest` is not empty.
Result<std::string_view> TakeMaskedName(std::string_view& rest) {
  const char quote = rest.front();
  if (quote != '"' && quote != '\'') {
    const std::string_view name = TakeUntil(rest, " \t,");
    if (IsPlainName(name)) return name;
    return WrongMask(fmt::format(
        "'{}' is not a name: write names as card, cvv or card.number; if it is one, put it in "
        "straight quotes",
        name));
  }
  const size_t end = rest.find(quote, 1);
  if (end == std::string_view::npos) return WrongMask(fmt::format("{} has no closing quote", rest));
  const std::string_view name = rest.substr(1, end - 1);
  if (name.empty()) return WrongMask("a name is empty");
  rest = Trim(rest.substr(end + 1), kLineBlanks);
  return name;
}

Result<std::vector<std::string>> ParseMaskedNames(std::string_view rest) {
  std::vector<std::string> names;
  while (!IsAtLineEnd(rest)) {
    RMQ_TRY(const std::string_view name, TakeMaskedName(rest));
    if (Utf8Prefix(name) < name.size()) return WrongMask("a name is not UTF-8: save the file so");
    names.emplace_back(name);
    if (IsAtLineEnd(rest)) break;
    if (!rest.starts_with(',')) {
      return WrongMask(fmt::format(
          "'{}' follows the name '{}': put a comma between names, and quotes around a name with "
          "blanks",
          rest, name));
    }
    rest = Trim(rest.substr(1), kLineBlanks);
  }
  return names;
}

bool IsPropertyOfSystem(std::string_view name) {
  return SameIgnoringCase(name, wire::kPropertyKeys) ||
         SameIgnoringCase(name, wire::kPropertyTags) || wire::IsReservedProperty(name);
}

}  // namespace

Result<MaskRule> ParseMaskLine(std::string_view line) {
  using Part = MaskRule::Part;
  MaskRule rule{.topic = std::string(TakeUntil(line, " \t"))};
  const std::string_view part = TakeUntil(line, " \t#");
  if (SameIgnoringCase(part, "field")) rule.part = Part::kField;
  if (SameIgnoringCase(part, "property")) rule.part = Part::kProperty;
  const bool has_form = rule.part == Part::kBody
                            ? SameIgnoringCase(part, "body") && IsAtLineEnd(line)
                            : !IsAtLineEnd(line);
  if (!has_form) return WrongMask("not TOPIC body, TOPIC field NAME or TOPIC property NAME");
  RMQ_TRY(CheckMaskedTopic(rule.topic));
  RMQ_TRY(rule.names, ParseMaskedNames(line));
  for (const std::string& name : rule.names) {
    if (rule.part != Part::kProperty || !IsPropertyOfSystem(name)) continue;
    return WrongMask(
        fmt::format("{} is a property of the system, which traces and searches show", name));
  }
  return rule;
}

}  // namespace rmq::console
