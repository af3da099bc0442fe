#include "broker/broker_service.h"

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "broker/admin/memory_use.h"
#include "broker/admin/resource_use.h"
#include "broker/guard/proving_handler.h"
#include "metrics/requests.h"
#include "wire/disk_usage.h"
#include "wire/inspection.h"
#include "wire/mq_version.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using remoting::Access;
using remoting::On;
using wire::RequestCode;
using wire::ResponseCode;

constexpr milliseconds kQuietAfterLastPull{100};
// Less than a DLedger leader waits for the end of its session.
constexpr milliseconds kLastAcksTimeout{300};

BrokerService::BrokerService(BrokerCore& core, const LocalBroker& self, Peers& peers)
    : core_(core),
      self_(self),
      changes_(self, *core.store, core.metadata, *core.replication, core.announcements),
      // Readers that wait in a queue of a deleted topic learn now that it is gone: a topic of the
      // same name begins anew, and may be further than they are by then.
      catalog_(self, core.metadata, core.guard, changes_, peers, [this] { pull_.ReleaseAll(); }),
      filter_servers_(self, core.metadata.topics(), core.clients, core.metadata.cursors(),
                      core.rewinder),
      intake_(self, *core.store, core.metadata.topics(), core.stats.traffic,
              core.metadata.stored_bytes()),
      usage_(self.config, core.metadata),
      delays_(self, *core.store, intake_, core.metadata.topics(), core.stats.dropped),
      timed_(self, *core.store, intake_, core.metadata.topics(), core.stats),
      transactions_(self, *core.store, intake_, core.metadata.cursors(),
                    core.metadata.grace_periods(), core.clients, core.stats, core.guard),
      background_(self.runtime, *core.store, {&delays_, &timed_, &transactions_}),
      deduplicator_(self, *core.store, intake_, core.metadata,
                    {.delays = delays_, .timed = timed_, .transactions = transactions_}),
      send_(self, intake_, deduplicator_, core.metadata, changes_, core.stats, core.guard,
            dispatcher_),
      retries_(self, *core.store, intake_, core.metadata, core.rewinder, core.stats, core.guard),
      replies_(self, intake_, core.metadata.topics(), core.clients, peers, core.guard),
      group_copier_(self, core.metadata, peers),
      starts_(self, *core.store, core.metadata, peers),
      shared_queues_(self, *core.store, core.metadata),
      handover_(*core.store, core.metadata.cursors(), core.clients.filters(), shared_queues_,
                retries_, core.stats.dropped),
      first_pulls_(self.runtime.clock(), *core.store, core.metadata, core.rewinder),
      positions_(self, *core.store, core.clients, core.metadata.log(), core.metadata.cursors(),
                 shared_queues_, core.rewinder, first_pulls_),
      mixed_pulls_(self, *core.store, core.metadata, shared_queues_, handover_, retries_,
                   core.stats.dropped),
      pull_(self, *core.store, core.metadata, positions_, *core.replication, core.detours,
            filter_servers_, mixed_pulls_, core.stats.traffic, dispatcher_),
      offsets_(*core.store, core.metadata, positions_, first_pulls_, starts_, dispatcher_),
      clients_(self, core.metadata, changes_, *core.replication, filter_servers_, starts_,
               core.guard, dispatcher_),
      assignments_(self, core.metadata, changes_, catalog_, peers),
      pops_(self, *core.store, core.metadata, retries_, starts_, core.stats),
      acks_(self.runtime.clock(), core.metadata.cursors(), pops_, core.stats.traffic, dispatcher_,
            core.store->log()),
      retry_mover_(*core.store, core.metadata, retries_),
      filter_watch_(self, core.metadata, mixed_pulls_, pops_),
      lite_subscriptions_(self, *core.store, core.metadata, pops_.lite_readers()),
      expiring_leases_(*core.store, core.metadata, retries_, pops_),
      retention_(self, *core.store, core.metadata, changes_, expiring_leases_, core.stats.dropped),
      lite_expiry_(self, *core.store, core.metadata, expiring_leases_, core.stats.dropped),
      adoption_(self, *core.store, intake_, core.metadata, changes_),
      drain_(self, *core.store, intake_, core.metadata, changes_,
             {.sends = send_, .delays = delays_, .timed = timed_, .transactions = transactions_}),
      removed_queues_(self, *core.store, core.metadata, changes_),
      recovery_(self, intake_, core.metadata, changes_, catalog_, *core.replication, transactions_),
      query_(self, *core.store, core.guard),
      topic_admin_(self, *core.store, core.metadata, changes_, catalog_,
                   std::bind_front(&RemovedQueues::Review, &removed_queues_), core.stats.traffic),
      group_admin_(self, *core.store, core.metadata, changes_, catalog_, core.stats.traffic),
      lite_admin_(self, *core.store, core.metadata, pops_.lite_readers()),
      store_admin_(self, *core.store, core.metadata, changes_, *core.replication),
      config_admin_(self, core.settings, *core.store, core.metadata.topics(), core.stats,
                    *core.replication, core.sharing),
      user_admin_(self, core.guard, core.metadata.users(), changes_, catalog_, *core.replication),
      surveyor_(self, *core.store, core.metadata, core.stats.traffic),
      surveyor_of_glances_(self, *core.store, core.metadata, core.stats.traffic),
      proxy_reports_(self.runtime.executor().Now()),
      measures_(self, *core.store, core.metadata, core.stats.traffic),
      lag_(self, *core.store, core.metadata, core.stats.traffic),
      usage_report_(self.config, core.metadata, usage_),
      stored_changes_(self, *core.store, core.change_journal),
      dispatcher_(self.runtime, self.requests, RequestsOfRole(),
                  {.who = "broker",
                   .refuse = [this](const Request& request) { return RefusalOfStop(request); },
                   .changes = stored_changes_.Options()}) {}

