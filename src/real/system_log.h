// Log lines to stderr, a file or a function. Any thread; a line is one write.
//
// Nobody who logs waits for a reader. Lines that a pipe or a terminal does not take at once are
// kept, and a thread that runs only then hands them on. If there are too many, those that follow
// are counted, and the reader finds their number in their place.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/log.h"

namespace rmq::real {

// Whether somebody reads what is written to `fd`, or does so within `patience`: a pipe, a terminal.
bool TakesMore(int fd, milliseconds patience);

struct LogRecord {
  std::string date;  // local: "2026-01-31"
  std::string time;  // with its zone: "12:00:00.123+08:00"
  runtime::LogLevel level;
  std::string area;
  std::string text;

  std::string_view level_name() const;
};

// Makes one line, without its end.
using LogFormatter = std::string (*)(const LogRecord& record);

// "2026-01-31 12:00:00.123+08:00 INFO store recovered …". Control characters are escaped.
std::string TextLine(const LogRecord& record);

class SystemLog final : public runtime::Log {
 public:
  // Appends to the file at `path`; stderr if it is empty. `sink` takes the lines instead.
  static Result<std::unique_ptr<SystemLog>> Open(runtime::LogLevel level, const std::string& path,
                                                 UniqueFunction<void(std::string_view)> sink);
  // Hands on what is left, as long as somebody reads.
  ~SystemLog() override;

  // Keeps the lines of all levels from now until Configure: the settings of a daemon's log are in a
  // file, and lines are logged before it has been read.
  void WaitForSettings();
  // Applies to the lines that were kept, too.
  void Configure(runtime::LogLevel level, LogFormatter format);

  bool enabled(runtime::LogLevel level) const override { return level >= level_; }
  void Write(runtime::LogLevel level, std::string_view area, std::string_view line) override;

 private:
  SystemLog(runtime::LogLevel level, int fd, UniqueFunction<void(std::string_view)> sink)
      : level_(level), fd_(fd), sink_(std::move(sink)) {}
  void Emit(const LogRecord& record);
  void WriteWhatFits();
  void StartToHandOn();
  void HandOn();

  std::atomic<runtime::LogLevel> level_;
  const int fd_;
  std::mutex mutex_;  // of all below
  UniqueFunction<void(std::string_view)> sink_;
  LogFormatter format_ = TextLine;
  bool waits_for_settings_ = false;
  std::vector<LogRecord> before_settings_;
  std::deque<std::string> waiting_;
  int64_t missing_ = 0;  // lines behind those that wait
  bool ending_ = false;
  bool handing_on_ = false;
  std::thread thread_;
};

}  // namespace rmq::real
