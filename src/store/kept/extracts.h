// Extracts are the files in commitlog/extracts, and the choice that says which of their messages
// are kept. Together they continue each queue in front of the log:
//
//   extracts:  [ done… | kept ] [ kept ] [ kept ]
//   the log:                                      [ ……………………………… ]
//                      MinOf                      ConsumeQueue::min   max
//
// A message is visible while the choice keeps it, and neither a floor nor the deletion of its topic
// hides it. So members show the same, although they write and shrink their files at different
// times. The store keeps the choice in memory only: the broker's table sets it at each start.
//
// Part of one MessageStore, on its executor. Rules: spec/store/kept.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/floors.h"
#include "store/kept/extract_file.h"
#include "store/kept/kept_choice.h"
#include "store/log/commit_log.h"
#include "store/queue/topic_deletions.h"

namespace rmq::store {

class Extracts {
 public:
  using FileRef = std::shared_ptr<ExtractFile>;
  using Files = std::map<CommitLogOffset, FileRef>;  // by the begin of the log file
  // The messages of one run from `from` on.
  struct Piece {
    FileRef file;
    const ExtractRun* run = nullptr;  // of `file`
    QueueOffset from;
  };

  // All outlive it.
  Extracts(runtime::Runtime& runtime, Floors& floors, const TopicDeletions& deletions)
      : runtime_(runtime), floors_(floors), deletions_(deletions) {}

  // Reads the directories of the extracts of `log`, which outlives this. A corrupt extract counts
  // as missing. One that the disk can't read fails the call, unless `accepts_loss`.
  Result<void> Load(Context& ctx, const CommitLog& log, bool accepts_loss);

  // --- the choice ---
  [[nodiscard]] const KeptChoice& choice() const { return choice_; }
  void Apply(const KeptChange& change);
  void Replace(KeptChoice choice);
  [[nodiscard]] bool keeps_nothing() const { return choice_.files.empty(); }
  // Whether an extract has a message of the queue that `kept` would keep.
  [[nodiscard]] bool WouldKeep(std::string_view topic, int32_t queue_id,
                               const KeptQueue& kept) const;
  // Messages of `topic` in front of this may be of an earlier life, with the same queue offsets.
  [[nodiscard]] CommitLogOffset BeginOfLife(std::string_view topic) const {
    return std::max(deletions_.Find(topic).value_or(CommitLogOffset{}),
                    floors_.EndOfLastLife(topic));
  }

  // --- what is visible ---
  // Empty: the queue has no kept message. While an extract is awaited, it is that of the choice.
  [[nodiscard]] std::optional<QueueOffset> MinOf(std::string_view topic, int32_t queue_id) const;
  // The first kept messages at or behind `from`.
  [[nodiscard]] std::optional<Piece> Find(std::string_view topic, int32_t queue_id,
                                          QueueOffset from) const;
  // The last ones.
  [[nodiscard]] const ExtractRun* FindLast(std::string_view topic, int32_t queue_id) const;
  // Whether one of its queues keeps `message`.
  [[nodiscard]] bool Keeps(const wire::StoredMessage& message) const;
  // How many bytes of `run` are visible, if its messages have one size.
  [[nodiscard]] int64_t VisibleBytesOf(const ExtractRun& run) const;
  // Whether a purge, a deletion or a reserve.time has ended a message of `run`.
  [[nodiscard]] bool HasErased(const ExtractRun& run) const {
    return run.log_begin < FirstVisibleOffset(run.topic);
  }
  // Makes MinOf follow a floor that lies within a run.
  Result<void> SettleFloor(Context& ctx, const std::string& topic, int32_t queue_id);
  // It grows when an extract comes or goes.
  [[nodiscard]] uint64_t file_changes() const { return file_changes_; }

  // --- the files ---
  [[nodiscard]] const Files& files() const { return files_; }
  [[nodiscard]] const int64_t& bytes_on_disk() const { return bytes_on_disk_; }
  // Writes the extract of a log file with `fill`, in place of the present one. Durable when it
  // returns. kNoSpace: it would leave the log no room.
  Result<void> Write(Context& ctx, CommitLogOffset file,
                     const std::function<Result<void>(PagedWriter&)>& fill);
  // Whether the choice says that no member needs the extract of `file` any more.
  [[nodiscard]] bool IsDone(CommitLogOffset file) const {
    return file.value < choice_.until && !choice_.files.contains(file.value);
  }
  // Removes those, and what crashes have left behind.
  Result<void> RemoveDone(Context& ctx);
  Result<void> RemoveAll(Context& ctx);

  // --- what another member has to send (KEPT-30) ---
  // Whether the choice names an extract that is missing, and that a member may still have.
  [[nodiscard]] bool awaits_copy() const;
  // The begins of those, and of the damaged ones.
  [[nodiscard]] std::vector<CommitLogOffset> Wanted() const;
  // Returns when there are some. Fails with the Context.
  Result<void> WaitForWanted(Context& ctx);
  // To be called after a read has failed, and after the log's begin has moved.
  void Wake() { wanted_.NotifyAll(); }
  // No member has a good copy. From now on readers skip what is missing or corrupt.
  void GiveUp(CommitLogOffset file);
  [[nodiscard]] bool IsGivenUp(CommitLogOffset file) const { return given_up_.contains(file); }

 private:
  static constexpr size_t kMostOpenFiles = 16;

  struct Queue {
    std::vector<const ExtractRun*> runs;  // in the order of the log
    CommitLogOffset floor;                // `above_floor` is the first offset at or behind it.
    QueueOffset above_floor;
  };

  [[nodiscard]] const Queue* FindQueue(std::string_view topic, int32_t queue_id) const;
  [[nodiscard]] CommitLogOffset FirstVisibleOffset(std::string_view topic) const;
  [[nodiscard]] bool IsInUse(CommitLogOffset file) const;
  [[nodiscard]] bool IsMissing(CommitLogOffset file) const;
  Result<void> LoadFile(Context& ctx, ExtractName name, bool accepts_loss);
  Result<void> WriteDraft(Context& ctx, const std::function<Result<void>(PagedWriter&)>& fill);
  void Add(FileRef file);
  void Forget(CommitLogOffset file);
  Result<void> RemoveLeftovers(Context& ctx);
  void ChoiceChanged();

  runtime::Runtime& runtime_;
  Floors& floors_;
  const TopicDeletions& deletions_;
  const CommitLog* log_ = nullptr;
  std::unique_ptr<runtime::Directory> directory_;  // Null until there is an extract.
  OpenFiles open_files_{kMostOpenFiles};

  KeptChoice choice_;
  Files files_;
  std::map<std::string, std::map<int32_t, Queue>, std::less<>> queues_;
  int64_t bytes_on_disk_ = 0;
  uint64_t file_changes_ = 0;
  int64_t last_version_ = 0;
  std::vector<std::string> leftovers_;               // names that are to be removed
  std::map<CommitLogOffset, ExtractName> unloaded_;  // They stay until they are replaced or done.
  std::set<CommitLogOffset> given_up_;
  // The first chosen file that has no extract here; INT64_MAX: none. Empty: it has to be found.
  mutable std::optional<CommitLogOffset> first_absent_;
  runtime::Mutex changing_files_;
  runtime::Condition wanted_;
};

}  // namespace rmq::store
