#include "harness/model/lease_rule.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "broker/pop/pop_target.h"
#include "harness/cluster/cluster.h"
#include "harness/cluster/log_on_disk.h"
#include "wire/base64.h"
#include "wire/header_codec.h"
#include "wire/light_queues.h"
#include "wire/lite_headers.h"
#include "wire/subscription_group_config.h"

namespace rmq::simtest {
namespace {

using wire::RequestCode;
using wire::ResponseCode;

bool AsksToPop(const Exchange& call) {
  return call.code() == RequestCode::kPopMessage || call.code() == RequestCode::kPopLiteMessage;
}

// After any other response the request may or may not take effect.
bool TellsOutcome(const wire::RemotingCommand& response) {
  using enum ResponseCode;
  constexpr std::array kCodes = {kSuccess,      kPollingTimeout, kPollingFull,
                                 kNoPermission, kTopicNotExist,  kInvalidParameter};
  return std::ranges::count(kCodes, response.response_code()) > 0;
}

nanoseconds InvisibleTimeIn(const Exchange& call) {
  return milliseconds(std::clamp<int64_t>(NumberField(call.request, "invisibleTime"), 0,
                                          wire::kMaxInvisibleTimeMs));
}

// A broker's clock may run faster than the simulator's.
nanoseconds WithoutDrift(nanoseconds period) {
  return period - period / 1000 - milliseconds(10);
}

std::vector<wire::SubscriptionGroupConfig> GroupSettingsIn(const Exchange& call) {
  if (call.code() == RequestCode::kUpdateAndCreateSubscriptionGroup) {
    const auto one = wire::FromJson<wire::SubscriptionGroupConfig>(call.request.body);
    if (one.has_value()) return {*one};
  } else if (call.code() == RequestCode::kUpdateAndCreateSubscriptionGroupList) {
    const auto list = wire::FromJson<wire::SubscriptionGroupList>(call.request.body);
    if (list.has_value()) return list->group_config_list;
  }
  return {};
}

}  // namespace

// A pop that has returned messages.
struct LeaseRule::Pop {
  const Exchange& call;
  std::string group;
  std::string topic;
  Fact fact;
  Settings& settings;
  const Fact* settings_written = nullptr;  // at this broker, before the pop began
  bool is_in_order = false;
  bool order_rests_on_settings = false;
  int open_pops = 0;
  std::map<const Lease*, int32_t> earlier_attempts = {};  // of the messages so far
};

// --- what a request names ---

// CURSOR-1, LITE-7.
std::vector<LeaseRule::Scope> LeaseRule::ResetsIn(const Exchange& call) {
  const auto field = [&](std::string_view name) { return TextField(call.request, name); };
  switch (call.code()) {
    case RequestCode::kInvokeBrokerToResetOffset:
      return {{call.broker, field("group"), field("topic")}};
    case RequestCode::kUpdateConsumerOffset:
      return {{call.broker, field("consumerGroup"), field("topic")}};
    case RequestCode::kCloneGroupOffset:
      return {{call.broker, field("destGroup"), field("topic")}};
    case RequestCode::kDeleteSubscriptionGroup:
      return {{call.broker, field("groupName"), ""}};
    case RequestCode::kDeleteTopicInBroker:
      return {{call.broker, "", field("topic")}};
    case RequestCode::kDeleteTopicInBrokerList:
    case RequestCode::kDeleteSubscriptionGroupList:
      return {{call.broker, "", ""}};
    case RequestCode::kLiteSubscriptionCtl: {
      std::vector<Scope> scopes;
      const auto body = wire::FromJson<wire::LiteSubscriptionCtlRequestBody>(call.request.body);
      if (!body.has_value()) return {};
      for (const wire::LiteSubscriptionRequest& one : body->subscription_set) {
        const Settings& settings = settings_[one.group];
        const bool may_reset = one.offset_option.has_value() || settings.resets_lite_topics ||
                               settings.written.empty();
        if (one.action == wire::LiteAction::kCompleteAdd || !may_reset) continue;
        scopes.emplace_back(call.broker, one.group, one.topic);
      }
      return scopes;
    }
    default:
      return {};
  }
}

LeaseRule::Receipt LeaseRule::Find(int broker, const wire::AckMessageRequestHeader& ack) {
  const std::string topic =
      ack.lite_topic.empty() ? ack.topic : wire::LiteQueueName(ack.topic, ack.lite_topic);
  const auto queue = queues_.find({{broker, ack.consumer_group, topic}, ack.queue_id});
  if (queue == queues_.end()) return {};
  const auto lease = queue->second.leases.find(ack.offset);
  if (lease == queue->second.leases.end()) return {};
  return {.queue = &queue->second, .lease = &lease->second};
}

// The known messages that an ack, a batch of acks or a change names.
std::vector<LeaseRule::Receipt> LeaseRule::ReceiptsIn(const Exchange& call) {
  std::vector<Receipt> receipts;
  const auto add = [&](const wire::AckMessageRequestHeader& ack, int64_t pop_time) {
    Receipt receipt = Find(call.broker, ack);
    receipt.pop_time = pop_time;
    if (receipt.lease != nullptr) receipts.push_back(receipt);
  };
  if (call.code() == RequestCode::kBatchAckMessage) {
    const auto body = wire::FromJson<wire::BatchAckMessageRequestBody>(call.request.body);
    if (!body.has_value()) return {};
    for (const wire::BatchAck& ack : body->acks) {
      const std::string bits = wire::FromBase64(ack.bits).value_or("");
      const auto source = wire::ParsePopSource(ack.retry).value_or(wire::PopSource::kTopic);
      for (size_t i = 0; i < 8 * bits.size() && ack.start_offset < INT64_MAX / 2; ++i) {
        if ((static_cast<uint8_t>(bits[i / 8]) >> i % 8 & 1) == 0) continue;
        add({.consumer_group = ack.consumer_group,
             .topic = wire::TopicOfSource(source, ack.topic, ack.consumer_group),
             .queue_id = ack.queue_id,
             .offset = ack.start_offset + static_cast<int64_t>(i)},
            ack.pop_time);
      }
    }
  } else if (call.code() == RequestCode::kAckMessage ||
             call.code() == RequestCode::kChangeMessageInvisibleTime) {
    const auto ack = wire::DecodeHeader<wire::AckMessageRequestHeader>(call.request);
    const auto handle = wire::ReceiptHandle::Parse(TextField(call.request, "extraInfo"));
    if (ack.has_value() && handle.has_value()) add(*ack, handle->pop_time);
  }
  return receipts;
}

// POP-12: those that a pop or a renewal names.
std::vector<LeaseRule::Holder*> LeaseRule::HoldersIn(const Exchange& call) {
  std::vector<Holder*> named;
  const std::string names = TextField(call.request, AsksToPop(call) ? "holder" : "holders");
  for (std::string_view rest = names; !rest.empty();) {
    named.push_back(&holders_[{call.broker, std::string(TakePart(rest, ' '))}]);
  }
  return named;
}

int LeaseRule::ConfirmationsOf(const std::string& group, const std::string& topic,
                               const wire::ReceiptHandle& handle) {
  const Receipt receipt =
      Find(Cluster::BrokerNamed(handle.broker_name), {.consumer_group = group,
                                                      .topic = handle.RealTopic(topic, group),
                                                      .queue_id = handle.queue_id,
                                                      .offset = handle.offset,
                                                      .lite_topic = handle.lite_topic});
  return receipt.lease == nullptr ? 0 : receipt.lease->confirmations;
}

// --- requests and responses ---

void LeaseRule::Requested(const Exchange& call) {
  if (call.broker < 0) return;
  for (const Scope& scope : ResetsIn(call)) ++resets_[scope].open;
  for (const wire::SubscriptionGroupConfig& config : GroupSettingsIn(call)) {
    Settings& settings = settings_[config.group_name];
    const int64_t limit = int64_t{std::max(config.retry_max_times, 0)} + 1;
    settings.least_limit = std::min(settings.least_limit, limit);
    settings.most_limit = std::max(settings.most_limit, limit);
    settings.is_always_orderly &= config.consume_message_orderly;
    settings.resets_lite_topics |= call.request.body.text().contains("lite.sub.reset");
  }
  if (call.code() == RequestCode::kDeleteSubscriptionGroup) {
    settings_[TextField(call.request, "groupName")].written.clear();
  }
  const bool is_change = call.code() == RequestCode::kChangeMessageInvisibleTime;
  if (AsksToPop(call)) {
    ++open_pops_[{call.broker, TextField(call.request, "consumerGroup"),
                  TextField(call.request, "topic")}];
    open_attempt_ids_.insert(TextField(call.request, "attemptId"));
  }
  if (AsksToPop(call) || is_change) {
    for (Holder* holder : HoldersIn(call)) {
      holder->shortest_period = std::min(holder->shortest_period, InvisibleTimeIn(call));
    }
  }
  for (const auto& [queue, lease, pop_time] : ReceiptsIn(call)) {
    if (pop_time != lease->pop_time) continue;
    if (is_change) {
      lease->changes_overlap |= ++lease->open_changes > 1;
      lease->period = std::min(lease->period, call.began.at - lease->since + InvisibleTimeIn(call));
      if (TextField(call.request, "suspend") == "true") {
        lease->least_attempts = lease->earlier_attempts;
      }
    } else if (lease->message_group.has_value()) {
      queue->message_groups[*lease->message_group].open.erase(lease->commit_log_offset);
    }
  }
}

void LeaseRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  if (call.broker < 0 || !TellsOutcome(response)) return;
  const Tick now = oracle_.Now().at;
  for (const Scope& scope : ResetsIn(call)) resets_[scope] = {resets_[scope].open - 1, now};
  if (AsksToPop(call)) return PopAnswered(call, response);
  if (response.response_code() != ResponseCode::kSuccess) return;
  for (const wire::SubscriptionGroupConfig& config : GroupSettingsIn(call)) {
    settings_[config.group_name].written.try_emplace(call.broker, call.began, now);
  }
  if (call.code() == RequestCode::kChangeMessageInvisibleTime) return ChangeAnswered(call);
  for (const auto& [queue, lease, pop_time] : ReceiptsIn(call)) {
    ++lease->confirmations;
    if (pop_time < lease->first_pop_time || pop_time > lease->pop_time || lease->acked) continue;
    lease->acked = lease->fact.answered = now;
  }
}