void BrokerService::Arrived(const store::MessageArrival& arrival) {
  pull_.Arrived(arrival);
  pops_.Arrived(arrival);
  if (self_.role.master()) background_.Arrived(arrival);
}

Deliveries BrokerService::Progress() const {
  const CommitLogOffset end = core_.store->MaxCommitLogOffset();
  const bool delivers = self_.config.timer_wheel_enable;
  return {.delays = delays_.Progress(),
          .oldest_timer = delivers ? std::min(timed_.OldestNeeded(), end).value : 0,
          .log_end = end.value};
}

Result<void> BrokerService::LoadAsMaster(Context& ctx) {
  // If that fails, readers skip the hidden messages one by one until the store has caught up.
  static_cast<void>(core_.store->SettleFloors(ctx));
  RMQ_TRY(first_pulls_.NoteEnds(ctx));
  usage_.Load(ctx);
  RMQ_TRY(background_.Load(ctx));
  deduplicator_.Load(ctx);
  return {};
}

// META-30, META-32. A log that may lack records may lack the removal of a period.
void BrokerService::ResumeGracePeriods() {
  const ha::Role& role = self_.role;
  GracePeriods& periods = core_.metadata.grace_periods();
  periods.Resume(role.term,
                 role.may_lack_messages ? role.term : core_.replication->TermBefore(role.term));
  core_.metadata.queue_locks().ResumeGracePeriods(periods);
  if (core_.rewinder.loss_is_recent()) pops_.holders().ReleaseAfterLoss();
  pops_.holders().ResumeGracePeriods();
  transactions_.ResumeGracePeriods();
  starts_.ResumeGracePeriods();
  filter_watch_.ResumeGracePeriods();
}

Result<void> BrokerService::ListGracePeriods(Context& ctx, GracePeriods::List& list) const {
  RMQ_TRY(core_.metadata.queue_locks().ListGracePeriods(ctx, list));
  RMQ_TRY(pops_.holders().ListGracePeriods(ctx, list));
  transactions_.ListGracePeriods(list);
  starts_.ListGracePeriods(list);
  filter_watch_.ListGracePeriods(list);
  RMQ_TRY(lite_subscriptions_.ListGracePeriods(ctx, list));
  return core_.metadata.subscriptions().ListGracePeriods(
      ctx, core_.metadata.grace_periods(), milliseconds(self_.config.channel_expired_timeout_ms),
      list);
}

