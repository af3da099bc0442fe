// KeptMessages chooses the messages that outlive their log files, and commits that choice. It does
// so before each deletion of a log file, and again from time to time, so that what has been
// consumed meanwhile leaves the disk. It also refuses the topics that keep too much.
//
// It lives as long as the store, through all roles. One executor. Rules: spec/store/kept.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/consume/unread_alarm.h"
#include "broker/expiry/message_ages.h"
#include "broker/expiry/topic_readers.h"
#include "broker/tables/metadata.h"
#include "store/kept/extracts.h"

namespace rmq::broker {

class KeptMessages {
 public:
  // All outlive it.
  KeptMessages(runtime::Runtime& runtime, Metadata& metadata, UnreadAlarm& alarm)
      : runtime_(runtime),
        metadata_(metadata),
        store_(metadata.store()),
        extracts_(store_.extracts()),
        alarm_(alarm),
        ages_(runtime.clock(), store_) {}

  // Makes the queues that only the extracts know of, so that their offsets go on (KEPT-25).
  Result<void> RestoreQueues(Context& ctx);
  // As MessageStore::Chooser, for a broker that follows no master. Until it has become the master,
  // it fails if the choice would have to change.
  Result<void> Choose(Context& ctx, store::DeletionCause cause);
  // Reviews the choice and the refusals while this is the master, until `ctx` ends.
  void Run(Context& ctx);

 private:
  using Visitor = std::function<Result<void>(const store::QueueInfo& queue,
                                             const KeepDemand& demand, milliseconds age)>;
  // The choice that is being made.
  struct Draft {
    CommitLogOffset until;          // It is about the messages in front of this.
    bool all_have_expired = false;  // of those that are still in the log
    store::KeptChange change;
    std::set<std::pair<std::string, int32_t>> chosen;
  };

  Result<void> VisitTopic(Context& ctx, const TopicReaders& all, const std::string& topic,
                          const Visitor& visit);
  Result<void> VisitAll(Context& ctx, const Visitor& visit);
  Result<void> VisitChosen(Context& ctx, const Visitor& visit);
  Result<void> ChooseIn(Context& ctx, Draft& draft, const store::QueueInfo& queue,
                        const KeepDemand& demand, milliseconds age);
  Result<bool> HasMessageBefore(Context& ctx, const store::QueueInfo& queue,
                                const store::KeptQueue& kept, CommitLogOffset until);
  Result<void> DropUnchosen(Context& ctx, Draft& draft);
  Result<void> Commit(Context& ctx, store::KeptChange change, const UnreadAlarm::Cause& cause);
  Result<void> ReviewQueues(Context& ctx);
  Result<void> ReviewFiles(Context& ctx);
  Result<void> ReviewRefusals(Context& ctx);
  Result<int64_t> EstimateBytes(Context& ctx, const store::QueueInfo& queue, QueueOffset from);

  runtime::Runtime& runtime_;
  Metadata& metadata_;
  store::MessageStore& store_;
  store::Extracts& extracts_;
  UnreadAlarm& alarm_;
  MessageAges ages_;
  std::set<std::string> reported_departures_;  // "topic@group"
};

}  // namespace rmq::broker