void LeaseRule::Pushed(const Exchange& call) {
  if (call.code() != RequestCode::kNotifyUnsubscribeLite) return;
  const auto field = [&](const char* name) { return TextField(call.request, name); };
  displaced_clients_[field("consumerGroup")] += field("clientId");
}

void LeaseRule::ChangeAnswered(const Exchange& call) {
  const Tick now = oracle_.Now().at;
  for (const auto& [queue, lease, pop_time] : ReceiptsIn(call)) {
    ++lease->confirmations;
    if (pop_time != lease->pop_time) continue;
    --lease->open_changes;
    lease->fact.answered = now;
    lease->holder = nullptr;
    if (lease->changes_overlap) continue;
    lease->since = call.began.at;
    lease->period = InvisibleTimeIn(call);
    lease->most_attempts = lease->least_attempts;
  }
  for (Holder* holder : HoldersIn(call)) {
    std::erase_if(holder->leases, [&](const Lease* lease) {
      return lease->holder != holder || lease->acked.has_value();
    });
    for (Lease* lease : holder->leases) {
      // A renewal that comes too late is answered with success, too.
      const nanoseconds period = std::min(lease->period, holder->shortest_period);
      if (lease->open_changes > 0 || now - lease->since >= WithoutDrift(period)) continue;
      lease->since = std::max(lease->since, call.began.at);
      lease->fact.answered = now;
    }
  }
}

