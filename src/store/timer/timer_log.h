// TimerLog holds one unit for each timer that was taken, in the order of the CommitLog. The slots
// of the wheel are chains of them: a unit names the one before it in its slot.
//
//   timerlog/00000000000000000000   [ unit 52 | unit | … | blank ]   104 857 600 bytes
//   timerlog/00000000000104857600   [ unit | unit |     zeros    ]   ← the end
//
// Append changes memory alone; WriteTo brings units to their files. A position is that of the first
// byte in the whole sequence. Layout: spec/store/timer.md.
//
// Belongs to one TimerStore, on its executor. One fiber appends, one writes, any may read.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/file_system.h"
#include "store/files/open_files.h"

namespace rmq::store {

inline constexpr int64_t kTimerUnitSize = 52;
inline constexpr int64_t kNoTimerUnit = -1;

// What is to be done with a timer when its slot is due: bits of a unit's magic.
inline constexpr uint32_t kTimerFlag = 1;   // in every unit
inline constexpr uint32_t kRollFlag = 2;    // it is put into the timer topic again, not delivered
inline constexpr uint32_t kRecallFlag = 4;  // it marks another message of the slot as recalled

struct TimerUnit {
  int64_t previous = kNoTimerUnit;  // position of the unit before it in its slot
  uint32_t flags = kTimerFlag;
  WallTime taken_at;
  int32_t delay_ms = 0;     // from taken_at to the time of the slot
  CommitLogOffset message;  // in the timer topic
  int32_t message_size = 0;
  int32_t topic_hash = 0;  // of the message's real topic
  bool operator==(const TimerUnit&) const = default;
};

class TimerLog {
 public:
  // Looks at the files in `path`, which is made if it doesn't exist. kCorruption: they are no
  // sequence of files of this size; the last one may be shorter. REQUIRES: file_size holds a unit
  // and a blank.
  static Result<std::unique_ptr<TimerLog>> Open(Context& ctx, runtime::FileSystem& files,
                                                const std::string& path, int64_t file_size);
  // Removes the files there are.
  static Result<std::unique_ptr<TimerLog>> Make(Context& ctx, runtime::FileSystem& files,
                                                const std::string& path, int64_t file_size);

  int64_t begin() const { return begin_; }
  int64_t end() const { return written_ + static_cast<int64_t>(tail_.size()); }
  // The end of what the files have.
  int64_t written() const { return written_; }
  // Where the files end that Open found.
  int64_t end_of_files() const { return begin_ + file_count_ * file_size_; }

  // Returns the position of the unit.
  int64_t Append(const TimerUnit& unit);

  // What one reader has read from the disk last: the next unit of a chain is often in it, too.
  struct Block {
    int64_t begin = 0;
    std::vector<std::byte> bytes;
  };
  // kCorruption: there is no unit at `position`.
  Result<TimerUnit> Read(Context& ctx, int64_t position, Block& block);
  // Calls `visit` for the good units from `from` on, where one begins or a file does. Returns where
  // they end. kCorruption: a unit has a wrong checksum.
  using Visitor = std::function<void(int64_t position, const TimerUnit& unit)>;
  Result<int64_t> Scan(Context& ctx, int64_t from, const Visitor& visit);

  // Brings the units before `until` to the files. Durable when it returns; what fails is tried
  // again by the next call. REQUIRES: a unit ends there.
  Result<void> WriteTo(Context& ctx, int64_t until);
  // Makes `end` the end: what the files hold behind it becomes zeros, durably. REQUIRES: nothing
  // was appended since Open.
  Result<void> CutTo(Context& ctx, int64_t end);
  // Removes the files that end at or before `position`, but not the last one.
  Result<void> RemoveBefore(Context& ctx, int64_t position);

  // A sync has failed: what was written before it may be lost, whatever later syncs say.
  bool sync_failed() const { return sync_failed_; }

 private:
  static constexpr size_t kMostOpenFiles = 16;

  TimerLog(std::unique_ptr<runtime::Directory> directory, int64_t file_size)
      : directory_(std::move(directory)), file_size_(file_size), open_files_(kMostOpenFiles) {}
  Result<void> FindFiles(Context& ctx);
  int64_t FileBegin(int64_t position) const { return position - position % file_size_; }
  int64_t SpaceLeft(int64_t position) const { return file_size_ - position % file_size_; }
  Result<std::shared_ptr<runtime::File>> FileOf(Context& ctx, int64_t begin);
  Result<void> MakeFile(Context& ctx, int64_t begin);
  Result<void> ReadBlock(Context& ctx, int64_t position, Block& block);
  Result<void> WritePart(Context& ctx, int64_t at, Slice bytes);
  Result<void> RemoveFile(Context& ctx, int64_t begin);
  std::unexpected<Error> At(int64_t position, std::string_view operation, Error error) const;

  const std::unique_ptr<runtime::Directory> directory_;
  const int64_t file_size_;
  int64_t begin_ = 0;  // of the first file
  int64_t file_count_ = 0;
  int64_t written_ = 0;
  std::vector<std::byte> tail_;  // [written_, end())
  OpenFiles open_files_;
  bool sync_failed_ = false;
};

}  // namespace rmq::store
