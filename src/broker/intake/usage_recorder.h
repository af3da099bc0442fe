// UsageRecorder decides when a master records its counts of stored bytes, and counts the messages
// that earlier masters have stored behind their last record. It belongs to one role session. One
// executor. Rules: USAGE-4, USAGE-5.
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "broker/config/broker_config.h"
#include "broker/tables/metadata.h"
#include "runtime/context.h"

namespace rmq::broker {

class UsageRecorder {
 public:
  // Both outlive it.
  UsageRecorder(const BrokerConfig& config, Metadata& metadata)
      : config_(config), metadata_(metadata) {}

  // At a master, before it stores a message. With storedByteLimits it recounts for up to a second.
  void Load(Context& ctx);
  // Records until `ctx` ends.
  void Run(Context& ctx);
  // Proposes the counts that the next master could not recount. False: there were none.
  bool RecordLast();
  // Completes the counts of the topics. It fails if the log can't be read or `ctx` ends, and the
  // next call goes on. At a replica it does nothing.
  Result<void> Recount(Context& ctx);

 private:
  [[nodiscard]] bool has_limits() const { return !config_.access.stored_byte_limits.empty(); }
  [[nodiscard]] StoredBytes::Scope CompleteCounts() const;
  CommitLogOffset FindRecordBeforeGap(Context& ctx);

  const BrokerConfig& config_;
  Metadata& metadata_;
  // The messages that begin in this range are not counted yet.
  CommitLogOffset gap_begin_;
  CommitLogOffset gap_end_;
};

}  // namespace rmq::broker
