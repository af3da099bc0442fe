#include "proxy/polls.h"

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "client/consumer/pop_call.h"
#include "proxy/acks.h"
#include "proxy/delivery.h"
#include "wire/header_codec.h"
#include "wire/lite_headers.h"
#include "wire/message_properties.h"
#include "wire/table_rules.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostPolls = 200'000;
constexpr size_t kMostWatchesOfAPoll = 64;
// Each watch has a copy of the filter. One without it is not woken for messages that others reject.
constexpr size_t kLongestWatchedFilter = 2048;
// A topic that has missed so many turns counts as unsubscribed.
constexpr uint64_t kMostMissedTurns = 4;
constexpr size_t kLongestExpression = 32 << 10;
constexpr size_t kLongestAttemptId = 255;
constexpr size_t kMostAnswerBytes = 16 << 20;  // Bodies may unpack to much more than was popped.
// The default limit of gRPC's libraries. They cancel a call that brings a larger message.
constexpr int kLargestMessageOfAllClients = 4 << 20;
constexpr milliseconds kShortestPause{20};
constexpr milliseconds kLongestPause{500};
constexpr seconds kLongestMargin{1};  // between the end of a poll and its deadline
constexpr seconds kWaitForLastPop{2};
constexpr seconds kPopSlack{10};  // for the commit of a pop
constexpr seconds kReturnTimeout{10};

// A message that comes again brings its handle (POP-6).
wire::ReceiptHandle HandleOf(const wire::StoredMessage& stored,
                             const wire::PopMessageResponseHeader& header,
                             const std::string& broker) {
  wire::ReceiptHandle handle{.start_offset = stored.queue_offset.value,
                             .pop_time = header.pop_time,
                             .invisible_time = header.invisible_time,
                             .revive_qid = header.revive_qid,
                             .broker_name = broker,
                             .queue_id = stored.queue_id,
                             .offset = stored.queue_offset.value};
  if (const auto text = wire::PropertiesView(stored.properties).Find(wire::kPropertyPopCk)) {
    Result<wire::ReceiptHandle> brought = wire::ReceiptHandle::Parse(*text);
    if (brought.has_value() && brought->pop_time >= header.pop_time) handle = *std::move(brought);
  }
  handle.commit_log_offset = stored.physical_offset.value;
  return handle;
}

Outcome<void> ReadFilter(const v2::FilterExpression& filter, wire::PopMessageRequestHeader& pop,
                         filter::TagExpression& tags) {
  if (filter.expression().size() > kLongestExpression) {
    return Refuse(v2::ILLEGAL_FILTER_EXPRESSION, "the filter is too long");
  }
  pop.exp = filter.expression();
  if (filter.type() == v2::SQL) {
    pop.exp_type = "SQL92";
    return {};
  }
  Result<filter::TagExpression> parsed = filter::TagExpression::Parse(pop.exp);
  if (!parsed.has_value()) return Refuse(v2::ILLEGAL_FILTER_EXPRESSION, parsed.error().message());
  tags = *std::move(parsed);
  pop.exp_type = filter::kTagType;
  if (tags.matches_all()) pop.exp = filter::kSubscribeAll;
  return {};
}

Outcome<int64_t> InvisibleTimeOf(const v2::ReceiveMessageRequest& request,
                                 const ProxyConfig& config) {
  if (request.auto_renew() || !request.has_invisible_duration()) return config.default_invisible_ms;
  const int64_t asked = DurationOf(request.invisible_duration()).count();
  const int64_t shortest = std::max<int64_t>(config.min_invisible_ms, 1);
  RMQ_TRY(CheckInvisibleTime(asked, shortest, config.max_invisible_ms));
  return asked;
}

std::string FramedStatus(const Outcome<void>& outcome) {
  v2::ReceiveMessageResponse response;
  SetStatus(*response.mutable_status(), outcome);
  return Framed(response);
}

}  // namespace

void RefuseReceive(http2::Call& call, const Refusal& refusal) {
  call.set_answer_code(refusal.code);
  call.Write(FramedStatus(std::unexpected(refusal)));
  call.Finish();
}

// --- the beginning ---

