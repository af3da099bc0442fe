// QueueLayout says which file of a ConsumeQueue holds an entry, and where (STORE-20). The files of
// a queue are numbered from 0.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/ids.h"
#include "store/files/file_name.h"
#include "store/queue/consume_queue.h"

namespace rmq::store {

struct QueueLayout {
  int32_t file_entries = 0;

  [[nodiscard]] int64_t file_bytes() const { return int64_t{file_entries} * int64_t{kUnitSize}; }
  [[nodiscard]] int64_t FileOf(QueueOffset at) const { return at.value / file_entries; }
  [[nodiscard]] QueueOffset FileBegin(int64_t file) const {
    return QueueOffset{file * file_entries};
  }
  [[nodiscard]] std::string FileName(int64_t file) const {
    return OffsetFileName(file * file_bytes());
  }
  // The number of bytes of `file` in front of the entry `at`.
  [[nodiscard]] uint64_t BytesBefore(QueueOffset at, int64_t file) const {
    return static_cast<uint64_t>(at - FileBegin(file)) * kUnitSize;
  }
  // The last file of a queue stays whatever its minimum, because it alone knows the maximum.
  [[nodiscard]] int64_t FirstFileToKeep(const ConsumeQueue& queue) const {
    if (queue.max().value == 0) return 0;
    return std::min(FileOf(queue.min()), FileOf(queue.max() + -1));
  }
};

}  // namespace rmq::store