void LeaseRule::PopAnswered(const Exchange& call, const wire::RemotingCommand& response) {
  const std::string group = TextField(call.request, "consumerGroup");
  const std::string topic = TextField(call.request, "topic");
  const int open_pops = --open_pops_[{call.broker, group, topic}];
  open_attempt_ids_.erase(open_attempt_ids_.find(TextField(call.request, "attemptId")));
  auto batch = client::ReadPopAnswer({.topic = topic}, call.broker_name(), response);
  if (!batch.has_value() || batch->empty()) return;

  Pop pop{call, group, topic, {call.began, oracle_.Now().at}, settings_[group]};
  pop.open_pops = open_pops;
  const auto written = pop.settings.written.find(call.broker);
  if (written != pop.settings.written.end() && written->second.answered <= call.began.at) {
    pop.settings_written = &written->second;
  }
  const bool is_lite = call.code() == RequestCode::kPopLiteMessage;
  const std::string order = TextField(call.request, "order");
  pop.is_in_order =
      is_lite || order == "true" || NumberField(response, "reviveQid") == wire::kOrderlyReviveQid;
  pop.order_rests_on_settings = !pop.is_in_order && pop.settings_written != nullptr &&
                                pop.settings.is_always_orderly &&
                                (order.empty() || pop.settings.is_order_expected);
  // The parts of a batch that is stored as one record have one handle.
  batch->erase(std::ranges::unique(*batch, {}, &client::PoppedMessage::handle).begin(),
               batch->end());
  for (client::PoppedMessage& popped : *batch) {
    if (is_lite) {
      popped.handle.lite_topic =
          popped.message->properties.Find(wire::kPropertyLiteTopic).value_or("");
    }
    Deliver(pop, popped);
  }
  const int64_t asked = NumberField(call.request, is_lite ? "maxMsgNum" : "maxMsgNums");
  if (std::ssize(*batch) <= asked) return;
  oracle_.Report("I7", fmt::format("{} pops {} messages of {} at {}, and has asked for {}", group,
                                   batch->size(), topic, call.broker_name(), asked));
}

