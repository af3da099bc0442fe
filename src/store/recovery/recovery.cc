#include "store/recovery/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "store/files/state_file_peek.h"
#include "store/recovery/truncation.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

// Java starts this much before the times of its checkpoint.
constexpr int64_t kTimeMarginMs = 3000;

// STORE-88, HA-18: a file that is short or missing is filled if its loss is accepted, or if a
// replica has its bytes.
Result<std::unique_ptr<CommitLog>> OpenLogAtStart(Context& ctx, runtime::FileSystem& files,
                                                  const StoreOptions& options) {
  const std::string path =
      options.commit_log_path.empty() ? options.root + "/commitlog" : options.commit_log_path;
  const int64_t file_size = options.commit_log_file_size;
  auto log = CommitLog::Open(ctx, files, path, file_size, options.accept_data_loss);
  const bool needs_filling =
      !log.has_value() && log.error().message().ends_with(kAcceptDataLossHint);
  if (!needs_filling || !options.may_cut_corrupt_end) return log;
  RMQ_TRY(const bool has_replica, options.may_cut_corrupt_end(ctx));
  if (!has_replica) return log;
  return CommitLog::Open(ctx, files, path, file_size, /*fill=*/true);
}

}  // namespace

Result<void> AcceptLossOfFile(const StoreState& state, const Error& why) {
  if (why.code() != ErrorCode::kIoError && why.code() != ErrorCode::kCorruption) return Fail(why);
  if (!state.options.accept_data_loss) {
    return Fail(why.code(), fmt::format("{}; {}", why.message(), kAcceptDataLossHint));
  }
  RMQ_REACHED("store: a start goes on without a small file that can't be read");
  RMQ_LOG_EVENT(state.runtime.log(), kError, "store", "store.file-lost", "{}; going on without",
                why.message());
  return {};
}

Result<void> Recovery::Run(Context& ctx) {
  RMQ_TRY(Open(ctx));
  state_.log->RepeatFailedReads(state_.options.accept_data_loss);
  RMQ_TRY(CommitLogOffset start, ScanStart(ctx));
  RMQ_TRY(FindEnd(ctx, start));
  RMQ_TRY(CheckPromises(ctx));
  RMQ_TRY(const bool of_java, LoadJavasQueues(ctx));
  bool loaded = of_java;
  if (of_java) {
    start = DispatchedEnd();
  } else {
    RMQ_TRY(loaded, LoadQueuesUpTo(ctx, start));
  }
  RMQ_TRY(state_.log->ConfirmBadPages(ctx));

  // From here on files change.
  RMQ_TRY(RepairStateFiles(ctx));
  if (!restored_) RMQ_TRY(runtime::RemoveDurably(ctx, directory_, kAllQueues));
  RMQ_TRY(state_.log->RemoveExpired(ctx));
  // Settle may move a deletion back to the end of the log.
  const std::vector<ConsumeQueueStore::QueueRef> deleted = DeletedQueues(start);
  Result<void> settled = Settle(ctx, loaded ? std::min(start, end_) : state_.log->min_offset());
  if (loaded && !settled.has_value() && settled.error().code() == ErrorCode::kIoError) {
    RMQ_REACHED("store: a queue can't be cut that could be read");
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: {}", settled.error().message());
    state_.queues->Forget();
    loaded = restored_ = false;
    settled = Settle(ctx, state_.log->min_offset());
  }
  RMQ_TRY(settled);
  RMQ_ASSERT(state_.positions.synced() == end_);  // Units are derived from durable messages alone.
  RMQ_ASSERT(state_.hot.end() == end_);
  RMQ_SIM_ASSERT(state_.positions.readable() == end_);
  QueueReplay replay(state_, {.end = end_,
                              .rewritten_from = rewritten_from_,
                              .scan = scan_options(),
                              .java_has_run = java_has_run(),
                              .queues_of_java = of_java});
  bool replayed = false;
  if (loaded) {
    RMQ_TRY(FinishDeletions(ctx, deleted));
    RMQ_TRY(replayed, replay.From(ctx, std::min(start, end_)));
  }
  if (!replayed) RMQ_TRY(RebuildQueues(ctx, replay));
  RMQ_TRY(state_.log->ConfirmBadPages(ctx));
  state_.log->RepeatFailedReads(false);
  replay.SkipLostOffsets(unwritten_);
  RMQ_TRY(state_.queues->Expire(ctx, state_.log->min_offset()));
  RMQ_SIM_ASSERT(state_.queues->log_begin() >= state_.log->min_offset());
  RMQ_SIM_ASSERT(std::ranges::all_of(state_.queues->Topics(), [&](const std::string& topic) {
    return std::ranges::all_of(state_.queues->QueuesOf(topic),
                               [](const auto& queue) { return queue->next() == queue->max(); });
  }));

  RMQ_TRY(state_.queues->WriteBack(ctx, {.log_synced = end_, .hot_begin = end_}));
  RMQ_TRY(state_.damage.Save(ctx, directory_));
  return RecoverIndex(ctx);
}