void Polls::Receive(Context& ctx, const Caller& caller, const v2::ReceiveMessageRequest& request) {
  const Outcome<PollPtr> planned = Plan(ctx, caller, request);
  if (!planned.has_value()) return RefuseReceive(*caller.call, planned.error());
  const PollPtr& poll = *planned;
  if (stopped_ || caller.call->finished()) return AnswerEmpty(*poll);
  open_.emplace(std::pair(caller.client->number, poll->number), poll);
  caller.call->WhenOver([this, weak = std::weak_ptr(poll)](bool) {
    if (const PollPtr ended = weak.lock()) Finish(*ended);
  });
  Pop(poll);
}

Outcome<Polls::PollPtr> Polls::Plan(Context& ctx, const Caller& caller,
                                    const v2::ReceiveMessageRequest& request) {
  if (std::max(open_.size(), popping_) >= kMostPolls) {
    return Refuse(v2::TOO_MANY_REQUESTS, "too many polls wait at this proxy");
  }
  const v2::MessageQueue& queue = request.message_queue();
  auto poll = std::make_shared<Poll>(executor_);
  wire::PopMessageRequestHeader& pop = poll->pop;
  if (request.batch_size() < 1) return Refuse(v2::BAD_REQUEST, "the batch size is less than 1");
  RMQ_TRY(pop.invisible_time, InvisibleTimeOf(request, parts_.config));
  RMQ_TRY(ReadFilter(request.filter_expression(), pop, poll->tags));
  RMQ_TRY(const TopicPtr topic, parts_.catalog.Topic(ctx, queue.topic(), Freshness::kCached));
  RMQ_TRY(const GroupPtr group,
          parts_.catalog.Group(ctx, request.group(), queue.topic().name(), Freshness::kCached));
  RMQ_BUGGIFY_PAUSE(ctx, "proxy: a poll is planned slowly");
  const auto readable = std::ranges::find_if(topic->brokers, ReadableQueueCount);
  if (readable == topic->brokers.end()) {
    return Refuse(v2::FORBIDDEN, "no queue of the topic may be read");
  }
  const auto named =
      std::ranges::find(topic->brokers, queue.broker().name(), &wire::QueueData::broker_name);
  poll->caller = caller;
  poll->number = ++last_number_;
  poll->name_space = queue.topic().resource_namespace().substr(0, kLongestAttemptId);
  poll->renews = request.auto_renew();
  caller.client->polls_with_renewal = poll->renews;
  const bool goes_elsewhere =
      !poll->renews && (named == topic->brokers.end() || ReadableQueueCount(*named) == 0);
  poll->broker = goes_elsewhere || queue.broker().name().empty() ? readable->broker_name
                                                                 : queue.broker().name();
  pop.consumer_group = request.group().name();
  pop.topic = queue.topic().name();
  pop.max_msg_nums = std::min(request.batch_size(), wire::kMaxPopCount);
  pop.attempt_id = request.attempt_id().substr(0, kLongestAttemptId);
  // `pop` leaves the order to the master: what the proxy knows of the group may be old (POP-9).
  if (wire::LiteGroup::Of(group->attributes).has_value()) {
    poll->lite_client = ValidUtf8(caller.client->id);
    poll->tags = {};
    caller.client->is_lite_consumer = true;
    // A lite simple consumer always names the first broker.
    const wire::QueueData& in_turn =
        topic->brokers[caller.client->poll_count % topic->brokers.size()];
    if (!poll->renews && ReadableQueueCount(in_turn) > 0) poll->broker = in_turn.broker_name;
  } else if (poll->renews && IsConsumedInOrder(*group, *topic)) {
    // A push consumer has a poll for each queue of its assignment.
    pop.queue_id = std::max(queue.id(), wire::kAllQueues);
    // A client chooses at its start whether it handles the messages of one response side by side.
    // It may have started at another proxy, before it subscribed to this topic.
    if (!group->consume_message_orderly || caller.client->has_started_without_order) {
      pop.one_per_message_group = true;
    }
  }
  parts_.clients.NotePoll(*caller.client, pop.consumer_group, pop.topic,
                          request.filter_expression());
  SetTimes(*poll, request);
  if (poll->renews) {
    poll->facts = {.queue = {pop.topic, queue.id()},
                   .attempt_id = pop.attempt_id,
                   .session = caller.call->session_id(),
                   .stream = caller.call->stream_id(),
                   .deadline = caller.call->deadline()};
    parts_.leases.holders().Polled(*caller.client, poll->broker, poll->facts);
  } else {
    ChooseWatches(*poll, *group, *topic);
  }
  return poll;
}

