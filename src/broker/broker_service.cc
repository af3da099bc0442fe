#include "broker/broker_service.h"

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "broker/admin/config_admin.h"
#include "broker/admin/group_admin.h"
#include "broker/admin/store_admin.h"
#include "broker/admin/topic_admin.h"
#include "broker/cluster/replication.h"
#include "broker/consume/assignments.h"
#include "metrics/requests.h"
#include "wire/inspection.h"
#include "wire/mq_version.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using remoting::Access;
using remoting::On;
using wire::RequestCode;
using wire::ResponseCode;

constexpr minutes kPatienceWithBadSectors{2};
constexpr milliseconds kQuietAfterLastPull{100};

BrokerService::BrokerService(BrokerParts& parts)
    : parts_(parts),
      intake_(parts.config, parts.runtime.clock(), parts.store, parts.traffic_stats),
      delays_(parts, intake_),
      timed_(parts, intake_),
      transactions_(parts, intake_),
      send_(parts, intake_),
      retries_(parts, intake_),
      replies_(parts, intake_),
      pull_(parts, dispatcher_),
      offsets_(parts, dispatcher_),
      filter_servers_(parts),
      clients_(parts, filter_servers_, dispatcher_),
      query_(parts),
      dispatcher_(parts.runtime, parts.gate, RequestsOfRole(),
                  {.who = "broker",
                   .refuse = [this](const Request& request) { return RefusalOfStop(request); }}) {}

void BrokerService::Arrived(const store::MessageArrival& arrival) {
  pull_.Arrived(arrival);
  if (!parts_.role.master()) return;
  if (arrival.topic == wire::kScheduleTopic) delays_.Arrived(arrival);
  if (arrival.topic == wire::kTimerTopic) timed_.Arrived();
  if (arrival.topic == wire::kTransHalfTopic) transactions_.Arrived(arrival);
}

Result<void> BrokerService::Load(Context& ctx) {
  RMQ_TRY(delays_.Load(ctx));
  // BROKER-78. A stop ends the wait, and the start with it.
  Context stoppable = ctx.WithCancellation(parts_.runtime.stop());
  const Tick give_up = ctx.Now() + kPatienceWithBadSectors;
  const auto load = [&](auto& duty) -> Result<void> {
    for (;;) {
      Result<void> loaded = duty.Load(ctx);
      if (loaded.has_value() || loaded.error().code() != ErrorCode::kIoError ||
          parts_.store.failure().has_value() || ctx.Now() >= give_up) {
        return loaded;
      }
      RMQ_TRY(stoppable.SleepFor(seconds(1)));
    }
  };
  RMQ_TRY(load(timed_));
  return load(transactions_);
}

Deliveries BrokerService::Progress() const {
  const CommitLogOffset end = parts_.store.MaxCommitLogOffset();
  const bool delivers = parts_.config.timer_wheel_enable;
  return {.delays = delays_.Progress(),
          .oldest_timer = delivers ? std::min(timed_.OldestNeeded(), end).value : 0,
          .log_end = end.value};
}

CommitLogOffset BrokerService::OldestNeeded() const {
  return std::min({delays_.OldestNeeded(), timed_.OldestNeeded(), transactions_.OldestNeeded()});
}

void BrokerService::StartDuties(runtime::Gate& gate) {
  delays_.Start(gate);
  timed_.Start(gate);
  transactions_.Start(gate);
  parts_.runtime.executor().Spawn(
      gate, "filter servers", [this](Context& ctx) { filter_servers_.UpdatePeriodically(ctx); });
}

