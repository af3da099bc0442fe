// BrokerService is the running broker: the table of the requests that it answers, with the
// processors behind them. Destroy it after closing the store, whose callbacks use it.
#pragma once

#include <set>

#include "broker/admin/config_admin.h"
#include "broker/admin/group_admin.h"
#include "broker/admin/lag_meter.h"
#include "broker/admin/lite_admin.h"
#include "broker/admin/measures.h"
#include "broker/admin/proxy_reports.h"
#include "broker/admin/query_processor.h"
#include "broker/admin/store_admin.h"
#include "broker/admin/stored_changes.h"
#include "broker/admin/surveyor.h"
#include "broker/admin/topic_admin.h"
#include "broker/admin/usage_report.h"
#include "broker/admin/user_admin.h"
#include "broker/broker_core.h"
#include "broker/cluster/group_copier.h"
#include "broker/consume/assignments.h"
#include "broker/consume/client_processor.h"
#include "broker/consume/offset_processor.h"
#include "broker/consume/pull_processor.h"
#include "broker/deferred/delayed_delivery.h"
#include "broker/deferred/timed_delivery.h"
#include "broker/deferred/transactions.h"
#include "broker/expiry/filter_watch.h"
#include "broker/expiry/lite_expiry.h"
#include "broker/expiry/topic_retention.h"
#include "broker/intake/message_intake.h"
#include "broker/lite/subscription_processor.h"
#include "broker/members/handover.h"
#include "broker/pop/ack_processor.h"
#include "broker/pop/pop_processor.h"
#include "broker/pop/retry_mover.h"
#include "broker/produce/reply_processor.h"
#include "broker/produce/retry_processor.h"
#include "broker/produce/send_processor.h"
#include "broker/recovery/recovery_service.h"
#include "broker/scaling/adoption.h"
#include "broker/scaling/drain.h"
#include "broker/scaling/removed_queues.h"
#include "broker/tables/delivery_progress.h"
#include "remoting/dispatcher.h"

namespace rmq::broker {

class BrokerService {
 public:
  // All outlive it.
  BrokerService(BrokerCore& core, const LocalBroker& self, Peers& peers);

  void HandleRequest(const ConnectionPtr& connection, wire::RemotingCommand request) {
    dispatcher_.Dispatch(connection, std::move(request));
  }
  // False at a replica, and while the broker stops.
  [[nodiscard]] bool takes_runs() const { return is_master() && !leaving_; }
  // REQUIRES: takes_runs().
  void HandleRun(const ConnectionPtr& connection, wire::SendRun run, Guard::Senders senders) {
    send_.HandleSends(connection, std::move(run), std::move(senders));
  }
  void HandleRun(const ConnectionPtr& connection, wire::AckRun run,
                 const Guard::Senders& /*senders*/) {
    acks_.HandleAcks(connection, std::move(run));
  }
  void ConnectionClosed(remoting::Connection& connection);
  bool is_master() const { return self_.role.master(); }
  // Whether this is a replica, and such a request of a client is for its master (HA-80).
  bool IsForMaster(wire::RequestCode code) const { return for_master_.contains(code); }

  // From MessageStore::OnArrival.
  void Arrived(const store::MessageArrival& arrival);

  // Surveyor::Glance, with the part of the status that needs no disk.
  wire::BrokerSurvey Glance(std::string_view since);

  BackgroundServices& background() { return background_; }
  const BackgroundServices& background() const { return background_; }
  // Reads what earlier masters have stored. Before the first request.
  Result<void> LoadAsMaster(Context& ctx);
  // Spawns the background services and the other fibers of a master. REQUIRES: they are loaded.
  void StartMasterWork(runtime::Gate& gate);
  Deliveries Progress() const;
  UsageRecorder& usage() { return usage_; }
  Catalog& catalog() { return catalog_; }
  FilterServers& filter_servers() { return filter_servers_; }
  FilterWatch& filter_watch() { return filter_watch_; }

  // All metrics but those of replication.
  Result<void> Measure(Context& ctx, metrics::Page& page);

  // ACCESS-9: held polls are answered before another message can reach them.
  void UsersChanged();

  // Answers the pulls that are held. From now on pulls are refused, and other requests are answered
  // with GO_AWAY if their client knows that code.
  void SendClientsAway();
  // Consumers pull again as soon as they are answered. This waits for those pulls, at most until
  // the deadline of `ctx`: Java's client waits 30 s for a pull that crosses the end of its
  // connection.
  void WaitForLastPulls(Context& ctx);
  // Answers the pulls that are held, for a session whose connections go on.
  void AnswerHeldPulls(Context& ctx);
  // Refuses new sends and acks, and waits until all others are answered, at most until the deadline
  // of `ctx`.
  void FinishSends(Context& ctx);

 private:
  struct Row {
    RuledCode code;
    remoting::Handler handler;
    remoting::Subject subject = {};
  };

  void ResumeGracePeriods();
  Result<void> ListGracePeriods(Context& ctx, GracePeriods::List& list) const;
  std::vector<Row> Requests();
  std::vector<remoting::RequestEntry> RequestsOfRole();
  std::optional<wire::RemotingCommand> RefusalOfStop(const Request& request);
  Answer ListDelayOffsets(Request& request);
  Answer DescribeBroker(Context& ctx, Request& request);
  remoting::Answer TakeProxyReport(remoting::Request& request);

  BrokerCore& core_;
  const LocalBroker& self_;
  TableChanges changes_;
  Catalog catalog_;
  FilterServers filter_servers_;
  MessageIntake intake_;
  UsageRecorder usage_;

  DelayedDelivery delays_;
  TimedDelivery timed_;
  Transactions transactions_;
  BackgroundServices background_;

  Deduplicator deduplicator_;
  SendProcessor send_;
  RetryProcessor retries_;
  ReplyProcessor replies_;

  GroupCopier group_copier_;
  CursorStarts starts_;
  SharedQueues shared_queues_;
  Handover handover_;
  FirstPulls first_pulls_;
  ConsumerPositions positions_;
  MixedPulls mixed_pulls_;
  PullProcessor pull_;
  OffsetProcessor offsets_;
  ClientProcessor clients_;
  Assignments assignments_;
  PopProcessor pops_;
  AckProcessor acks_;
  RetryMover retry_mover_;
  FilterWatch filter_watch_;
  LiteSubscriptionProcessor lite_subscriptions_;

  ExpiringLeases expiring_leases_;
  TopicRetention retention_;
  LiteExpiry lite_expiry_;

  Adoption adoption_;
  Drain drain_;
  RemovedQueues removed_queues_;
  RecoveryService recovery_;

  QueryProcessor query_;
  TopicAdmin topic_admin_;
  GroupAdmin group_admin_;
  LiteAdmin lite_admin_;
  StoreAdmin store_admin_;
  ConfigAdmin config_admin_;
  UserAdmin user_admin_;
  Surveyor surveyor_;
  Surveyor surveyor_of_glances_;  // A recording must not change the responses to clients.
  ProxyReports proxy_reports_;
  Measures measures_;
  LagMeter lag_;
  UsageReport usage_report_;
  StoredChanges stored_changes_;

  std::set<wire::RequestCode> for_master_;  // filled while `dispatcher_` is made
  remoting::Dispatcher dispatcher_;
  int64_t users_version_ = 0;
  bool leaving_ = false;
  std::optional<Tick> last_pull_;  // that was answered while leaving
  bool refuses_sends_ = false;
};

}  // namespace rmq::broker
