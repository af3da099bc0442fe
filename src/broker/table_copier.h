// TableCopier brings a broker's tables to its replicas: topics, groups, consumer offsets, how far
// delayed messages have come, subscriptions and locks of queues. Each has one, in all roles (HA-40
// to HA-45). One executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "broker/announcements.h"
#include "broker/consumer_copy.h"
#include "broker/metadata.h"
#include "ha/node.h"
#include "remoting/client.h"
#include "store/timer/timer_standby.h"
#include "wire/offset_bodies.h"

namespace rmq::broker {

class TableCopier {
 public:
  // All outlive it.
  TableCopier(ha::Node& node, Metadata& metadata, Announcements& announcements,
              remoting::Client& client, store::TimerOptions timers)
      : node_(node),
        metadata_(metadata),
        announcements_(announcements),
        client_(client),
        timers_(node.runtime.files(), node.store, std::move(timers)) {}

  // As ha::Host describes them.
  Result<Bytes> Answer(Context& ctx, const ha::Question& question, Slice body);
  void Follow(Context& ctx, const ha::Member& master);
  Result<void> CatchUp(Context& ctx, const ha::Member& member, bool took_log);
  Result<void> LogWillBeCut(Context& ctx);

  // How far the duties of a master have come.
  struct Duties {
    wire::DelayOffsetSerializeWrapper delays;
    CommitLogOffset oldest_timer;
  };
  std::function<Duties()> duties;  // empty outside of a master's shift
  Result<wire::DelayOffsetSerializeWrapper> Delays(Context& ctx);

  // With DLedger: returns when a majority has the topics and groups as they are now (DLEDGER-14).
  // kUnavailable: not in time; they stay as they are here.
  Result<void> AwaitMajority(Context& ctx);

  // At the begin of a master's shift: the two get what the last master knew, and are copied to the
  // replicas from now on. They outlive it.
  void HandOverConsumers(ClientTable& clients, QueueLocks& queue_locks, Tick now);

 private:
  struct Known;
  struct Tables;

  void LookAtConsumers(Tick now);
  Result<void> FollowOurs(Context& ctx, const ha::Member& master);
  Result<void> FollowJava(Context& ctx, const ha::Member& master);
  Result<Tables> Ask(Context& ctx, ha::Link& link, const Known& known, bool follows);
  Result<void> TakeTopicsAndGroups(Context& ctx, Tables& tables);
  Result<void> TakeProgress(Context& ctx, Tables tables);
  Result<void> WriteDelays(Context& ctx, const wire::DelayOffsetSerializeWrapper& delays);

  ha::Node& node_;
  Metadata& metadata_;
  Announcements& announcements_;
  remoting::Client& client_;
  store::TimerStandby timers_;
  runtime::Mutex writing_delays_;
  std::map<std::string, std::pair<wire::DataVersion, wire::DataVersion>> copied_;  // topics, groups
  runtime::Condition more_copied_;
  const ClientTable* clients_ = nullptr;
  const QueueLocks* queue_locks_ = nullptr;
  ConsumerCopy consumers_;
  int64_t consumer_changes_ = 0;
  Tick consumers_seen_;  // when a master last had `consumers_`
};

}  // namespace rmq::broker
