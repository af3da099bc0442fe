// TraceSink is told what happens in a simulated run, in words and bytes, so that it can be shown to
// people. It must not reach back into the simulation: a run is the same with and without it.
//
// Processes are named by Process::full_name(), times are the simulation's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"

namespace rmq::sim {

class TraceSink {
 public:
  virtual ~TraceSink() = default;

  // "started", "returned", "killed", "lost power", "asked to stop", "paused"
  virtual void ProcessChanged(Tick at, std::string_view process, std::string_view what) = 0;

  // False: no file operation is described or told for now.
  virtual bool wants_file_operations() const { return true; }
  // `what` is "/store/abort: open". Returns a number for the end, which does not come if the
  // process dies meanwhile.
  virtual uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                                      uint64_t bytes) = 0;
  virtual void FileOperationEnded(Tick at, uint64_t number, bool failed) = 0;

  // Bytes on their way through one direction of a connection. 2 * connection + 0 or 1 is `pipe`.
  virtual void BytesWritten(Tick at, std::string_view process, std::string_view to_machine,
                            uint64_t pipe, Slice bytes) = 0;
  virtual void BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) = 0;
};

}  // namespace rmq::sim
