// CommitMark remembers how far a member's log was committed, also across a restart. When the log is
// cut, it tells records that may have been acknowledged from an uncommitted end (HA-121).
//
// Its file config/committed is written often and never synced, so after a crash the mark may be too
// low. That can only cost an alarm: the records are saved anyway. Used on one executor.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "ha/epochs.h"
#include "runtime/file_system.h"

namespace rmq::ha {

inline constexpr std::string_view kCommitMarkFile = "committed";

class CommitMark {
 public:
  // A file that is missing or can't be read gives no mark. `config` outlives this.
  void Load(Context& ctx, runtime::Directory& config);

  // The log with these `epochs` is committed up to `end`. With INT64_MAX, all that the newest epoch
  // will ever hold counts as committed, until the next call with another `end`.
  void Raise(const std::vector<Epoch>& epochs, int64_t end);
  // How far the log with these `epochs` is known to have been committed.
  [[nodiscard]] int64_t EndIn(const std::vector<Epoch>& epochs) const;

  [[nodiscard]] bool is_saved() const { return mark_ == saved_; }
  // One call at a time. After a failure the file keeps an older mark until the next Raise.
  void Save(Context& ctx);

 private:
  struct Mark {
    int64_t epoch_id = 0;  // An offset means nothing in a log that lacks its epoch.
    int64_t end = 0;

    bool operator==(const Mark&) const = default;
  };

  runtime::Directory* config_ = nullptr;
  std::unique_ptr<runtime::File> file_;
  Mark mark_;
  Mark saved_;
};

}  // namespace rmq::ha