// What the broker answers, and what each request does to the topic and the group that its header
// names. Rules: spec/wire/broker.md and broker-admin.md.
std::vector<remoting::RequestEntry> BrokerService::Requests() {
  using Code = RequestCode;
  const auto send = On(send_, &SendProcessor::HandleSend);
  const auto reply = On(replies_, &ReplyProcessor::Reply);
  const auto pull = On(pull_, &PullProcessor::HandlePull);
  return {
      // Messages
      {Code::kSendMessage, send, {Access::kSend, "topic"}},
      {Code::kSendMessageV2, send, {Access::kSend, "b"}},
      {Code::kSendBatchMessage, send, {Access::kSend, "b"}},
      {Code::kConsumerSendMsgBack,
       On(retries_, &RetryProcessor::SendBack),
       {Access::kConsume, "originTopic", "group"}},
      {Code::kSendReplyMessage, reply, {Access::kSend, "topic"}},
      {Code::kSendReplyMessageV2, reply, {Access::kSend, "b"}},
      {Code::kRecallMessage, On(timed_, &TimedDelivery::Recall), {Access::kSend, "topic"}},
      {Code::kEndTransaction, On(transactions_, &Transactions::End), {Access::kSend, "topic"}},
      {Code::kResumeCheckHalfMessage,
       On(transactions_, &Transactions::Resume),
       {Access::kChange, "topic"}},
      {Code::kPullMessage, pull, {Access::kConsume, "topic", "consumerGroup"}},
      {Code::kLitePullMessage, pull, {Access::kConsume, "topic", "consumerGroup"}},
      {Code::kQueryMessage, On(query_, &QueryProcessor::QueryMessage), {Access::kRead, "topic"}},
      {Code::kViewMessageById, On(query_, &QueryProcessor::ViewMessage), {Access::kRead, "topic"}},

      // Offsets
      {Code::kQueryConsumerOffset,
       On(offsets_, &OffsetProcessor::QueryConsumerOffset),
       {Access::kConsume, "topic", "consumerGroup"}},
      {Code::kUpdateConsumerOffset,
       On(offsets_, &OffsetProcessor::UpdateConsumerOffset),
       {Access::kConsume, "topic", "consumerGroup"}},
      {Code::kGetMaxOffset, On(offsets_, &OffsetProcessor::GetMaxOffset), {Access::kRead, "topic"}},
      {Code::kGetMinOffset, On(offsets_, &OffsetProcessor::GetMinOffset), {Access::kRead, "topic"}},
      {Code::kSearchOffsetByTimestamp,
       On(offsets_, &OffsetProcessor::SearchOffset),
       {Access::kRead, "topic"}},
      {Code::kGetEarliestMsgStoreTime,
       On(offsets_, &OffsetProcessor::GetEarliestStoreTime),
       {Access::kRead, "topic"}},

      // Clients
      {Code::kHeartBeat, On(clients_, &ClientProcessor::Heartbeat)},
      {Code::kUnregisterClient, On(clients_, &ClientProcessor::Unregister)},
      {Code::kGetConsumerListByGroup,
       On(clients_, &ClientProcessor::ListConsumers),
       {Access::kConsume, {}, "consumerGroup"}},
      {Code::kCheckClientConfig, On(clients_, &ClientProcessor::CheckConfig)},
      {Code::kLockBatchMq, On(clients_, &ClientProcessor::LockQueues)},
      {Code::kUnlockBatchMq, On(clients_, &ClientProcessor::UnlockQueues)},
      {Code::kQueryAssignment, On(parts_, QueryAssignment)},
      {Code::kSetMessageRequestMode, On(parts_, SetRequestMode), {Access::kChange}},
      {Code::kGetAllMessageRequestMode, On(parts_, ListRequestModes)},
      {Code::kRegisterFilterServer, On(filter_servers_, &FilterServers::Register)},
      {Code::kRegisterMessageFilterClass, On(clients_, &ClientProcessor::CheckCondition)},

      // Topics
      {Code::kUpdateAndCreateTopic, On(parts_, UpdateTopic), {Access::kChange, "topic"}},
      {Code::kUpdateAndCreateTopicList, On(parts_, UpdateTopicList), {Access::kChange}},
      {Code::kDeleteTopicInBroker,
       On(*this, &BrokerService::DeleteTopicAndWakeReaders),
       {Access::kDelete, "topic"}},
      {Code::kGetAllTopicConfig, On(parts_, ListTopicConfigs)},
      {Code::kGetTopicConfig, On(parts_, ReadTopicConfig), {Access::kRead, "topic"}},
      {Code::kGetTopicStatsInfo, On(parts_, CountTopic), {Access::kRead, "topic"}},
      {Code::kGetSystemTopicListFromBroker, On(parts_, ListSystemTopics)},

      // Groups
      {Code::kUpdateAndCreateSubscriptionGroup, On(parts_, UpdateGroup), {Access::kChange}},
      {Code::kUpdateAndCreateSubscriptionGroupList, On(parts_, UpdateGroupList), {Access::kChange}},
      {Code::kDeleteSubscriptionGroup, On(parts_, DeleteGroup), {Access::kDelete, {}, "groupName"}},
      {Code::kGetAllSubscriptionGroupConfig, On(parts_, ListGroups)},
      {Code::kGetSubscriptionGroupConfig, On(parts_, ReadGroup), {Access::kRead, {}, "group"}},
      {Code::kGetConsumerConnectionList,
       On(parts_, ListConsumerConnections),
       {Access::kRead, {}, "consumerGroup"}},
      {Code::kGetProducerConnectionList,
       On(parts_, ListProducerConnections),
       {Access::kRead, {}, "producerGroup"}},
      {Code::kGetAllProducerInfo, On(parts_, ListAllProducers)},
      {Code::kGetConsumeStats,
       On(parts_, CountConsumption),
       {Access::kRead, "topic", "consumerGroup"}},
      {Code::kGetBrokerConsumeStats, On(parts_, CountAllConsumption)},
      {Code::kQueryConsumeTimeSpan, On(parts_, ConsumeTimeSpan), {Access::kRead, "topic", "group"}},
      {Code::kQueryTopicConsumeByWho, On(parts_, GroupsOfTopic), {Access::kRead, "topic"}},
      {Code::kQueryTopicsByConsumer, On(parts_, TopicsOfGroup), {Access::kRead, {}, "group"}},
      {Code::kQuerySubscriptionByConsumer,
       On(parts_, SubscriptionOfGroup),
       {Access::kRead, "topic", "group"}},
      {Code::kGetAllConsumerOffset, On(parts_, AllConsumerOffsets)},
      {Code::kGetAllDelayOffset, On(*this, &BrokerService::ListDelayOffsets)},
      {Code::kGetTimerCheckPoint, On(timed_, &TimedDelivery::ReadCheckpoint)},
      {Code::kGetTimerMetrics, On(timed_, &TimedDelivery::ReadCounts)},
      {Code::kCloneGroupOffset, On(parts_, CloneOffsets), {Access::kChange, "topic", "destGroup"}},
      {Code::kInvokeBrokerToResetOffset,
       On(parts_, ResetOffsets),
       {Access::kChange, "topic", "group"}},
      {Code::kGetConsumerRunningInfo, On(parts_, AskClient), {Access::kRead, {}, "consumerGroup"}},
      {Code::kConsumeMessageDirectly,
       On(parts_, HandMessageToClient),
       {Access::kChange, {}, "consumerGroup"}},

      // The broker itself
      {Code::kCleanExpiredConsumeQueue, On(parts_, CleanExpiredQueues), {Access::kDelete}},
      {Code::kCleanUnusedTopic, On(parts_, CleanUnusedTopics), {Access::kDelete}},
      {Code::kDeleteExpiredCommitLog, On(parts_, DeleteExpiredCommitLog), {Access::kDelete}},
      {Code::kQueryConsumeQueue, On(parts_, ReadConsumeQueue), {Access::kRead, "topic"}},
      {Code::kGetBrokerHaStatus, On(parts_.replication, &Replication::Status)},
      {Code::kExchangeBrokerHaInfo, On(parts_, ReplicationAddress)},
      {Code::kGetColdDataFlowCtrInfo, On(parts_, ColdReaders)},
      {Code::kGetBrokerConfig, On(parts_, ReadConfigText)},
      {Code::kUpdateBrokerConfig, On(parts_, UpdateConfig), {Access::kChange}},
      {Code::kGetBrokerRuntimeInfo, On(*this, &BrokerService::DescribeBroker)},
      {Code::kViewBrokerStatsData, On(parts_, ViewTraffic)},
  };
}

