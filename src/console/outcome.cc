#include "console/outcome.h"

#include "base/parse_integer.h"
#include "base/text.h"
#include "client/admin/admin_call.h"
#include "console/inspect.h"
#include "wire/admin_headers.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr int32_t kOpMessagesAtOnce = 32;
constexpr int kMostOpReads = 32;
constexpr int64_t kLongestTimerSlotMs = 1000;
constexpr int64_t kOverdueAfterMs = 60'000;

constexpr MessageOutcome kOpenTransaction{
    "open", "Its transaction is open: no producer has committed it or rolled it back."};
constexpr MessageOutcome kCommittedTransaction{"committed", "Its transaction was committed."};
constexpr MessageOutcome kRolledBackTransaction{
    "rolled_back", "Its transaction was rolled back. No consumer gets it."};
constexpr MessageOutcome kGivenUpTransaction{
    "given_up",
    "No producer has ended its transaction, so the broker set it aside in "
    "TRANS_CHECK_MAX_TIME_TOPIC. By default it is still checked."};
constexpr MessageOutcome kUnknownTransaction{
    "unknown", "The broker does not tell whether its transaction is open."};
constexpr MessageOutcome kEndedTransaction{
    "unknown", "Its transaction has ended, but the broker's index does not tell how."};

// Null if that broker does not answer.
const BrokerState* BrokerHolding(const Call& call, const client::MessageExt& copy) {
  const BrokerState* broker = call.state->FindSource(copy.queue.broker_name);
  return broker != nullptr && broker->up() ? broker : nullptr;
}

// CONSOLE-31. Empty: the broker is Apache's, or ignores `from` and has listed older ones only.
std::optional<bool> IsListedAsOpen(Call& call, const BrokerState& master, int64_t half) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo);
  request.ext_fields.Set("from", half);
  const auto open =
      Inspect<std::vector<wire::InspectedTransaction>>(
          call.ctx, *call.client, master.address, wire::kInspectTransactions, std::move(request))
          .value_or(std::nullopt);
  if (!open.has_value()) return std::nullopt;
  if (open->empty()) return false;
  const auto next = std::ranges::lower_bound(*open, half, {}, &wire::InspectedTransaction::offset);
  return next == open->end() ? std::nullopt : std::optional(next->offset == half);
}

// BROKER-86: an op message names the half messages that have ended, as "12,13,". Empty: the op
// topic can't be read, or is too long to be searched.
std::optional<bool> LacksOpMessage(Call& call, const BrokerState& broker,
                                   const client::MessageExt& half) {
  const MessageQueue queue{std::string(wire::kTransOpHalfTopic), broker.name, 0};
  const auto first =
      client::FetchOffsetByTime(call.ctx, *call.client, broker.address, queue, half.store_time);
  if (!first.has_value()) return std::nullopt;
  QueueOffset from = *first;
  for (int reads = 0; reads < kMostOpReads; ++reads) {
    const auto slice = client::ReadQueueSlice(call.ctx, *call.client, broker.address, queue, from,
                                              kOpMessagesAtOnce);
    if (!slice.has_value()) return std::nullopt;
    for (const client::MessagePtr& op : slice->messages) {
      for (std::string_view rest = op->body.text(); !rest.empty();) {
        if (ParseInteger(TakePart(rest, ',')) == half.queue_offset.value) return false;
      }
    }
    if (slice->next >= slice->max) return true;
    from = slice->next;
  }
  return std::nullopt;
}

std::optional<bool> IsTransactionOpen(Call& call, const client::MessageExt& half) {
  const BrokerState* broker = BrokerHolding(call, half);
  if (broker == nullptr) return std::nullopt;
  if (broker->native && broker->master()) {
    if (const auto open = IsListedAsOpen(call, *broker, half.queue_offset.value)) return open;
  }
  return LacksOpMessage(call, *broker, half);
}

// A rollback leaves no copy, so it shows only in that no other end has left one. The index is
// searched once more, since the transaction may have ended after the first search.
MessageOutcome OutcomeOfEnded(Call& call, const std::string& origin,
                              const client::MessageExt& half) {
  std::vector<const TopicState*> topics = WaitingTopics(*call.state);
  const TopicState* destination = call.state->FindTopic(origin);
  if (destination == nullptr) return kEndedTransaction;
  topics.push_back(destination);
  Missing missing;
  bool indexed = false;
  bool given_up = false;
  for (const client::MessagePtr& copy : FindByKey(call, topics, half.msg_id, true, missing)) {
    if (DestinationOf(*copy) != origin) continue;
    if (!IsUncommitted(*copy)) return kCommittedTransaction;
    indexed |= PlaceOf(*copy) == PlaceOf(half);
    given_up = copy->queue.topic == wire::kTransCheckMaxTimeTopic;
  }
  if (given_up) return kGivenUpTransaction;
  const BrokerState* broker = BrokerHolding(call, half);
  return indexed && !missing.Has(*broker) ? kRolledBackTransaction : kEndedTransaction;
}