void Polls::SetTimes(Poll& poll, const v2::ReceiveMessageRequest& request) const {
  const Tick now = executor_.Now();
  const nanoseconds left = std::max(poll.caller.call->deadline() - now, nanoseconds(0));
  const nanoseconds margin = std::min<nanoseconds>(left / 4, kLongestMargin);
  const milliseconds longest(parts_.config.max_poll_ms);
  const nanoseconds wanted =
      request.has_long_polling_timeout()
          ? std::clamp(DurationOf(request.long_polling_timeout()), milliseconds(0), longest)
          : std::clamp<nanoseconds>(left - poll.caller.client->request_timeout / 2, {}, longest);
  poll.ends = now + std::min(wanted, left - margin);
  poll.gives_up = std::min(poll.ends + kWaitForLastPop, now + (left - margin / 2));
  RMQ_SIM_ASSERT(poll.ends <= poll.gives_up);
  RMQ_SIM_ASSERT(poll.gives_up <= std::max(poll.caller.call->deadline(), now));
}

// A simple consumer asks one broker about one topic at a time, and must not wait there while
// another has messages.
void Polls::ChooseWatches(Poll& poll, const wire::SubscriptionGroupConfig& group,
                          const TopicInfo& topic) {
  const auto add = [&](const std::string& name, const TopicInfo& info, std::string_view filter) {
    if (filter.size() > kLongestWatchedFilter) filter = {};
    for (const wire::QueueData& broker : info.brokers) {
      if (ReadableQueueCount(broker) == 0 || poll.watched.size() >= kMostWatchesOfAPoll) continue;
      poll.watched.push_back({poll.pop.consumer_group, name, broker.broker_name,
                              IsConsumedInOrder(group, info), poll.lite_client,
                              std::string(filter)});
    }
  };
  add(poll.pop.topic, topic, poll.pop.exp);
  const Client& client = *poll.caller.client;
  // With Rust's client the program names the topic of each poll, and may name the same one again.
  const bool rotates =
      client.group == poll.pop.consumer_group && client.language != wire::LanguageCode::kRust;
  size_t looked_up = 0;
  const uint64_t most_polls_between = kMostMissedTurns * client.subscriptions.size();
  for (const auto& [name, subscription] : client.subscriptions) {
    if (!rotates || ++looked_up > kMostWatchesOfAPoll) break;
    if (name == poll.pop.topic) continue;
    // Clients do not tell when their program unsubscribes.
    if (client.poll_count - subscription.last_poll > most_polls_between) continue;
    const TopicPtr other = parts_.catalog.KnownTopic(name);
    wire::PopMessageRequestHeader pop;
    filter::TagExpression tags;
    if (other != nullptr && ReadFilter(subscription.filter, pop, tags).has_value())
      add(name, *other, pop.exp);
  }
  if (poll.watched.size() == 1) poll.watched = std::vector<Watches::Key>();
}

// --- popping ---

wire::RemotingCommand Polls::MakePop(const Poll& poll) {
  const wire::PopMessageRequestHeader& pop = poll.pop;
  if (poll.lite_client.empty()) return wire::MakeRequest(wire::RequestCode::kPopMessage, pop);
  return wire::MakeRequest(wire::RequestCode::kPopLiteMessage,
                           wire::PopLiteMessageRequestHeader{.client_id = poll.lite_client,
                                                             .consumer_group = pop.consumer_group,
                                                             .topic = pop.topic,
                                                             .max_msg_num = pop.max_msg_nums,
                                                             .invisible_time = pop.invisible_time,
                                                             .poll_time = pop.poll_time,
                                                             .born_time = pop.born_time,
                                                             .attempt_id = pop.attempt_id,
                                                             .holder = pop.holder,
                                                             .max_bytes = pop.max_bytes});
}