// Makes the parts of the store, and reads what earlier runs have noted of them.
Result<void> Recovery::Open(Context& ctx) {
  const StoreOptions& options = state_.options;
  runtime::FileSystem& files = state_.runtime.files();
  if (options.accept_data_loss) {
    RMQ_REACHED("store: a start accepts the loss of messages");
    RMQ_LOG(state_.runtime.log(), kWarn, "store",
            "{}: this start accepts the loss of acknowledged messages (acceptDataLoss)",
            options.root);
  }
  RMQ_TRY(state_.log, OpenLogAtStart(ctx, files, options));
  state_.checksum_files =
      std::make_unique<ChecksumFiles>(files, state_.runtime.log(), options.root + "/checksums");
  state_.queues = std::make_unique<ConsumeQueueStore>(
      files, *state_.checksum_files,
      ConsumeQueueStore::Options{.path = options.root + "/consumequeue",
                                 .file_units = options.consume_queue_file_units,
                                 .max_open_files = options.max_open_queue_files,
                                 .max_single_syncs = options.max_single_queue_syncs,
                                 .damage = &state_.damage,
                                 .store_directory = &directory_});

  RMQ_TRY(LoadStateFiles(ctx));
  RMQ_TRY(LoadChecksums(ctx));
  state_.damage.Keep(CommitLogOffset{0}, state_.log->end_of_files());
  if (java_has_run()) RMQ_TRY(ForgetOverwrittenDamage(ctx));
  ForgetExpired();
  return {};
}

Result<void> Recovery::LoadStateFiles(Context& ctx) {
  runtime::Log& log = state_.runtime.log();
  const auto give_up = [&](const StateFile& file, const Error& why) -> Result<void> {
    RMQ_TRY(AcceptLossOfFile(state_, why));
    return file.Remove(ctx, directory_);
  };
  Result<LogDamage> damage =
      ReadBeforeGivingUp(ctx, state_, [&] { return LogDamage::Load(ctx, log, directory_); });
  if (!damage.has_value()) RMQ_TRY(give_up(kDamageFile, damage.error()));
  state_.damage = std::move(damage).value_or(LogDamage());

  Result<TopicDeletions> deletions =
      ReadBeforeGivingUp(ctx, state_, [&] { return TopicDeletions::Load(ctx, log, directory_); });
  if (!deletions.has_value()) RMQ_TRY(give_up(kDeletionsFile, deletions.error()));
  state_.deletions = std::move(deletions).value_or(TopicDeletions());

  const auto parse = [&](std::string_view bytes) -> Result<void> {
    std::optional<QueueSnapshot> snapshot = DecodeQueueSnapshot(AsBytes(bytes));
    if (!snapshot.has_value()) return Fail(ErrorCode::kCorruption, "it is no list of queues");
    unwritten_ = std::move(snapshot->queues);
    return {};
  };
  const auto unwritten = ReadBeforeGivingUp(
      ctx, state_, [&] { return Peek(ctx, log, directory_, kUnwrittenQueues, parse); });
  return unwritten.has_value() ? Result<void>() : give_up(kUnwrittenQueues, unwritten.error());
}

Result<void> Recovery::RepairStateFiles(Context& ctx) {
  const auto repair = [&](const StateFile& file, const auto& decode) {
    return file.Load(ctx, state_.runtime.log(), directory_, [&](std::string_view bytes) {
      return decode(bytes).has_value() ? Result<void>()
                                       : Fail(ErrorCode::kCorruption, "it is malformed");
    });
  };
  RMQ_TRY(repair(kDamageFile, DecodeLogDamage));
  RMQ_TRY(repair(kDeletionsFile, DecodeTopicDeletions));
  RMQ_TRY(repair(kUnwrittenQueues,
                 [](std::string_view bytes) { return DecodeQueueSnapshot(AsBytes(bytes)); }));
  return {};
}

// CHECKSUM-4.
Result<void> Recovery::LoadChecksums(Context& ctx) {
  if (promises() != nullptr && promises()->checksums.has_value()) {
    RMQ_TRY(checksums_, state_.checksum_files->Load(ctx, *promises()->checksums));
    queue_checksums_ = state_.queues->ParseChecksums(AsBytes(checksums_.queues));
  } else if (checkpoint_.has_value()) {
    RMQ_LOG(state_.runtime.log(), kInfo, "store",
            "{}: the checkpoint names no checksums; each page of queues and index gets one when it "
            "is first read",
            state_.options.root);
  } else {
    checksums_.is_lost = !state_.log->empty();
  }
  return {};
}

