// The inspection that says how many bytes of a broker's log belong to each topic and user. Rule
// USAGE-6.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

// Of GET_BROKER_RUNTIME_INFO.
inline constexpr std::string_view kInspectDiskUsage = "diskUsage";

struct DiskShare {
  std::string name;
  int64_t bytes = 0;
  int64_t retained_bytes = 0;    // those of `bytes` that are within the retention time
  std::optional<int64_t> limit;  // of `retained_bytes`

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("bytes", bytes);
    v.Field("retainedBytes", retained_bytes);
    v.Field("limit", limit);
  }
};

// A topic's messages that have outlived their log files.
struct KeptShare {
  std::string topic;
  int64_t bytes = 0;
  std::string group;  // the consumer group that holds the most of them; empty: none does

  template <typename V>
  void Fields(V& v) {
    v.Field("topic", topic);
    v.Field("bytes", bytes);
    v.Field("group", group);
  }
};

struct DiskUsage {
  int64_t log_bytes = 0;
  int64_t other_bytes = 0;  // those of the log that belong to none of `topics`
  // Each has the 1,000 largest, the largest first.
  std::vector<DiskShare> topics;
  std::vector<DiskShare> users;
  std::vector<KeptShare> kept;
  std::vector<std::string> refusals;  // why sends to single topics are refused (KEPT-5)

  template <typename V>
  void Fields(V& v) {
    v.Field("logBytes", log_bytes);
    v.Field("otherBytes", other_bytes);
    v.Field("topics", topics);
    v.Field("users", users);
    v.Field("kept", kept);
    v.Field("refusals", refusals);
  }
};

}  // namespace rmq::wire
