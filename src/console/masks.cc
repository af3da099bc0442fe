#include "console/masks.h"

#include "base/text.h"
#include "console/messages.h"
#include "console/saved_lines.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr std::string_view kMasked = "***";

bool IsAmong(std::string_view name, const std::vector<std::string_view>& names) {
  return std::ranges::any_of(names,
                             [&](std::string_view one) { return SameIgnoringCase(one, name); });
}

bool FitsInAnyCase(std::string_view topic, std::string_view pattern) {
  if (!pattern.ends_with('*')) return SameIgnoringCase(topic, pattern);
  pattern.remove_suffix(1);
  return SameIgnoringCase(topic.substr(0, pattern.size()), pattern);
}

// MSG-64: in Apache's retries of POP only the topic's name tells the origin. The group's name may
// have underscores too, so each one may be the separator.
bool IsPopRetryOf(std::string_view topic, std::string_view pattern) {
  if (!wire::IsRetryTopic(topic)) return false;
  for (TakePart(topic, "_+"); !topic.empty(); TakePart(topic, "_+")) {
    if (FitsInAnyCase(topic, pattern)) return true;
  }
  return false;
}

// `path` has a dot in front of each key: ".order.card.number" ends with the field "card.number".
bool EndsWithField(std::string_view path, const std::vector<std::string_view>& fields) {
  return std::ranges::any_of(fields, [&](std::string_view field) {
    return path.size() > field.size() && path[path.size() - field.size() - 1] == '.' &&
           SameIgnoringCase(path.substr(path.size() - field.size()), field);
  });
}

// Numbers keep their digits. The parser bounds the depth. `path` leads to `value`.
void AppendMasked(const wire::JsonValue& value, const std::vector<std::string_view>& fields,
                  std::string& path, std::string& out) {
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
    AppendMasked(item, fields, path, out.append(std::exchange(comma, ",")));
  }
  for (const wire::JsonMember& member : value.members()) {
    out.append(std::exchange(comma, ",")).append(Json(member.key.text()).text()).append(":");
    const size_t parent_size = path.size();
    path.append(".").append(member.key.text());
    if (EndsWithField(path, fields)) {
      out += Json(kMasked).text();
    } else {
      AppendMasked(member.value, fields, path, out);
    }
    path.resize(parent_size);
  }
  out += value.type() == Type::kArray ? ']' : '}';
}

std::string MaskedBody(std::string_view body, const std::vector<std::string_view>& fields) {
  const auto document = wire::ParseJson(body, {.max_value_count = 100'000});
  if (!document.has_value() ||
      (document->root().items().empty() && document->root().members().empty())) {
    return std::string(kMasked);
  }
  std::string path;
  std::string masked;
  AppendMasked(document->root(), fields, path, masked);
  return masked;
}

}  // namespace

Result<Masks> Masks::Read(Context& ctx, runtime::FileSystem& files, const std::string& path) {
  Masks masks;
  const auto take = [&](std::string_view line) -> std::string {
    Result<MaskRule> rule = ParseMaskLine(line);
    if (!rule.has_value()) return rule.error().message();
    masks.rules_.push_back(*std::move(rule));
    return "";
  };
  RMQ_TRY(ForEachSavedLine(ctx, files, path, take, Comments::kAtLineBegin));
  return masks;
}

std::vector<const MaskRule*> Masks::RulesFor(const client::MessageExt& message) const {
  std::vector<const MaskRule*> found;
  // Traces have ids, tags and keys of other messages, and nothing that can be masked.
  if (rules_.empty() || message.queue.topic == wire::kTraceTopic) return found;
  const std::string origin = OriginOf(message);
  for (const MaskRule& rule : rules_) {
    if (FitsInAnyCase(message.queue.topic, rule.topic) || FitsInAnyCase(origin, rule.topic) ||
        IsPopRetryOf(origin, rule.topic)) {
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
  for (const MaskRule* rule : RulesFor(message)) {
    whole |= rule->part == MaskRule::Part::kBody;
    auto& names = rule->part == MaskRule::Part::kField ? fields : properties;
    names.insert(names.end(), rule->names.begin(), rule->names.end());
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
