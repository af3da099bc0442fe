// How many timers wait for each topic: Apache's file `config/timermetrics`, and what
// GET_TIMER_METRICS answers.
//
// The counts belong to a checkpoint of the timers and have its version, so that a start after a
// crash finds the right ones, in the file or in its backup (TIMER-22).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "wire/data_version.h"

namespace rmq::store {

class TimerCounts {
 public:
  struct Count {
    int64_t count = 0;
    int64_t time_stamp = 0;  // of the last change, ms
    template <typename V>
    void Fields(V& v) {
      v.Field("count", count);
      v.Field("timeStamp", time_stamp);
    }
    bool operator==(const Count&) const = default;
  };
  using Table = std::map<std::string, Count, std::less<>>;

  void Add(std::string_view topic, int64_t count, WallTime now);
  void Add(const TimerCounts& other);
  void Subtract(const TimerCounts& other);
  // 0 for a topic that never had timers.
  int64_t Of(std::string_view topic) const;
  const Table& table() const { return table_; }
  void Clear() { table_.clear(); }

  std::string ToJson(const wire::DataVersion& version) const;
  // Durable when it returns.
  static Result<void> Save(Context& ctx, runtime::Directory& config, std::string_view json);
  // Takes those of `version`; without one, Java's. False: there are none that can be read.
  Result<bool> Load(Context& ctx, runtime::Log& log, runtime::Directory& config,
                    const std::optional<wire::DataVersion>& version);

 private:
  Table table_;
};

}  // namespace rmq::store
