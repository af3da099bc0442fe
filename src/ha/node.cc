#include "ha/node.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "runtime/replace_file.h"
#include "wire/json_file.h"

namespace rmq::ha {
namespace {

constexpr std::string_view kStateFile = "replica.json";
constexpr seconds kRepairWait{15};

}  // namespace

Result<void> Node::Load(Context& ctx, const std::string& store_root) {
  RMQ_TRY(directory_, runtime.files().OpenDirectory(ctx, store_root + "/config", /*create=*/true));
  const auto parse = [this](std::string_view text) -> Result<void> {
    RMQ_TRY(state, wire::FromJsonFile<ReplicaState>(text));
    return {};
  };
  RMQ_TRY(runtime::LoadReplacedFile(ctx, runtime.log(), *directory_, kStateFile, parse));
  saved_ = state;
  // Epochs begin after the end of the log if a truncation was interrupted or the end was lost.
  std::erase_if(state.epochs,
                [&](const Epoch& epoch) { return epoch.begin > log.written().value; });
  return Save(ctx);
}

Result<void> Node::Save(Context& ctx) {
  RMQ_TRY(const auto saving, saving_.Lock(ctx));
  log.SetMendingTime(state.epochs.empty() ? seconds(0) : kRepairWait);
  if (state == saved_) return {};
  ReplicaState now = state;
  saved_ = {.term = -1};  // Forces the next Save to write: a failed one may have replaced the file.
  // Keeps no backup: falling back to an older state could undo a vote.
  RMQ_TRY(runtime::ReplaceFile(ctx, *directory_, kStateFile, wire::ToJson(now, wire::kPrettyJson),
                               runtime::OldFile::kGoes));
  saved_ = std::move(now);
  return {};
}

History Node::history() const {
  return {.epochs = state.epochs, .begin = log.begin().value, .end = log.held().value};
}

Result<void> Node::BeginEpoch(Context& ctx, std::optional<raft::Configuration> configuration) {
  const auto drawn = runtime.random().Draw("ha: epoch", StableHash(identity.member), 1ULL << 52);
  const Epoch epoch{.term = state.term,
                    .number = history().last().number + 1,
                    .id = static_cast<int64_t>(drawn) + 1,
                    .begin = log.held().value,
                    .configuration = std::move(configuration)};
  RMQ_ASSERT(epoch.begin >= history().last().begin);
  RMQ_TRY(store.Sync(ctx));
  DropEpochsBefore(state.epochs, log.begin().value);
  state.epochs.push_back(epoch);
  return Save(ctx);
}

Request Node::MakeRequest(RequestType type) const {
  return {.type = type, .group = identity.group, .member = identity.member, .term = state.term};
}

Result<Reply> Node::CallOnce(Context& ctx, std::string_view address, const Request& request,
                             nanoseconds idle_timeout) {
  RMQ_TRY(Link link, Link::Connect(ctx, runtime.network(), address, idle_timeout));
  return link.Call(ctx, request);
}

void Node::StepDown() {
  needs_snapshot = needs_snapshot || leads;
  leads = false;
  replicas.Close();
  replicas.Clear();
}

void Node::WarnOnce(std::string text) {
  if (!text.empty() && text != last_warning_) RMQ_LOG(runtime.log(), kWarn, "ha", "{}", text);
  last_warning_ = std::move(text);
}

// HA-7.
CommitLogOffset Node::OldestNeeded() const {
  CommitLogOffset oldest = leads ? CommitLogOffset{INT64_MAX} : source_begin;
  for (const auto& [name, replica] : replicas.all()) oldest = std::min(oldest, replica.end);
  return oldest;
}

}  // namespace rmq::ha
