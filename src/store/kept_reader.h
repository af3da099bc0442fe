// KeptReader reads what lies in front of the log, from the extracts. MessageReader calls it.
//
// It never skips a message that another member may still send: such a read fails with
// kUnavailable. Part of one MessageStore, on its executor. Rules: KEPT-23, KEPT-31.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "store/message_store.h"
#include "store/store_state.h"

namespace rmq::store {

class KeptReader {
 public:
  explicit KeptReader(StoreState& state) : state_(state), extracts_(state.extracts) {}

  // Fills `result` with messages from result.next_begin on, and in front of `until`.
  Result<void> Get(Context& ctx, const GetRequest& request, QueueOffset until, GetResult& result);
  // Appends the entries from `from` on to `units`, with holes for the messages that are not kept.
  // It ends in front of `until`.
  Result<void> AddUnits(Context& ctx, const ConsumeQueue& queue, QueueOffset from,
                        QueueOffset until, std::vector<ConsumeQueueUnit>& units);
  // kNotFound: no kept message begins there.
  Result<Bytes> MessageAt(Context& ctx, CommitLogOffset offset);
  // At most `most` kept messages with that key, stored in [begin, end], the newest first.
  Result<std::vector<Bytes>> Query(Context& ctx, std::string_view topic, std::string_view key,
                                   size_t most, WallTime begin, WallTime end);

 private:
  struct Entries {
    Extracts::FileRef file;
    QueueOffset from;  // of the first; those that were asked for in front of it are gone
    std::vector<ExtractEntry> list;
  };
  Result<Entries> ReadEntries(Context& ctx, std::string_view topic, int32_t queue_id,
                              QueueOffset from, QueueOffset until);
  Result<bool> Collect(Context& ctx, const GetRequest& request, const Entries& entries,
                       GetResult& result);
  Result<std::vector<Bytes>> ReadRecords(Context& ctx, ExtractFile& file,
                                         std::span<const ExtractEntry> entries);
  // Succeeds if the reader may skip what it could not read for the reason `why`.
  Result<void> MaySkip(const ExtractFile& file, const Error& why);

  StoreState& state_;
  Extracts& extracts_;
};

}  // namespace rmq::store