void BrokerService::StartMasterWork(runtime::Gate& gate) {
  ResumeGracePeriods();
  background_.Start(gate);
  catalog_.Start(gate);
  group_copier_.Start(gate);
  runtime::Executor& executor = self_.runtime.executor();
  executor.Spawn(gate, "purge deleted topics",
                 [this](Context& ctx) { changes_.PurgeLeftovers(ctx); });
  executor.Spawn(gate, "record grace periods", [this](Context& ctx) {
    core_.metadata.grace_periods().Run(ctx,
                                       std::bind_front(&BrokerService::ListGracePeriods, this));
  });
  executor.Spawn(gate, "record stored bytes", [this](Context& ctx) { usage_.Run(ctx); });
  executor.Spawn(gate, "end leases", [this](Context& ctx) { pops_.holders().Run(ctx); });
  executor.Spawn(gate, "move retries", [this](Context& ctx) { retry_mover_.Run(ctx); });
  executor.Spawn(gate, "store held retries", [this](Context& ctx) { retries_.StoreHeld(ctx); });
  executor.Spawn(gate, "begin cursors", [this](Context& ctx) { starts_.Run(ctx); });
  executor.Spawn(gate, "hand over", [this](Context& ctx) { handover_.Run(ctx); });
  executor.Spawn(gate, "topic retention", [this](Context& ctx) { retention_.Run(ctx); });
  executor.Spawn(gate, "removed queues", [this](Context& ctx) { removed_queues_.Run(ctx); });
  executor.Spawn(gate, "recover", [this](Context& ctx) { recovery_.Run(ctx); });
  executor.Spawn(gate, "expire lite topics", [this](Context& ctx) { lite_expiry_.Run(ctx); });
  executor.Spawn(gate, "drop idle leases",
                 [this](Context& ctx) { lite_expiry_.DropIdleLeases(ctx); });
  executor.Spawn(gate, "expire lite consumers",
                 [this](Context& ctx) { lite_subscriptions_.Run(ctx); });
  if (!core_.metadata.users().all().empty()) {
    executor.Spawn(gate, "reseal passwords", [this](Context& ctx) { user_admin_.Reseal(ctx); });
  }
  executor.Spawn(gate, "filter servers",
                 [this](Context& ctx) { filter_servers_.UpdatePeriodically(ctx); });
}

