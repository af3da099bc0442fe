// The snapshots of Cursors, and the files of Apache's broker and of earlier releases.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "broker/tables/cursors.h"
#include "store/files/state_file.h"
#include "wire/checksum.h"
#include "wire/json_file.h"

namespace rmq::broker {
namespace {

// Where Java keeps the offsets of all groups while enableLmq is set.
constexpr store::StateFile kLmqOffsetsFile{"lmqConsumerOffset.json",
                                           store::StateFile::Policy::kSnapshot};

template <typename Entry>
void AppendEntry(std::optional<std::vector<Entry>>& entries, Entry entry) {
  if (!entries.has_value()) entries.emplace();
  entries->push_back(std::move(entry));
}

}  // namespace

// META-15.
const Cursor& Cursors::AsLogged(std::string_view key, int32_t id, const Cursor& live) const {
  const QueueView queue(key, id);
  const auto logged = logged_.find(queue);
  if (logged == logged_.end()) return live;  // NOLINT: it is a row of the table, no temporary.
  RMQ_SIM_ASSERT(logged->second.in_backlog > 0 || unlogged_.contains(queue) ||
                 in_flight_.contains(queue) || logged->second.cursor.StandsAs(live));
  return logged->second.cursor;
}

// --- offsets ---

// What stays unlogged was committed at a slave, or comes from a file of 0.2.
Result<OffsetsState> Cursors::CopyState(Context& ctx) const {
  OffsetsState state{.last_operator_change = last_operator_change_, .lmq_taken = lmq_taken_};
  RMQ_TRY(ForEachInSteps(ctx, rows_, [&](const std::string& key, const Queues& queues) {
    QueueOffsets offsets;
    for (const auto& [id, live] : queues.by_id) {
      const Cursor& cursor = AsLogged(key, id, live);
      if (cursor.empty()) continue;
      const auto list_in = [&](std::optional<std::vector<OffsetEntry>>& entries) {
        AppendEntry(entries, {.key = key, .offset = cursor.offset(), .queue_id = id});
      };
      if (cursor.state() == Cursor::State::kProvisional) {
        list_in(state.provisional);
        continue;
      }
      offsets.emplace_hint(offsets.end(), id, cursor.offset());
      if (cursor.state() == Cursor::State::kReset) list_in(state.pending_resets);
      if (cursor.state() == Cursor::State::kStarted) list_in(state.started);
      const QueueView queue(key, id);
      if (&cursor == &live && (unlogged_.contains(queue) || in_flight_.contains(queue))) {
        list_in(state.unlogged);
      }
    }
    ctx.Spend(std::ssize(queues.by_id));
    if (offsets.empty()) return;
    state.offset_table.emplace_hint(state.offset_table.end(), key, std::move(offsets));
  }));
  return state;
}

void Cursors::ReplaceState(OffsetsState state) {
  EditAll([](Cursor& cursor) { cursor.ForgetOffset(); });
  unlogged_.clear();
  in_flight_.clear();
  lmq_taken_ = state.lmq_taken;
  last_operator_change_ = state.last_operator_change;
  for (const auto& [key, queues] : state.offset_table) {
    if (!key.contains('@')) continue;
    for (const auto& [id, offset] : queues) {
      EditLive(key, id, [&](Cursor& cursor) { cursor.Commit(offset); });
    }
  }
  for (const OffsetEntry& entry : state.pending_resets.value_or(std::vector<OffsetEntry>())) {
    // An operator may have edited the offset since.
    const auto queues = state.offset_table.find(entry.key);
    if (Find(entry.key, entry.queue_id) == nullptr || queues == state.offset_table.end() ||
        !std::ranges::contains(queues->second,
                               QueueOffsets::value_type(entry.queue_id, entry.offset))) {
      continue;
    }
    EditLive(entry.key, entry.queue_id, [&](Cursor& cursor) {
      cursor.Commit(entry.offset, Cursor::State::kReset);
      cursor.notes().reset_until = clock_.Now() + kResetTimeout;
    });
  }
  for (const OffsetEntry& entry : state.started.value_or(std::vector<OffsetEntry>())) {
    const Cursor* found = Find(entry.key, entry.queue_id);
    if (found == nullptr || found->offset() != entry.offset) continue;
    EditLive(entry.key, entry.queue_id,
             [&](Cursor& cursor) { cursor.Commit(entry.offset, Cursor::State::kStarted); });
  }
  for (const OffsetEntry& entry : state.provisional.value_or(std::vector<OffsetEntry>())) {
    if (!entry.key.contains('@')) continue;
    EditLive(entry.key, entry.queue_id, [&](Cursor& cursor) { cursor.Begin(entry.offset); });
  }
  for (const OffsetEntry& entry : state.unlogged.value_or(std::vector<OffsetEntry>())) {
    MarkUnlogged({{entry.key, {{entry.queue_id, entry.offset}}}});
  }
}

Result<void> Cursors::FinishLoading(Context& ctx, runtime::Log& log, runtime::Directory& config) {
  OffsetsState lmq;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(lmq, wire::FromJsonFile<OffsetsState>(text));
    lmq.lmq_taken = wire::MessageBodyCrc(AsBytes(text));
    return {};
  };
  RMQ_TRY(kLmqOffsetsFile.Load(ctx, log, config, parse));
  if (std::exchange(lmq_taken_, lmq.lmq_taken) == lmq.lmq_taken || !lmq_taken_.has_value()) {
    return {};
  }
  // It is not known which of two offsets is newer. A consumer group with either misses nothing.
  for (const auto& [key, queues] : lmq.offset_table) {
    if (!key.contains('@') || rows_.contains(key)) continue;
    for (const auto& [id, offset] : queues) {
      EditLive(key, id, [&](Cursor& cursor) { cursor.Commit(offset); });
    }
  }
  MarkChanged();
  return {};
}

