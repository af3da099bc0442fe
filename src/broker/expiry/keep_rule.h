// The rule that says which messages of a queue outlive their log file, and which topics a broker
// refuses when it keeps too much. Pure. Rules: KEPT-1 to KEPT-5.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rmq::broker {

// A consumer group that reads a queue's topic.
struct KeepReader {
  std::string group;
  int64_t first_unread = 0;
  bool has_committed = false;  // in any queue of the topic
  bool opts_out = false;

  [[nodiscard]] bool holds() const { return has_committed && !opts_out; }
};

enum class KeepKind : uint8_t {
  kOrdinary,
  kDeadLetters,  // They wait for a first reader.
  kReserved,     // The topic has a reserve.time, and only that ends its messages.
};

struct KeepDemand {
  static constexpr int64_t kNone = INT64_MAX;

  int64_t always = kNone;   // From this offset on, the messages are kept at any age.
  int64_t while_young = 0;  // From this one on, they are kept until they expire.
  std::string holder;       // the consumer group that `always` is of; empty: none

  // The first offset that is kept, if the messages from `first_young` on have not expired.
  [[nodiscard]] int64_t From(int64_t first_young) const {
    return std::min(always, std::max(while_young, first_young));
  }
};

inline KeepDemand DemandOf(KeepKind kind, std::span<const KeepReader> readers) {
  KeepDemand demand;
  if (!readers.empty() && std::ranges::all_of(readers, &KeepReader::has_committed)) {
    demand.while_young = std::ranges::min(readers, {}, &KeepReader::first_unread).first_unread;
  }
  for (const KeepReader& reader : readers) {
    if (!reader.holds() || reader.first_unread >= demand.always) continue;
    demand.always = reader.first_unread;
    demand.holder = reader.group;
  }
  const bool awaits_reader = kind == KeepKind::kDeadLetters && demand.holder.empty();
  if (kind == KeepKind::kReserved || awaits_reader) return {.always = 0};
  return demand;
}

// KEPT-5: the topics whose sends are refused. `bytes` is what each must keep, of `room` in all.
inline std::vector<std::string> TopicsToRefuse(const std::map<std::string, int64_t>& bytes,
                                               int64_t room) {
  int64_t sum = 0;
  int64_t most = 0;
  for (const auto& [topic, count] : bytes) {
    sum += count;
    most = std::max(most, count);
  }
  std::vector<std::string> topics;
  for (const auto& [topic, count] : bytes) {
    if (sum > room && count >= most - count) topics.push_back(topic);
  }
  return topics;
}

}  // namespace rmq::broker
