// Indexer keeps the index up with the log, and finds messages by their keys.
//
//   published ─► [index fiber: keys remembered, or read from the log] ─► IndexService
//
// A message is readable before it is indexed, so a query waits for the index first: whoever was
// told that a message is stored finds it. Only the hash of a key is in the index; the messages
// themselves tell whether they have it (spec/store/index-file.md).
//
// Part of one MessageStore, on its executor. One fiber runs it, any number may ask.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/mutex.h"
#include "store/message_reader.h"
#include "store/message_store.h"
#include "store/store_state.h"
#include "store/write/appender.h"

namespace rmq::store {

class Indexer {
 public:
  // All of them outlive it.
  Indexer(StoreState& state, Appender& appender, MessageReader& reader)
      : state_(state), appender_(appender), reader_(reader) {}

  // Indexes what becomes readable, until `ctx` is cancelled or the store fails. REQUIRES: there is
  // an index.
  void Run(Context& ctx);

  // Returns when the messages before `until` are indexed, as far as there are any. Fails while
  // indexing does. REQUIRES: there is an index.
  Result<void> WaitFor(Context& ctx, CommitLogOffset until);
  // The same for all messages. After a failure it tries once more, without Run's pause.
  Result<void> CatchUp(Context& ctx);

  // As MessageStore::Query. Without an index nothing is found.
  Result<QueryResult> Query(Context& ctx, std::string_view topic, std::string_view key, int32_t max,
                            WallTime begin, WallTime end);

  // Nothing is indexed while the guard lives.
  Result<runtime::Mutex::Guard> Lock(Context& ctx) { return busy_.Lock(ctx); }
  // HA-15. If the index has passed these repaired messages by, it goes back to them, and returns
  // true. REQUIRES: the caller holds Lock.
  Result<bool> GoBackIfSkipped(Context& ctx, std::span<const Appender::Copy> repaired);
  // To be called when the log may have been truncated: queries wait for what is gone.
  void LogWasCut() { indexed_.NotifyAll(); }

 private:
  bool IsBehind(CommitLogOffset until) const;
  Result<std::vector<CommitLogOffset>> FindIndexed(
      Context& ctx, CommitLogOffset until,
      const std::function<Result<std::vector<CommitLogOffset>>()>& find);
  bool HasSkipped(Context& ctx, const wire::StoredMessage& message);
  Result<void> IndexLocked(Context& ctx);
  Result<void> IndexSome(Context& ctx);
  Result<void> IndexFromLog(Context& ctx);

  StoreState& state_;
  Appender& appender_;
  MessageReader& reader_;
  runtime::Mutex busy_;
  runtime::Condition indexed_;  // the index has come further, or failed
  Result<void> trouble_;        // what keeps it from going on
};

}  // namespace rmq::store
