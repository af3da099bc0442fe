#include "store/kept/extracts.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/marks.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "store/files/failing_pages.h"
#include "store/queue/dispatch.h"
#include "store/store_options.h"

namespace rmq::store {
namespace {

constexpr std::string_view kExtractDraftName = "draft";
// An extract leaves this part of a log file free, for queues, tables and the checkpoint.
constexpr int64_t kPartFreeBesideAnExtract = 32;

std::string ExtractsPathOf(const CommitLog& log) {
  return log.path() + "/extracts";
}

}  // namespace

Result<void> Extracts::Load(Context& ctx, const CommitLog& log, bool accepts_loss) {
  log_ = &log;
  auto directory = runtime_.files().OpenDirectory(ctx, ExtractsPathOf(log), /*create=*/false);
  if (!directory.has_value() && directory.error().code() == ErrorCode::kNotFound) return {};
  RMQ_TRY(directory_, std::move(directory));
  // After a kill, a name may not be durable yet on which the deletion of a log file is to rest.
  RMQ_TRY(directory_->Sync(ctx));
  RMQ_TRY(const auto entries, directory_->List(ctx));
  std::set<ExtractName> names;
  for (const runtime::DirectoryEntry& entry : entries) {
    if (entry.name == kExtractDraftName) leftovers_.push_back(entry.name);
    if (const auto name = ExtractName::Parse(entry.name)) names.insert(*name);
  }
  for (auto name = names.begin(); name != names.end(); ++name) {
    last_version_ = std::max(last_version_, name->version);
    if (std::next(name) != names.end() && std::next(name)->file == name->file) {
      leftovers_.push_back(name->ToString());
    } else {
      RMQ_TRY(LoadFile(ctx, *name, accepts_loss));
    }
  }
  return {};
}

Result<void> Extracts::LoadFile(Context& ctx, ExtractName name, bool accepts_loss) {
  auto file = std::make_shared<ExtractFile>(*directory_, open_files_, name);
  const auto load = [&] { return file->Load(ctx); };
  const Result<void> loaded = accepts_loss ? RepeatUntilSectorIsBad(ctx, load) : load();
  if (loaded.has_value()) {
    file->is_damaged = false;
    Add(std::move(file));
    return {};
  }
  const Error& why = loaded.error();
  if (why.code() == ErrorCode::kIoError && !accepts_loss) {
    return Fail(why.code(), fmt::format("{}; {}", why.message(), kAcceptDataLossHint));
  }
  if (why.code() != ErrorCode::kIoError && why.code() != ErrorCode::kCorruption) return loaded;
  RMQ_LOG(runtime_.log(), kWarn, "store", "an extract can't be used: {}", why.message());
  unloaded_.emplace(name.file, name);
  return {};
}

// --- the choice ---

void Extracts::Apply(const KeptChange& change) {
  choice_.Apply(change);
  for (const KeptChange::Queue& queue : change.queues) {
    if (floors_.Of(queue.topic).value > 0) floors_.MarkUnsettled(queue.topic);
  }
  ChoiceChanged();
}

void Extracts::Replace(KeptChoice choice) {
  choice_ = std::move(choice);
  ChoiceChanged();
}

void Extracts::ChoiceChanged() {
  std::erase_if(given_up_,
                [&](CommitLogOffset file) { return !choice_.files.contains(file.value); });
  first_absent_.reset();
  Wake();
}

bool Extracts::WouldKeep(std::string_view topic, int32_t queue_id, const KeptQueue& kept) const {
  const Queue* queue = FindQueue(topic, queue_id);
  if (queue == nullptr) return false;
  const ExtractRun& last = *queue->runs.back();
  return last.end().value > kept.from && last.log_end.value > kept.since &&
         last.log_end > FirstVisibleOffset(topic);
}

// --- what is visible ---

const Extracts::Queue* Extracts::FindQueue(std::string_view topic, int32_t queue_id) const {
  const auto of_topic = queues_.find(topic);
  if (of_topic == queues_.end()) return nullptr;
  const auto queue = of_topic->second.find(queue_id);
  return queue == of_topic->second.end() ? nullptr : &queue->second;
}

CommitLogOffset Extracts::FirstVisibleOffset(std::string_view topic) const {
  return std::max(BeginOfLife(topic), floors_.Of(topic));
}

// While its log file is there, an extract may be one of an older choice. KEPT-12: one behind the
// last choice has lost its own.
bool Extracts::IsInUse(CommitLogOffset file) const {
  return file < log_->min_offset() &&
         (choice_.files.contains(file.value) || file.value >= choice_.until);
}

std::optional<QueueOffset> Extracts::MinOf(std::string_view topic, int32_t queue_id) const {
  const KeptQueue* kept = choice_.Find(topic, queue_id);
  if (kept == nullptr) return std::nullopt;
  const std::optional<Piece> first = Find(topic, queue_id, QueueOffset{kept->from});
  const CommitLogOffset visible = std::max(FirstVisibleOffset(topic), CommitLogOffset{kept->since});
  const bool may_lack_first = awaits_copy() && visible < log_->min_offset() &&
                              (!first.has_value() || *first_absent_ < first->file->name().file);
  if (may_lack_first) return QueueOffset{kept->from};
  return first.transform([](const Piece& piece) { return piece.from; });
}

std::optional<Extracts::Piece> Extracts::Find(std::string_view topic, int32_t queue_id,
                                              QueueOffset from) const {
  const KeptQueue* kept = choice_.Find(topic, queue_id);
  const Queue* queue = kept == nullptr ? nullptr : FindQueue(topic, queue_id);
  if (queue == nullptr) return std::nullopt;
  const CommitLogOffset visible = std::max(FirstVisibleOffset(topic), CommitLogOffset{kept->since});
  from = std::max(from, QueueOffset{kept->from});
  auto run = std::ranges::partition_point(queue->runs, [&](const ExtractRun* one) {
    return one->log_end <= visible || one->end() <= from;
  });
  for (; run != queue->runs.end(); ++run) {
    const CommitLogOffset file = log_->FileBegin((*run)->log_begin);
    if (!IsInUse(file)) continue;
    from = std::max(from, (*run)->first);
    if ((*run)->log_begin < queue->floor && queue->floor <= visible) {
      from = std::max(from, queue->above_floor);
    }
    if (from < (*run)->end()) return Piece{.file = files_.at(file), .run = *run, .from = from};
  }
  return std::nullopt;
}

const ExtractRun* Extracts::FindLast(std::string_view topic, int32_t queue_id) const {
  const KeptQueue* kept = choice_.Find(topic, queue_id);
  if (kept == nullptr || !WouldKeep(topic, queue_id, *kept)) return nullptr;
  return FindQueue(topic, queue_id)->runs.back();
}

bool Extracts::Keeps(const wire::StoredMessage& message) const {
  const auto keeps = [&](std::string_view topic, int32_t queue_id, QueueOffset at) {
    const KeptQueue* kept = choice_.Find(topic, queue_id);
    return kept != nullptr && at.value >= kept->from &&
           message.physical_offset.value >= kept->since &&
           message.physical_offset >= FirstVisibleOffset(topic);
  };
  return IsInUse(log_->FileBegin(message.physical_offset)) &&
         (keeps(message.topic, message.queue_id, message.queue_offset) ||
          std::ranges::any_of(LightUnitsOf(message), [&](const wire::LightPlace& place) {
            return keeps(place.queue, 0, place.offset);
          }));
}

int64_t Extracts::VisibleBytesOf(const ExtractRun& run) const {
  const std::optional<Piece> piece = Find(run.topic, run.queue_id, run.first);
  if (!piece.has_value() || piece->run != &run) return 0;
  return run.record_bytes * (run.end() - piece->from) / run.count;
}

Result<void> Extracts::SettleFloor(Context& ctx, const std::string& topic, int32_t queue_id) {
  const CommitLogOffset floor = floors_.Of(topic);
  const std::optional<Piece> first = Find(topic, queue_id, QueueOffset{});
  if (!first.has_value() || first->run->log_begin >= floor) return {};
  if (FindQueue(topic, queue_id)->floor == floor) return {};
  const ExtractRun& run = *first->run;
  RMQ_TRY(const auto entries, first->file->ReadEntries(ctx, run, run.first, run.count));
  const auto hidden_count = std::ranges::count_if(
      entries, [&](const ExtractEntry& entry) { return entry.unit.offset < floor; });
  if (FindQueue(topic, queue_id) == nullptr) return {};
  Queue& queue = queues_.at(topic).at(queue_id);
  queue.floor = floor;
  queue.above_floor = run.first + hidden_count;
  return {};
}

// --- the files ---

void Extracts::Add(FileRef file) {
  const CommitLogOffset begin = file->name().file;
  Forget(begin);
  for (const ExtractRun& run : file->contents().runs) {
    std::vector<const ExtractRun*>& runs = queues_[run.topic][run.queue_id].runs;
    runs.insert(std::ranges::upper_bound(runs, run.log_begin, {}, &ExtractRun::log_begin), &run);
    if (floors_.Of(run.topic) > run.log_begin) floors_.MarkUnsettled(run.topic);
  }
  bytes_on_disk_ += file->file_size();
  files_.emplace(begin, std::move(file));
}

// RemoveLeftovers removes the file.
void Extracts::Forget(CommitLogOffset file) {
  ++file_changes_;
  first_absent_.reset();
  given_up_.erase(file);
  if (const auto unloaded = unloaded_.extract(file)) {
    leftovers_.push_back(unloaded.mapped().ToString());
  }
  const auto old = files_.extract(file);
  if (old.empty()) return;
  for (const ExtractRun& run : old.mapped()->contents().runs) {
    auto& of_topic = queues_.at(run.topic);
    std::vector<const ExtractRun*>& runs = of_topic.at(run.queue_id).runs;
    runs.erase(std::ranges::lower_bound(runs, run.log_begin, {}, &ExtractRun::log_begin));
    if (runs.empty()) of_topic.erase(run.queue_id);
    if (of_topic.empty()) queues_.erase(run.topic);
  }
  bytes_on_disk_ -= old.mapped()->file_size();
  leftovers_.push_back(old.mapped()->name().ToString());
}

// KEPT-22.
Result<void> Extracts::Write(Context& ctx, CommitLogOffset file,
                             const std::function<Result<void>(PagedWriter&)>& fill) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (directory_ == nullptr) {
    RMQ_TRY(directory_,
            runtime_.files().OpenDirectory(ctx, ExtractsPathOf(*log_), /*create=*/true));
  }
  RMQ_TRY(RemoveLeftovers(ctx));
  const ExtractName name{.file = file, .version = ++last_version_};
  auto extract = std::make_shared<ExtractFile>(*directory_, open_files_, name);
  Result<void> written = WriteDraft(ctx, fill);
  Context finishing = ctx.WithoutEnd();
  if (written.has_value()) {
    written = directory_->Rename(finishing, kExtractDraftName, *directory_, name.ToString());
  }
  if (written.has_value()) written = directory_->Sync(finishing);
  if (written.has_value()) written = extract->Load(finishing);
  if (written.has_value()) {
    Add(std::move(extract));
  } else {
    leftovers_.insert(leftovers_.end(), {std::string(kExtractDraftName), name.ToString()});
  }
  static_cast<void>(RemoveLeftovers(finishing));  // RemoveDone tries again.
  return written;
}

