// TopicDeletions is what a store remembers of topics that were deleted while their messages are
// still in the CommitLog, so that these don't come back when the queues are rebuilt from it. It is
// kept in the file `deletions` (STORE-27, spec/store/consume-queue.md).
//
//   {"topics":[{"topic":"orders","before":4096}]}
//
// One MessageStore owns it, on its executor.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "store/files/state_file.h"

namespace rmq::store {

inline constexpr StateFile kDeletionsFile{"deletions", StateFile::Policy::kSnapshot};

class TopicDeletions {
 public:
  // By topic: where the log ended at each of its deletions. No set is empty. The last deletion
  // counts; an earlier one counts again if a failover undoes the later ones (HA-6).
  using Positions = std::map<std::string, std::set<CommitLogOffset>, std::less<>>;

  // None if there is no such file. Fails if no copy of it is good.
  static Result<TopicDeletions> Load(Context& ctx, runtime::Log& log,
                                     runtime::Directory& directory);
  // Durable when it returns. Nothing happens if nothing has changed.
  Result<void> Save(Context& ctx, runtime::Directory& directory);
  bool is_saved() const { return !changed_; }

  const Positions& positions() const { return positions_; }
  // The topic's messages before this were deleted.
  std::optional<CommitLogOffset> Find(std::string_view topic) const;
  void Add(std::string_view topic, CommitLogOffset before);
  void UndoAfter(std::string_view topic, CommitLogOffset at);
  // The log is now [begin, end): forgets deletions of which no message is left, and ends the others
  // at `end`, so that they don't touch messages to come.
  void Keep(CommitLogOffset begin, CommitLogOffset end);

 private:
  Positions positions_;
  bool changed_ = false;
};

std::string EncodeTopicDeletions(const TopicDeletions::Positions& positions);
Result<TopicDeletions::Positions> DecodeTopicDeletions(std::string_view text);

}  // namespace rmq::store