void Polls::Pop(const PollPtr& poll) {
  RMQ_ASSERT(!poll->answered);
  RMQ_SIM_ASSERT(open_.contains({poll->caller.client->number, poll->number}));
  poll->tickets.clear();
  if (!poll->caller.call->has_room()) return GoOn(poll);
  const Tick now = executor_.Now();
  const nanoseconds hold =
      poll->watched.empty() ? std::max(poll->ends - now, nanoseconds(0)) : nanoseconds(0);
  poll->pop.poll_time = hold / milliseconds(1);
  poll->pop.born_time = parts_.runtime.clock().WallNow().ms;
  if (poll->renews) {
    poll->holder = parts_.leases.holders().Lend(*poll->caller.client, poll->broker);
    poll->pop.holder = parts_.leases.NameOf(*poll->holder);
  }
  poll->timer.Arm(poll->gives_up, [this, own = poll.get()] { AnswerEmpty(*own); });
  ++popping_;
  parts_.brokers.Send({.broker = poll->broker,
                       .topic = poll->pop.topic,
                       .principal = poll->caller.principal,
                       .command = MakePop(*poll),
                       .deadline = now + hold + kPopSlack,
                       .try_again = [] { return false; }},
                      [this, poll](Result<wire::RemotingCommand> answer) {
                        RMQ_ASSERT(popping_ > 0);
                        --popping_;
                        Popped(poll, std::move(answer));
                      });
}

void Polls::Popped(const PollPtr& poll, Result<wire::RemotingCommand> answer) {
  RMQ_ASSERT(poll->renews == (poll->holder != nullptr));
  using enum wire::ResponseCode;
  const bool found_nothing = answer.has_value() && (answer->response_code() == kPollingTimeout ||
                                                    answer->response_code() == kPullNotFound);
  const bool was_not_sent = !answer.has_value() && !IsUnknownOutcome(answer.error());
  const bool is_passing = IsPassingFailure(answer);
  Outcome<void> outcome;
  if (!found_nothing) {
    const Outcome<wire::RemotingCommand> accepted = Accepted(std::move(answer));
    outcome = accepted.has_value() ? Deliver(poll, *accepted) : std::unexpected(accepted.error());
  }
  // A failure of the broker's own may follow the lease: a follower may have lost the answer, or the
  // record may be committed late.
  if (!outcome.has_value() && outcome.error().code >= v2::INTERNAL_SERVER_ERROR && !was_not_sent &&
      poll->renews) {
    RMQ_REACHED("proxy: the answer to a pop may be lost");
    AbandonHolder(*poll);
  }
  if (found_nothing && poll->renews) parts_.leases.holders().TakeBack(poll->holder);
  if (poll->answered) return;
  // A limit that lasts is waited out: a client would ask again after 20 ms.
  const bool is_busy = !outcome.has_value() && outcome.error().code == v2::TOO_MANY_REQUESTS;
  poll->last_attempt = is_busy ? Outcome<void>() : outcome;
  if (outcome.has_value() || is_busy || is_passing) return GoOn(poll);
  Refusal& refusal = poll->last_attempt.error();
  if (refusal.code == v2::UNAUTHORIZED && LeaveBroker(*poll)) return Pop(poll);
  if (refusal.code == v2::TOPIC_NOT_FOUND) refusal = parts_.catalog.NoSuchTopic(poll->pop.topic);
  if (refusal.code == v2::CONSUMER_GROUP_NOT_FOUND) {
    refusal = parts_.catalog.NoSuchGroup(poll->pop.consumer_group, poll->pop.topic);
  }
  AnswerEmpty(*poll);
}

// False: the poll watches no other broker of its topic.
bool Polls::LeaveBroker(Poll& poll) {
  std::erase_if(poll.watched, [&](const Watches::Key& key) { return key.broker == poll.broker; });
  const auto other = std::ranges::find(poll.watched, poll.pop.topic, &Watches::Key::topic);
  if (other == poll.watched.end()) return false;
  poll.broker = other->broker;
  return true;
}

