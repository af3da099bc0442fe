// Extractor writes the extract of a log file that is about to be deleted, and writes an extract
// again when much of it is done. Both read the kept messages as a consumer would.
//
// Retention's fiber calls it. Rules: KEPT-22, KEPT-24.
#pragma once

#include "store/message_reader.h"
#include "store/store_state.h"
#include "store/write/appender.h"

namespace rmq::store {

class Extractor {
 public:
  // All outlive it.
  Extractor(StoreState& state, Appender& appender, MessageReader& reader)
      : state_(state), extracts_(state.extracts), appender_(appender), reader_(reader) {}

  // Returns when the log's oldest file can be deleted without the loss of a chosen message.
  Result<void> ExtractOldest(Context& ctx);
  // Removes the extracts that are done. With `shrinks`, it also writes some again.
  Result<void> Tidy(Context& ctx, bool shrinks);

 private:
  Result<bool> IsWorthShrinking(Context& ctx, const ExtractFile& file);
  Result<void> Shrink(Context& ctx, const Extracts::FileRef& file);
  Result<void> AddQueue(Context& ctx, ExtractBuilder& builder, const std::string& topic,
                        int32_t queue_id, QueueOffset from, CommitLogOffset file);

  StoreState& state_;
  Extracts& extracts_;
  Appender& appender_;
  MessageReader& reader_;
};

}  // namespace rmq::store
