#include "ha/safety_net.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/marks.h"
#include "runtime/gate.h"
#include "runtime/log_event.h"
#include "store/store_options.h"
#include "wire/json_bean.h"

namespace rmq::ha {
namespace {

constexpr milliseconds kCommitMarkInterval{50};
constexpr milliseconds kFirstWaitForCommit{1};
constexpr seconds kRangeReviewInterval{10};
constexpr seconds kSavedListTimeout{1};
constexpr seconds kSavedListTimeoutWithSites{2};
constexpr seconds kSavedPageTimeout{5};
// A connection to another site takes several round trips, so one connection reads several pages.
constexpr milliseconds kFarRoundTrip{4};
constexpr int64_t kSavedBytesOfFarConnection = 4 << 20;

// The body of the reply to a kSaved request without an id.
struct SavedRanges {
  std::vector<SavedRange> ranges;

  template <typename V>
  void Fields(V& v) {
    v.Field("ranges", ranges);
  }
};

void LogSavedRange(Node& node, const SavedRange& range) {
  int64_t message_count = 0;
  for (const auto& [topic, count] : range.message_counts) message_count += count;
  const std::string what = fmt::format(
      "{} messages and {} changes of users, topics or consumer groups are cut from this log, and "
      "are saved as {}",
      message_count, range.changes.size(), range.id);
  if (!range.was_acknowledged) {
    RMQ_REACHED("ha: an uncommitted end of the log is saved");
    RMQ_LOG(node.runtime.log(), kInfo, "ha", "{}. None of them is known to have been acknowledged",
            what);
    return;
  }
  RMQ_REACHED("ha: acknowledged records are saved");
  RMQ_LOG_EVENT(node.runtime.log(), kError, "ha", "ha.acknowledged-records-cut",
                "{}. They include acknowledged ones, which the master lacks. To deliver them "
                "again, run mqadmin listRecoverable and mqadmin recoverMessages",
                what);
}

Result<std::vector<SavedRange>> AskForRanges(Context& ctx, Node& node, const std::string& address,
                                             std::string& member) {
  const seconds timeout =
      node.options.zone.empty() ? kSavedListTimeout : kSavedListTimeoutWithSites;
  RMQ_TRY(const Reply reply,
          node.CallOnce(ctx, address, node.MakeRequest(RequestType::kSaved), timeout));
  if (reply.sender.has_value()) member = reply.sender->member.address;
  RMQ_TRY(SavedRanges saved, wire::FromJson<SavedRanges>(reply.body));
  return std::move(saved.ranges);
}

}  // namespace

Result<void> SaveBeforeCut(Context& ctx, Node& node, int64_t from) {
  const Result<std::optional<SavedRange>> saved = node.saved.Save(
      ctx, {.epoch_id = node.history().last().id,
            .from = from,
            .committed = node.commit_mark.EndIn(node.state.epochs),
            .describe_changes = std::bind_front(&Host::DescribeChanges, &node.host)});
  if (saved.has_value()) {
    if (saved->has_value()) LogSavedRange(node, **saved);
    return {};
  }
  if (saved.error().code() != ErrorCode::kNoSpace) return Fail(saved.error());
  const int64_t size = node.log.written().value - from;
  if (node.host.AcceptsLoss()) {
    RMQ_LOG(node.runtime.log(), kWarn, "ha",
            "there is no room to save the last {} bytes of this log, and acceptDataLoss is set: "
            "they are cut without a copy",
            size);
    return {};
  }
  RMQ_REACHED("ha: there is no room to save the end of a log");
  return Fail(ErrorCode::kNoSpace,
              fmt::format("this log must lose its last {} bytes, and the disk has no room to save "
                          "them first. Make room, or {}",
                          size, store::kAcceptDataLossHint));
}

int64_t CountUnrecovered(const Node& node) {
  return std::ranges::count_if(node.saved.all() | std::views::values, [&](const SavedRange& range) {
    return range.was_acknowledged && node.host.StateOfSaved(range.id) == SavedState::kOpen;
  });
}

// The first commit after a pause is written at once, so that a short burst is not missed.
void KeepCommitMark(Context& ctx, Node& node) {
  milliseconds pause = kFirstWaitForCommit;
  for (;;) {
    node.NoteCommits();
    const bool lags = (node.leads || node.source.has_value()) &&
                      node.commit_mark.EndIn(node.state.epochs) < node.log.offered().value;
    if (node.state.epochs.empty()) {
      if (!node.AwaitSave(ctx).has_value()) return;
      continue;
    }
    if (node.commit_mark.is_saved() && !lags) {
      pause = kFirstWaitForCommit;
      // It also fails when the role changes, which is as good a reason to look again.
      if (!node.log.WaitBeyond(ctx, node.log.offered()).has_value() && !ctx.Check().has_value())
        return;
      continue;
    }
    if (!node.commit_mark.is_saved()) pause = kCommitMarkInterval;
    node.commit_mark.Save(ctx);
    if (!ctx.SleepFor(pause).has_value()) return;
    pause = std::min(2 * pause, kCommitMarkInterval);
  }
}

void RemoveOldRanges(Context& ctx, Node& node) {
  while (ctx.SleepFor(kRangeReviewInterval).has_value()) {
    const int64_t oldest_ms =
        node.runtime.clock().WallNow().ms - (node.host.ReservedTime() / milliseconds(1));
    const auto is_over = [&](const auto& named) {
      return named.second.time_ms < oldest_ms ||
             node.host.StateOfSaved(named.first) == SavedState::kDiscarded;
    };
    const auto found = std::ranges::find_if(node.saved.all(), is_over);
    if (found == node.saved.all().end()) continue;
    const SavedRange range = found->second;
    const bool is_lost =
        range.was_acknowledged && node.host.StateOfSaved(range.id) == SavedState::kOpen;
    if (!node.saved.Remove(ctx, range.id).has_value()) continue;
    if (is_lost) {
      RMQ_LOG(node.runtime.log(), kWarn, "ha",
              "the saved records {} have expired, and nobody has recovered them", range.id);
    } else {
      RMQ_LOG(node.runtime.log(), kInfo, "ha", "the saved records {} are removed", range.id);
    }
  }
}

SavedInGroup ListSavedInGroup(Context& ctx, Node& node, const std::vector<std::string>& others) {
  std::map<std::string, SavedInGroup::Copy> copies;
  const auto add = [&](SavedInGroup::Copy copy) {
    SavedInGroup::Copy& known = copies.try_emplace(copy.range.id, copy).first->second;
    known.range.was_acknowledged = known.range.was_acknowledged || copy.range.was_acknowledged;
  };
  for (const auto& [id, range] : node.saved.all()) {
    add({.range = range, .member = node.identity.place.address});
  }
  std::set<std::string> silent;
  for (const RosterEntry& entry : node.state.roster) silent.insert(entry.address);
  silent.erase(node.identity.place.address);
  silent.erase("");
  runtime::TaskGroup group(ctx);
  for (const std::string& address : others) {
    group.Spawn("list saved", [&, address](Context& own) {
      std::string member = address;
      Result<std::vector<SavedRange>> ranges = AskForRanges(own, node, address, member);
      if (!ranges.has_value()) return;
      silent.erase(member);
      for (SavedRange& range : *ranges) {
        add({.range = std::move(range), .member = member, .ha_address = address});
      }
    });
  }
  group.Wait();
  SavedInGroup all{.silent_members = {silent.begin(), silent.end()}};
  for (auto& [id, copy] : copies) all.copies.push_back(std::move(copy));
  return all;
}

Result<SavedPage> ReadSavedCopy(Context& ctx, Node& node, const SavedInGroup::Copy& copy,
                                int64_t position) {
  if (copy.ha_address.empty()) return node.saved.Read(ctx, copy.range.id, position);
  RMQ_TRY(Link link, node.authenticator.Connect(ctx, copy.ha_address, kSavedPageTimeout));
  const int64_t wanted = link.round_trip() < kFarRoundTrip ? 1 : kSavedBytesOfFarConnection;
  const int64_t until = std::min(position + wanted, copy.range.size_bytes);
  Request request = node.MakeRequest(RequestType::kSaved);
  request.saved_id = copy.range.id;
  std::string records;
  int64_t next = position;
  do {
    request.from = next;
    RMQ_TRY(const Reply reply, link.Call(ctx, request));
    records += reply.body.text();
    next = reply.log.end;
  } while (next > request.from && next < until);
  return SavedPage{.records = Bytes::Copy(records),
                   .next = next,
                   .corrupt_bytes = next - position - std::ssize(records)};
}

Result<void> AnswerSaved(Context& ctx, Node& node, const Request& request, Reply& reply) {
  if (request.saved_id.empty()) {
    SavedRanges saved;
    for (const auto& [id, range] : node.saved.all()) saved.ranges.push_back(range);
    reply.body = Bytes::Copy(wire::ToJson(saved));
    return {};
  }
  RMQ_TRY(SavedPage page, node.saved.Read(ctx, request.saved_id, request.from));
  reply.body = std::move(page.records);
  reply.log.end = page.next;
  return {};
}

}  // namespace rmq::ha