// The last pop has brought nothing for the client.
void Polls::GoOn(const PollPtr& poll) {
  RMQ_ASSERT(!poll->answered);
  RMQ_SIM_ASSERT(open_.contains({poll->caller.client->number, poll->number}));
  const Tick now = executor_.Now();
  if (now + kShortestPause >= poll->ends) return AnswerEmpty(*poll);
  // The poll's timer and tickets die with it, and open_ keeps it until it is answered.
  const auto shared = [this, key = std::pair(poll->caller.client->number, poll->number)] {
    return open_.at(key);
  };
  if (poll->watched.empty() || !poll->caller.call->has_room()) {
    poll->pause = std::clamp(2 * poll->pause, kShortestPause, kLongestPause);
    return poll->timer.Arm(std::min(now + poll->pause, poll->ends),
                           [this, shared] { Pop(shared()); });
  }
  poll->timer.Arm(poll->ends, [this, own = poll.get()] { AnswerEmpty(*own); });
  for (const Watches::Key& key : poll->watched) {
    const bool is_own_topic = key.topic == poll->pop.topic;
    if (is_own_topic && key.broker == poll->broker) watches_.Pause(key);
    Watches::Ticket& ticket = poll->tickets.emplace_back();
    ticket.principal = poll->caller.principal;
    ticket.wake = [this, shared, &key, is_own_topic] {
      const PollPtr woken = shared();
      woken->last_attempt = {};
      if (!is_own_topic) return AnswerEmpty(*woken);
      woken->broker = key.broker;
      Pop(woken);
    };
    watches_.Add(key, ticket);
  }
}

// --- answering ---

// Answers the poll if a message is left for it.
Outcome<void> Polls::Deliver(const PollPtr& poll, const wire::RemotingCommand& answer) {
  const auto header = wire::DecodeHeader<wire::PopMessageResponseHeader>(answer);
  if (!header.has_value()) return std::unexpected(RefusalOf(header.error()));
  const wire::PopMessageRequestHeader& pop = poll->pop;
  const http2::CallPtr call = poll->caller.call;
  const bool is_wanted = !poll->answered && !call->finished() && call->has_room();
  std::string framed = FramedStatus({});
  // A message takes a little more room here than in the store.
  const size_t stored_bytes = std::min<size_t>(answer.body.size(), kMostAnswerBytes);
  if (is_wanted) framed.reserve(stored_bytes + stored_bytes / 4);
  Handles delivered;
  Handles oversized;  // These are delivered, too.
  Handles left_over;
  v2::ReceiveMessageResponse response;
  for (Slice rest = answer.body.view(); !rest.empty();) {
    const Result<wire::StoredMessage> stored = wire::DecodeStoredMessage(rest);
    if (!stored.has_value()) return std::unexpected(RefusalOf(stored.error()));
    rest = rest.subspan(stored->total_size);
    wire::ReceiptHandle handle = HandleOf(*stored, *header, poll->broker);
    if (!poll->lite_client.empty()) {
      handle.lite_topic =
          wire::PropertiesView(stored->properties).Find(wire::kPropertyLiteTopic).value_or("");
    }
    // The broker compares the hashes of tags.
    if (!poll->tags.matches_all() &&
        !poll->tags.MatchesTag(
            wire::PropertiesView(stored->properties).Find(wire::kPropertyTags).value_or(""))) {
      SendBack(*poll, handle, client::MakeAck(pop.consumer_group, pop.topic, handle));
    } else if (!is_wanted || framed.size() >= kMostAnswerBytes) {
      left_over.push_back(std::move(handle));
    } else {
      v2::Message& message = *response.mutable_message();
      message.Clear();
      FillMessage(*stored, pop.topic, message);
      message.mutable_topic()->set_resource_namespace(poll->name_space);
      v2::SystemProperties& system = *message.mutable_system_properties();
      system.set_receipt_handle(handle.ToString());
      SetDuration(*system.mutable_invisible_duration(), milliseconds(pop.invisible_time));
      AppendMessage(framed, response);
      parts_.traces.Delivered(pop.consumer_group, system, handle);
      const bool is_oversized = response.GetCachedSize() > kLargestMessageOfAllClients;
      (is_oversized ? oversized : delivered).push_back(std::move(handle));
    }
  }
  GiveBack(*poll, left_over);
  if (delivered.empty() && oversized.empty()) return {};
  RMQ_ASSERT(is_wanted);  // Messages go only to a call that still waits.
  if (poll->renews) {
    Handles all = delivered;
    all.insert(all.end(), oversized.begin(), oversized.end());
    parts_.leases.holders().Answered(*poll->caller.client, poll->holder, poll->facts, all);
  }
  SetTime(*response.mutable_delivery_timestamp(), parts_.runtime.clock().WallNow());
  AppendMessage(framed, response);
  Finish(*poll);
  call->WhenOver([this, poll, delivered = std::move(delivered),
                  oversized = std::move(oversized)](bool complete) {
    if (complete) return;
    AbandonHolder(*poll);
    // If these were due at once without an attempt, they would break each later answer, too.
    for (const wire::ReceiptHandle& handle : oversized) {
      SendBack(*poll, handle,
               client::MakeChangeInvisibleTime(poll->pop.consumer_group, poll->pop.topic, handle,
                                               milliseconds(poll->pop.invisible_time),
                                               /*suspend=*/false));
    }
    GiveBack(*poll, delivered);
  });
  call->set_answer_code(v2::OK);
  call->Write(std::move(framed));
  call->Finish();
  return {};
}