// HA-52: a replica changes neither log nor tables.
std::vector<remoting::RequestEntry> BrokerService::RequestsOfRole() {
  std::vector<remoting::RequestEntry> entries = Requests();
  if (parts_.role.master()) return entries;
  constexpr std::array kOfEveryRole = {RequestCode::kUpdateBrokerConfig,
                                       RequestCode::kDeleteExpiredCommitLog,
                                       RequestCode::kConsumeMessageDirectly};
  for (remoting::RequestEntry& entry : entries) {
    const Access access = entry.subject.access;
    const bool consumes = access == Access::kConsume && parts_.role.serves_consumers &&
                          entry.code != RequestCode::kConsumerSendMsgBack;
    const bool locks =
        entry.code == RequestCode::kLockBatchMq || entry.code == RequestCode::kUnlockBatchMq;
    if ((access == Access::kNone && !locks) || access == Access::kRead || consumes ||
        std::ranges::find(kOfEveryRole, entry.code) != kOfEveryRole.end()) {
      continue;
    }
    entry.handler = remoting::QuickHandler([this](Request& request) -> Answer {
      return request.Refuse(ResponseCode::kServiceNotAvailable,
                            fmt::format("{} is a slave of {}: ask its master", parts_.address(),
                                        parts_.config.broker_name));
    });
  }
  return entries;
}

