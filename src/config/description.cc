#include "config/description.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::config {
namespace {

// " (4 MiB)"; empty unless `bytes` is a whole number of such units.
std::string InBinaryUnits(std::string_view bytes) {
  int64_t count = ParseLeadingInteger(bytes).value_or(0);
  std::string words;
  for (const std::string_view unit : {"KiB", "MiB", "GiB"}) {
    if (count == 0 || count % 1024 != 0) break;
    count /= 1024;
    words = fmt::format(" ({} {})", count, unit);
  }
  return words;
}

std::string WrappedComment(std::string_view text) {
  constexpr size_t kColumns = 100;
  std::string out;
  std::string line = "#";
  while (!text.empty()) {
    const std::string_view word = TakePart(text, ' ');
    if (line.size() + 1 + word.size() > kColumns) {
      out += line + "\n";
      line = "#";
    }
    line += fmt::format(" {}", word);
  }
  return out + line + "\n";
}

}  // namespace

wire::KeyDescription DescribeKey(const ConfigKey& key) {
  // In the order of their enums.
  constexpr const char* kTypes[] = {"bool", "int", "long", "double", "string"};
  constexpr const char* kEffects[] = {"live", "start", "none"};
  constexpr const char* kOrigins[] = {"default", "file", "environment", "flag", "update"};
  wire::KeyDescription described{.name = key.name,
                                 .type = kTypes[static_cast<size_t>(key.type)],
                                 .default_value = key.default_text,
                                 .one_of = {key.rule.one_of.begin(), key.rule.one_of.end()},
                                 .effect = kEffects[static_cast<size_t>(key.use.effect)],
                                 .important = key.rule.important,
                                 .value = std::string(key.Shown(key.text)),
                                 .running = std::string(key.Shown(key.used_text)),
                                 .origin = kOrigins[static_cast<size_t>(key.origin)]};
  described.Explain(key.help);
  described.section = key.section;
  described.unsupported = key.unsupported;
  // The bounds of a type are no rule of the key.
  if (key.rule.min > INT32_MIN) described.min = key.rule.min;
  const int64_t most = key.type == ConfigType::kInt ? INT32_MAX : INT64_MAX;
  if (key.rule.max < most) described.max = key.rule.max;
  return described;
}

std::vector<wire::KeyDescription> DescribeSchema(const ConfigSchema& schema) {
  std::vector<wire::KeyDescription> keys;
  for (const ConfigKey& key : schema.keys()) keys.push_back(DescribeKey(key));
  return keys;
}

std::string DefaultInWords(const wire::KeyDescription& key, std::string_view quote) {
  if (!key.default_note.empty()) {
    return key.unit.empty() ? key.default_note
                            : fmt::format("{} (in {})", key.default_note, key.unit);
  }
  if (key.default_value.empty()) return "empty";
  return fmt::format("{0}{1}{0}{2}{3}{4}", quote, key.default_value, key.unit.empty() ? "" : " ",
                     key.unit,
                     key.unit.starts_with("bytes") ? InBinaryUnits(key.default_value) : "");
}

std::string MeaningInWords(const wire::KeyDescription& key) {
  const auto is_named = [&](const std::string& choice) { return key.meaning.contains(choice); };
  if (std::ranges::all_of(key.one_of, is_named)) return key.meaning;
  return fmt::format("{} One of {}.", key.meaning, fmt::join(key.one_of, ", "));
}

std::string HeadingComment(std::string_view title) {
  return fmt::format("#\n# --- {} ---\n", title);
}

std::string ExplainingComment(const wire::KeyDescription& key) {
  if (!key.unsupported.empty()) return WrappedComment(fmt::format("Reason: {}.", key.unsupported));
  if (key.effect == "none") return "";
  return "#\n" + WrappedComment(MeaningInWords(key)) +
         WrappedComment(fmt::format("Default: {}. A change takes effect {}.", DefaultInWords(key),
                                    key.effect == "live" ? "at once" : "at the next start"));
}

}  // namespace rmq::config
