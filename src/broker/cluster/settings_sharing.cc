#include "broker/cluster/settings_sharing.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "wire/properties_text.h"
#include "wire/shared_settings.h"

namespace rmq::broker {
namespace {

constexpr seconds kPauseAfterFailedSetting{1};
// Tools wait 3 to 5 s for a response.
constexpr seconds kSharingTimeout{2};

void AddRemark(config::Settings::Answer& answer, std::string_view remark) {
  answer.remark += fmt::format("{}{}", answer.remark.empty() ? "" : "; ", remark);
}

}  // namespace

const config::ConfigKey* SettingsSharing::FindShared(std::string_view key) const {
  const config::ConfigKey* found = settings_.schema().Find(key);
  return found != nullptr && found->shared ? found : nullptr;
}

// --- at each member ---

// After a start the table may be older than what this member has taken.
SettingsSharing::Entries SettingsSharing::Due() const {
  const std::map<std::string, int64_t>& taken = primary_.state().taken_settings;
  Entries due = table_.all();
  std::erase_if(due, [&](const auto& entry) {
    const auto last = taken.find(entry.first);
    return FindShared(entry.first) == nullptr ||
           (last != taken.end() && last->second >= entry.second.stamp);
  });
  return due;
}

void SettingsSharing::Start(Context& ctx) {
  ApplyDue(ctx);
  ctx.executor().Spawn(gate_, "take shared settings", [this](Context& own) { Follow(own); });
}

void SettingsSharing::Follow(Context& ctx) {
  while (is_behind() || table_.changed().Wait(ctx).has_value()) {
    ApplyDue(ctx);
    if (is_behind() && !ctx.SleepFor(kPauseAfterFailedSetting).has_value()) return;
  }
}

// SHARED-3. Only a failure of the disk is worth another try.
void SettingsSharing::ApplyDue(Context& ctx) {
  const auto changing = changing_.Lock(ctx);
  if (!changing.has_value()) return;
  for (const auto& [key, setting] : Due()) {
    const auto [code, remark] = settings_.Update(ctx, wire::PropertyLines({{key, setting.value}}));
    if (code != wire::ResponseCode::kSystemError) NoteTaken(ctx, {{key, setting}});
    if (code == wire::ResponseCode::kSuccess || !ctx.Check().has_value()) continue;
    if (setting.stamp <= warned_stamp_) continue;
    warned_stamp_ = setting.stamp;
    RMQ_LOG(runtime_.log(), kWarn, "broker", "the master's update of {} is not applied here: {}",
            key, remark);
  }
}

// If the note is not stored, the next start applies the update again.
void SettingsSharing::NoteTaken(Context& ctx, const Entries& entries) {
  static_cast<void>(primary_.Update(ctx, [&](store::PrimaryState& state) {
    for (const auto& [key, setting] : entries) state.taken_settings[key] = setting.stamp;
  }));
}

// --- at the master ---

// SHARED-4.
void SettingsSharing::BecomeMaster(Context& ctx) {
  ApplyDue(ctx);
  const Entries due = Due();
  SharedSettingsChange change;
  for (const auto& [key, setting] : table_.all()) {
    const config::ConfigKey* own = FindShared(key);
    if (own != nullptr && own->text != setting.value && !due.contains(key)) {
      change.retract[key] = setting;
    }
  }
  if (!change.retract.empty()) log_.Propose({table_.Encode(change)}, Flush::kSync, nullptr);
}

// The clock keeps a master that has lost records from using their stamps again.
SettingsSharing::Entries SettingsSharing::StampedEntriesOf(std::string_view properties) const {
  int64_t stamp = std::max(runtime_.clock().WallNow().ms, table_.latest_stamp() + 1);
  for (const auto& [key, taken] : primary_.state().taken_settings) {
    stamp = std::max(stamp, taken + 1);
  }
  Entries entries;
  const auto parsed = wire::ParseProperties(properties);
  if (!parsed.has_value()) return entries;
  for (const wire::ConfigProperty& property : *parsed) {
    const config::ConfigKey* key = FindShared(property.key);
    if (key != nullptr) entries[key->name] = {.stamp = stamp++, .value = key->text};
  }
  return entries;
}

// SHARED-2, SHARED-5. The master changes its own value first: the record may need that, for example
// a lower minInSyncReplicas.
config::Settings::Answer SettingsSharing::Update(Context& ctx, std::string_view properties,
                                                 Replication& replication,
                                                 wire::ChangedValues& noted) {
  const bool is_single = config_.ha.may_be_single() && !replication.has_had_replicas();
  if (is_single || StampedEntriesOf(properties).empty()) {
    return settings_.Update(ctx, properties, &noted);
  }
  const auto changing = changing_.Lock(ctx);
  if (!changing.has_value()) {
    return {wire::ResponseCode::kSystemError, "not changed: " + changing.error().ToString()};
  }
  config::Settings::Answer answer = settings_.Update(ctx, properties, &noted);
  if (answer.code != wire::ResponseCode::kSuccess) return answer;
  const Entries entries = StampedEntriesOf(properties);
  const std::string keys = fmt::to_string(fmt::join(entries | std::views::keys, ", "));
  if (log_.is_master()) NoteTaken(ctx, entries);
  if (!log_.is_master()) {
    AddRemark(answer, fmt::format("{}: {}", wire::kOnlyThisMemberRemark, keys));
    return answer;
  }
  Context timed = ctx.WithTimeout(kSharingTimeout);
  const Result<void> shared =
      MetadataLog::Await(timed, log_.Begin({table_.Encode({.put = entries})}, Flush::kSync));
  if (shared.has_value()) {
    // META-5: an unsaved record would keep the files that a shorter retention is to free.
    metadata_.SaveIfDue(ctx);
    replication.AwaitSlaves(timed, log_.applied_offset());
    return answer;
  }
  const std::string remark =
      fmt::format("changed here, but not confirmed for the other members: {} ({})", keys,
                  shared.error().message());
  RMQ_LOG(runtime_.log(), kWarn, "broker", "{}", remark);
  AddRemark(answer, remark);
  return answer;
}

}  // namespace rmq::broker
