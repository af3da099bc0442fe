#include "store/timer/timer_counts.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/marks.h"
#include "store/files/state_file.h"
#include "wire/json_file.h"

namespace rmq::store {
namespace {

constexpr StateFile kCountsFile{"timermetrics", StateFile::Policy::kDerived};

struct CountsFile {
  wire::DataVersion data_version;
  std::map<std::string, TimerCounts::Count> timing_count;
  template <typename V>
  void Fields(V& v) {
    v.Field("dataVersion", data_version);
    v.Field("timingCount", timing_count);
  }
};

}  // namespace

void TimerCounts::Add(std::string_view topic, int64_t count, WallTime now) {
  auto found = table_.find(topic);
  if (found == table_.end()) found = table_.emplace(topic, Count{}).first;
  found->second.count += count;
  found->second.time_stamp = now.ms;
}

void TimerCounts::Add(const TimerCounts& other) {
  for (const auto& [topic, count] : other.table_) Add(topic, count.count, {count.time_stamp});
}

void TimerCounts::Subtract(const TimerCounts& other) {
  for (const auto& [topic, count] : other.table_) Add(topic, -count.count, {count.time_stamp});
}

int64_t TimerCounts::Of(std::string_view topic) const {
  const auto found = table_.find(topic);
  return found == table_.end() ? 0 : found->second.count;
}

std::string TimerCounts::ToJson(const wire::DataVersion& version) const {
  CountsFile file{.data_version = version, .timing_count = {table_.begin(), table_.end()}};
  return wire::ToJson(file);
}

Result<void> TimerCounts::Save(Context& ctx, runtime::Directory& config, std::string_view json) {
  return kCountsFile.Save(ctx, config, json);
}

Result<bool> TimerCounts::Load(Context& ctx, runtime::Log& log, runtime::Directory& config,
                               const std::optional<wire::DataVersion>& version) {
  bool fits = false;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(const CountsFile file, wire::FromJsonFile<CountsFile>(text));
    fits = !version.has_value() || file.data_version == *version;
    if (fits) table_ = {file.timing_count.begin(), file.timing_count.end()};
    return {};
  };
  // After any error the counts can be taken from the timer log.
  static_cast<void>(kCountsFile.Load(ctx, log, config, parse));
  if (fits) return true;
  const auto parse_if_fits = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(parse(text));
    return fits ? Result<void>() : Fail(ErrorCode::kNotFound);
  };
  // Else the next Save would lose them, before its checkpoint is there.
  RMQ_TRY(const bool rolled_back, kCountsFile.RollBack(ctx, config, parse_if_fits));
  RMQ_SOMETIMES("timers: a crash came between the counts and their checkpoint", rolled_back);
  return rolled_back;
}

}  // namespace rmq::store
