#include "broker/consume/pull_processor.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/common/long_poll_memory.h"
#include "broker/members/member_rules.h"
#include "remoting/line.h"
#include "wire/light_queues.h"
#include "wire/record_checksum.h"

namespace rmq::broker {

using store::GetStatus;
using wire::ResponseCode;

namespace {

constexpr seconds kColdReadTimeout{30};
constexpr int64_t kLongestBlockedHoldMs = 3000;
// Connections don't live that long without a word; more would overflow.
constexpr int64_t kLongestHoldMs = 24 * 60 * 60 * 1000;

QueueReader ReaderOf(const PullRequest& pull) {
  return {.connection = pull.request.connection()->id(),
          .peer = pull.request.connection()->peer(),
          .group = pull.header.consumer_group,
          .topic = pull.header.topic,
          .queue_id = pull.header.queue_id};
}

// CONSOLE-2. `from`: where the reader goes on.
void NoteReader(ClientTable& clients, const PullRequest& pull, QueueOffset from) {
  clients.NotePull(
      pull.header.consumer_group, pull.header.topic, pull.header.queue_id,
      {.connection = pull.request.connection()->id(), .from = from, .at = pull.request.arrived()});
}

// BROKER-12: what a reader is told for what the store found.
ResponseCode CodeOf(GetStatus status, int64_t asked) {
  switch (status) {
    case GetStatus::kFound:
      return ResponseCode::kSuccess;
    case GetStatus::kNoMatchedMessage:
    case GetStatus::kMessageWasRemoving:
      return ResponseCode::kPullRetryImmediately;
    case GetStatus::kNoMatchedLogicQueue:
    case GetStatus::kNoMessageInQueue:
      return asked == 0 ? ResponseCode::kPullNotFound : ResponseCode::kPullOffsetMoved;
    case GetStatus::kOffsetFoundNull:
    case GetStatus::kOffsetOverflowOne:
      return ResponseCode::kPullNotFound;
    case GetStatus::kOffsetOverflowBadly:
    case GetStatus::kOffsetTooSmall:
      return ResponseCode::kPullOffsetMoved;
  }
  return ResponseCode::kSystemError;
}

std::string_view StatusName(GetStatus status) {
  switch (status) {
    case GetStatus::kFound:
      return "FOUND";
    case GetStatus::kNoMatchedMessage:
      return "NO_MATCHED_MESSAGE";
    case GetStatus::kMessageWasRemoving:
      return "MESSAGE_WAS_REMOVING";
    case GetStatus::kOffsetFoundNull:
      return "OFFSET_FOUND_NULL";
    case GetStatus::kOffsetOverflowBadly:
      return "OFFSET_OVERFLOW_BADLY";
    case GetStatus::kOffsetOverflowOne:
      return "OFFSET_OVERFLOW_ONE";
    case GetStatus::kOffsetTooSmall:
      return "OFFSET_TOO_SMALL";
    case GetStatus::kNoMatchedLogicQueue:
      return "NO_MATCHED_LOGIC_QUEUE";
    case GetStatus::kNoMessageInQueue:
      return "NO_MESSAGE_IN_QUEUE";
  }
  return "UNKNOWN";
}

bool IsByFilterServer(const wire::PullMessageRequestHeader& header) {
  return (header.sys_flag & wire::kPullAtFilterServerFlag) != 0 &&
         !header.proxy_froward_client_id.empty();
}

size_t TextBytesOf(const wire::PullMessageRequestHeader& header) {
  return header.consumer_group.size() + header.topic.size() + header.subscription.size() +
         header.expression_type.size() + header.proxy_froward_client_id.size() +
         header.lite_topic.size();
}

}  // namespace

PullProcessor::PullProcessor(const LocalBroker& self, store::MessageStore& store,
                             Metadata& metadata, ConsumerPositions& positions,
                             const Replication& replication, const PullDetours& detours,
                             const FilterServers& filter_servers, MixedPulls& mixed,
                             TrafficStats& traffic, remoting::Dispatcher& dispatcher)
    : self_(self),
      store_(store),
      metadata_(metadata),
      positions_(positions),
      replication_(replication),
      detours_(detours),
      filter_servers_(filter_servers),
      mixed_(mixed),
      traffic_(traffic),
      dispatcher_(dispatcher),
      hold_(
          self_.runtime.executor(),
          [this](const PullRequest& pull, const store::MessageArrival& arrival) {
            return Wants(pull, arrival);
          },
          [this](PullRequest pull) {
            if (!pull.request.connection()->closed()) Resume(std::move(pull));
          }),
      backlog_(self_.runtime.executor(),
               {.can_serve = [this](const PullRequest& pull) { return CanServe(pull); },
                .serve = [this](PullRequest pull) { Resume(std::move(pull)); },
                .give_up = [this](PullRequest pull) { ReplyTryAgain(pull); }}) {
  positions_.OnMove(
      [this](std::string_view topic, int32_t queue_id) { hold_.ReleaseQueue(topic, queue_id); });
}

PullProcessor::~PullProcessor() {
  positions_.OnMove(nullptr);
}

void PullProcessor::Refuse(PullRequest& pull, ResponseCode code, std::string remark) {
  pull.request.Reply(pull.request.Refuse(code, std::move(remark)));
}

Answer PullProcessor::HandlePull(Request& request) {
  auto header = request.Decode<wire::PullMessageRequestHeader>();
  RMQ_SOMETIMES("broker: a pull can't be read", !header.has_value());
  RMQ_TRY(header);
  if (!header->lite_topic.empty()) {
    header->topic = wire::LiteQueueName(header->topic, header->lite_topic);
    header->queue_id = 0;
  }
  PullRequest pull{.request = std::move(request), .header = std::move(*header)};
  pull.may_suspend = (pull.header.sys_flag & wire::kPullSuspendsFlag) != 0;
  if (!Check(pull) || !CheckSubscription(pull) || IsMoved(pull)) {
    return remoting::kAnswersItself;
  }
  NoteReader(metadata_.clients(), pull, QueueOffset{pull.header.queue_offset});
  if ((pull.header.sys_flag & wire::kPullCommitsFlag) != 0) {
    // What may not count is left out: the pull is answered all the same.
    (void)positions_.Commit(ReaderOf(pull), pull.header.commit_offset, /*by_operator=*/false);
  }
  Pull(std::move(pull));
  return remoting::kAnswersItself;
}

// Meanwhile the group may have subscribed to something else, or may have been deleted, its
// offset may have been reset, and a slave may have learnt of a loss.
void PullProcessor::Resume(PullRequest pull) {
  pull.request.Resumed(self_.runtime.clock().Now());
  // Sends its reader to the begin of the topic's next life (BROKER-15).
  if (metadata_.topics().FindReadable(pull.header.topic) == nullptr) return Pull(std::move(pull));
  if (self_.role.master() &&
      metadata_.groups().FindAdmitted(pull.header.consumer_group) == nullptr) {
    return Refuse(pull, ResponseCode::kSubscriptionGroupNotExist,
                  "the consumer group has been deleted");
  }
  if (Check(pull) && CheckSubscription(pull) && !IsMoved(pull)) Pull(std::move(pull));
}

// BROKER-10: permission, group, topic, queue, in Java's order and with its codes.
bool PullProcessor::Check(PullRequest& pull) {
  const auto refuse = [&](ResponseCode code, std::string remark) {
    Refuse(pull, code, std::move(remark));
    return false;
  };
  const wire::PullMessageRequestHeader& header = pull.header;
  if (!self_.config.readable()) {
    return refuse(
        ResponseCode::kNoPermission,
        fmt::format("the broker[{}] pulling message is forbidden", self_.store_host.ip.ToString()));
  }
  if (replication_.LogMayDiverge() && header.consumer_group != kToolsConsumerGroup) {  // HA-53
    return refuse(ResponseCode::kServiceNotAvailable,
                  "another broker was promoted: this slave serves consumers once it follows it");
  }
  if (pull.request.code() == wire::RequestCode::kLitePullMessage &&
      !self_.config.lite_pull_message_enable) {
    return refuse(ResponseCode::kNoPermission,
                  fmt::format("the broker[{}] for lite pull consumer is forbidden",
                              self_.store_host.ip.ToString()));
  }
  const wire::SubscriptionGroupConfig* group =
      metadata_.groups().FindOrCreate(header.consumer_group);
  if (group == nullptr) {
    return refuse(ResponseCode::kSubscriptionGroupNotExist,
                  fmt::format("subscription group [{}] does not exist", header.consumer_group));
  }
  if (!group->consume_enable) {
    return refuse(ResponseCode::kNoPermission,
                  fmt::format("subscription group no permission, {}", header.consumer_group));
  }
  const wire::TopicConfig* topic = metadata_.topics().FindReadable(header.topic);
  if (topic == nullptr) {
    RMQ_REACHED("broker: a pull from an unknown topic");
    return refuse(ResponseCode::kTopicNotExist,
                  fmt::format("topic[{}] not exist, apply first please!", header.topic));
  }
  if ((topic->perm & wire::kPermRead) == 0) {
    return refuse(ResponseCode::kNoPermission,
                  fmt::format("the topic[{}] pulling message is forbidden", header.topic));
  }
  if (header.queue_id < 0 || header.queue_id >= topic->read_queue_nums) {
    RMQ_REACHED("broker: a pull from a queue that its topic lacks");
    return refuse(
        ResponseCode::kInvalidParameter,
        fmt::format(
            "queueId[{}] is illegal, topic:[{}] topicConfig.readQueueNums:[{}] consumer:[{}]",
            header.queue_id, header.topic, topic->read_queue_nums,
            pull.request.connection()->peer().ToString()));
  }
  if (IsByFilterServer(header) && filter_servers_.MustNotServe(header.topic)) {
    return refuse(
        ResponseCode::kServiceNotAvailable,
        fmt::format("the consumers of topic[{}] pull at the broker for now, because the topic may "
                    "have lost messages or the members of a consumer group differ",
                    header.topic));
  }
  return true;
}

// True if the reader was sent to another offset.
bool PullProcessor::IsMoved(PullRequest& pull) {
  std::optional<ConsumerPositions::Move> move =
      positions_.Admit(ReaderOf(pull), QueueOffset{pull.header.queue_offset});
  if (move.has_value()) ReplyMoved(pull, move->to, std::move(move->remark));
  return move.has_value();
}

void PullProcessor::ReplyMoved(PullRequest& pull, QueueOffset to, std::string remark,
                               ResponseCode code) {
  const wire::PullMessageRequestHeader& header = pull.header;
  wire::RemotingCommand response = pull.request.Refuse(code, std::move(remark));
  wire::EncodeHeader(
      wire::PullMessageResponseHeader{
          .suggest_which_broker_id = 0,
          .next_begin_offset = to.value,
          .min_offset =
              store_.MinOffset(header.topic, header.queue_id).value_or(QueueOffset{}).value,
          .max_offset =
              store_.MaxOffset(header.topic, header.queue_id).value_or(QueueOffset{}).value},
      response.ext_fields);
  pull.request.Reply(std::move(response));
}

// MEMBERS-4. Null: there is none for the pull's topic.
const wire::SubscriptionData* PullProcessor::FindSubscription(PullRequest& pull,
                                                              const ConsumerGroup& group,
                                                              const GroupFilters* differing) const {
  const wire::PullMessageRequestHeader& header = pull.header;
  if (differing != nullptr || pull.is_mixed) {
    const ClientChannel* member =
        metadata_.clients().FindMemberOver(header.consumer_group, pull.request.connection()->id());
    if (member != nullptr && member->subscriptions != nullptr) {
      const auto own = member->subscriptions->find(header.topic);
      return own == member->subscriptions->end() ? nullptr : &own->second.data;
    }
    pull.lacks_own_filter = differing != nullptr && differing->DiffersIn(header.topic);
  }
  const auto found = group.subscriptions.find(header.topic);
  return found == group.subscriptions.end() ? nullptr : &found->second;
}

// MEMBERS-7. Empty: the pull has no member, or brings a filter that its member has not named yet.
std::optional<int64_t> PullProcessor::SetOf(const PullRequest& pull) const {
  const wire::PullMessageRequestHeader& header = pull.header;
  const ClientChannel* member =
      metadata_.clients().FindMemberOver(header.consumer_group, pull.request.connection()->id());
  if (member == nullptr || member->subscriptions == nullptr) return std::nullopt;
  const auto named = member->subscriptions->find(header.topic);
  if (named == member->subscriptions->end()) return std::nullopt;
  // Java's pull consumer names "*" with the version 0, whatever it pulls with.
  const bool brings_another =
      (header.sys_flag & wire::kPullHasSubscriptionFlag) != 0 &&
      named->second.data.sub_version != 0 &&
      FilterKey::Of(header.expression_type, header.subscription) != named->second.key;
  return brings_another ? std::nullopt : std::optional(member->set);
}

// BROKER-11: a pull brings its subscription, or the group's heartbeats have brought it.
bool PullProcessor::CheckSubscription(PullRequest& pull) {
  const wire::PullMessageRequestHeader& header = pull.header;
  if (self_.config.reject_pull_consumer_enable &&
      !SubscriptionGroups::IsSystem(header.consumer_group) &&
      metadata_.clients().FindConsumers(header.consumer_group) == nullptr) {
    Refuse(pull, ResponseCode::kSubscriptionNotExist,
           "the consumer's group info not exist, or the pull consumer is rejected by server.");
    return false;
  }
  const GroupFilters* differing =
      metadata_.clients().filters().FindDiffering(header.consumer_group);
  pull.is_mixed = mixed_.IsMixed(header, differing);
  pull.lacks_own_filter = false;
  std::string_view type = header.expression_type;
  std::string_view text = header.subscription;
  if ((header.sys_flag & wire::kPullHasSubscriptionFlag) == 0) {
    const ConsumerGroup* group = metadata_.clients().FindSubscribers(header.consumer_group);
    if (group == nullptr) {
      RMQ_REACHED("broker: a pull of an unknown group");
      Refuse(pull, ResponseCode::kSubscriptionNotExist, "the consumer's group info not exist");
      return false;
    }
    if (group->message_model == wire::MessageModel::kBroadcasting &&
        !metadata_.groups().FindAdmitted(header.consumer_group)->consume_broadcast_enable) {
      Refuse(pull, ResponseCode::kNoPermission,
             fmt::format("the consumer group[{}] can not consume by broadcast way",
                         header.consumer_group));
      return false;
    }
    if (!metadata_.groups().MayRead(header.consumer_group, header.topic)) {
      Refuse(pull, ResponseCode::kNoPermission,
             fmt::format("the consumer group[{}] is forbidden for topic[{}]", header.consumer_group,
                         header.topic));
      return false;
    }
    const wire::SubscriptionData* subscription = FindSubscription(pull, *group, differing);
    if (subscription == nullptr) {
      RMQ_REACHED("broker: a pull of what its group has not subscribed to");
      Refuse(pull, ResponseCode::kSubscriptionNotExist,
             fmt::format("the consumer's subscription not exist: group {}, topic {}",
                         header.consumer_group, header.topic));
      return false;
    }
    if (subscription->sub_version < header.sub_version) {
      RMQ_REACHED("broker: a pull is ahead of its heartbeat");
      Refuse(pull, ResponseCode::kSubscriptionNotLatest, "the consumer's subscription not latest");
      return false;
    }
    type = subscription->expression_type;
    if (subscription->class_filter_mode) type = filter::kSqlType;
    text = subscription->sub_string;
  }
  auto selector = selectors_.Select(self_.config, type, text);
  if (!selector.has_value()) {
    RMQ_REACHED("broker: a pull with a subscription that makes no sense");
    Refuse(pull, selector.error().code, std::move(selector.error().remark));
    return false;
  }
  pull.selector = std::move(*selector);
  if (pull.selector.tag_count() > 0 || pull.selector.looks_at_properties()) {
    pull.is_mixed |=
        (header.sys_flag & wire::kPullHasSubscriptionFlag) != 0 &&
        DiffersFromKnownFilter(metadata_.clients().filters().Find(header.consumer_group),
                               header.topic, type, text);
  }
  if (pull.is_mixed) pull.set = SetOf(pull);
  // MEMBERS-13. A consumer that brings its filter goes to the broker after this refusal.
  if (pull.is_mixed && (header.sys_flag & wire::kPullHasSubscriptionFlag) != 0 &&
      IsByFilterServer(header)) {
    Refuse(pull, ResponseCode::kServiceNotAvailable,
           fmt::format("the members of consumer group {} pull topic[{}] at the broker for now, "
                       "because they differ or are owed messages",
                       header.consumer_group, header.topic));
    return false;
  }
  return true;
}

// A message that has come is in memory; should it not be, the reader looks for itself.
bool PullProcessor::Wants(const PullRequest& pull, const store::MessageArrival& arrival) const {
  if (pull.is_mixed) return true;
  if (!pull.selector.MatchesCode(arrival.tags_code)) return false;
  if (!pull.selector.looks_at_properties()) return true;
  const SelectorFilter filter(pull.selector);
  const auto got = store_.TryGet({.topic = arrival.topic,
                                  .queue_id = arrival.queue_id,
                                  .from = arrival.new_max + -1,
                                  .max_count = 1,
                                  .filter = &filter});
  return !got.has_value() || got->status == GetStatus::kFound;
}

void PullProcessor::Pull(PullRequest pull) {
  // A mixed pull takes a fiber as a read of the disk does, and shares the limit of those.
  pull.needs_disk = pull.is_mixed;
  if (!CanServe(pull)) return Postpone(std::move(pull));
  if (pull.is_mixed) return PullMixed(std::move(pull));
  const SelectorFilter filter(pull.selector);
  store::GetRequest get{.topic = pull.header.topic,
                        .queue_id = pull.header.queue_id,
                        .from = QueueOffset{pull.header.queue_offset},
                        .max_count = pull.header.max_msg_nums,
                        .filter = &filter,
                        .joined = true};
  Result<store::GetResult> got = RMQ_BUGGIFY("broker: a pull takes a fiber")
                                     ? Fail(ErrorCode::kWouldBlock)
                                     : store_.TryGet(get);
  if (got.has_value() || got.error().code() != ErrorCode::kWouldBlock) {
    return Reply(pull, std::move(got));
  }
  RMQ_REACHED("broker: a pull has to read the disk");
  pull.needs_disk = true;
  if (!CanServe(pull)) return Postpone(std::move(pull));
  Request request = std::move(pull.request);
  (void)dispatcher_.InFiber(
      std::move(request), kColdReadTimeout,
      [this, pull = std::move(pull), get, reading = std::shared_ptr<bool>(cold_reads_)](
          Context& ctx, Request& own) mutable -> Answer {
        pull.request = std::move(own);
        // Reads from the page cache end one by one, and the earlier ones may have used the room.
        if (!pull.request.connection()->HasRoomForAnswer()) {
          Postpone(std::move(pull));
          return remoting::kAnswersItself;
        }
        const SelectorFilter cold_filter(pull.selector);
        get.offloads = self_.config.network_threads > 0;
        get.topic = pull.header.topic;
        get.filter = &cold_filter;
        Result<store::GetResult> read = store_.Get(ctx, get);
        std::vector<Bytes> body;
        if (get.offloads && read.has_value() &&
            (read->total_bytes >= store::kLeastOffloadedBytes ||
             RMQ_BUGGIFY("broker: a small pull is offloaded"))) {
          RMQ_REACHED("broker: record checksums are removed on another thread");
          ctx.executor().Offload(ctx, [&] { body = wire::WithoutRecordChecksums(read->messages); });
        }
        reading.reset();
        backlog_.Wake();
        // Messages may have come while it read: only a look that did not suspend may be held.
        if (read.has_value() && read->status != GetStatus::kFound) {
          Result<store::GetResult> again = store_.TryGet(get);
          RMQ_SOMETIMES("broker: messages came while a pull read the disk",
                        again.has_value() && again->status == GetStatus::kFound);
          if (again.has_value()) {
            Reply(pull, std::move(again));
            return remoting::kAnswersItself;
          }
          pull.may_suspend = false;
        }
        Reply(pull, std::move(read), /*is_blocked=*/false, std::move(body));
        return remoting::kAnswersItself;
      });
}

void PullProcessor::PullMixed(PullRequest pull) {
  Request request = std::move(pull.request);
  (void)dispatcher_.InFiber(
      std::move(request), kColdReadTimeout,
      [this, pull = std::move(pull), reading = std::shared_ptr<bool>(cold_reads_)](
          Context& ctx, Request& own) mutable -> Answer {
        pull.request = std::move(own);
        Result<MixedPulls::Read> read = mixed_.ReadFor(ctx, pull);
        reading.reset();
        backlog_.Wake();
        ReplyMixed(pull, std::move(read));
        return remoting::kAnswersItself;
      });
}

void PullProcessor::ReplyMixed(PullRequest& pull, Result<MixedPulls::Read> read) {
  if (!read.has_value()) return Reply(pull, Fail(read.error()));
  using enum MixedPulls::Read::Outcome;
  if (read->outcome == kMoved) return ReplyMoved(pull, read->got.next_begin, "OWED_MESSAGE");
  if (read->outcome == kAgain) return ReplyTryAgain(pull);
  wire::PullMessageRequestHeader& header = pull.header;
  if (read->outcome == kUnknownMember) {
    RMQ_REACHED("broker: a pull waits for the heartbeat that names its set");
    return Refuse(pull, ResponseCode::kSubscriptionNotLatest,
                  fmt::format("the members of consumer group {} differ, and no heartbeat over this "
                              "connection has named this subscription to {} yet",
                              header.consumer_group, header.topic));
  }
  const bool is_blocked =
      read->outcome == kBlocked && read->got.next_begin.value == header.queue_offset;
  if (is_blocked) {
    RMQ_REACHED("broker: a pull waits before a message for another member");
    header.suspend_timeout_millis = std::min(header.suspend_timeout_millis, kLongestBlockedHoldMs);
  } else if (store_.MaxOffset(header.topic, header.queue_id) > QueueOffset{header.queue_offset}) {
    pull.may_suspend = false;  // Messages may have come while it read.
  }
  Reply(pull, std::move(read->got), is_blocked);
}

// BROKER-118.
bool PullProcessor::CanServe(const PullRequest& pull) const {
  return pull.request.connection()->HasRoomForAnswer() &&
         (!pull.needs_disk || cold_read_count() < most_cold_reads_);
}

void PullProcessor::Postpone(PullRequest pull) {
  if (self_.requests.closed()) return ReplyTryAgain(pull);
  backlog_.Add(std::move(pull));
}

void PullProcessor::ReplyTryAgain(PullRequest& pull) {
  ReplyMoved(pull, QueueOffset{pull.header.queue_offset},
             "the pull has waited for memory or for the disk", ResponseCode::kPullRetryImmediately);
}

void PullProcessor::Reply(PullRequest& pull, Result<store::GetResult> got, bool is_blocked,
                          std::vector<Bytes> body) {
  if (!got.has_value()) {
    RMQ_REACHED("broker: a pull fails");
    return Refuse(pull, ResponseCodeOf(got.error()), got.error().ToString());
  }
  ResponseCode code = CodeOf(got->status, pull.header.queue_offset);
  int64_t next = got->next_begin.value;
  if (code == ResponseCode::kPullOffsetMoved && !self_.role.master()) {  // HA-51
    const bool ahead = pull.header.queue_offset > got->max.value;
    const bool has_master = replication_.follows_master();
    if (ahead || has_master) {
      code = ahead ? ResponseCode::kPullNotFound : ResponseCode::kPullRetryImmediately;
      next = pull.header.queue_offset;
    }
  }
  wire::RemotingCommand response = pull.request.Refuse(
      code, code == ResponseCode::kSuccess ? "FOUND" : std::string(StatusName(got->status)));
  wire::EncodeHeader(
      wire::PullMessageResponseHeader{.suggest_which_broker_id = NextBroker(pull, *got),
                                      .next_begin_offset = next,
                                      .min_offset = got->min.value,
                                      .max_offset = got->max.value},
      response.ext_fields);
  if (IsByFilterServer(pull.header))
    filter_servers_.NameDifferingGroups(pull.header.topic, response);
  positions_.Answered(ReaderOf(pull));
  if (code == ResponseCode::kPullNotFound || is_blocked)
    return ReplyNotFound(pull, std::move(response));
  RMQ_SIM_ASSERT((code == ResponseCode::kSuccess) == !got->messages.empty());
  if (body.empty()) body = wire::WithoutRecordChecksums(got->messages);
  traffic_.Read(pull.header.consumer_group, pull.header.topic, pull.header.queue_id,
                {.messages = static_cast<uint64_t>(got->message_count),
                 .bytes = remoting::BodySize(response, body)},
                got->next_begin);
  if (!got->messages.empty() || got->status == GetStatus::kNoMatchedMessage) {
    NoteReader(metadata_.clients(), pull, got->next_begin);
  }
  if (self_.config.disable_consume_if_consumer_read_slowly) DisableIfSlow(pull.header, *got);
  pull.request.Reply(std::move(response), std::move(body));
}

// HA-50: a reader of messages that are in no memory is sent to a slave.
int64_t PullProcessor::NextBroker(const PullRequest& pull, const store::GetResult& got) const {
  if (self_.config.ha.elects()) {
    return detours_.BrokerIdFor(pull.request.connection()->id(), self_.runtime.clock().Now());
  }
  if (!self_.config.slave_read_enable || got.messages.empty() || pull.is_mixed) return 0;
  if (self_.role.master() && !replication_.has_replicas()) return 0;
  // The slave would send the reader back (BROKER-52), for it has not seen what was read here.
  if (self_.role.master() && positions_.MayTakeBack(pull.header.topic)) return 0;
  const wire::SubscriptionGroupConfig* group =
      metadata_.groups().FindAdmitted(pull.header.consumer_group);
  if (group == nullptr) return 0;
  return store_.InMemory(got.last_offset) ? group->broker_id
                                          : group->which_broker_when_consume_slowly;
}

// BROKER-97: old messages come from the disk, and push the newest out of the system's memory.
void PullProcessor::DisableIfSlow(const wire::PullMessageRequestHeader& header,
                                  const store::GetResult& got) {
  if (got.messages.empty()) return;
  const int64_t behind = store_.Stats().readable_offset - got.last_offset;
  const wire::SubscriptionGroupConfig* group =
      metadata_.groups().FindAdmitted(header.consumer_group);
  if (behind <= self_.config.consumer_fallbehind_threshold || group == nullptr ||
      !self_.role.master())
    return;
  RMQ_LOG(self_.runtime.log(), kWarn, "broker",
          "consumer group {} lags in topic {} by {} bytes, so its consumption is disabled "
          "(consumerFallbehindThreshold)",
          header.consumer_group, header.topic, behind);
  metadata_.groups().Disable(header.consumer_group);
}

void PullProcessor::ReplyNotFound(PullRequest& pull, wire::RemotingCommand response) {
  if (pull.may_suspend && !self_.requests.closed()) {
    // Only a later message wakes a held pull.
    RMQ_SIM_ASSERT(
        pull.is_mixed ||
        store_.MaxOffset(pull.header.topic, pull.header.queue_id).value_or(QueueOffset{}) <=
            QueueOffset{pull.header.queue_offset});
    const int64_t wait_ms = self_.config.long_polling_enable ? pull.header.suspend_timeout_millis
                                                             : self_.config.short_polling_time_ms;
    const Tick deadline =
        self_.runtime.clock().Now() + milliseconds(std::clamp<int64_t>(wait_ms, 0, kLongestHoldMs));
    pull.request.DropContent();
    pull.charge = ChargeLongPoll(self_.memory, TextBytesOf(pull.header), pull.selector);
    const bool has_memory = pull.charge.has_value();
    if (has_memory && hold_.Hold(pull, deadline, static_cast<size_t>(self_.config.max_held_pulls)))
      return;
    // Java's clients ask again at once after PULL_NOT_FOUND, and 3 s after this.
    return Refuse(
        pull, ResponseCode::kSystemBusy,
        fmt::format("[OVERLOAD]system busy, start flow control for a while: {} pulls wait "
                    "for messages ({})",
                    hold_.held_count(), has_memory ? "maxHeldPulls" : "maxMemoryBytes"));
  }
  pull.request.Reply(std::move(response));
}

}  // namespace rmq::broker
