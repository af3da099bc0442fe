// The one table of excuses (excuses.cc). A checker that finds a promise broken asks
// Oracle::Excuses whether something that the run did explains it, and reports a violation if not.
// Each use is counted. A strict seed has no excuses. ORACLE-58.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/time.h"

namespace rmq::simtest {

class Oracle;

enum class Promise : uint8_t {
  kKept,         // An acknowledged message is there, or comes when it is due.
  kDelivered,    // A message reaches each consumer group that selects it.
  kSamePlace,    // An offset means one message.
  kUnchanged,    // A message arrives with the tag and the properties that it was sent with.
  kInOrder,      // A message is handled before those behind it.
  kOnce,         // A message is stored in its queue no more often than it was sent, or only once.
  kOnTime,       // Nothing comes or goes too early or too late.
  kWithdrawn,    // What was recalled, purged or deleted stays away.
  kChangeKept,   // An acknowledged change of a topic, a consumer group, an offset or a lock holds.
  kLeaseKept,    // A popped message stays away while it is leased, and after its ack.
  kRemembered,   // A broker knows a send again within its topic's dedup.window.
  kAsCommitted,  // A consumer offset is one that a client has committed.
};

// A point of a run.
struct Moment {
  Tick at;
  int cuts = 0;  // how many power cuts and failovers may have cut a log until then
};

// From the begin of a request to its answer.
struct Interval {
  Tick from;
  Tick until;
};

// What a promise was about. A field that is left empty gives no excuse.
struct Subject {
  std::string broker;  // the name of the replica group that gave the promise
  std::string record;  // the name of the record that stands behind it (record_names.h)
  std::string topic;   // of that record's message
  std::string item;    // the topic or consumer group whose metadata stands behind it
  std::string group;   // the consumer group that is owed the message
  // The request that got the promise.
  Moment began;
  Tick answered = kNever;
  nanoseconds time_error{0};               // by how much something was too early or too late
  std::optional<nanoseconds> clock_doubt;  // None: that of the broker since `began`.
  int32_t queue_id = -1;                   // of the record
  int64_t queue_offset = -1;               // of the record
  int64_t log_offset = -1;                 // of the record
  bool is_acknowledged = false;            // False: it may have been read before it was replicated.
  // What the Oracle knows of a message that it follows.
  Tick last_read;              // It was still in its queue then.
  bool is_behind_cut = false;  // It lay behind the part of the log that a cut has kept.
  bool retry_is_gone = false;  // The copy that would bring it to `group` again is not in a log.
  bool was_moved = false;      // by a drain
};

struct Excuse {
  enum class Kind : uint8_t {
    kFault,
    kRemoval,          // A user has asked for it.
    kReportedRemoval,  // The same, and the broker has named the offsets.
  };

  std::string_view name;
  uint32_t promises = 0;  // one bit for each kind that it can excuse
  bool (*covers)(const Oracle&, const Subject&) = nullptr;
  Kind kind = Kind::kFault;
};

// The first one that covers a subject is used.
std::span<const Excuse> AllExcuses();

// For how many subjects each of AllExcuses was used.
using ExcuseCounts = std::array<uint32_t, 20>;

}  // namespace rmq::simtest
