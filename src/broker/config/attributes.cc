#include "broker/config/attributes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"

namespace rmq::broker {
namespace {

Result<void> CheckAttribute(std::span<const KnownAttribute> known, std::string_view key,
                            std::string_view value) {
  const auto attribute = std::ranges::find(known, key, &KnownAttribute::key);
  if (attribute == known.end()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("unsupported key: {}", key));
  }
  if (wire::CanBe(*attribute, value)) return {};
  if (attribute->kind != wire::AttributeKind::kOneOf) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}={}: must be {}", key, value, wire::DescribeValues(*attribute)));
  }
  return Fail(ErrorCode::kInvalidArgument, fmt::format("value is not in set: {}={}: [{}]", key,
                                                       value, fmt::join(attribute->values, ", ")));
}

std::unexpected<Error> WrongFormat(std::string_view change) {
  return Fail(ErrorCode::kInvalidArgument, fmt::format("kv string format wrong: {}", change));
}

}  // namespace

void NoteIdleAttributes(runtime::Log& log, std::span<const KnownAttribute> known,
                        std::string_view owner, const Attributes& changes, std::string& remark) {
  for (const KnownAttribute& attribute : known) {
    if (attribute.has_effect || !changes.contains(fmt::format("+{}", attribute.key))) continue;
    remark = fmt::format("{}: {} has no effect at this broker", owner, attribute.key);
    RMQ_LOG(log, kWarn, "broker", "{}", remark);
  }
}

Result<Attributes> ParseAttributeChanges(std::string_view changes) {
  Attributes parsed;
  while (!changes.empty()) {
    const std::string_view change = TakePart(changes, ',');
    const size_t equals = change.find('=');
    // Only its presence counts, and Apache's mqadmin sends it without a value.
    const bool is_flag = change.substr(change.empty() ? 0 : 1) == wire::kAttributeLiteWildcard;
    if (change.starts_with('+') && equals == change.npos && !is_flag) return WrongFormat(change);
    const std::string_view value = equals == change.npos ? "" : change.substr(equals + 1);
    parsed.insert_or_assign(std::string(change.substr(0, equals)), std::string(value));
  }
  return parsed;
}

Result<Attributes> ChangedAttributes(std::span<const KnownAttribute> known, Attributes attributes,
                                     const Attributes& changes) {
  for (const auto& [change, value] : changes) {
    const std::string key = change.empty() ? "" : change.substr(1);
    if (change.starts_with('+') && changes.contains("-" + key)) {
      return Fail(ErrorCode::kInvalidArgument, fmt::format("key duplication: {}", key));
    }
    if (change.starts_with('+') && !key.empty()) {
      RMQ_TRY(CheckAttribute(known, key, value));
      attributes.insert_or_assign(key, value);
    } else if (!change.starts_with('-') || key.empty()) {
      return WrongFormat(change);
    } else if (attributes.erase(key) == 0) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("attempt to delete a nonexistent key: {}", key));
    }
  }
  return attributes;
}

}  // namespace rmq::broker
