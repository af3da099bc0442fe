#include "store/log/log_damage.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/files/state_file_peek.h"
#include "wire/json.h"

namespace rmq::store {

std::string EncodeLogDamage(const std::vector<LogDamage::Range>& ranges) {
  std::string text;
  wire::JsonWriter json(text, wire::kStandardJson);
  json.BeginObject();
  json.Key("ranges");
  json.BeginList();
  for (const LogDamage::Range& range : ranges) {
    json.BeginObject();
    json.Key("from");
    json.Int(range.from.value);
    json.Key("to");
    json.Int(range.to.value);
    json.Key("reason");
    json.String(range.reason);
    json.EndObject();
  }
  json.EndArray();
  json.EndObject();
  return text;
}

Result<std::vector<LogDamage::Range>> DecodeLogDamage(std::string_view text) {
  RMQ_TRY(const wire::JsonDocument document, wire::ParseJson(text));
  const wire::JsonValue* list = document.root().Find("ranges");
  if (list == nullptr) return Fail(ErrorCode::kCorruption, "damage: no ranges");
  std::vector<LogDamage::Range> ranges;
  for (const wire::JsonValue& item : list->items()) {
    const auto number = [&](std::string_view name) {
      const wire::JsonValue* value = item.Find(name);
      return value == nullptr ? std::nullopt : value->AsInt();
    };
    const auto from = number("from");
    const auto to = number("to");
    if (!from.has_value() || !to.has_value() || *from < 0 || *to <= *from) {
      return Fail(ErrorCode::kCorruption, "damage: no range");
    }
    const wire::JsonValue* reason = item.Find("reason");
    ranges.push_back({.from = {*from},
                      .to = {*to},
                      .reason = reason == nullptr ? std::string() : std::string(reason->text())});
  }
  return ranges;
}

Result<LogDamage> LogDamage::Load(Context& ctx, runtime::Log& log, runtime::Directory& directory) {
  std::vector<Range> ranges;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(ranges, DecodeLogDamage(text));
    return {};
  };
  RMQ_TRY(Peek(ctx, log, directory, kDamageFile, parse));
  LogDamage damage;
  for (Range& range : ranges) damage.Add(std::move(range));
  damage.changed_ = false;
  return damage;
}

Result<void> LogDamage::Save(Context& ctx, runtime::Directory& directory) {
  if (!std::exchange(changed_, false)) return {};
  Result<void> saved = kDamageFile.Save(ctx, directory, EncodeLogDamage(ranges_));
  if (!saved.has_value()) changed_ = true;
  RMQ_SOMETIMES("store: the list of damage can't be saved", !saved.has_value());
  return saved;
}

const LogDamage::Range* LogDamage::Find(CommitLogOffset at) const {
  const auto after = std::ranges::upper_bound(ranges_, at, {}, &Range::from);
  if (after == ranges_.begin()) return nullptr;
  const Range& range = *std::prev(after);
  return at < range.to ? &range : nullptr;
}

bool LogDamage::Add(Range range) {
  RMQ_ASSERT(range.from < range.to);
  const Range* known = Find(range.from);
  if (known != nullptr && range.to <= known->to) return false;
  const auto first = std::ranges::upper_bound(ranges_, range.from, {}, &Range::to);
  const auto behind = std::ranges::lower_bound(ranges_, range.to, {}, &Range::from);
  if (first < behind) {
    range.from = std::min(range.from, first->from);
    range.to = std::max(range.to, std::prev(behind)->to);
  }
  ranges_.insert(ranges_.erase(first, behind), std::move(range));
  RMQ_SIM_ASSERT(std::ranges::adjacent_find(ranges_, [](const Range& one, const Range& next) {
                   return one.to > next.from;
                 }) == ranges_.end());
  changed_ = true;
  return true;
}

void LogDamage::Remove(CommitLogOffset from) {
  changed_ = std::erase_if(ranges_, [&](const Range& range) { return range.from == from; }) > 0 ||
             changed_;
}

void LogDamage::Keep(CommitLogOffset begin, CommitLogOffset end) {
  const size_t forgotten = std::erase_if(
      ranges_, [&](const Range& range) { return range.to <= begin || range.from >= end; });
  changed_ = changed_ || forgotten > 0;
  if (ranges_.empty() || ranges_.back().to <= end) return;
  ranges_.back().to = end;
  changed_ = true;
}

int64_t LogDamage::bytes() const {
  int64_t sum = 0;
  for (const Range& range : ranges_) sum += range.to - range.from;
  return sum;
}

}  // namespace rmq::store