void LeaseRule::Deliver(Pop& pop, const client::PoppedMessage& popped) {
  const auto& [message, handle] = popped;
  const bool is_lite = !handle.lite_topic.empty();
  const std::string topic = is_lite ? wire::LiteQueueName(pop.topic, handle.lite_topic)
                                    : handle.RealTopic(pop.topic, pop.group);
  Queue& queue = queues_[{{pop.call.broker, pop.group, topic}, handle.queue_id}];
  Lease& lease = queue.leases[handle.offset];
  const int32_t earlier_attempts = std::min(message->reconsume_times, INT32_MAX - 1);
  pop.earlier_attempts[&lease] = earlier_attempts;
  // A replica may forward a response so slowly that the next delivery overtakes it.
  if (handle.pop_time < lease.pop_time && pop.call.began.at <= lease.fact.answered) return;

  const bool is_first = lease.commit_log_offset != message->commit_log_offset.value ||
                        MayBeReset(pop, lease.fact.began.at);
  if (!is_first) CheckAgain(pop, lease, earlier_attempts, handle.pop_time);
  if (lease.message_group.has_value()) {
    queue.message_groups[*lease.message_group].open.erase(lease.commit_log_offset);
  }
  lease = {
      .record = std::string(RecordId(message->properties.ToString(), message->body.text())),
      .unique_key = std::string(message->properties.Find(wire::kPropertyUniqKey).value_or("")),
      .commit_log_offset = message->commit_log_offset.value,
      .fact = pop.fact,
      .first_pop_time = is_first || earlier_attempts == 0 ? handle.pop_time : lease.first_pop_time,
      .pop_time = handle.pop_time,
      .attempts_before_first = is_first ? earlier_attempts : lease.attempts_before_first,
      .earlier_attempts = earlier_attempts,
      .least_attempts = earlier_attempts + 1,
      .most_attempts = earlier_attempts + 1,
      .since = pop.call.began.at,
      .period = InvisibleTimeIn(pop.call),
      .attempt_id = pop.is_in_order ? TextField(pop.call.request, "attemptId") : "",
      .confirmations = lease.confirmations};
  for (Holder* holder : HoldersIn(pop.call)) {
    lease.holder = holder;
    holder->leases.insert(&lease);
  }

  // ORACLE-64. From its last attempt on, the message is owed to the group or to its dead letters,
  // unless only the hash of its tag matches. A client acknowledges such a message unseen.
  const int64_t limit = pop.settings.most_limit;
  if (limit > 0 && earlier_attempts + 1 >= limit) {
    const ParsedFilter* const filter =
        filters_.Parse(TextField(pop.call.request, "expType"), TextField(pop.call.request, "exp"));
    if (filter == nullptr || filter->Selects(message->properties.ToString())) {
      oracle_.GivenUp(pop.group, lease.record);
    }
  }
  if (pop.settings_written != nullptr &&
      int64_t{earlier_attempts} - lease.attempts_before_first >= limit) {
    const Fact written{{pop.settings_written->began.at, oracle_.Now().cuts},
                       pop.settings_written->answered};
    Report("I6", pop, lease, written, "though it has used up its attempts");
  }

  // POP-20: retries come in no order.
  const bool is_retry =
      handle.retry != wire::PopSource::kTopic || handle.queue_id >= broker::kFirstPullRetryQueueId;
  if (is_retry || !(pop.is_in_order || pop.order_rests_on_settings)) return;
  lease.message_group =
      is_lite ? "" : message->properties.Find(wire::kPropertyShardingKey).value_or("");
  CheckOrder(pop, queue.message_groups[*lease.message_group], lease, is_first);
}

