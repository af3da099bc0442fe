#include "console/masks.h"

#include <fmt/format.h>

#include "base/text.h"
#include "console/messages.h"
#include "console/name_pattern.h"
#include "console/saved_lines.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr std::string_view kMasked = "***";

bool IsAmong(std::string_view name, const std::vector<std::string_view>& names) {
  return std::ranges::any_of(names,
                             [&](std::string_view one) { return SameIgnoringCase(one, name); });
}

// Numbers keep their digits. The parser bounds the depth.
void AppendMasked(const wire::JsonValue& value, const std::vector<std::string_view>& fields,
                  std::string& out) {
  using Type = wire::JsonValue::Type;
  if (value.type() != Type::kArray && value.type() != Type::kObject) {
    out += value.is_null()                 ? "null"
           : value.type() == Type::kString ? Json(value.text()).text()
                                           : std::string(value.text());
    return;
  }
  out += value.type() == Type::kArray ? '[' : '{';
  std::string_view comma;
  for (const wire::JsonValue& item : value.items()) {
    AppendMasked(item, fields, out.append(std::exchange(comma, ",")));
  }
  for (const wire::JsonMember& member : value.members()) {
    out.append(std::exchange(comma, ",")).append(Json(member.key.text()).text()).append(":");
    if (IsAmong(member.key.text(), fields)) {
      out += Json(kMasked).text();
    } else {
      AppendMasked(member.value, fields, out);
    }
  }
  out += value.type() == Type::kArray ? ']' : '}';
}

std::string MaskedBody(std::string_view body, const std::vector<std::string_view>& fields) {
  const auto document = wire::ParseJson(body, {.max_value_count = 100'000});
  if (!document.has_value() ||
      (document->root().items().empty() && document->root().members().empty())) {
    return std::string(kMasked);
  }
  std::string masked;
  AppendMasked(document->root(), fields, masked);
  return masked;
}

}  // namespace

Result<Masks> Masks::Read(Context& ctx, runtime::FileSystem& files, const std::string& path) {
  Masks masks;
  RMQ_TRY(ForEachSavedLine(ctx, files, path,
                           [&](std::string_view line) { return masks.AddRule(line); }));
  return masks;
}

std::string Masks::AddRule(std::string_view line) {
  const auto take_word = [&line] {
    const std::string_view word = TakePart(line, " \t");
    line = WithoutSpace(line);
    return word;
  };
  Rule rule{.topic = std::string(take_word())};
  const std::string_view part = take_word();
  rule.name = line;
  if (SameIgnoringCase(part, "field")) rule.part = Part::kField;
  if (SameIgnoringCase(part, "property")) rule.part = Part::kProperty;
  const bool whole = SameIgnoringCase(part, "body") && line.empty();
  if (!whole && (rule.part == Part::kBody || line.empty())) {
    return "not TOPIC body, TOPIC field NAME or TOPIC property NAME";
  }
  if (!IsPattern(rule.topic)) return "a * may stand at the end of a topic alone";
  std::string capitals = rule.name;
  for (char& c : capitals) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  if (rule.part == Part::kProperty &&
      (capitals == wire::kPropertyKeys || capitals == wire::kPropertyTags ||
       wire::IsReservedProperty(rule.name))) {
    return fmt::format("{} is a property of the system, which traces and searches show", rule.name);
  }
  rules_.push_back(std::move(rule));
  return "";
}

std::vector<const Masks::Rule*> Masks::RulesFor(const client::MessageExt& message) const {
  std::vector<const Rule*> found;
  // Traces have ids, tags and keys of other messages, and nothing that can be masked.
  if (rules_.empty() || message.queue.topic == wire::kTraceTopic) return found;
  const std::string origin = OriginOf(message);
  for (const Rule& rule : rules_) {
    if (FitsPattern(message.queue.topic, rule.topic) || FitsPattern(origin, rule.topic)) {
      found.push_back(&rule);
    }
  }
  return found;
}

bool Masks::Cover(const client::MessageExt& message) const {
  return !RulesFor(message).empty();
}

void Masks::Apply(client::MessageExt& message) const {
  std::vector<std::string_view> fields;
  std::vector<std::string_view> properties;
  bool whole = false;
  for (const Rule* rule : RulesFor(message)) {
    whole |= rule->part == Part::kBody;
    if (rule->part == Part::kField) fields.push_back(rule->name);
    if (rule->part == Part::kProperty) properties.push_back(rule->name);
  }
  if (whole || !fields.empty()) {
    message.body =
        Bytes::Copy(whole ? std::string(kMasked) : MaskedBody(message.body.text(), fields));
  }
  if (properties.empty()) return;
  wire::Properties masked;
  for (const auto [name, value] : message.properties) {
    masked.Set(name, IsAmong(name, properties) ? kMasked : value);
  }
  message.properties = std::move(masked);
}

}  // namespace rmq::console