std::optional<wire::RemotingCommand> BrokerService::RefusalOfStop(const Request& request) {
  const wire::RemotingCommand& command = request.command();
  // One-way senders hear nothing: what can still be done for them is done.
  if (!leaving_ || command.IsOneway()) return std::nullopt;
  const RequestCode code = request.code();
  // After this answer every client pauses before it pulls again.
  if (code == RequestCode::kPullMessage || code == RequestCode::kLitePullMessage) {
    RMQ_REACHED("broker: a pull comes too late");
    last_pull_ = request.arrived();
    return request.Refuse(ResponseCode::kServiceNotAvailable, "this broker is stopping");
  }
  // Older clients don't know the code and would take it for a failure.
  if (command.version > wire::kVersion5_3_1) {
    RMQ_REACHED("broker: a client is sent away");
    return request.Refuse(ResponseCode::kGoAway, "please go away, this broker is stopping");
  }
  const bool stores = code == RequestCode::kSendMessage || code == RequestCode::kSendMessageV2 ||
                      code == RequestCode::kSendBatchMessage ||
                      code == RequestCode::kConsumerSendMsgBack;
  if (!refuses_sends_ || !stores) return std::nullopt;
  RMQ_REACHED("broker: a send comes too late");
  return request.Refuse(ResponseCode::kServiceNotAvailable, "this broker is stopping");
}

void BrokerService::ConnectionClosed(remoting::Connection& connection) {
  pull_.ConnectionClosed(connection);
  parts_.clients.ConnectionClosed(connection);
  filter_servers_.ConnectionClosed(connection);
}

void BrokerService::SendClientsAway() {
  leaving_ = true;
  if (pull_.held_count() > 0) last_pull_ = parts_.runtime.clock().Now();
  pull_.ReleaseAll();
}

void BrokerService::WaitForLastPulls(Context& ctx) const {
  if (!last_pull_.has_value()) return;
  while (ctx.Now() < *last_pull_ + kQuietAfterLastPull) {
    if (!ctx.SleepUntil(*last_pull_ + kQuietAfterLastPull).has_value()) return;
  }
}

void BrokerService::FinishSends(Context& ctx) {
  refuses_sends_ = true;
  send_.WaitForAnswers(ctx);
}