// Java cuts the log where it is damaged, and writes on there (STORE-97).
Result<void> Recovery::ForgetOverwrittenDamage(Context& ctx) {
  for (const LogDamage::Range& range : std::vector(state_.damage.ranges())) {
    LogScanner scanner(*state_.log, range.from, state_.log->end_of_files(),
                       {.most_unreadable = std::numeric_limits<int64_t>::max()});
    RMQ_TRY(const auto message, scanner.Next(ctx));
    if (!message.has_value() || message->physical_offset != range.from) continue;
    state_.damage.Remove(range.from);
  }
  return {};
}

// What the checkpoint calls expired is no part of the log, also if its files have come back with a
// power cut.
void Recovery::ForgetExpired() {
  if (promises() == nullptr) return;
  const CommitLogOffset log_begin = promises()->log_begin;
  if (log_begin <= state_.log->min_offset() || !state_.log->HasFile(log_begin)) return;
  RMQ_REACHED("store: a power cut brought expired log files back");
  state_.log->Expire(log_begin);
}

// --- where to begin ---

Result<CommitLogOffset> Recovery::ScanStart(Context& ctx) {
  const CommitLogOffset begin = state_.log->min_offset();
  RMQ_SOMETIMES("store: start without a checkpoint", !checkpoint_.has_value());
  if (!checkpoint_.has_value()) return begin;
  if (promises() != nullptr) return std::max(begin, promises()->queues_durable);
  RMQ_REACHED("store: start with a checkpoint of Java");
  return ScanStartByTimes(ctx);
}

// The checkpoint is Java's: a file is a safe start if all that its first message follows had been
// dispatched and synced (STORE-64).
Result<CommitLogOffset> Recovery::ScanStartByTimes(Context& ctx) {
  const CommitLogOffset begin = state_.log->min_offset();
  const int64_t safe_ms =
      std::min(checkpoint_->physic_time.ms, checkpoint_->logics_time.ms) - kTimeMarginMs;
  for (CommitLogOffset file = state_.log->end_of_files() + -state_.log->file_size(); file > begin;
       file = file + -state_.log->file_size()) {
    RMQ_TRY(const auto first, FirstMessage(ctx, file));
    if (!first.has_value()) continue;
    // After a clean exit everything was synced; the newest file is as good as any.
    if (!was_aborted_ || first->store_time.ms <= safe_ms) return file;
  }
  return begin;
}

Result<std::optional<wire::StoredMessage>> Recovery::FirstMessage(Context& ctx,
                                                                  CommitLogOffset file) {
  LogScanner scanner(*state_.log, file, file + state_.log->file_size(), scan_options());
  return scanner.Next(ctx);
}

// --- the end of the log ---

Result<void> Recovery::FindEnd(Context& ctx, CommitLogOffset start) {
  ScanOptions options = scan_options();
  options.detect_cut_writes = was_aborted_;  // After another exit nothing was being written.
  LogScanner scanner(*state_.log, start, state_.log->end_of_files(), options);
  last_time_ = checkpoint_.has_value() ? checkpoint_->physic_time : WallTime{};
  if (start > state_.log->end_of_files()) {
    RMQ_REACHED("store: the checkpoint promises more than there are files");
    end_ = state_.log->end_of_files();
    end_reason_ = "no more files";
    return {};
  }
  struct Gap {
    LogDamage::Range range;
    WallTime last_time;  // of the message in front of it
    bool promised = false;
  };
  std::vector<Gap> gaps;
  WallTime read_time;
  for (;;) {
    RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
    if (message.has_value()) {
      last_time_ = read_time = message->store_time;
      continue;
    }
    RMQ_TRY(const bool goes_on, GoesOnBehind(ctx, scanner.position(), read_time));
    if (!goes_on) break;
    RMQ_TRY(const auto lost, scanner.SkipDamage(ctx));
    if (!lost.has_value()) break;
    gaps.push_back(
        {.range = *lost, .last_time = last_time_, .promised = IsPromised(lost->from, read_time)});
  }
  end_ = scanner.position();
  end_reason_ = scanner.end_reason();
  for (const Gap& gap : gaps) {
    if (gap.promised || IsDamage(gap.range.from, end_)) {
      RMQ_REACHED("store: damage inside the log");
      state_.NoteDamage(gap.range);
      continue;
    }
    RMQ_REACHED("store: a crash tore the log in front of whole records");
    // As a crash tears it: what follows was never promised.
    end_ = gap.range.from;
    end_reason_ = gap.range.reason;
    last_time_ = gap.last_time;
    break;
  }
  return {};
}