// What the broker answers, and what each request does to the topic and the group that its header
// names. Rules: spec/wire/broker.md and broker-admin.md.
std::vector<BrokerService::Row> BrokerService::Requests() {
  using Code = RequestCode;
  const auto send = On(send_, &SendProcessor::HandleSend);
  const auto reply = On(replies_, &ReplyProcessor::Reply);
  const auto pull = On(pull_, &PullProcessor::HandlePull);
  const auto change = [this](auto& admin, auto method) {
    return catalog_.OnCurrentTables(On(admin, method));
  };
  const remoting::Subject consumes{Access::kConsume, "topic", "consumerGroup"};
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

      // POP
      {Code::kPopMessage, On(pops_, &PopProcessor::Pop), consumes},
      {Code::kNotification, On(pops_, &PopProcessor::Notify), consumes},
      {Code::kPeekMessage, On(pops_, &PopProcessor::Peek), consumes},
      {Code::kPollingInfo, On(pops_, &PopProcessor::CountPolls), consumes},
      {Code::kAckMessage, On(acks_, &AckProcessor::HandleAck), consumes},
      {Code::kBatchAckMessage, On(acks_, &AckProcessor::AckBatch), {Access::kConsume}},
      {Code::kChangeMessageInvisibleTime, On(acks_, &AckProcessor::ChangeInvisibleTime), consumes},

      // Lite topics
      {Code::kPopLiteMessage, On(pops_, &PopProcessor::PopLite), consumes},
      {Code::kLiteSubscriptionCtl,
       On(lite_subscriptions_, &LiteSubscriptionProcessor::Change),
       {Access::kConsume}},
      {Code::kGetBrokerLiteInfo, On(lite_admin_, &LiteAdmin::DescribeBroker)},
      {Code::kGetParentTopicInfo,
       On(lite_admin_, &LiteAdmin::DescribeParent),
       {Access::kRead, "topic"}},
      {Code::kGetLiteTopicInfo,
       On(lite_admin_, &LiteAdmin::DescribeLiteTopic),
       {Access::kRead, "parentTopic"}},
      {Code::kGetLiteClientInfo,
       On(lite_admin_, &LiteAdmin::DescribeClient),
       {Access::kRead, "parentTopic", "group"}},
      {Code::kGetLiteGroupInfo,
       On(lite_admin_, &LiteAdmin::DescribeGroup),
       {Access::kRead, {}, "group"}},
      {Code::kTriggerLiteDispatch,
       On(lite_admin_, &LiteAdmin::TriggerDispatch),
       {Access::kConsume, {}, "group"}},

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
      {Code::kQueryAssignment, On(assignments_, &Assignments::QueryAssignment)},
      {Code::kSetMessageRequestMode,
       change(assignments_, &Assignments::SetRequestMode),
       {Access::kChange}},
      {Code::kGetAllMessageRequestMode, On(assignments_, &Assignments::ListRequestModes)},
      {Code::kRegisterFilterServer, On(filter_servers_, &FilterServers::Register)},
      {Code::kRegisterMessageFilterClass, On(clients_, &ClientProcessor::CheckCondition)},

      // Topics
      {Code::kUpdateAndCreateTopic,
       change(topic_admin_, &TopicAdmin::UpdateTopic),
       {Access::kChange, "topic"}},
      {Code::kUpdateAndCreateTopicList,
       change(topic_admin_, &TopicAdmin::UpdateTopicList),
       {Access::kChange}},
      {Code::kCheckTopicList, On(topic_admin_, &TopicAdmin::UpdateTopicList), {Access::kRead}},
      {Code::kDeleteTopicInBroker,
       change(topic_admin_, &TopicAdmin::DeleteTopic),
       {Access::kDelete, "topic"}},
      {Code::kDeleteTopicInBrokerList,
       change(topic_admin_, &TopicAdmin::DeleteTopicList),
       {Access::kDelete}},
      {Code::kPurgeTopic, On(retention_, &TopicRetention::Purge), {Access::kDelete, "topic"}},
      {Code::kGetAllTopicConfig, On(topic_admin_, &TopicAdmin::ListTopicConfigs)},
      {Code::kGetTopicConfig,
       On(topic_admin_, &TopicAdmin::ReadTopicConfig),
       {Access::kRead, "topic"}},
      {Code::kGetTopicStatsInfo,
       On(topic_admin_, &TopicAdmin::CountTopic),
       {Access::kRead, "topic"}},
      {Code::kGetSystemTopicListFromBroker, On(topic_admin_, &TopicAdmin::ListSystemTopics)},

      // Groups
      {Code::kUpdateAndCreateSubscriptionGroup,
       change(group_admin_, &GroupAdmin::UpdateGroup),
       {Access::kChange}},
      {Code::kUpdateAndCreateSubscriptionGroupList,
       change(group_admin_, &GroupAdmin::UpdateGroupList),
       {Access::kChange}},
      {Code::kDeleteSubscriptionGroup,
       change(group_admin_, &GroupAdmin::DeleteGroup),
       {Access::kDelete, {}, "groupName"}},
      {Code::kDeleteSubscriptionGroupList,
       change(group_admin_, &GroupAdmin::DeleteGroupList),
       {Access::kDelete}},
      {Code::kUpdateAndGetGroupForbidden,
       On(group_admin_, &GroupAdmin::UpdateForbidden),
       {Access::kChange, "topic", "group"}},
      {Code::kQueryCorrectionOffset,
       On(group_admin_, &GroupAdmin::CorrectionOffsets),
       {Access::kRead, "topic"}},
      {Code::kInvokeBrokerToGetConsumerStatus,
       On(group_admin_, &GroupAdmin::AskForOffsets),
       {Access::kRead, "topic", "group"}},
      {Code::kGetAllSubscriptionGroupConfig, On(group_admin_, &GroupAdmin::ListGroups)},
      {Code::kGetSubscriptionGroupConfig,
       On(group_admin_, &GroupAdmin::ReadGroup),
       {Access::kRead, {}, "group"}},
      {Code::kGetConsumerConnectionList,
       On(group_admin_, &GroupAdmin::ListConsumerConnections),
       {Access::kRead, {}, "consumerGroup"}},
      {Code::kGetProducerConnectionList,
       On(group_admin_, &GroupAdmin::ListProducerConnections),
       {Access::kRead, {}, "producerGroup"}},
      {Code::kGetAllProducerInfo, On(group_admin_, &GroupAdmin::ListAllProducers)},
      {Code::kGetConsumeStats,
       On(group_admin_, &GroupAdmin::CountConsumption),
       {Access::kRead, "topic", "consumerGroup"}},
      {Code::kGetBrokerConsumeStats, On(group_admin_, &GroupAdmin::CountAllConsumption)},
      {Code::kQueryConsumeTimeSpan,
       On(group_admin_, &GroupAdmin::ConsumeTimeSpan),
       {Access::kRead, "topic", "group"}},
      {Code::kQueryTopicConsumeByWho,
       On(group_admin_, &GroupAdmin::GroupsOfTopic),
       {Access::kRead, "topic"}},
      {Code::kQueryTopicsByConsumer,
       On(group_admin_, &GroupAdmin::TopicsOfGroup),
       {Access::kRead, {}, "group"}},
      {Code::kQuerySubscriptionByConsumer,
       On(group_admin_, &GroupAdmin::SubscriptionOfGroup),
       {Access::kRead, "topic", "group"}},
      {Code::kGetAllConsumerOffset, On(group_admin_, &GroupAdmin::AllConsumerOffsets)},
      {Code::kGetAllDelayOffset, On(*this, &BrokerService::ListDelayOffsets)},
      {Code::kGetTimerCheckPoint, On(timed_, &TimedDelivery::ReadCheckpoint)},
      {Code::kGetTimerMetrics, On(timed_, &TimedDelivery::ReadCounts)},
      {Code::kCloneGroupOffset,
       On(group_admin_, &GroupAdmin::CloneOffsets),
       {Access::kChange, "topic", "destGroup"}},
      {Code::kInvokeBrokerToResetOffset,
       On(group_admin_, &GroupAdmin::ResetOffsets),
       {Access::kChange, "topic", "group"}},
      {Code::kGetConsumerRunningInfo,
       On(group_admin_, &GroupAdmin::AskClient),
       {Access::kRead, {}, "consumerGroup"}},
      {Code::kConsumeMessageDirectly,
       On(group_admin_, &GroupAdmin::HandMessageToClient),
       {Access::kChange, {}, "consumerGroup"}},

      // Growing and shrinking
      {Code::kSeedConsumerOffsets, On(adoption_, &Adoption::SeedOffsets), {Access::kChange}},
      {Code::kUpdateDrain, On(drain_, &Drain::Update), {Access::kChange}},
      {Code::kListMovableMessages, On(drain_, &Drain::ListMovable), {Access::kChange}},
      {Code::kAdoptMessages, On(adoption_, &Adoption::AdoptMessages), {Access::kChange}},
      {Code::kDropMovedMessages, On(drain_, &Drain::DropMoved), {Access::kDelete}},

      // Recovery
      {Code::kListRecoverable, On(recovery_, &RecoveryService::List)},
      {Code::kRecover, On(recovery_, &RecoveryService::Recover), {Access::kChange}},
      {Code::kDiscardRecoverable, On(recovery_, &RecoveryService::Discard), {Access::kDelete}},

      // Sites
      {Code::kGetSiteStatus, On(*core_.replication, &Replication::SiteStatus)},
      {Code::kSwitchSite, On(*core_.replication, &Replication::SwitchSite), {Access::kChange}},
      {Code::kTakeOverSite, On(*core_.replication, &Replication::TakeOverSite), {Access::kChange}},

      // The broker itself
      {Code::kCleanExpiredConsumeQueue,
       On(store_admin_, &StoreAdmin::CleanExpiredQueues),
       {Access::kDelete}},
      {Code::kCleanUnusedTopic,
       On(store_admin_, &StoreAdmin::CleanUnusedTopics),
       {Access::kDelete}},
      {Code::kDeleteExpiredCommitLog,
       On(store_admin_, &StoreAdmin::DeleteExpiredCommitLog),
       {Access::kDelete}},
      {Code::kQueryConsumeQueue,
       On(store_admin_, &StoreAdmin::ReadConsumeQueue),
       {Access::kRead, "topic"}},
      {Code::kGetBrokerHaStatus, On(*core_.replication, &Replication::Status)},
      {Code::kGetBrokerEpochCache, On(*core_.replication, &Replication::Epochs)},
      {Code::kExchangeBrokerHaInfo, On(store_admin_, &StoreAdmin::ReplicationAddress)},
      {Code::kGetColdDataFlowCtrInfo, On(store_admin_, &StoreAdmin::ColdReaders)},
      {Code::kGetBrokerConfig, On(config_admin_, &ConfigAdmin::ReadConfigText)},
      {Code::kUpdateBrokerConfig, On(config_admin_, &ConfigAdmin::UpdateConfig), {Access::kChange}},
      {Code::kGetBrokerRuntimeInfo, On(*this, &BrokerService::DescribeBroker)},
      {Code::kListChanges, On(stored_changes_, &StoredChanges::List)},
      {Code::kViewBrokerStatsData, On(group_admin_, &GroupAdmin::ViewTraffic)},

      // Users and policies
      {Code::kAuthCreateUser, change(user_admin_, &UserAdmin::SetUser), {Access::kChange}},
      {Code::kAuthUpdateUser, change(user_admin_, &UserAdmin::SetUser), {Access::kChange}},
      {Code::kAuthDeleteUser, change(user_admin_, &UserAdmin::DeleteUser), {Access::kDelete}},
      {Code::kAuthGetUser, On(user_admin_, &UserAdmin::ReadUser)},
      {Code::kAuthListUser, On(user_admin_, &UserAdmin::ListUsers)},
      {Code::kAuthCreateAcl, change(user_admin_, &UserAdmin::UpdatePolicies), {Access::kChange}},
      {Code::kAuthUpdateAcl, change(user_admin_, &UserAdmin::UpdatePolicies), {Access::kChange}},
      {Code::kAuthDeleteAcl, change(user_admin_, &UserAdmin::DeletePolicies), {Access::kDelete}},
      {Code::kAuthGetAcl, On(user_admin_, &UserAdmin::ReadPolicies)},
      {Code::kAuthListAcl, On(user_admin_, &UserAdmin::ListPolicies)},

      // The catalog
      {Code::kExchangeCatalog, On(catalog_, &Catalog::Exchange)},
      {Code::kProposeToCatalog, On(catalog_, &Catalog::TakeProposal)},
      {Code::kGetCatalogStatus, On(catalog_, &Catalog::ReadStatus)},
      {Code::kManageCatalog, On(catalog_, &Catalog::Manage), {Access::kChange}},
  };
}

