// Audit notes each change made through the Console: in the log, as a line of JSON in audit.jsonl,
// and the newest in memory for the API. A full file becomes audit.jsonl.1. One executor. Rule
// CONSOLE-18.
#pragma once

#include <deque>
#include <string>

#include "console/call.h"
#include "runtime/mutex.h"

namespace rmq::console {

class Audit {
 public:
  // An empty `directory`: no file is kept.
  Audit(runtime::Runtime& runtime, std::string directory)
      : runtime_(runtime), directory_(std::move(directory)) {}

  // Reads what earlier runs have noted. A file that can't be read or written is warned of.
  void Load(Context& ctx);
  struct Origin {
    std::string_view user;
    IpAddress from;
    std::string_view cluster;
  };
  // Durable when it returns. Of a very large change the begin is kept.
  void Note(Context& ctx, const Origin& origin, std::string_view action, const Change& change);

  Reply List(Call& call) const;

 private:
  void Keep(Json entry);
  Result<void> Append(Context& ctx, std::string line);

  runtime::Runtime& runtime_;
  const std::string directory_;
  std::deque<Json> entries_;  // the newest first
  size_t kept_bytes_ = 0;
  runtime::Mutex appending_;
};

}  // namespace rmq::console