// Readers that wait in a queue of the topic learn now that it is gone: a topic of the same name
// begins anew, and may be further than they are by then.
Answer BrokerService::DeleteTopicAndWakeReaders(Context& ctx, Request& request) {
  Answer answer = DeleteTopic(ctx, parts_, request);
  pull_.ReleaseAll();
  return answer;
}

Answer BrokerService::ListDelayOffsets(Request& request) {
  return request.OkWithJson(parts_.role.master() ? delays_.Progress()
                                                 : parts_.metadata.deliveries().delays());
}

Result<void> BrokerService::Measure(Context& ctx, Context& reading, metrics::Page& page) {
  const BrokerConfig::Measured& wanted = parts_.config.measured;
  if (wanted.stats) {
    auto& waiting = page.Gauge("rocketmq_processor_watermark", "Requests that wait for the store.");
    waiting.Add(static_cast<int64_t>(send_.unanswered_count()), R"(processor="send")");
    waiting.Add(static_cast<int64_t>(pull_.cold_read_count()), R"(processor="pull")");
  }
  if (wanted.requests) metrics::MeasureRequests(dispatcher_.stats(), page);
  parts_.dropped.Measure(page);
  if (!parts_.role.master()) return {};
  if (wanted.store) RMQ_TRY(timed_.Measure(ctx, page));
  if (wanted.transactions) RMQ_TRY(transactions_.Measure(ctx, reading, page));
  return {};
}

Answer BrokerService::DescribeBroker(Context& ctx, Request& request) {
  const auto inspected = request.command().ext_fields.Find(wire::kInspectField);
  if (inspected == wire::kInspectStore) return InspectStore(ctx, parts_, request);
  if (inspected == wire::kInspectTransactions) return transactions_.Inspect(request);
  RMQ_TRY(wire::KVTable state, RuntimeInfo(ctx, parts_));
  delays_.Describe(state.table);
  timed_.Describe(state.table);
  state.table["transactionsOpen"] = fmt::to_string(transactions_.open_count());
  parts_.dropped.Describe(state.table);
  // BROKER-103.
  const store::StoreStats store = parts_.store.Stats();
  const std::pair<std::string_view, size_t> in_use[] = {
      {"clientConnections", parts_.clients.connection_count()},
      {"consumerGroups", parts_.clients.consumers().size()},
      {"producerGroups", parts_.clients.producers().size()},
      {"groupsWithLocks", parts_.queue_locks.group_count()},
      {"heldPulls", pull_.held_count()},
      {"awaitedQueues", pull_.awaited_queue_count()},
      {"coldReads", pull_.cold_read_count()},
      {"sends", send_.unanswered_count()},
      {"puts", store.pending_put_count},
      {"putBytes", store.pending_put_bytes},
      {"otherSlowRequests", parts_.gate.fiber_count() - 1}};
  for (const auto& [name, count] : in_use)
    state.table[fmt::format("inUse_{}", name)] = fmt::to_string(count);
  dispatcher_.stats().Describe(state.table);
  const auto since = request.command().ext_fields.Find(wire::kSurveyField);
  if (!since.has_value()) return request.OkWithJson(state);
  wire::BrokerSurvey survey = surveyor_.Survey(ctx, *since);
  survey.status = std::move(state.table);
  survey.status["fileReservedTime"] = fmt::to_string(parts_.config.file_reserved_time_hours);
  parts_.replication.DescribeHistory(survey.status);
  wire::RemotingCommand response = request.OkWithJson(survey);
  response.ext_fields.Set(wire::kSurveyField, survey.version);
  return response;
}

wire::BrokerSurvey BrokerService::Glance(std::string_view since) {
  wire::BrokerSurvey survey = surveyor_.Glance(since);
  survey.status = StoreStatus(parts_);
  survey.status["transactionsOpen"] = fmt::to_string(transactions_.open_count());
  parts_.dropped.Describe(survey.status);
  return survey;
}

}  // namespace rmq::broker
