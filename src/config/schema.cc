#include "config/schema.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"
#include "config/description.h"
#include "config/protections.h"
#include "config/spelling.h"
#include "wire/from_chars.h"
#include "wire/json_text.h"
#include "wire/unicode_escape.h"

namespace rmq::config {

using wire::ConfigProperty;

namespace {

std::string_view TypeName(ConfigType type) {
  switch (type) {
    case ConfigType::kBool:
      return "true or false";
    case ConfigType::kInt:
    case ConfigType::kLong:
      return "a whole number";
    case ConfigType::kDouble:
      return "a number with a point";
    case ConfigType::kString:
      return "a text";
  }
  return "";
}

// What is copied from web pages has spaces that are none of ASCII, and that no editor shows.
constexpr std::string_view kBlanks = " \t\r\n\f\u00A0\u200B\u3000\uFEFF";

// Java's parseInt and parseDouble accept a plus sign.
std::string_view WithoutPlusSign(std::string_view text) {
  return text.substr(text.starts_with('+') ? 1 : 0);
}

std::optional<double> ParseDouble(std::string_view text) {
  double number = 0;
  const auto [end, error] = wire::FromChars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// Digits, perhaps more than a number can hold.
bool IsWholeNumber(std::string_view text) {
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text.find_first_not_of("0123456789") == text.npos;
}

std::string OutOfRange(const ConfigRule& rule) {
  return fmt::format("not between {} and {}", rule.min, rule.max);
}

// CONFIG-2: an unknown key has no rule that says so.
bool LooksLikeASecret(std::string_view name) {
  for (const std::string_view word : {"password", "secret", "credential", "authenticationuser"}) {
    for (size_t at = 0; at + word.size() <= name.size(); ++at) {
      if (SameIgnoringCase(name.substr(at, word.size()), word)) return true;
    }
  }
  return false;
}

// CONFIG-2. Apache's servers pass over each value that they can't read.
bool ValueDoesNotMatter(const ConfigKey& key) {
  return key.use.effect == ConfigEffect::kNone && key.type != ConfigType::kString && !key.critical;
}

// CONFIG-19. A protection that is on under its right key may also be there under a wrong one.
Result<void> CheckProtection(const ConfigSchema& schema, const ConfigProperty& unknown,
                             std::string_view place) {
  const std::string_view value = Trim(unknown.value, kBlanks);
  const Protection* protection = ProtectionMeantBy(unknown.key, value);
  if (protection == nullptr) return {};
  const ConfigKey* own = schema.Find(protection->key);
  if (own != nullptr && IsTrue(own->text)) return {};
  return Fail(WithContext(RefuseIdleProtection(unknown.key, value).error(), place));
}

// What a value has that its author hardly meant to be a part of it; "" if there is nothing.
std::string_view Surprise(std::string_view value) {
  for (const std::string_view comment : {" #", "\t#", " //", "\t//"}) {
    if (value.contains(comment)) return "a comment needs a line of its own";
  }
  const bool quoted = value.size() > 1 && value.front() == value.back() &&
                      (value.front() == '"' || value.front() == '\'');
  return quoted ? "a value needs no quotes" : "";
}

}  // namespace

void ConfigSchema::Add(std::string_view name, bool& field, ConfigUse use, wire::KeyHelp help,
                       ConfigRule rule) {
  AddKey(name, ConfigType::kBool, use, help, std::move(rule), field, &field);
}
void ConfigSchema::Add(std::string_view name, int32_t& field, ConfigUse use, wire::KeyHelp help,
                       ConfigRule rule) {
  AddKey(name, ConfigType::kInt, use, help, std::move(rule), int64_t{field}, &field);
}
void ConfigSchema::Add(std::string_view name, int64_t& field, ConfigUse use, wire::KeyHelp help,
                       ConfigRule rule) {
  AddKey(name, ConfigType::kLong, use, help, std::move(rule), field, &field);
}
void ConfigSchema::Add(std::string_view name, double& field, ConfigUse use, wire::KeyHelp help,
                       ConfigRule rule) {
  AddKey(name, ConfigType::kDouble, use, help, std::move(rule), field, &field);
}
void ConfigSchema::Add(std::string_view name, std::string& field, ConfigUse use, wire::KeyHelp help,
                       ConfigRule rule) {
  AddKey(name, ConfigType::kString, use, help, std::move(rule), field, &field);
}

void ConfigSchema::AddIgnored(std::string_view name, ConfigType type, std::string_view default_text,
                              ConfigRule rule) {
  AddKey(name, type, ConfigEffect::kNone, {}, std::move(rule), std::string(default_text),
         std::monostate());
}

void ConfigSchema::AddUnsupported(std::string_view name, ConfigType type,
                                  std::string_view default_text, std::string_view reason,
                                  ConfigRule rule) {
  rule.one_of = {default_text};
  AddIgnored(name, type, default_text, std::move(rule));
  keys_.back().critical = true;
  keys_.back().unsupported = reason;
}

void ConfigSchema::MarkCritical(std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    const auto found = by_name_.find(name);
    RMQ_ASSERT(found != by_name_.end());
    keys_[found->second].critical = true;
  }
}

void ConfigSchema::MarkShared(std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    const auto found = by_name_.find(name);
    RMQ_ASSERT(found != by_name_.end());
    RMQ_ASSERT(keys_[found->second].use.effect == ConfigEffect::kLive);
    keys_[found->second].shared = true;
  }
}