// Whether good records reach so far behind the bytes at `at`, which are none, that these were
// synced, and are more than a crash can leave (STORE-71, STORE-74).
bool Recovery::IsDamage(CommitLogOffset at, CommitLogOffset records_end) const {
  return records_end - at > state_.options.MostUnsyncedBytes();
}

// Java's checkpoint says how new a message was synced. After a clean stop there are no others
// but those it has read in again itself; `last_time` is that of the one in front of `at`.
bool Recovery::IsPromised(CommitLogOffset at, WallTime last_time) const {
  if (promises() != nullptr) return at < promises()->log_durable;
  // Each start writes a checkpoint, and the lost one may have covered the whole log.
  if (!checkpoint_.has_value()) return true;
  // STORE-88: no crash leaves a file short in front of another one.
  if (!state_.log->filled().empty())
    return at < state_.log->end_of_files() + -state_.log->file_size();
  return !was_aborted_ && last_time < checkpoint_->physic_time;
}

// Whether there may be good records that make the bytes at `at` damage. A log that goes on so far
// has a record soon behind that place: the rest of the files, usually a gigabyte of zeros, needn't
// be read.
Result<bool> Recovery::GoesOnBehind(Context& ctx, CommitLogOffset at, WallTime last_time) {
  if (IsPromised(at, last_time)) return true;
  const StoreOptions& options = state_.options;
  const CommitLogOffset far = at + options.MostUnsyncedBytes();
  // A blank may be as large as what didn't fit.
  const CommitLogOffset until =
      std::min(far + 2 * options.LargestPut(), state_.log->end_of_files());
  if (far >= until) return false;
  LogScanner scanner(*state_.log, far, until, scan_options());
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (message.has_value()) return true;
  RMQ_TRY(const auto skipped, scanner.SkipDamage(ctx));
  return skipped.has_value();
}

int64_t Recovery::MostUnreadable() const {
  return state_.options.accept_data_loss ? std::numeric_limits<int64_t>::max() : 0;
}

// Java's messages may hold zeros, and after a clean stop nothing is lost.
ScanOptions Recovery::scan_options() const {
  return {.detect_lost_sectors = !java_has_run() || was_aborted_,
          .trust_followed = java_has_run(),
          .most_unreadable = MostUnreadable(),
          .damage = &state_.damage};
}

// --- what was promised ---

// What the checkpoint promises was synced before it: if it is not there, this is no crash but a
// damaged disk or a file that somebody has removed, and messages that were answered are gone.
Result<void> Recovery::CheckPromises(Context& ctx) {
  RMQ_SOMETIMES("store: a log file was missing or short", !state_.log->filled().empty());
  if (!state_.log->filled().empty()) {
    if (state_.options.accept_data_loss) return GoOnWithout(ctx, state_.log->filled());
    // HA-18. The queues stay as they are, because the same bytes come back.
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.file-lost",
                  "{}; it is copied again from a replica", state_.log->filled());
    RMQ_TRY(FindEnd(ctx, state_.log->min_offset()));
  }
  if (promises() == nullptr) {
    // Java's says that there were messages, and the last file of a log never expires.
    if (!state_.log->empty() || !checkpoint_.has_value() || checkpoint_->physic_time.ms <= 0) {
      return {};
    }
    return GoOnWithout(ctx,
                       fmt::format("{}: there is no log, but the checkpoint knows of messages; "
                                   "storePathCommitLog may say where they are",
                                   state_.log->path()));
  }
  const CommitLogOffset promised = promises()->log_durable;
  if (end_ >= promised && state_.log->found_end() >= promised) return {};
  // After a clean exit nobody has looked at what lies before the promised end.
  if (end_ >= promised) {
    RMQ_REACHED("store: the last log file is shorter than promised");
    end_ = state_.log->found_end();
    end_reason_ = "the file ends";
  }
  RMQ_REACHED("store: the log ends before what is promised");
  const std::string lost =
      fmt::format("{}: the log ends here ({}), but the checkpoint says it was synced up to {}",
                  state_.log->Place(end_), end_reason_, promised.value);
  return GoOnWithoutEnd(ctx, lost);
}

// Promised bytes are not there. The start of the scan may lie behind what is left: everything is
// looked at again.
Result<void> Recovery::GoOnWithout(Context& ctx, const std::string& lost) {
  if (!state_.options.accept_data_loss) {
    RMQ_REACHED("store: a start is refused since promised bytes are missing");
    return Fail(ErrorCode::kCorruption, fmt::format("{}; {}", lost, kAcceptDataLossHint));
  }
  RMQ_REACHED("store: going on without promised messages");
  RMQ_LOG_EVENT(state_.runtime.log(), kError, "store", "store.file-lost", "{}; going on without",
                lost);
  damaged_ = true;
  if (state_.log->empty()) return {};
  return FindEnd(ctx, state_.log->min_offset());
}