Result<void> Extracts::WriteDraft(Context& ctx,
                                  const std::function<Result<void>(PagedWriter&)>& fill) {
  RMQ_TRY(const runtime::DiskSpace space, runtime_.files().Space(ctx, log_->path()));
  const auto available = static_cast<int64_t>(std::min<uint64_t>(space.available_bytes, INT64_MAX));
  RMQ_TRY(const auto draft,
          directory_->Open(ctx, kExtractDraftName, runtime::OpenMode::kCreateNew));
  PagedWriter writer(*draft, available - (log_->file_size() / kPartFreeBesideAnExtract));
  RMQ_TRY(fill(writer));
  return writer.Finish(ctx);
}

Result<void> Extracts::RemoveLeftovers(Context& ctx) {
  if (leftovers_.empty()) return {};
  for (const std::string& name : leftovers_) {
    RMQ_TRY(runtime::RemoveIfExists(ctx, *directory_, name));
  }
  RMQ_TRY(directory_->Sync(ctx));
  leftovers_.clear();
  return {};
}

Result<void> Extracts::RemoveDone(Context& ctx) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  for (const CommitLogOffset file : std::ranges::to<std::vector>(std::views::keys(unloaded_))) {
    if (IsDone(file)) Forget(file);
  }
  for (const CommitLogOffset file : std::ranges::to<std::vector>(std::views::keys(files_))) {
    if (!IsDone(file)) continue;
    RMQ_REACHED("store: an extract is removed whose messages are done");
    Forget(file);
    RMQ_TRY(ctx.Pace());
  }
  return RemoveLeftovers(ctx);
}