void ConfigSchema::AddMyth(std::string_view name, std::string_view why) {
  myths_.emplace(name, why);
}

void ConfigSchema::AddKey(std::string_view name, ConfigType type, ConfigUse use, wire::KeyHelp help,
                          ConfigRule rule, const Value& value, Field field) {
  const bool added = by_name_.emplace(name, keys_.size()).second;
  RMQ_ASSERT(added);
  if (type == ConfigType::kInt) {
    rule.min = std::max<int64_t>(rule.min, std::numeric_limits<int32_t>::min());
    rule.max = std::min<int64_t>(rule.max, std::numeric_limits<int32_t>::max());
  }
  const std::string text = Print(value);
  keys_.push_back({.name = std::string(name),
                   .type = type,
                   .use = use,
                   .help = help,
                   .section = section_,
                   .rule = std::move(rule),
                   .default_text = text,
                   .text = text,
                   .used_text = text});
  fields_.push_back(field);
}

std::string ConfigSchema::Print(const Value& value) {
  if (const auto* flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
  if (const auto* number = std::get_if<int64_t>(&value)) return fmt::to_string(*number);
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  std::string out;
  wire::AppendJsonDouble(out, std::get<double>(value));
  return out;
}

std::expected<ConfigSchema::Value, std::string> ConfigSchema::ParseType(const ConfigKey& key,
                                                                        std::string_view text) {
  switch (key.type) {
    case ConfigType::kBool:
      if (SameIgnoringCase(text, "true")) return true;
      if (SameIgnoringCase(text, "false")) return false;
      break;
    case ConfigType::kInt:  // The rule has its bounds.
    case ConfigType::kLong:
      if (const auto number = ParseInteger(WithoutPlusSign(text))) return *number;
      if (IsWholeNumber(text)) return std::unexpected(OutOfRange(key.rule));
      break;
    case ConfigType::kDouble:
      if (const auto number = ParseDouble(WithoutPlusSign(text))) return *number;
      break;
    case ConfigType::kString:
      for (const std::string_view choice : key.rule.one_of) {
        if (key.rule.any_case && SameIgnoringCase(choice, text)) return std::string(choice);
      }
      return std::string(text);
  }
  return std::unexpected(fmt::format("not {}", TypeName(key.type)));
}

std::expected<ConfigSchema::Value, std::string> ConfigSchema::Parse(const ConfigKey& key,
                                                                    std::string_view text) {
  const ConfigRule& rule = key.rule;
  auto value = ParseType(key, text);
  if (!value.has_value()) return value;
  const auto* number = std::get_if<int64_t>(&*value);
  if (number != nullptr && (*number < rule.min || *number > rule.max)) {
    return std::unexpected(OutOfRange(rule));
  }
  if (!key.unsupported.empty()) {
    // An empty value turns nothing on.
    if (text.empty() || Print(*value) == key.default_text) return ParseType(key, key.default_text);
    return std::unexpected(fmt::format("{}; write {}={} or remove the key", key.unsupported,
                                       key.name, key.default_text));
  }
  if (!rule.one_of.empty() && std::ranges::find(rule.one_of, Print(*value)) == rule.one_of.end()) {
    return std::unexpected(fmt::format("not one of {}", fmt::join(rule.one_of, ", ")));
  }
  if (rule.required && text.empty()) return std::unexpected("it must not be empty");
  if (!wire::IsUtf8(text)) return std::unexpected("not UTF-8; the file has another encoding");
  std::string fault = rule.fault == nullptr ? "" : rule.fault(text);
  if (!fault.empty()) return std::unexpected(std::move(fault));
  return value;
}

Result<ConfigSchema::Value> ConfigSchema::ParseOrExplain(const ConfigKey& key,
                                                         std::string_view text) {
  const std::string_view trimmed = Trim(text, kBlanks);
  auto value = Parse(key, trimmed);
  if (value.has_value()) return *std::move(value);
  const std::string_view surprise = Surprise(trimmed);
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("{}={}: {}{}{}", key.name, key.rule.secret ? "…" : trimmed, value.error(),
                          surprise.empty() ? "" : "; ", surprise));
}