// HA-18. A store without any log file may only have the wrong storePathCommitLog.
Result<void> Recovery::GoOnWithoutEnd(Context& ctx, const std::string& lost) {
  const StoreOptions& options = state_.options;
  if (options.accept_data_loss || !options.may_cut_corrupt_end || state_.log->empty()) {
    return GoOnWithout(ctx, lost);
  }
  RMQ_TRY(const bool may_cut, options.may_cut_corrupt_end(ctx));
  if (!may_cut) return GoOnWithout(ctx, lost);
  RMQ_REACHED("store: a corrupt end of the log is left to a replica");
  RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.log-end-lost",
                "{}; the end is copied again from a replica", lost);
  damaged_ = true;
  return FindEnd(ctx, state_.log->min_offset());
}

// --- the queues, as their files are ---

// After a clean stop Java's queues have everything but perhaps the newest messages. What it has
// deleted, and what its light queues hold, no replay finds out (STORE-90). False: it was not Java,
// it did not stop cleanly, or something does not fit.
Result<bool> Recovery::LoadJavasQueues(Context& ctx) {
  if (damaged_ || was_aborted_ || !java_has_run()) return false;
  RMQ_TRY(bool loaded, LoadFromSnapshotOrFiles(ctx, end_));
  if (!loaded) return false;
  RMQ_TRY(loaded, CheckNewest(ctx));
  if (!loaded) state_.queues->Forget();
  return loaded;
}

// Behind the newest message that has a unit: there Java's next start would go on.
CommitLogOffset Recovery::DispatchedEnd() const {
  CommitLogOffset end = state_.log->min_offset();
  for (const std::string& topic : state_.queues->Topics()) {
    if (topic.starts_with(wire::kLmqPrefix)) continue;  // Nobody has looked at its units.
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      end = std::max(end, queue->last_offset());
    }
  }
  return end;
}

// What the queues had when the log ended at `start`. False: they have to be rebuilt from the log,
// which is possible.
Result<bool> Recovery::LoadQueuesUpTo(Context& ctx, CommitLogOffset start) {
  if (damaged_) return false;
  if (!clean() && promises() != nullptr && start == promises()->queues_durable) {
    RMQ_TRY(state_.queues->removed().Load(ctx, start));
  }
  RMQ_TRY(bool loaded, LoadFromSnapshotOrFiles(ctx, start));
  if (loaded) {
    RMQ_TRY(loaded, CheckNewest(ctx));
  }
  if (!loaded && !damaged_) RMQ_TRY(CheckRebuild(ctx));
  // Also if what they say is of a longer log.
  if (!loaded) state_.queues->Forget();
  return loaded;
}

// What the files say of the queues. False: nothing that can be believed.
Result<bool> Recovery::LoadFromSnapshotOrFiles(Context& ctx, CommitLogOffset start) {
  state_.queues->Forget();
  if (checksums_.is_lost) return false;  // CHECKSUM-5
  if (!unwritten_.empty()) {
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: {} were not written, one is {}/{}", unwritten_.size(),
                  unwritten_[0].topic, unwritten_[0].queue_id);
    return false;
  }
  RMQ_TRY(bool loaded, LoadFromSnapshot(ctx, std::min(start, end_)));
  if (!loaded) {
    RMQ_TRY(loaded, LoadFromFiles(ctx, std::min(start, end_)));
  }
  // Without a checkpoint of ours, nothing says that the other queues are whole.
  if (const auto deleted = DeletedQueues(start);
      loaded && !deleted.empty() && !state_.queues->removed().has_checkpoint()) {
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: the deleted topic {} still has some",
                  deleted.front()->topic());
    loaded = false;
  }
  if (!loaded) state_.queues->Forget();
  return loaded;
}

// A snapshot may say what the files would (STORE-70). It doesn't know which offsets lost messages
// had that came later.
Result<bool> Recovery::LoadFromSnapshot(Context& ctx, CommitLogOffset start) {
  if (promises() == nullptr || start != promises()->queues_durable) return false;
  const auto& lost = state_.damage.ranges();
  if (!lost.empty() && lost.back().to > start) return false;
  if (!state_.queues->removed().all().empty()) return false;
  auto read = ReadQueueSnapshot(ctx, directory_);
  if (!read.has_value() && read.error().code() == ErrorCode::kIoError) return false;
  RMQ_TRY(const auto snapshot, std::move(read));
  if (!snapshot.has_value() || snapshot->position != start ||
      snapshot->file_units != state_.options.consume_queue_file_units) {
    return false;
  }
  state_.queues->Restore(*snapshot, queue_checksums_, /*cut=*/!clean());
  // Messages may have expired since.
  const Result<void> expired = state_.queues->Expire(ctx, promises()->log_begin);
  restored_ = expired.has_value() && !state_.queues->found_damage() &&
              state_.queues->totals() == PromisedTotals();
  RMQ_SOMETIMES("store: a queue snapshot disagrees with the checkpoint", !restored_);
  RMQ_SOMETIMES("store: queues are restored from a snapshot", restored_);
  if (!restored_) state_.queues->Forget();
  return restored_;
}