// HA-52: a replica changes neither log nor tables.
std::vector<remoting::RequestEntry> BrokerService::RequestsOfRole() {
  std::vector<remoting::RequestEntry> entries;
  for (Row& row : Requests()) {
    const RequestRule& rule = row.code.rule;
    remoting::Handler checked = core_.guard.WithMessageCheck(rule, std::move(row.handler));
    entries.push_back({rule.code, WithResponseProof(self_, std::move(checked)), row.subject});
  }
  if (self_.role.master()) return entries;
  if (!self_.role.serves_consumers)
    for_master_.insert({RequestCode::kQueryAssignment, RequestCode::kAuthGetAcl});
  // HA-80, ACCESS-8: Apache's admin client sends these to each member, and stops at a refusal.
  for_master_.insert({RequestCode::kDeleteTopicInBroker, RequestCode::kCleanExpiredConsumeQueue,
                      RequestCode::kCleanUnusedTopic, RequestCode::kAuthCreateUser,
                      RequestCode::kAuthUpdateUser, RequestCode::kAuthDeleteUser,
                      RequestCode::kAuthCreateAcl, RequestCode::kAuthUpdateAcl,
                      RequestCode::kAuthDeleteAcl, RequestCode::kDeleteTopicInBrokerList});
  constexpr std::array kOfEveryRole = {
      RequestCode::kUpdateBrokerConfig, RequestCode::kDeleteExpiredCommitLog,
      RequestCode::kConsumeMessageDirectly, RequestCode::kTakeOverSite};
  constexpr std::array kConsumingAtMaster = {
      RequestCode::kConsumerSendMsgBack, RequestCode::kPopMessage,
      RequestCode::kNotification,        RequestCode::kPeekMessage,
      RequestCode::kPollingInfo,         RequestCode::kAckMessage,
      RequestCode::kBatchAckMessage,     RequestCode::kChangeMessageInvisibleTime,
      RequestCode::kPopLiteMessage,      RequestCode::kLiteSubscriptionCtl,
      RequestCode::kTriggerLiteDispatch};
  for (remoting::RequestEntry& entry : entries) {
    const Access access = entry.subject.access;
    const bool consumes = access == Access::kConsume && self_.role.serves_consumers &&
                          std::ranges::count(kConsumingAtMaster, entry.code) == 0;
    const bool locks =
        entry.code == RequestCode::kLockBatchMq || entry.code == RequestCode::kUnlockBatchMq;
    if ((access == Access::kNone && !locks) || access == Access::kRead || consumes ||
        std::ranges::find(kOfEveryRole, entry.code) != kOfEveryRole.end()) {
      continue;
    }
    if (access != Access::kChange && access != Access::kDelete) for_master_.insert(entry.code);
    entry.handler = remoting::QuickHandler([this](Request& request) -> Answer {
      return request.Refuse(ResponseCode::kServiceNotAvailable,
                            fmt::format("{} is a slave of {}: ask its master", self_.address(),
                                        self_.config.broker_name));
    });
  }
  return entries;
}

