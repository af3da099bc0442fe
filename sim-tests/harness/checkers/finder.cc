#include "harness/checkers/finder.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"
#include "client/consumer/offset_calls.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

constexpr uint64_t kMostLookedFor = 3;

bool IsSame(const client::MessageExt& one, const client::MessageExt& other) {
  return one.queue == other.queue && one.queue_offset == other.queue_offset &&
         IdOf(one.body) == IdOf(other.body);
}

Result<client::MessagePtr> ReadAt(Context& ctx, client::PullConsumer& reader,
                                  const MessageQueue& queue, QueueOffset at) {
  RMQ_TRY(const auto pulled, WithRetries(ctx, [&] { return reader.Pull(ctx, queue, at); }));
  // A pull goes on behind what the disk has lost.
  if (pulled.messages.empty() || pulled.messages.front()->queue_offset != at) {
    return Fail(ErrorCode::kNotFound);
  }
  return pulled.messages.front();
}

// A broker that can't be reached right now is left out of a query, so nothing found is tried again.
bool FindsByKey(Context& ctx, client::ClientInstance& client, const client::MessageExt& message,
                client::MessageQuery query, Oracle& oracle) {
  query.topic = message.topic;
  const auto find = [&]() -> Result<void> {
    RMQ_TRY(const auto found, client::QueryMessages(ctx, client, query));
    for (const client::MessagePtr& one : found) CheckSameMessage(*one, "found by a key", oracle);
    const bool is_there = std::ranges::any_of(
        found, [&](const client::MessagePtr& one) { return IsSame(*one, message); });
    return is_there ? Result<void>() : Fail(ErrorCode::kNotFound);
  };
  return WithRetries(ctx, find).has_value();
}

}  // namespace

void Finder::Check(Context& ctx, const std::map<MessageQueue, Oracle::QueueContents>& held) {
  std::vector<const std::pair<const MessageQueue, Oracle::QueueContents>*> queues;
  for (const auto& entry : held) {
    // A reserve.time may remove a message while it is looked for.
    if (oracle_.HasReserveTime(entry.first.broker_name, entry.first.topic)) continue;
    if (!entry.second.messages.empty()) queues.push_back(&entry);
  }
  if (queues.empty()) return;
  sim::Draws& draws = cluster_.sim().draws();
  const uint64_t count = draws.Draw("finder: how many", sim::kNoObject, kMostLookedFor + 1);
  if (count == 0) return;
  auto client = MakeAdminClient(cluster_, cluster_.sim().runtime(), "finder");
  auto reader = client::PullConsumer::Create(*client, {.group = "finder"});
  for (uint64_t i = 0; i < count; ++i) {
    const auto& [queue, contents] =
        *queues[draws.Draw("finder: queue", sim::kNoObject, queues.size())];
    auto chosen = contents.messages.begin();
    std::advance(chosen, draws.Draw("finder: message", sim::kNoObject, contents.messages.size()));
    FindAllWays(ctx, *client, **reader, queue, {contents.min}, {chosen->first});
  }
  (*reader)->Close(ctx);
  client->Close(ctx);
}

void Finder::FindAllWays(Context& ctx, client::ClientInstance& client, client::PullConsumer& reader,
                         const MessageQueue& queue, QueueOffset min, QueueOffset at) {
  const Result<client::MessagePtr> read = ReadAt(ctx, reader, queue, at);
  if (!read.has_value()) return;  // Whoever reads all queues reports it.
  const client::MessageExt& message = **read;
  if (IsOnlyInMemory(message)) return;
  // A kept message goes as soon as its consumer groups have read it.
  if (oracle_.keeps_unread() && oracle_.HasExpired(IdOf(message.body), queue.topic)) return;
  client::MessageQuery by_key{.key = IdOf(message.body)};
  client::MessageQuery by_id{.key = message.msg_id, .uniq_key = true};
  // The index can't say when a message came whose time is before that of its predecessors.
  if (cluster_.sim().clocks_are_good()) {
    by_key.begin = by_key.end = by_id.begin = by_id.end = message.store_time;
  }
  if (!cluster_.IndexIsDamaged(queue.broker_name)) {
    if (!FindsByKey(ctx, client, message, by_key, oracle_)) Report(message, "its key");
    if (!FindsByKey(ctx, client, message, by_id, oracle_)) {
      Report(message, fmt::format("its id {}", message.msg_id));
    }
  }
  // The offset id names the member that has stored the message.
  if (!oracle_.HasExpiredAtMember(queue.broker_name, message.commit_log_offset.value)) {
    const auto viewed = WithRetries(
        ctx, [&] { return client::ViewMessage(ctx, client, queue.topic, message.offset_msg_id); });
    if (viewed.has_value()) CheckSameMessage(**viewed, "found by its offset id", oracle_);
    if (!viewed.has_value() || IdOf((*viewed)->body) != IdOf(message.body)) {
      Report(message, fmt::format("its place {}", message.offset_msg_id));
    }
  }
  FindByTime(ctx, client, reader, message, min);
}

// Where a clock was set back, a time can lead to several places, of which one is the end of the
// queue.
void Finder::FindByTime(Context& ctx, client::ClientInstance& client, client::PullConsumer& reader,
                        const client::MessageExt& message, QueueOffset min) {
  const MessageQueue& queue = message.queue;
  const auto found = WithRetries(
      ctx, [&] { return client::SearchOffset(ctx, client, queue, message.store_time); });
  if (!found.has_value()) return Report(message, "its time");
  const auto here = ReadAt(ctx, reader, queue, *found);
  const bool begins_here = here.has_value() ? (*here)->store_time >= message.store_time
                                            : !cluster_.sim().clocks_are_good();
  const auto before = *found > min ? ReadAt(ctx, reader, queue, *found + -1) : here;
  const bool begins_before = *found > min && before.has_value() && !IsOnlyInMemory(**before) &&
                             (*before)->store_time >= message.store_time;
  if (begins_here && !begins_before) return;
  Report(message, fmt::format("its time, which leads to offset {}", found->value));
}

// A pull may be served from a block that was read before the disk went bad (STORE-100).
bool Finder::IsOnlyInMemory(const client::MessageExt& message) const {
  const int64_t at = message.commit_log_offset.value;
  return oracle_.IsLogDamaged(message.queue.broker_name, at, at + message.store_size);
}

void Finder::Report(const client::MessageExt& message, const std::string& how) {
  oracle_.Report("I3", fmt::format("{} at {} offset {} is not found by {}", IdOf(message.body),
                                   ToString(message.queue), message.queue_offset.value, how));
}

}  // namespace rmq::simtest