// False: the files can't be believed.
Result<bool> Recovery::LoadFromFiles(Context& ctx, CommitLogOffset start) {
  Result<void> loaded = state_.queues->Load(ctx, {.log_begin = PromisedBegin(),
                                                  .end = clean() ? end_ : start,
                                                  .cut = !clean(),
                                                  .damage = &state_.damage,
                                                  .checksums = queue_checksums_,
                                                  .checksums_have_ends = ChecksumsEndAt(start),
                                                  .removed = &state_.queues->removed()});
  if (!loaded.has_value()) {
    if (!IsFileGone(loaded.error()) && loaded.error().code() != ErrorCode::kIoError) {
      return Fail(std::move(loaded).error());
    }
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-not-loaded",
                  "rebuilding all queues: {}", loaded.error().message());
    return false;
  }
  if (promises() != nullptr && start == promises()->queues_durable) {
    const ConsumeQueueStore::Totals totals = state_.queues->totals();
    const ConsumeQueueStore::Totals promised = TotalsWithoutRemoved(start);
    if (totals == promised) return true;
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: {} hold {} offsets, the checkpoint expects {} with {}",
                  totals.filled_count, totals.offset_sum, promised.filled_count,
                  promised.offset_sum);
    RMQ_REACHED("store: queues hold other offsets than the checkpoint promises");
    return false;
  }
  return UnitsMatchLog(ctx);
}

// Whether the checksums describe the queues as they were when the log ended at `start`. A
// checkpoint may name older checksums (CHECKSUM-2), or may have been lowered since.
bool Recovery::ChecksumsEndAt(CommitLogOffset start) const {
  if (promises() == nullptr || start != promises()->queues_durable) return false;
  uint64_t offset_sum = 0;
  for (const QueueChecksums::Saved& queue : queue_checksums_) {
    offset_sum += static_cast<uint64_t>(queue.end.value);
  }
  return offset_sum == promises()->queue_offset_sum &&
         queue_checksums_.size() == promises()->queue_count;
}

ConsumeQueueStore::Totals Recovery::PromisedTotals() const {
  return {.offset_sum = promises()->queue_offset_sum,
          .first_sum = promises()->queue_first_sum,
          .filled_count = promises()->queue_count};
}

// STORE-110. The checksums say which of the removed queues the checkpoint counts, and how far.
ConsumeQueueStore::Totals Recovery::TotalsWithoutRemoved(CommitLogOffset start) const {
  ConsumeQueueStore::Totals totals = PromisedTotals();
  const RemovedQueues& removed = state_.queues->removed();
  if (removed.all().empty() || !ChecksumsEndAt(start)) return totals;
  const QueueLayout layout{.file_entries = state_.options.consume_queue_file_units};
  for (const QueueChecksums::Saved& counted : queue_checksums_) {
    const QueueState* queue = removed.Find(counted.topic, counted.queue_id);
    if (queue == nullptr) continue;
    totals.offset_sum -= static_cast<uint64_t>(counted.end.value);
    totals.first_sum -= static_cast<uint64_t>(layout.FileOf(queue->min));
    --totals.filled_count;
  }
  return totals;
}

// Where the log began when the sums of the checkpoint were drawn (RETAIN-10).
CommitLogOffset Recovery::PromisedBegin() const {
  const CommitLogOffset begin = state_.log->min_offset();
  return promises() == nullptr ? begin : std::min(begin, promises()->log_begin);
}

// Without a sum to compare with, the last unit of each queue is compared with the log. A unit can
// be half lost, and then points anywhere.
Result<bool> Recovery::UnitsMatchLog(Context& ctx) {
  std::vector<ConsumeQueueUnit> units;
  for (const std::string& topic : state_.queues->Topics()) {
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      if (queue->min() == queue->max() || topic.starts_with(wire::kLmqPrefix)) continue;
      const QueueOffset last = queue->max() + -1;
      units.clear();
      RMQ_TRY(state_.queues->Read(&ctx, queue, last, 1, units));
      LogScanner scanner(
          *state_.log, units[0].offset, units[0].offset + units[0].size,
          {.verify_crc = false, .detect_lost_sectors = false, .most_unreadable = MostUnreadable()});
      if (units[0].offset < state_.log->min_offset()) return false;
      RMQ_TRY(const auto message, scanner.Next(ctx));
      if (message.has_value() && message->topic == topic &&
          message->queue_id == queue->queue_id() && message->queue_offset == last) {
        continue;
      }
      RMQ_REACHED("store: the last unit of a queue does not match the log");
      RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queue-differs-from-log",
                    "rebuilding all queues: entry {} of {} queue {} does not match the log",
                    last.value, topic, queue->queue_id());
      return false;
    }
  }
  return true;
}