void ConfigSchema::Store(size_t at, const Value& value) {
  const Field& field = fields_[at];
  if (const auto* flag = std::get_if<bool*>(&field)) **flag = std::get<bool>(value);
  if (const auto* number = std::get_if<int32_t*>(&field)) {
    **number = static_cast<int32_t>(std::get<int64_t>(value));  // Parse checked the range.
  }
  if (const auto* number = std::get_if<int64_t*>(&field)) **number = std::get<int64_t>(value);
  if (const auto* number = std::get_if<double*>(&field)) **number = std::get<double>(value);
  if (const auto* text = std::get_if<std::string*>(&field)) **text = std::get<std::string>(value);
}

Result<void> ConfigSchema::Set(std::string_view name, std::string_view value, ConfigOrigin origin,
                               std::string_view place) {
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) {
    unknown_.insert_or_assign(std::string(name), Trim(value, kBlanks));
    return Fail(ErrorCode::kNotFound, fmt::format("{}: no such key", name));
  }
  ConfigKey& key = keys_[found->second];
  const Result<Value> parsed = ParseOrExplain(key, value);
  if (!parsed.has_value()) {
    return Fail(place.empty() ? parsed.error() : WithContext(parsed.error(), place));
  }
  Store(found->second, *parsed);
  key.text = key.used_text = Print(*parsed);
  key.origin = origin;
  key.place = place;
  return {};
}

std::string ConfigSchema::DescribeUnknown(std::string_view name, std::string_view value) const {
  const auto myth = myths_.find(name);
  if (myth != myths_.end()) return fmt::format("unknown key '{}': {}", name, myth->second);
  const std::string_view nearest = Nearest(name, value);
  return fmt::format("unknown key '{}'{}", name,
                     nearest.empty() ? "" : fmt::format(", did you mean '{}'?", nearest));
}

