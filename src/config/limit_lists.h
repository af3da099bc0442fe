// The broker's lists of limits for users, topics and consumer groups, such as
// "User:shop=500,Topic:*=20000". The broker and the cluster file read them. No I/O. Rules:
// ACCESS-19, ACCESS-23, ACCESS-59, ACCESS-60.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace rmq::config {

struct LimitKind {
  std::string_view setting;
  std::string_view key_in_cluster_file;
  bool counts_bytes = false;  // or requests
  bool takes_groups = false;
};

inline constexpr LimitKind kSendRateLimits{"sendRateLimits", "sendsPerSecond"};
inline constexpr LimitKind kSendByteRateLimits{"sendByteRateLimits", "sendBytesPerSecond", true};
inline constexpr LimitKind kStoredByteLimits{"storedByteLimits", "storedBytes", true};
inline constexpr LimitKind kPullRateLimits{"pullRateLimits", "pullsPerSecond", false, true};
inline constexpr std::array kLimitKinds = {kSendRateLimits, kSendByteRateLimits, kStoredByteLimits,
                                           kPullRateLimits};

// By "Topic:name", "User:name" or "Group:name". The name * stands for each other one.
using Limits = std::map<std::string, int64_t, std::less<>>;

// Returns the key of Limits for a text such as "topic: orders". Fails with kInvalidArgument.
Result<std::string> ParseLimitedName(std::string_view text);
// The limit of that key. Bytes may end in K, M, G or T, or in KiB and so on. Fails with
// kInvalidArgument, also if `kind` does not apply to such a key.
Result<int64_t> ParseLimit(const LimitKind& kind, std::string_view key, std::string_view text);
// kInvalidArgument names the part that is wrong.
Result<Limits> ParseLimits(const LimitKind& kind, std::string_view list);

// These texts can be parsed again. Bytes have the largest unit that divides them.
std::string LimitText(const LimitKind& kind, int64_t limit);
std::string LimitsText(const LimitKind& kind, const Limits& limits);

// The limit of `key`, or else that of * for its type.
std::optional<int64_t> FindLimit(const Limits& limits, std::string_view key);

// The limits of a setting that may change while the broker runs.
class LiveLimits {
 public:
  // `text` outlives it. REQUIRES: it always passes ParseLimits.
  LiveLimits(const LimitKind& kind, const std::string& text) : kind_(kind), text_(text) {}

  [[nodiscard]] const LimitKind& kind() const { return kind_; }
  [[nodiscard]] bool empty() const { return text_.empty(); }
  // Reads the setting again. True: it has changed since the last call.
  bool Refresh();
  // As of the last Refresh.
  [[nodiscard]] std::optional<int64_t> Find(std::string_view key) const {
    return FindLimit(limits_, key);
  }

 private:
  const LimitKind kind_;
  const std::string& text_;
  std::string parsed_text_;
  Limits limits_;
};

}  // namespace rmq::config