Result<void> Extracts::RemoveAll(Context& ctx) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  while (!unloaded_.empty()) Forget(unloaded_.begin()->first);
  while (!files_.empty()) Forget(files_.rbegin()->first);
  return RemoveLeftovers(ctx);
}

// --- copies ---

bool Extracts::IsMissing(CommitLogOffset file) const {
  return !files_.contains(file) && !IsGivenUp(file);
}

bool Extracts::awaits_copy() const {
  if (!first_absent_.has_value()) {
    const auto absent = std::ranges::find_if(
        choice_.files, [this](int64_t file) { return IsMissing(CommitLogOffset{file}); });
    first_absent_ = CommitLogOffset{absent == choice_.files.end() ? INT64_MAX : *absent};
  }
  return *first_absent_ < log_->min_offset();
}

std::vector<CommitLogOffset> Extracts::Wanted() const {
  std::vector<CommitLogOffset> wanted;
  for (const int64_t begin : choice_.files) {
    const CommitLogOffset file{begin};
    if (!IsInUse(file) || IsGivenUp(file)) continue;
    if (IsMissing(file) || files_.at(file)->is_damaged) wanted.push_back(file);
  }
  return wanted;
}

Result<void> Extracts::WaitForWanted(Context& ctx) {
  while (Wanted().empty()) RMQ_TRY(wanted_.Wait(ctx));
  return ctx.Check();
}

void Extracts::GiveUp(CommitLogOffset file) {
  given_up_.insert(file);
  first_absent_.reset();
  RMQ_LOG_EVENT(runtime_.log(), kError, "store", "store.log-bytes-lost",
                "{}: the extract of the log file at {} is {}, and no replica has a good copy",
                ExtractsPathOf(*log_), file.value,
                files_.contains(file) ? "damaged" : "missing or can't be used");
}

}  // namespace rmq::store