// --- checks ---

// ORACLE-61, ORACLE-62.
void LeaseRule::CheckAgain(const Pop& pop, const Lease& lease, int32_t earlier_attempts,
                           int64_t pop_time) {
  // POP-9: a pop gets the messages of its attempt again.
  const bool is_repeated =
      !lease.attempt_id.empty() && lease.attempt_id == TextField(pop.call.request, "attemptId");
  const bool may_be_repeated =
      is_repeated || (!lease.attempt_id.empty() && open_attempt_ids_.contains(lease.attempt_id));
  const nanoseconds period =
      std::min(lease.period, lease.holder ? lease.holder->shortest_period : lease.period);
  const nanoseconds early = lease.since + WithoutDrift(period) - pop.fact.answered;
  std::string fault;
  if (lease.acked.has_value() && *lease.acked <= pop.call.began.at) {
    fault = "after it was acknowledged";
  } else if (early > nanoseconds(0) && !may_be_repeated) {
    fault = fmt::format("{} ms before its lease ends", early / milliseconds(1));
  } else if (earlier_attempts < lease.least_attempts - (may_be_repeated ? 1 : 0) ||
             earlier_attempts - pop.open_pops > lease.most_attempts) {
    fault =
        fmt::format("as attempt {}, after attempt {}", earlier_attempts + 1, lease.least_attempts);
  } else if (pop_time <= lease.pop_time && !may_be_repeated) {
    fault = "with a popTime that is not later than that of its last delivery (POP-7)";
  }
  if (!fault.empty()) Report("I7", pop, lease, lease.fact, fault);
}

