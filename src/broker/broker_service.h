// BrokerService is the running broker: the table of the requests that it answers, with the
// processors behind them. Destroy it after closing the store, whose callbacks use it.
#pragma once

#include "broker/admin/query_processor.h"
#include "broker/admin/surveyor.h"
#include "broker/broker_parts.h"
#include "broker/consume/client_processor.h"
#include "broker/consume/offset_processor.h"
#include "broker/consume/pull_processor.h"
#include "broker/deferred/delayed_delivery.h"
#include "broker/deferred/timed_delivery.h"
#include "broker/deferred/transactions.h"
#include "broker/intake/message_intake.h"
#include "broker/produce/reply_processor.h"
#include "broker/produce/retry_processor.h"
#include "broker/produce/send_processor.h"
#include "broker/tables/delivery_progress.h"
#include "remoting/dispatcher.h"

namespace rmq::broker {

class BrokerService : public remoting::RequestHandler {
 public:
  explicit BrokerService(BrokerParts& parts);

  void HandleRequest(const ConnectionPtr& connection, wire::RemotingCommand request) override {
    dispatcher_.Dispatch(connection, std::move(request));
  }
  void ConnectionClosed(remoting::Connection& connection) override;
  // A message that may be sent fits a frame, and so does one that was taken before.
  uint32_t MaxFrameSize() const override {
    return wire::FrameSizeFor(parts_.config.max_message_size);
  }

  // From MessageStore::OnArrival.
  void Arrived(const store::MessageArrival& arrival);

  // Surveyor::Glance, with the part of the status that needs no disk.
  wire::BrokerSurvey Glance(std::string_view since);

  // Reads what the duties of a master have stored. Before the first request. kCancelled: the broker
  // was told to stop meanwhile.
  Result<void> Load(Context& ctx);
  // Begins the duties of a master.
  void StartDuties(runtime::Gate& gate);
  Deliveries Progress() const;
  CommitLogOffset OldestNeeded() const;
  // Writes what the duties still have to store. REQUIRES: their gate is closed, and sends are
  // finished.
  void FinishDuties(Context& ctx) {
    transactions_.Finish(ctx);
    timed_.Finish(ctx);
  }
  // Writes how far the duties have come. REQUIRES: their gate is closed, and the log is durable.
  Result<void> PersistDuties(Context& ctx) { return delays_.PersistAtEnd(ctx); }

  // Requests, timers and transactions. Reads the store until `reading` ends at the latest.
  Result<void> Measure(Context& ctx, Context& reading, metrics::Page& page);

  // Answers the pulls that are held. From now on pulls are refused, and other requests are answered
  // with GO_AWAY if their client knows that code.
  void SendClientsAway();
  // Consumers pull again as soon as they are answered. This waits for those pulls, at most until
  // the deadline of `ctx`: Java's client waits 30 s for a pull that crosses the end of its
  // connection.
  void WaitForLastPulls(Context& ctx) const;
  // Refuses new sends, and waits until all others are answered, at most until the deadline of
  // `ctx`.
  void FinishSends(Context& ctx);

 private:
  std::vector<remoting::RequestEntry> Requests();
  std::vector<remoting::RequestEntry> RequestsOfRole();
  std::optional<wire::RemotingCommand> RefusalOfStop(const Request& request);
  Answer DeleteTopicAndWakeReaders(Context& ctx, Request& request);
  Answer ListDelayOffsets(Request& request);
  Answer DescribeBroker(Context& ctx, Request& request);

  BrokerParts& parts_;
  MessageIntake intake_;
  DelayedDelivery delays_;
  TimedDelivery timed_;
  Transactions transactions_;
  SendProcessor send_;
  RetryProcessor retries_;
  ReplyProcessor replies_;
  PullProcessor pull_;
  OffsetProcessor offsets_;
  FilterServers filter_servers_;
  ClientProcessor clients_;
  QueryProcessor query_;
  Surveyor surveyor_{parts_};
  remoting::Dispatcher dispatcher_;
  bool leaving_ = false;
  std::optional<Tick> last_pull_;  // that was answered while leaving
  bool refuses_sends_ = false;
};

}  // namespace rmq::broker
