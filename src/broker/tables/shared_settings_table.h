// SharedSettingsTable has the last update that a master has taken for each shared setting.
// One executor. Rules: spec/ha/shared-settings.md.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"

namespace rmq::broker {

struct SharedSetting {
  int64_t stamp = 0;  // A later update has a greater one.
  std::string value;
  bool operator==(const SharedSetting&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("stamp", stamp);
    v.Field("value", value);
  }
};

struct SharedSettingsChange {
  std::map<std::string, SharedSetting> put;
  std::map<std::string, SharedSetting> retract;  // unless they were replaced meanwhile

  template <typename V>
  void Fields(V& v) {
    v.Field("put", put);
    v.Field("retract", retract);
  }
};

struct SharedSettingsState {
  int64_t latest_stamp = 0;  // also of retracted entries
  std::map<std::string, SharedSetting> settings;

  template <typename V>
  void Fields(V& v) {
    v.Field("latestStamp", latest_stamp);
    v.Field("settings", settings);
  }
};

class SharedSettingsTable final : public Table<SharedSettingsChange, SharedSettingsState> {
 public:
  SharedSettingsTable() : Table("sharedSettings") {}

  [[nodiscard]] const std::map<std::string, SharedSetting>& all() const { return state_.settings; }
  [[nodiscard]] int64_t latest_stamp() const { return state_.latest_stamp; }
  runtime::Condition& changed() { return changed_; }

 private:
  void ApplyChange(SharedSettingsChange change, const RecordInfo& /*record*/) override {
    for (const auto& [key, setting] : change.retract) {
      const auto known = state_.settings.find(key);
      if (known != state_.settings.end() && known->second == setting) state_.settings.erase(known);
    }
    for (auto& [key, setting] : change.put) {
      state_.latest_stamp = std::max(state_.latest_stamp, setting.stamp);
      state_.settings[key] = std::move(setting);
    }
    MarkChanged();
    changed_.NotifyAll();
  }
  Result<SharedSettingsState> CopyState(Context& /*ctx*/) const override { return state_; }
  void ReplaceState(SharedSettingsState state) override {
    state_ = std::move(state);
    changed_.NotifyAll();
  }

  SharedSettingsState state_;
  runtime::Condition changed_;
};

}  // namespace rmq::broker
