#include "ha/node.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "runtime/replace_file.h"
#include "wire/json_file.h"

namespace rmq::ha {
namespace {

constexpr std::string_view kNoteFile = "replica.json";
constexpr seconds kMendingTime{15};

}  // namespace

Result<void> Node::Load(Context& ctx, const std::string& store_root) {
  RMQ_TRY(directory_, runtime.files().OpenDirectory(ctx, store_root + "/config", /*create=*/true));
  const auto parse = [this](std::string_view text) -> Result<void> {
    RMQ_TRY(note, wire::FromJsonFile<Note>(text));
    return {};
  };
  RMQ_TRY(runtime::LoadReplacedFile(ctx, runtime.log(), *directory_, kNoteFile, parse));
  saved_ = note;
  // A cut of the log was interrupted, or its end is lost.
  std::erase_if(note.epochs, [&](const Epoch& epoch) { return epoch.begin > log.written().value; });
  return Save(ctx);
}

Result<void> Node::Save(Context& ctx) {
  RMQ_TRY(const auto saving, saving_.Lock(ctx));
  log.SetMendingTime(note.epochs.empty() ? seconds(0) : kMendingTime);
  if (note == saved_) return {};
  Note now = note;
  saved_ = {.term = -1};  // A failure may come after the file was replaced.
  // Without a backup: an older note would take a vote back.
  RMQ_TRY(runtime::ReplaceFile(ctx, *directory_, kNoteFile, wire::ToJson(now, wire::kPrettyJson),
                               runtime::OldFile::kGoes));
  saved_ = std::move(now);
  return {};
}

History Node::history() const {
  return {.epochs = note.epochs, .begin = log.begin().value, .end = log.held().value};
}

Result<void> Node::BeginEpoch(Context& ctx, std::optional<raft::Members> members) {
  const auto drawn = runtime.random().Draw("ha: epoch", StableHash(identity.member), 1ULL << 52);
  const Epoch epoch{.term = note.term,
                    .number = history().last().number + 1,
                    .id = static_cast<int64_t>(drawn) + 1,
                    .begin = log.held().value,
                    .members = std::move(members)};
  RMQ_ASSERT(epoch.begin >= history().last().begin);
  RMQ_TRY(store.Sync(ctx));
  DropEpochsBefore(note.epochs, log.begin().value);
  note.epochs.push_back(epoch);
  return Save(ctx);
}

Question Node::Asking(Ask ask) const {
  return {.ask = ask, .group = identity.group, .member = identity.member, .term = note.term};
}

Result<Reply> Node::AskOnce(Context& ctx, std::string_view address, const Question& question,
                            nanoseconds silence) {
  RMQ_TRY(Link link, Link::Connect(ctx, runtime.network(), address, silence));
  return link.Call(ctx, question);
}

void Node::Resign() {
  leads = false;
  replicas.Shut();
  replicas.Clear();
}

void Node::Complain(std::string text) {
  if (!text.empty() && text != complaint_) RMQ_LOG(runtime.log(), kWarn, "ha", "{}", text);
  complaint_ = std::move(text);
}

// HA-7.
CommitLogOffset Node::OldestNeeded() const {
  CommitLogOffset oldest = leads ? CommitLogOffset{INT64_MAX} : source_begin;
  for (const auto& [name, replica] : replicas.all()) oldest = std::min(oldest, replica.end);
  return oldest;
}

}  // namespace rmq::ha
