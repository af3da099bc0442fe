// Deduplicator stores a repeated send once, for topics with a dedup.window. A send whose hash is
// new goes to the store at once. Any other waits in a fiber, until it has been compared with the
// stored message:
//
//   Submit ─► new ─────────────────────────────► store ─► Decided
//         └─► suspect ─► [first is decided] ─► read ─► equal: the first send's answer
//                                                   └► other: store
//
// Only a master uses it. One executor. Rules: spec/wire/dedup.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/deferred/transactions.h"
#include "broker/produce/recent_sends.h"
#include "broker/produce/send_outcomes.h"
#include "broker/tables/metadata.h"
#include "metrics/page.h"

namespace rmq::broker {

class Deduplicator {
 public:
  // All outlive it.
  Deduplicator(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
               Metadata& metadata, const Transactions& transactions)
      : self_(self),
        store_(store),
        intake_(intake),
        metadata_(metadata),
        transactions_(transactions) {}

  // DEDUP-4: learns the recent sends from the end of the log. Before the first send.
  void Load(Context& ctx);

  // What holds for all sends to one topic.
  struct Window {
    milliseconds length{};  // 0: the topic has none
    uint64_t topic_hash = 0;
  };
  static Window WindowOf(const wire::TopicConfig& topic);

  // For the last send of `run`, which has its put: computes its key.
  void Admit(TakenSends& run, const Window& window);
  // Hands the puts of `run` to the store, and begins to examine its suspects.
  void Submit(const std::shared_ptr<TakenSends>& run);
  void Decided(std::span<const TakenSend> taken, std::span<const store::PutView> puts);

  void Describe(std::map<std::string, std::string>& status) const;
  void Measure(metrics::Page& page) const;

 private:
  Result<CommitLogOffset> FindLoadStart(Context& ctx, const std::map<std::string, Window>& windows);
  void Remember(TakenSend& taken, Tick now);
  void Examine(Context& ctx, const std::shared_ptr<TakenSends>& run, size_t index);
  Result<bool> FindFirst(Context& ctx, TakenSends& run, size_t index);
  Result<std::optional<store::PutStatus>> AwaitOutcome(Context& ctx, uint64_t number);
  Result<bool> TakeAnswerOf(Context& ctx, CommitLogOffset at, TakenSends& run, size_t index);

  const LocalBroker& self_;
  store::MessageStore& store_;
  MessageIntake& intake_;
  Metadata& metadata_;
  const Transactions& transactions_;
  RecentSends recent_;
  runtime::Condition decided_;
  size_t suspect_count_ = 0;
  int64_t repeat_count_ = 0;
};

}  // namespace rmq::broker