MessageOutcome OutcomeOfUncommitted(Call& call, const std::string& origin,
                                    const client::MessageExt& newest) {
  if (newest.queue.topic == wire::kTransCheckMaxTimeTopic) return kGivenUpTransaction;
  const std::optional<bool> open = IsTransactionOpen(call, newest);
  if (!open.has_value()) return kUnknownTransaction;
  return *open ? kOpenTransaction : OutcomeOfEnded(call, origin, newest);
}

// TIMER_OUT_MS is the begin of the timer's slot. The time that the producer asked for lies in it.
std::optional<int64_t> DueTimeOfTimer(const client::MessageExt& copy) {
  const auto number = [&](std::string_view name) -> std::optional<int64_t> {
    constexpr int64_t kLargest = int64_t{1} << 50;  // A client may write anything.
    const auto value = ParseInteger(copy.properties.Find(name).value_or(""));
    return value >= 0 && value < kLargest ? value : std::nullopt;
  };
  const auto slot = number(wire::kPropertyTimerOutMs);
  if (!slot.has_value()) return std::nullopt;
  int64_t asked = number(wire::kPropertyTimerDeliverMs).value_or(*slot);
  if (const auto ms = number(wire::kPropertyTimerDelayMs)) asked = copy.store_time.ms + *ms;
  if (const auto s = number(wire::kPropertyTimerDelaySec)) asked = copy.store_time.ms + *s * 1000;
  return std::clamp(asked, *slot, *slot + kLongestTimerSlotMs);
}

// The unit of a delayed message has its due time in place of a tag's hash.
std::optional<int64_t> DueTimeOfDelay(Call& call, const client::MessageExt& copy) {
  const BrokerState* broker = BrokerHolding(call, copy);
  if (broker == nullptr) return std::nullopt;
  const wire::QueryConsumeQueueRequestHeader header{.topic = copy.queue.topic,
                                                    .queue_id = copy.queue.queue_id,
                                                    .index = copy.queue_offset.value,
                                                    .count = 1};
  const auto units = client::AskForBody<wire::QueryConsumeQueueResponseBody>(
      call.ctx, *call.client, broker->address,
      wire::MakeRequest(wire::RequestCode::kQueryConsumeQueue, header), "read the ConsumeQueue");
  if (!units.has_value() || units->queue_data.empty()) return std::nullopt;
  const int64_t due = units->queue_data.front().tags_code;
  return due >= copy.store_time.ms ? std::optional(due) : std::nullopt;
}

}  // namespace

std::optional<int64_t> DueTimeOf(Call& call, const client::MessageExt& copy) {
  if (copy.queue.topic == wire::kTimerTopic) return DueTimeOfTimer(copy);
  return copy.queue.topic == wire::kScheduleTopic ? DueTimeOfDelay(call, copy) : std::nullopt;
}

std::optional<MessageOutcome> OutcomeOf(Call& call, const std::string& origin,
                                        const std::vector<client::MessagePtr>& copies) {
  const client::MessageExt* uncommitted = nullptr;
  const client::MessageExt* scheduled = nullptr;
  bool released = false;
  bool recalled = false;
  for (const client::MessagePtr& copy : copies) {
    if (DestinationOf(*copy) != origin) continue;
    if (IsRecallMark(*copy)) {
      recalled = true;
    } else if (copy->queue.topic == origin) {
      released = true;
    } else {
      (IsUncommitted(*copy) ? uncommitted : scheduled) = copy.get();
    }
  }
  if (scheduled != nullptr) {
    const std::optional<int64_t> due = DueTimeOf(call, *scheduled);
    if (released) return {{"released", "It fell due, and the broker put it into its topic.", due}};
    if (recalled) return {{"recalled", "It was recalled. No consumer gets it.", due}};
    if (due.has_value() && *due < call.state->at - kOverdueAfterMs) {
      return {{"unknown", "It is overdue, and no copy of it is found in its topic.", due}};
    }
    return {{"scheduled", "The broker holds it back until it is due.", due}};
  }
  if (uncommitted == nullptr) return std::nullopt;
  return released ? kCommittedTransaction : OutcomeOfUncommitted(call, origin, *uncommitted);
}

}  // namespace rmq::console