// Lets go of the call, which may keep the poll in turn.
void Polls::Finish(Poll& poll) {
  if (std::exchange(poll.answered, true)) return;
  poll.timer.Disarm();
  poll.tickets.clear();
  poll.caller.call = nullptr;
  open_.erase({poll.caller.client->number, poll.number});  // This may destroy the poll.
}

void Polls::AnswerEmpty(Poll& poll) {
  if (poll.answered) return;
  RefuseReceive(*poll.caller.call, poll.last_attempt.has_value()
                                       ? Refusal{v2::MESSAGE_NOT_FOUND, "no new message"}
                                       : poll.last_attempt.error());
  Finish(poll);
}

void Polls::EndPollsOf(const Client& client) {
  for (auto poll = open_.lower_bound({client.number, 0});
       poll != open_.end() && poll->first.first == client.number;) {
    AnswerEmpty(*(poll++)->second);
  }
}

void Polls::Stop() {
  stopped_ = true;
  while (!open_.empty()) AnswerEmpty(*open_.begin()->second);
}

// --- giving back ---

// A client repeats an orderly poll that it has given up, and the repetition gets the same messages
// (POP-9). Giving them back would let another consumer have them at the same time.
bool Polls::IsRepeated(const Poll& poll) const {
  if (poll.pop.attempt_id.empty()) return false;
  const uint64_t client = poll.caller.client->number;
  return std::any_of(
      open_.lower_bound({client, poll.number + 1}), open_.lower_bound({client + 1, 0}),
      [&](const auto& other) { return other.second->pop.attempt_id == poll.pop.attempt_id; });
}

void Polls::AbandonHolder(const Poll& poll) {
  if (poll.renews) parts_.leases.holders().Abandon(poll.holder);
}

void Polls::GiveBack(const Poll& poll, const Handles& handles) {
  if (handles.empty()) return;
  if (handles.front().revive_qid == wire::kOrderlyReviveQid && IsRepeated(poll)) {
    return AbandonHolder(poll);
  }
  RMQ_REACHED("proxy: messages go back to their broker");
  for (const wire::ReceiptHandle& handle : handles) {
    SendBack(poll, handle,
             client::MakeChangeInvisibleTime(poll.pop.consumer_group, poll.pop.topic, handle,
                                             milliseconds(0), /*suspend=*/true));
  }
}

// If it fails, the message must not stay with a holder that is renewed.
void Polls::SendBack(const Poll& poll, const wire::ReceiptHandle& handle,
                     wire::RemotingCommand command) {
  if (returning_ >= kMostPolls) return AbandonHolder(poll);
  if (poll.renews) poll.holder->PreventReuse();
  ++returning_;
  parts_.brokers.Send({.broker = handle.broker_name,
                       .topic = poll.pop.topic,
                       .principal = poll.caller.principal,
                       .command = std::move(command),
                       .deadline = executor_.Now() + kReturnTimeout},
                      [this, holder = poll.holder](Result<wire::RemotingCommand> answer) {
                        RMQ_ASSERT(returning_ > 0);
                        --returning_;
                        const auto accepted = Accepted(std::move(answer));
                        if (accepted.has_value()) return;
                        if (accepted.error().code == v2::INVALID_RECEIPT_HANDLE) return;
                        if (holder != nullptr) parts_.leases.holders().Abandon(holder);
                      });
}

}  // namespace rmq::proxy