std::optional<wire::RemotingCommand> BrokerService::RefusalOfStop(const Request& request) {
  const wire::RemotingCommand& command = request.command();
  // One-way senders hear nothing: what can still be done for them is done.
  if (!leaving_ || command.IsOneway()) return std::nullopt;
  const RequestCode code = request.code();
  // The replica that has forwarded it waits for the next master.
  if (request.connection()->forwarded()) {
    return request.Refuse(ResponseCode::kGoAway, "this broker is stopping");
  }
  if (IsPull(command)) {
    RMQ_REACHED("broker: a pull comes too late");
    last_pull_ = request.arrived();
    if (self_.config.ha.elects()) {
      auto detour = core_.detours.SendAway(request.connection()->id(), command,
                                           core_.replication->OtherBrokerIds());
      if (detour.has_value()) return detour;
    }
    // After this answer every client pauses before it pulls again.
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
  return request.Refuse(ResponseCode::kServiceNotAvailable, "this broker is stopping");
}

void BrokerService::ConnectionClosed(remoting::Connection& connection) {
  pull_.ConnectionClosed(connection);
  first_pulls_.ConnectionClosed(connection.id());
  filter_servers_.ConnectionClosed(connection);
}

void BrokerService::UsersChanged() {
  ++users_version_;
  pull_.ReleaseAll();
  pops_.ReleaseAll();
}

void BrokerService::SendClientsAway() {
  leaving_ = true;
  if (pull_.held_count() > 0) last_pull_ = self_.runtime.clock().Now();
  pull_.ReleaseAll();
  pops_.ReleaseAll();
}

void BrokerService::AnswerHeldPulls(Context& ctx) {
  pull_.ReleaseAll();
  Context finishing = ctx.WithoutEnd();
  while (pull_.released_count() > 0) static_cast<void>(finishing.Yield());
}

void BrokerService::WaitForLastPulls(Context& ctx) {
  // Forwarded pulls have just been answered.
  if (self_.config.ha.elects() && !self_.role.master()) last_pull_ = ctx.Now();
  if (!last_pull_.has_value()) return;
  while (ctx.Now() < *last_pull_ + kQuietAfterLastPull) {
    if (!ctx.SleepUntil(*last_pull_ + kQuietAfterLastPull).has_value()) return;
  }
}

void BrokerService::FinishSends(Context& ctx) {
  refuses_sends_ = true;
  pops_.ReleaseAll();
  {
    Context timed = ctx.WithTimeout(kLastAcksTimeout);
    pops_.answers().Finish(timed);
  }
  send_.WaitForAnswers(ctx);
}

Answer BrokerService::ListDelayOffsets(Request& request) {
  return request.OkWithJson(self_.role.master() ? delays_.Progress()
                                                : core_.metadata.deliveries().delays());
}

Result<void> BrokerService::Measure(Context& ctx, metrics::Page& page) {
  const BrokerConfig::Measured& wanted = self_.config.measured;
  // METRICS-9. Prometheus waits 10 s.
  Context reading = ctx.WithTimeout(seconds(4));
  if (wanted.stats) measures_.MeasureTables(page);
  if (wanted.store) measures_.MeasureStore(reading, page);
  if (wanted.store && self_.role.master()) usage_report_.Measure(reading, page);
  if (wanted.connections) RMQ_TRY(measures_.MeasureClients(ctx, page));
  if (wanted.messages) RMQ_TRY(measures_.MeasureMessages(ctx, page));
  if (wanted.stats) {
    auto& waiting = page.Gauge("rocketmq_processor_watermark", "Requests that wait for the store.");
    waiting.Add(static_cast<int64_t>(send_.unanswered_count()), R"(processor="send")");
    waiting.Add(static_cast<int64_t>(pull_.cold_read_count()), R"(processor="pull")");
    MeasureMemory(core_.memory, page);
  }
  if (wanted.requests) metrics::MeasureRequests(dispatcher_.stats(), page);
  core_.stats.dropped.Measure(page);
  if (wanted.messages) deduplicator_.Measure(page);
  catalog_.Measure(page);
  core_.guard.refusals().Measure(page);
  if (self_.role.master()) RMQ_TRY(background_.Measure(ctx, reading, page));
  if (wanted.lag) RMQ_TRY(measures_.MeasureDeadLetters(ctx, page));
  if (wanted.lag) RMQ_TRY(measures_.MeasureLateAcks(ctx, page));
  if (wanted.lag && self_.role.master()) RMQ_TRY(lag_.Measure(ctx, reading, page));
  return ctx.Check();
}

// CONSOLE-65. The rule of its request code lets in all users that may read the broker's status.
Answer BrokerService::TakeProxyReport(Request& request) {
  if (self_.config.access.enforces() && !core_.guard.IsOfSuperUser(request.command())) {
    return request.Refuse(wire::ResponseCode::kNoPermission,
                          "only a Super user may report a proxy");
  }
  RMQ_TRY(
      proxy_reports_.Take(AsText(request.command().body.view()), self_.runtime.executor().Now()));
  return request.Ok();
}

Answer BrokerService::DescribeBroker(Context& ctx, Request& request) {
  if (request.command().ext_fields.Find(wire::kProxyReportField)) return TakeProxyReport(request);
  const auto inspected = request.command().ext_fields.Find(wire::kInspectField);
  if (inspected == wire::kInspectStore) return store_admin_.InspectStore(ctx, request);
  if (inspected == wire::kInspectDiskUsage) return usage_report_.Inspect(ctx, request);
  if (inspected == wire::kInspectTransactions) return transactions_.Inspect(request);
  if (inspected == wire::kInspectPlacement) return drain_.InspectPlacement(request);
  if (inspected == wire::kInspectDrain) return drain_.InspectDrain(ctx, request);
  RMQ_TRY(wire::KVTable state, config_admin_.RuntimeInfo(ctx));
  background_.Describe(state.table);
  core_.stats.dropped.Describe(state.table);
  catalog_.Describe(state.table);
  deduplicator_.Describe(state.table);
  // BROKER-103.
  const store::StoreStats store = core_.store->Stats();
  const std::pair<std::string_view, size_t> in_use[] = {
      {"clientConnections", core_.clients.connection_count()},
      {"consumerGroups", core_.clients.consumers().size()},
      {"producerGroups", core_.clients.producers().size()},
      {"groupsWithLocks", core_.metadata.queue_locks().group_count()},
      {"heldPulls", pull_.held_count()},
      {"heldPops", pops_.held_count()},
      {"popAnswers", pops_.answers().count()},
      {"leaseHolders", pops_.holders().count()},
      {"awaitedQueues", pull_.awaited_queue_count()},
      {"coldReads", pull_.cold_read_count()},
      {"sends", send_.unanswered_count()},
      {"puts", store.pending_put_count},
      {"putBytes", store.pending_put_bytes},
      {"otherSlowRequests", self_.requests.fiber_count() - 1}};
  for (const auto& [name, count] : in_use)
    state.table[fmt::format("inUse_{}", name)] = fmt::to_string(count);
  DescribeMemory(core_.memory, state.table);
  const runtime::StepTimes& steps = self_.runtime.executor().step_times();
  state.table["longestStepMicros"] = fmt::to_string(steps.longest / microseconds(1));
  state.table["longestStepName"] = steps.longest_name;
  state.table["popPendingMessages"] = fmt::to_string(core_.metadata.cursors().lease_count());
  state.table["lightQueues"] = fmt::to_string(store.light_queue_count);
  if (core_.metadata.topics().drain().draining) state.table["draining"] = "true";
  if (self_.config.access.authentication_enabled) {
    state.table["accessRefusals"] = fmt::to_string(core_.guard.refusal_count());
  }
  core_.guard.refusals().Describe(state.table, ctx.Now());
  dispatcher_.stats().Describe(state.table);
  const auto since = request.command().ext_fields.Find(wire::kSurveyField);
  if (!since.has_value()) return request.OkWithJson(state);
  DescribeSendTimes(dispatcher_.stats(), state.table);
  if (const auto p99 = core_.stats.broker.send_p99()) {
    state.table["sendMicrosP99"] = fmt::to_string(p99->count());
  }
  DescribeProcess(ctx, self_.config, state.table);
  RMQ_TRY(wire::BrokerSurvey survey, surveyor_.Survey(ctx, *since));
  if (self_.role.master()) survey.proxies = proxy_reports_.Survey(ctx.Now());
  survey.users_version = users_version_;
  survey.status = std::move(state.table);
  survey.status["fileReservedTime"] = fmt::to_string(self_.config.file_reserved_time_hours);
  core_.replication->DescribeHistory(survey.status);
  const std::string version = survey.version;
  wire::RemotingCommand response = OkWithLargeJson(ctx, request, std::move(survey));
  response.ext_fields.Set(wire::kSurveyField, version);
  return response;
}

wire::BrokerSurvey BrokerService::Glance(std::string_view since) {
  wire::BrokerSurvey survey = surveyor_of_glances_.Glance(since);
  survey.status = config_admin_.StoreStatus();
  transactions_.Describe(survey.status);
  core_.stats.dropped.Describe(survey.status);
  return survey;
}

}  // namespace rmq::broker