Result<std::vector<std::string>> ConfigSchema::SetFromFile(std::string_view path,
                                                           std::string_view text) {
  const auto properties = wire::ParseProperties(text);
  if (!properties.has_value()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: {}", path, properties.error().message()));
  }
  std::map<std::string_view, int> last_line;
  for (const ConfigProperty& property : *properties) last_line[property.key] = property.line;

  std::vector<std::string> warnings;
  std::vector<const ConfigProperty*> unknown;
  bool knows_any = false;
  for (const ConfigProperty& property : *properties) {
    const std::string place = fmt::format("{}:{}", path, property.line);
    const auto warn = [&](std::string_view what) {
      warnings.push_back(fmt::format("{}: {}", place, what));
    };
    if (last_line[property.key] != property.line) {
      warn(fmt::format("{} is set again in line {}, which takes precedence", property.key,
                       last_line[property.key]));
      continue;
    }
    const Result<void> set = Set(property.key, property.value, ConfigOrigin::kFile, place);
    knows_any = knows_any || set.has_value();
    if (!set.has_value() && set.error().code() != ErrorCode::kNotFound) {
      if (!ValueDoesNotMatter(*Find(property.key))) return Fail(set.error());
      warnings.push_back(set.error().message() + "; the key has no effect here");
    } else if (!set.has_value()) {
      warn(DescribeUnknown(property.key, property.value));
      unknown.push_back(&property);
    } else if (const std::string_view surprise = Surprise(Trim(property.value, kBlanks));
               !surprise.empty()) {
      const ConfigKey& key = *Find(property.key);
      warn(fmt::format("{}={}: all of this is the value; {}", property.key, key.Shown(key.text),
                       surprise));
    }
  }
  std::vector<std::string> refusals;
  for (const ConfigProperty* property : unknown) {
    const std::string place = fmt::format("{}:{}", path, property->line);
    Result<void> harmless = CheckSpelling(*property, place);
    if (harmless.has_value()) harmless = CheckProtection(*this, *property, place);
    if (!harmless.has_value()) refusals.push_back(harmless.error().message());
  }
  if (!refusals.empty()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}", fmt::join(refusals, ". ")));
  }
  if (!knows_any) {
    warnings.push_back(
        fmt::format("{}: it sets no key that is known; all have their defaults", path));
  }
  return warnings;
}

// CONFIG-10.
Result<void> ConfigSchema::CheckSpelling(const ConfigProperty& unknown,
                                         std::string_view place) const {
  const std::string_view value = Trim(unknown.value, kBlanks);
  if (unknown.key.size() > kLongestKeyName || myths_.contains(unknown.key)) return {};
  // Of two keys that are equally near, one that takes the value was meant.
  const ConfigKey* meant = nullptr;
  std::pair least(kMostSpellingMistakes + 1, false);
  for (const ConfigKey& key : keys_) {
    const size_t distance = SpellingDistance(unknown.key, key.name);
    if (distance > kMostSpellingMistakes) continue;
    const std::pair rank(distance, !Parse(key, value).has_value());
    if (rank >= least) continue;
    least = rank;
    meant = &key;
  }
  if (meant == nullptr || !meant->critical) return {};
  const Result<std::string> text = Check(meant->name, unknown.value);
  if (meant->origin == ConfigOrigin::kFile && text.has_value() && *text == meant->text) return {};
  return Fail(
      ErrorCode::kInvalidArgument,
      fmt::format("{}: unknown key '{}' would have no effect; write '{}' or remove the line", place,
                  unknown.key, meant->name));
}

Result<void> ConfigSchema::CheckModes(const std::map<std::string, std::string>& changes) const {
  const auto text_of = [&](const ConfigKey& key) -> const std::string& {
    const auto changed = changes.find(key.name);
    return changed == changes.end() ? key.text : changed->second;
  };
  for (const ConfigKey& key : keys_) {
    if (key.rule.needs.empty() || text_of(key) == key.default_text) continue;
    if (text_of(*Find(key.rule.needs)) == "true") continue;
    const std::string place = changes.contains(key.name) ? "" : key.place + ": ";
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}{}={}: it has no effect without {}=true; set that, or remove {}",
                            place, key.name, text_of(key), key.rule.needs, key.name));
  }
  return {};
}