// What a crash has left of topics that were being deleted (STORE-27). The queues are as they were
// when the log ended at `start`.
std::vector<ConsumeQueueStore::QueueRef> Recovery::DeletedQueues(CommitLogOffset start) const {
  std::vector<ConsumeQueueStore::QueueRef> deleted;
  for (const auto& [topic, places] : state_.deletions.positions()) {
    const CommitLogOffset deletion = *places.rbegin();
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      const CommitLogOffset last = queue->last_offset();
      // A queue that has only holes is as old as the checkpoint, at least.
      const bool is_older = state_.queues->removed().has_checkpoint() && start < deletion;
      if (last.value > 0 ? last <= deletion : is_older) deleted.push_back(queue);
    }
  }
  return deleted;
}

// The crash came after the note of the deletion, and before the record of its queues.
Result<void> Recovery::FinishDeletions(Context& ctx,
                                       const std::vector<ConsumeQueueStore::QueueRef>& deleted) {
  if (deleted.empty()) return {};
  RMQ_REACHED("store: the deletion of a topic was interrupted");
  RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.topic-deletion-interrupted",
                "the deletion of topic {} was interrupted; it is finished now",
                deleted.front()->topic());
  return state_.queues->ForgetQueues(ctx, deleted, [](const ConsumeQueue&) { return true; });
}

// What lies in front of the start of the scan is not read. But nothing may be appended to a log
// whose newest message is damaged: nobody could say how far that goes (STORE-77). False: the queues
// are not what they were.
Result<bool> Recovery::CheckNewest(Context& ctx) {
  Truncation truncation(state_);
  const Result<std::optional<ConsumeQueueUnit>> unit = truncation.NewestUnit(ctx);
  if (!unit.has_value()) {
    // A snapshot says that there is a file where there is none (STORE-70).
    const ErrorCode code = unit.error().code();
    if (code != ErrorCode::kCorruption && code != ErrorCode::kNotFound &&
        code != ErrorCode::kIoError) {
      return Fail(unit.error());
    }
    RMQ_REACHED("store: the newest unit can't be read");
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: {}", unit.error().message());
    return false;
  }
  const std::optional<ConsumeQueueUnit>& newest = *unit;
  if (!newest.has_value() || state_.damage.Find(newest->offset) != nullptr) return true;
  LogScanner scanner(*state_.log, newest->offset, newest->offset + newest->size, scan_options());
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (message.has_value()) return true;
  if (checksums_.queues.empty()) {
    // Without a checksum the unit may be wrong. CheckRebuild judges the log by itself.
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queues-rebuilt",
                  "rebuilding all queues: the newest entry points to {}, where no good message is",
                  newest->offset.value);
    return false;
  }
  RMQ_REACHED("store: the newest message is damaged");
  RMQ_TRY(
      GoOnWithoutEnd(ctx, fmt::format("{}: the newest message is damaged ({})",
                                      state_.log->Place(newest->offset), scanner.end_reason())));
  return false;
}

// Queues are rebuilt from the whole log. If damage reaches from somewhere to its end, the start of
// the scan lay behind what is wrong (STORE-61). Whether it does, the newest file with a record
// says.
Result<void> Recovery::CheckRebuild(Context& ctx) {
  const CommitLogOffset begin = state_.log->min_offset();
  if (end_ <= begin) return {};
  for (CommitLogOffset file = state_.log->FileBegin(end_ + -1);;
       file = file + -state_.log->file_size()) {
    const CommitLogOffset from = std::max(file, begin);
    const bool known = state_.damage.Find(from) != nullptr;
    LogScanner scanner(*state_.log, from, end_, scan_options());
    bool found = false;
    for (;;) {
      RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
      found = found || message.has_value();
      if (message.has_value()) continue;
      if (scanner.position() >= end_) break;
      RMQ_TRY(const auto lost, scanner.SkipDamage(ctx));
      if (lost.has_value()) continue;
      if (known && !found) break;
      RMQ_REACHED("store: damage reaches to the end of the log");
      return GoOnWithoutEnd(ctx, fmt::format("{}: {}, although the log goes on to {}",
                                             state_.log->Place(scanner.position()),
                                             scanner.end_reason(), end_.value));
    }
    if (found || from == begin) return {};
  }
}

// --- one consistent state ---