// ORACLE-63. The CommitLog has the order of the queue, also of one that has begun anew.
void LeaseRule::CheckOrder(const Pop& pop, MessageGroup& group, const Lease& lease, bool is_first) {
  const auto report = [&](const Fact& fact, const std::string& what) {
    if (MayBeReset(pop, std::min(fact.began.at, pop.call.began.at))) return;
    if (pop.order_rests_on_settings &&
        Excuses(Promise::kLeaseKept, pop, lease.record, *pop.settings_written)) {
      return;
    }
    Report("I8", pop, lease, fact, what);
  };
  const int64_t limit =
      pop.settings_written != nullptr
          ? pop.settings.least_limit
          : std::min<int64_t>(pop.settings.least_limit,
                              wire::SubscriptionGroupConfig().retry_max_times + 1);
  for (auto at = group.open.begin(); at != group.open.lower_bound(lease.commit_log_offset);) {
    const Lease& earlier = *at->second;
    const auto together = pop.earlier_attempts.find(&earlier);
    if (together != pop.earlier_attempts.end() &&
        (together->second == 0 || pop.earlier_attempts.at(&lease) > 0)) {
      ++at;
      continue;
    }
    at = group.open.erase(at);
    const bool may_be_dead_letter = together == pop.earlier_attempts.end() &&
                                    int64_t{earlier.most_attempts} + pop.open_pops >= limit;
    if (may_be_dead_letter || oracle_.MayBeUnselected(pop.call.broker, earlier.unique_key) ||
        MayBeReset(pop, earlier.fact.began.at) ||
        oracle_.Excuses(Promise::kInOrder, SubjectOfMessage(pop, earlier)) ||
        Excuses(Promise::kLeaseKept, pop, earlier.record, earlier.fact)) {
      continue;
    }
    report(earlier.fact, fmt::format("before '{}' is acknowledged", earlier.record));
  }
  const bool is_behind = lease.commit_log_offset < group.newest;
  if (is_behind && is_first && group.newest_fact.answered <= pop.call.began.at) {
    report(group.newest_fact, "for the first time after a later message of its message group");
  }
  if (!is_behind) {
    group.newest = lease.commit_log_offset;
    group.newest_fact = pop.fact;
  }
  group.open[lease.commit_log_offset] = &lease;
}

bool LeaseRule::MayBeReset(const Pop& pop, Tick since) const {
  const int broker = pop.call.broker;
  const std::array<Scope, 4> scopes = {{{broker, pop.group, pop.topic},
                                        {broker, pop.group, ""},
                                        {broker, "", pop.topic},
                                        {broker, "", ""}}};
  return std::ranges::any_of(scopes, [&](const Scope& scope) {
    const auto resets = resets_.find(scope);
    return resets != resets_.end() && (resets->second.open > 0 || since <= resets->second.until);
  });
}

// A purge or the topic's reserve.time may have taken it since it was sent. The pop of a light queue
// does not name that topic.
Subject LeaseRule::SubjectOfMessage(const Pop& pop, const Lease& lease) const {
  const auto [sent_at, topic] = oracle_.OriginOf(lease.record);
  return {.broker = pop.call.broker_name(),
          .record = lease.record,
          .topic = topic.empty() ? pop.topic : topic,
          .began = {sent_at, lease.fact.began.cuts}};
}

bool LeaseRule::Excuses(Promise promise, const Pop& pop, const std::string& record,
                        const Fact& fact) {
  return oracle_.Excuses(promise, {.broker = pop.call.broker_name(),
                                   .record = record,
                                   .topic = pop.topic,
                                   .item = pop.group,
                                   .began = fact.began,
                                   .answered = fact.answered});
}

// The pop contradicts `fact`, so a fault may have undone either.
void LeaseRule::Report(const char* checker, const Pop& pop, const Lease& lease, const Fact& fact,
                       const std::string& what) {
  if (Excuses(Promise::kLeaseKept, pop, lease.record, fact) ||
      Excuses(Promise::kLeaseKept, pop, lease.record, pop.fact)) {
    return;
  }
  oracle_.Report(checker, fmt::format("{} pops '{}' of {} at {} {}", pop.group, lease.record,
                                      pop.topic, pop.call.broker_name(), what));
}

}  // namespace rmq::simtest