Result<void> ConfigSchema::Update(std::string_view name, std::string_view value) {
  const auto unknown = unknown_.find(name);
  if (unknown != unknown_.end()) {
    unknown->second = Trim(value, kBlanks);
    return {};
  }
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) {
    return Fail(ErrorCode::kNotFound, fmt::format("{}: no such key", name));
  }
  ConfigKey& key = keys_[found->second];
  RMQ_TRY(const Value parsed, ParseOrExplain(key, value));
  key.text = Print(parsed);
  if (key.use.effect == ConfigEffect::kLive) {
    Store(found->second, parsed);
    key.used_text = key.text;
  }
  key.origin = ConfigOrigin::kUpdate;
  key.place = "an update";
  return {};
}

Result<std::string> ConfigSchema::Check(std::string_view name, std::string_view value) const {
  if (unknown_.contains(name)) return std::string(Trim(value, kBlanks));
  const ConfigKey* key = Find(name);
  if (key == nullptr) return Fail(ErrorCode::kNotFound, fmt::format("{}: no such key", name));
  RMQ_TRY(const Value parsed, ParseOrExplain(*key, value));
  return Print(parsed);
}

const ConfigKey* ConfigSchema::Find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : &keys_[found->second];
}

std::string_view ConfigSchema::Nearest(std::string_view name, std::string_view value) const {
  // A third of the letters may be wrong.
  if (name.size() > kLongestKeyName) return {};
  std::string_view nearest;
  size_t least = name.size() / 3 + 1;
  for (const ConfigKey& key : keys_) {
    const size_t distance = SpellingDistance(name, key.name);
    if (distance >= least || !Parse(key, Trim(value, kBlanks)).has_value()) continue;
    least = distance;
    nearest = key.name;
  }
  return nearest;
}

std::vector<std::string_view> ConfigSchema::IgnoredButSet() const {
  std::vector<std::string_view> names;
  for (const ConfigKey& key : keys_) {
    if (key.use.effect == ConfigEffect::kNone && key.text != key.default_text) {
      names.emplace_back(key.name);
    }
  }
  return names;
}

std::string ConfigSchema::Text() const {
  std::map<std::string_view, std::string_view> lines;
  for (const auto& [name, text] : unknown_) {
    lines.emplace(name, LooksLikeASecret(name) ? "******" : std::string_view(text));
  }
  for (const ConfigKey& key : keys_) lines.insert_or_assign(key.name, key.Shown(key.text));
  std::string out;
  for (const auto& [name, text] : lines) out += fmt::format("{}={}\n", name, text);
  return out;
}

std::string ConfigSchema::FileText(Keys keys) const {
  std::string with_effect;
  std::string unsupported;
  std::string ignored;
  std::string_view section;
  for (const ConfigKey& key : keys_) {
    const bool set = key.text != key.default_text;
    if (keys == Keys::kImportant && !key.rule.important && !set) continue;
    const bool has_effect = key.use.effect != ConfigEffect::kNone;
    std::string& out = has_effect ? with_effect : key.unsupported.empty() ? ignored : unsupported;
    if (has_effect && std::exchange(section, key.section) != key.section) {
      out += HeadingComment(section);
    }
    out += ExplainingComment(DescribeKey(key));
    if (set && !key.place.empty()) out += fmt::format("# from {}\n", key.place);
    if (set && key.rule.secret) out += "# ";  // The stars are not the value.
    out += wire::PropertyLine(key.name, key.Shown(key.text));
  }
  if (!unsupported.empty()) with_effect += HeadingComment(kUnsupportedHeading) + unsupported;
  if (!ignored.empty()) with_effect += HeadingComment(kIgnoredHeading) + ignored;
  return with_effect;
}

}  // namespace rmq::config