// The log ends at end_ for everybody, and all of it is durable.
Result<void> Recovery::Settle(Context& ctx, CommitLogOffset queues_end) {
  if (!clean()) {
    RMQ_REACHED("store: start after a crash");
    Truncation truncation(state_);
    RMQ_TRY(truncation.To(ctx, {.end = end_,
                                .last_time = last_time_,
                                .queues_end = queues_end,
                                .queues_begin = PromisedBegin()}));
    CommitLogOffset rewritten = end_ + -state_.options.MostUnsyncedBytes();
    // STORE-74: damage counts as synced, and the disk may not be able to read it.
    if (const auto& lost = state_.damage.ranges(); !checkpoint_.has_value() && !lost.empty()) {
      rewritten = std::clamp(lost.back().to, rewritten, end_);
    }
    rewritten_from_ = std::max(DurableUntil(), rewritten);
    RMQ_TRY(state_.log->Rewrite(ctx, *rewritten_from_, end_));
    return state_.log->Sync(ctx, DurableUntil(), end_);
  }
  RMQ_REACHED("store: start after a clean exit");
  RMQ_TRY(state_.log->CompleteLast(ctx));
  RMQ_TRY(state_.damage.Save(ctx, directory_));
  state_.deletions.Keep(state_.log->min_offset(), end_);
  state_.positions.ResetTo(end_);
  state_.written_time = state_.flushed_time = state_.readable_time = last_time_;
  state_.hot.Reset(end_);
  return {};
}

CommitLogOffset Recovery::DurableUntil() const {
  const CommitLogOffset begin = state_.log->min_offset();
  if (promises() == nullptr) return begin;
  return std::clamp(promises()->log_durable, begin, std::max(begin, end_));
}

Result<void> Recovery::RebuildQueues(Context& ctx, QueueReplay& replay) {
  RMQ_REACHED("store: all queues are rebuilt from the log");
  RMQ_TRY(runtime::RemoveDurably(ctx, directory_, kAllQueues));
  const CommitLogOffset begin = state_.log->min_offset();
  state_.queues->Forget();
  RMQ_TRY(Truncation(state_).PromiseNoQueues(ctx));
  // Our units are written after their messages are synced (STORE-33). Java's are not.
  const bool log_was_cut = damaged_ || (was_aborted_ && java_has_run());
  RMQ_TRY(const std::vector<QueueState> others,
          state_.queues->LoadExpired(
              ctx, {.log_begin = begin, .end = end_, .cut = true, .log_was_cut = log_was_cut}));
  RMQ_TRY(NoteAsUnwritten(ctx, others));
  RMQ_TRY(state_.queues->RemoveFilesOf(ctx, others));
  RMQ_TRY(state_.queues->CutFiles(ctx));
  // What has stayed expired before anything that was deleted and is still in the log.
  for (const auto& [topic, places] : state_.deletions.positions()) {
    RMQ_TRY(state_.queues->RemoveQueues(ctx, state_.queues->QueuesOf(topic), &ConsumeQueue::expired,
                                        /*forgotten=*/[](const ConsumeQueue&) {}));
  }
  return replay.All(ctx);
}

// STORE-65. The files of `queues` are about to go, and may be all that says where these end. The
// checkpoint that ends the start removes the note.
Result<void> Recovery::NoteAsUnwritten(Context& ctx, const std::vector<QueueState>& queues) {
  const size_t noted = unwritten_.size();
  for (const QueueState& queue : queues) {
    if (queue.max.value > 0) unwritten_.push_back(queue);
  }
  if (unwritten_.size() == noted) return {};
  const Result<void> written = kUnwrittenQueues.Save(
      ctx, directory_,
      EncodeQueueSnapshot(
          {.position = end_, .log_begin = state_.log->min_offset(), .queues = unwritten_}));
  // A full disk needs a store that makes space.
  if (!written.has_value() && written.error().code() == ErrorCode::kNoSpace) return {};
  return written;
}

Result<void> Recovery::RecoverIndex(Context& ctx) {
  const StoreOptions& options = state_.options;
  if (!options.index_enabled) return {};
  const IndexService::Options of_index{
      .path = options.root + "/index",
      .file = {.slot_count = options.index_slot_count, .entry_count = options.index_entry_count}};
  if (checksums_.is_lost) checksums_.index = IndexService::SavedWithoutFiles(of_index);
  runtime::Runtime& runtime = state_.runtime;
  RMQ_TRY(state_.index,
          IndexService::Open(ctx, runtime.files(), runtime.clock(), runtime.log(),
                             *state_.checksum_files, of_index, AsBytes(checksums_.index)));
  std::optional<Checkpoint::Positions> positions;
  if (checkpoint_.has_value()) positions = checkpoint_->positions;
  if (positions.has_value()) positions->clean_exit = clean();
  return state_.index->Recover(ctx, state_.log->min_offset(), end_, positions);
}

}  // namespace rmq::store