// --- what is pending ---

Result<PendingState> Cursors::PendingRecords::CopyState(Context& ctx) const {
  PendingState state{.clock = cursors_.now(), .last_pop_time = cursors_.latest_lease_.pop_time};
  std::vector<std::vector<Lease>> leases;
  const auto copy = [&](const std::string& key, const Queues& queues) {
    for (const auto& [id, live] : queues.by_id) {
      const Cursor& cursor = cursors_.AsLogged(key, id, live);
      if (const PopQueue* queue = cursor.leases()) {
        state.queues.push_back(
            {.key = key, .queue_id = id, .begun = queue->begun(), .next = queue->next()});
        ctx.Spend(std::ssize(leases.emplace_back(std::from_range, queue->pending())));
      }
      if (cursor.shares() == nullptr && cursor.held() == nullptr) continue;
      QueueChange other{.key = key, .queue_id = id};
      if (cursor.shares() != nullptr) other.shares = *cursor.shares();
      if (cursor.held() != nullptr) {
        ctx.Spend(
            std::ssize(other.hold.emplace(std::from_range, *cursor.held() | std::views::values)));
      }
      AppendEntry(state.others, std::move(other));
    }
    ctx.Spend(std::ssize(queues.by_id));
  };
  RMQ_TRY(ForEachInSteps(ctx, cursors_.rows_, copy));
  if (leases.empty()) return state;
  ctx.executor().Offload(ctx, [&] {
    for (auto&& [queue, of_queue] : std::views::zip(state.queues, leases)) {
      LeaseWriter writer;
      for (const Lease& lease : std::exchange(of_queue, {})) writer.Add(lease);
      queue.leases = writer.Finish();
    }
  });
  return state;
}

void Cursors::PendingRecords::ReplaceState(PendingState state) {
  cursors_.EditAll([](Cursor& cursor) { cursor.ForgetPending(); });
  cursors_.latest_lease_ = {.pop_time =
                                std::clamp<int64_t>(state.last_pop_time, 0, int64_t{1} << 60)};
  cursors_.SetClock(state.clock);
  for (const QueueChange& queue : state.queues) cursors_.BeginLeases(queue);
  for (const QueueChange& other : state.others.value_or(std::vector<QueueChange>())) {
    if (!other.key.contains('@')) continue;
    cursors_.EditLive(other.key, other.queue_id,
                      [&](Cursor& cursor) { cursor.Apply(other, cursors_.latest_lease_); });
  }
}

// CURSOR-9. The offset was held back at the first owed message, but readers are ahead of it.
void Cursors::OwedRecords::ReplaceState(OwedList state) {
  for (const OwedOffsets& owed : state.owed) {
    if (owed.offsets.empty()) continue;
    const int64_t last = std::min(std::ranges::max(owed.offsets), INT64_MAX - 1);
    cursors_.EditLive(OffsetKey(owed.topic, owed.group), owed.queue_id, [&](Cursor& cursor) {
      const int64_t known = cursor.shares() == nullptr ? 0 : cursor.shares()->turns.back().from;
      if (last < std::max(known, cursor.offset())) return;
      cursor.Apply({.shares = Shares::OfWholeGroup(cursor.offset(), last + 1)},
                   cursors_.latest_lease_);
    });
  }
}

}  // namespace rmq::broker
