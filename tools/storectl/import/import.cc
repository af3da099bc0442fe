#include "storectl/import/import.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/remove_file.h"
#include "store/files/checkpoint.h"
#include "store/files/unfinished_import.h"
#include "store/queue/topic_deletions.h"
#include "storectl/import/source_queues.h"
#include "storectl/import/target_log.h"
#include "storectl/import/waiting_timers.h"

namespace rmq::storectl {
namespace {

// STORECTL-18, STORECTL-19.
Result<std::unique_ptr<runtime::Directory>> ClaimTarget(Context& ctx, runtime::FileSystem& files,
                                                        const std::string& path) {
  RMQ_TRY(auto target, files.OpenDirectory(ctx, path, /*create=*/true));
  RMQ_TRY(auto entries, target->List(ctx));
  std::erase(entries, runtime::DirectoryEntry{"lost+found", true});
  if (std::ranges::count(entries, store::kUnfinishedImportFile, &runtime::DirectoryEntry::name)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} holds an import that has not finished. Delete it first", path));
  }
  if (!entries.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} is not empty: it has {}", path, entries.front().name));
  }
  RMQ_TRY(const auto mark,
          target->Open(ctx, store::kUnfinishedImportFile, runtime::OpenMode::kCreateNew));
  RMQ_TRY(mark->SyncAll(ctx));
  RMQ_TRY(target->Sync(ctx));
  return target;
}

class Import {
 public:
  Import(const ImportOptions& options, SourceStore& source, SourceLog& log, SourceQueues& queues)
      : options_(options), source_(source), log_(log), queues_(queues) {}

  Result<ImportReport> Run(Context& ctx, runtime::FileSystem& files) {
    report_.was_aborted = source_.log_options().was_aborted;
    report_.log_file_size = log_.files().file_size();
    report_.has_batch_queues = source_.Has("batchconsumequeue");
    if (!options_.target.empty()) RMQ_TRY(BeginTarget(ctx, files));
    RMQ_TRY(ReadLog(ctx));
    report_.last_term = log_.last_term();
    report_.last_index = log_.last_index();
    report_.torn_tail = log_.torn_tail();
    report_.expired_queue_count = std::ssize(queues_.Expired());
    if (target_ != nullptr) RMQ_TRY(FinishTarget(ctx));
    return std::move(report_);
  }

 private:
  // STORECTL-14: no offset of the source is one of the target.
  [[nodiscard]] CommitLogOffset target_begin() const { return {log_.files().end()}; }

  Result<void> BeginTarget(Context& ctx, runtime::FileSystem& files) {
    RMQ_TRY(target_, ClaimTarget(ctx, files, options_.target));
    RMQ_TRY(auto directory, target_->OpenDirectory(ctx, "commitlog", /*create=*/true));
    target_log_.emplace(std::move(directory), report_.log_file_size, target_begin());
    return {};
  }

  Result<void> ReadLog(Context& ctx) {
    ImportProgress progress{.file_count = log_.files().count()};
    for (;;) {
      RMQ_TRY(const std::optional<SourceMessage> next, log_.Next(ctx));
      const int64_t at = next.has_value() ? next->place.offset : log_.files().end();
      const int64_t files_done = (at - log_.files().begin()) / report_.log_file_size;
      if (files_done > progress.files_done) {
        progress.files_done = files_done;
        progress.message_count = report_.message_count;
        options_.progress(progress);
      }
      if (!next.has_value()) return {};
      RMQ_TRY(Take(ctx, *next));
    }
  }

  Result<void> Take(Context& ctx, const SourceMessage& source) {
    const wire::StoredMessage& message = source.message;
    if (const Result<void> followed = queues_.Follow(message); !followed.has_value()) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("{}: {}", log_.files().Place(source.place.offset),
                              followed.error().message()));
    }
    if (report_.message_count++ == 0) {
      report_.first_store_time = message.store_time;
      report_.lacks_older_log = source.place.index == 0 && log_.files().begin() > 0;
    }
    report_.last_store_time = message.store_time;
    // After a crash a queue's files may be missing although its topic exists.
    const bool is_deleted = !report_.was_aborted && queues_.HasLostItsTopic(message);
    if (is_deleted) ++report_.deleted_messages[std::string(message.topic)];
    if (!target_log_.has_value()) return {};

    RMQ_TRY(const CommitLogOffset prepared, NewPreparedOffset(ctx, message));
    RMQ_TRY(const CommitLogOffset offset, target_log_->Append(ctx, source, prepared));
    timers_.Add(message, offset);
    if (is_deleted) deletions_[std::string(message.topic)] = {target_log_->end()};
    return {};
  }

  // STORECTL-14, STORECTL-17.
  Result<CommitLogOffset> NewPreparedOffset(Context& ctx, const wire::StoredMessage& message) {
    const CommitLogOffset old = message.prepared_transaction_offset;
    if (const auto record = timers_.TakeRecordOf(message)) return *record;
    if (old == CommitLogOffset{}) return old;
    RMQ_TRY(const std::optional<SourcePlace> half, log_.Find(ctx, old.value));
    return half.has_value() ? target_log_->OffsetOf(*half).value_or(old) : old;
  }

  Result<void> FinishTarget(Context& ctx) {
    RMQ_TRY(target_log_->Finish(ctx));
    RMQ_TRY(source_.CopyStateTo(ctx, *target_));
    if (report_.expired_queue_count > 0) {
      RMQ_TRY(
          store::kUnwrittenQueues.Save(ctx, *target_,
                                       store::EncodeQueueSnapshot({.position = target_log_->end(),
                                                                   .log_begin = target_begin(),
                                                                   .queues = queues_.Expired()})));
    }
    if (!deletions_.empty()) {
      RMQ_TRY(store::kDeletionsFile.Save(ctx, *target_, store::EncodeTopicDeletions(deletions_)));
    }
    // A checkpoint without positions makes the broker take the store over (BROKER-107).
    RMQ_TRY(const auto checkpoint, store::CheckpointFile::Open(ctx, *target_));
    RMQ_TRY(checkpoint->Write(ctx, {.physic_time = report_.last_store_time}));
    RMQ_TRY(target_->Sync(ctx));
    return runtime::RemoveDurably(ctx, *target_, store::kUnfinishedImportFile);
  }

  const ImportOptions& options_;
  SourceStore& source_;
  SourceLog& log_;
  SourceQueues& queues_;
  std::unique_ptr<runtime::Directory> target_;
  std::optional<TargetLog> target_log_;
  WaitingTimers timers_;
  store::TopicDeletions::Positions deletions_;
  ImportReport report_;
};

}  // namespace

Result<ImportReport> ImportDLedgerStore(Context& ctx, runtime::FileSystem& files,
                                        const ImportOptions& options) {
  RMQ_TRY(SourceStore source, SourceStore::Open(ctx, files, options.source));
  RMQ_TRY(SourceLog log, SourceLog::Open(ctx, files, source.log_options()));
  RMQ_TRY(SourceQueues queues, SourceQueues::Load(ctx, files, options.source.root + "/consumequeue",
                                                  log.files().begin()));
  return Import(options, source, log, queues).Run(ctx, files);
}

}  // namespace rmq::storectl
