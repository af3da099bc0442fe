// PullProcessor answers PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361): at once from the tail in
// memory, in a fiber when the disk is needed, later when there is nothing yet (PullHold).
// Rules: spec/wire/broker.md.
#pragma once

#include "broker/cluster/filter_servers.h"
#include "broker/cluster/pull_detours.h"
#include "broker/cluster/replication.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/consume/consumer_positions.h"
#include "broker/consume/mixed_pulls.h"
#include "broker/consume/pull_backlog.h"
#include "broker/consume/pull_hold.h"
#include "broker/consume/selectors.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/metadata.h"
#include "remoting/dispatcher.h"
#include "store/message_store.h"

namespace rmq::broker {

class PullProcessor {
 public:
  PullProcessor(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
                ConsumerPositions& positions, const Replication& replication,
                const PullDetours& detours, const FilterServers& filter_servers, MixedPulls& mixed,
                TrafficStats& traffic, remoting::Dispatcher& dispatcher);
  ~PullProcessor();

  Answer HandlePull(Request& request);

  // From MessageStore::OnArrival.
  void Arrived(const store::MessageArrival& arrival) { hold_.Arrived(arrival); }
  void ConnectionClosed(const remoting::Connection& connection) {
    hold_.ConnectionClosed(connection);
  }
  // Answers all held pulls now, for a graceful stop.
  void ReleaseAll() {
    hold_.ReleaseAll();
    backlog_.GiveUpAll();
  }
  size_t held_count() const { return hold_.held_count(); }
  size_t released_count() const { return hold_.released_count(); }
  size_t awaited_queue_count() const { return hold_.queue_count(); }
  size_t cold_read_count() const { return static_cast<size_t>(cold_reads_.use_count() - 1); }

 private:
  bool Check(PullRequest& pull);
  bool CheckSubscription(PullRequest& pull);
  const wire::SubscriptionData* FindSubscription(PullRequest& pull, const ConsumerGroup& group,
                                                 const GroupFilters* differing) const;
  bool Wants(const PullRequest& pull, const store::MessageArrival& arrival) const;
  bool IsMoved(PullRequest& pull);
  [[nodiscard]] std::optional<int64_t> SetOf(const PullRequest& pull) const;
  int64_t NextBroker(const PullRequest& pull, const store::GetResult& got) const;
  void DisableIfSlow(const wire::PullMessageRequestHeader& header, const store::GetResult& got);
  void ReplyMoved(PullRequest& pull, QueueOffset to, std::string remark,
                  wire::ResponseCode code = wire::ResponseCode::kPullOffsetMoved);
  void Resume(PullRequest pull);
  void Pull(PullRequest pull);
  void PullMixed(PullRequest pull);
  void ReplyMixed(PullRequest& pull, Result<MixedPulls::Read> read);
  bool CanServe(const PullRequest& pull) const;
  void Postpone(PullRequest pull);
  void ReplyTryAgain(PullRequest& pull);
  // `is_blocked`: the pull may be held for a moment though its queue goes on (MEMBERS-10).
  // `body` is empty, or has the messages of `got` without their record checksums.
  void Reply(PullRequest& pull, Result<store::GetResult> got, bool is_blocked = false,
             std::vector<Bytes> body = {});
  void ReplyNotFound(PullRequest& pull, wire::RemotingCommand response);
  static void Refuse(PullRequest& pull, wire::ResponseCode code, std::string remark);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  ConsumerPositions& positions_;
  const Replication& replication_;
  const PullDetours& detours_;
  const FilterServers& filter_servers_;
  MixedPulls& mixed_;
  TrafficStats& traffic_;
  remoting::Dispatcher& dispatcher_;
  Selectors selectors_;
  PullHold hold_;
  PullBacklog backlog_;
  const size_t most_cold_reads_ = static_cast<size_t>(self_.config.max_cold_reads);
  // Each read of the disk holds a copy, from before its fiber starts.
  const std::shared_ptr<bool> cold_reads_ = std::make_shared<bool>();
};

}  // namespace rmq::broker
