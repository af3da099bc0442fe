// Recoveries lists what an operator can get back, and how far each recovery has come.
// Its entries are deleted and purged topics, replaced consumer offsets, and the
// saved records that an operator has recovered or discarded. The messages stay where they are.
// One executor. Rules: spec/wire/recovery.md.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/cursors.h"
#include "broker/tables/metadata_log.h"
#include "broker/tables/state_machine.h"
#include "wire/recovery.h"
#include "wire/topic_config.h"

namespace rmq::broker {

// A recovery of saved records has only kCopy.
enum class RecoveryPhase : uint8_t { kPrepare, kCopy, kCopyParked, kSetOffsets, kOpenTopic };
constexpr auto JsonNames(RecoveryPhase /*phase*/) {
  return std::array<std::string_view, 5>{"PREPARE", "COPY", "COPY_PARKED", "SET_OFFSETS",
                                         "OPEN_TOPIC"};
}

struct RecoveryProgress {
  int64_t began = 0;  // The end of the log at its start. It tells two runs of one entry apart.
  bool allows_late = false;
  bool includes_consumed = false;
  bool makes_topic = false;
  RecoveryPhase phase = RecoveryPhase::kPrepare;
  int64_t next = 0;           // An offset in the log, or a position in the file of saved records.
  int64_t copied_behind = 0;  // Copies of messages from `next` on can only lie behind this offset.
  int64_t delivered_count = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("allowLate", allows_late);
    v.Field("began", began);
    v.Field("copiedBehind", copied_behind);
    v.Field("deliveredCount", delivered_count);
    v.Field("includeConsumed", includes_consumed);
    v.Field("makesTopic", makes_topic);
    v.Field("next", next);
    v.Field("phase", phase);
  }
};

// Members without a comment are those of wire::Recoverable.
struct RecoveryEntry {
  std::string id;
  std::string kind;  // It is empty until the last of the entry's records is applied.
  std::string state = std::string(wire::kRecoveryAvailable);
  int64_t time_ms = 0;
  std::string topic;
  std::string group;
  std::optional<wire::TopicConfig> settings;  // of a deleted or purged topic
  int64_t from = 0;                           // The topic's messages lie between this and `until`.
  int64_t until = 0;                          // The offset of the record that has added the entry.
  int64_t message_count = 0;
  OffsetTable offsets;
  std::vector<std::string> notes;
  std::optional<RecoveryProgress> progress;

  [[nodiscard]] bool is_available() const { return state == wire::kRecoveryAvailable; }
  [[nodiscard]] bool is_running() const { return state == wire::kRecoveryRunning; }
  [[nodiscard]] bool is_removal() const { return settings.has_value(); }

  template <typename V>
  void Fields(V& v) {
    v.Field("from", from);
    v.Field("group", group);
    v.Field("id", id);
    v.Field("kind", kind);
    v.Field("messageCount", message_count);
    v.Field("notes", notes);
    v.Field("offsets", offsets);
    v.Field("progress", progress);
    v.Field("settings", settings);
    v.Field("state", state);
    v.Field("timeMs", time_ms);
    v.Field("topic", topic);
    v.Field("until", until);
  }
};

// What happens to the entry `id`, in the order of these members.
struct RecoveriesChange {
  std::string id;
  std::optional<OffsetTable> offsets;  // They are added to the entry, which may be still to come.
  std::optional<RecoveryEntry> add;
  std::optional<RecoveryProgress> start;
  // If the run that reports this has ended, the rest of the change has no effect.
  std::optional<RecoveryProgress> progress;
  std::optional<std::string> state;
  std::optional<std::string> note;
  std::optional<std::vector<std::string>> expired;  // These are the ids of other entries.

  template <typename V>
  void Fields(V& v) {
    v.Field("add", add);
    v.Field("expired", expired);
    v.Field("id", id);
    v.Field("note", note);
    v.Field("offsets", offsets);
    v.Field("progress", progress);
    v.Field("start", start);
    v.Field("state", state);
  }
};

struct RecoveriesState {
  std::vector<RecoveryEntry> entries;

  template <typename V>
  void Fields(V& v) {
    v.Field("entries", entries);
  }
};

// Splits `offsets` into parts of about `size_bytes`, counting each offset with its own key.
std::vector<OffsetTable> SplitOffsets(const OffsetTable& offsets, size_t size_bytes);

class Recoveries final : public Table<RecoveriesChange, RecoveriesState> {
 public:
  using All = std::map<std::string, RecoveryEntry, std::less<>>;  // by id

  // RECOVER-4. The oldest entry of a class makes room for a new one.
  static constexpr size_t kMostRemovals = 10'000;
  static constexpr size_t kMostOffsetChanges = 1000;
  static constexpr size_t kMostFinished = 1000;
  static constexpr size_t kMostNotes = 100;  // of one entry

  // `log` outlives it.
  explicit Recoveries(MetadataLog& log) : Table("recoveries"), log_(log) {}

  [[nodiscard]] const All& all() const { return entries_; }
  // Null: there is none. The result is valid until the caller suspends.
  [[nodiscard]] const RecoveryEntry* Find(std::string_view id) const;
  // The first deletion of `topic` behind the log offset `behind`, or null.
  [[nodiscard]] const RecoveryEntry* FindDeletion(std::string_view topic, int64_t behind) const;
  // The last deletion of `topic`, or null.
  [[nodiscard]] const RecoveryEntry* FindLastDeletion(std::string_view topic) const;
  // Running recoveries need no record in front of this.
  [[nodiscard]] CommitLogOffset OldestNeeded() const;

  // --- at the master ---
  std::string NewId(std::string_view prefix);
  // Returns the change that adds `entry`. If its offsets might not fit into the caller's record,
  // this proposes them first, in records of their own.
  [[nodiscard]] TableChange Adding(RecoveryEntry entry);

  // Without a record: a recovery whose copies the log has lost begins again. False: nothing of the
  // table lay behind `log_end`.
  bool ClampTo(CommitLogOffset log_end);

 private:
  void ApplyChange(RecoveriesChange change, const RecordInfo& record) override;
  Result<RecoveriesState> CopyState(Context& ctx) const override;
  void ReplaceState(RecoveriesState state) override;
  void Add(RecoveryEntry entry, const RecordInfo& record);
  void KeepBounds();

  MetadataLog& log_;
  All entries_;
  int64_t id_count_ = 0;
};

}  // namespace rmq::broker
