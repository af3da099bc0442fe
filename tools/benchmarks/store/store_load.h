// StoreLoad puts messages into a store of its own and reads them, as a busy broker does, and says
// what that took. Message n is the message n / 4 of queue n % 4.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "benchmarks/store/cost.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::bench_store {

class StoreLoad {
 public:
  static Result<std::unique_ptr<StoreLoad>> Open(Context& ctx, runtime::Runtime& runtime,
                                                 store::StoreOptions options, size_t body_bytes);
  Result<void> Close(Context& ctx) { return store_->Close(ctx); }
  // Closes the store as a process that dies leaves it, and opens it again: the cost of that.
  Result<Cost> Recover(Context& ctx);

  // Puts `count` messages, `window` of them at a time, and waits until they are indexed, too.
  // `latencies`, if given, gets how long each was under way.
  Result<Cost> Append(Context& ctx, int64_t count, int64_t window,
                      std::vector<nanoseconds>* latencies = nullptr);
  // Reads the messages [from, from + count).
  Result<Cost> Read(Context& ctx, int64_t from, int64_t count);
  // Finds `count` messages by their keys, all over the store.
  Result<Cost> Find(Context& ctx, int64_t count);

  store::MessageStore& store() { return *store_; }
  int64_t message_count() const { return made_; }

 private:
  StoreLoad(runtime::Runtime& runtime, store::StoreOptions options, size_t body_bytes);
  Result<void> OpenStore(Context& ctx);
  store::MessageToStore NextMessage();
  void PutNext();

  runtime::Runtime& runtime_;
  const store::StoreOptions options_;
  const Bytes body_;
  std::unique_ptr<store::MessageStore> store_;
  int64_t made_ = 0;
  // Of the appending under way.
  int64_t to_begin_ = 0;
  int64_t to_end_ = 0;
  std::vector<nanoseconds>* latencies_ = nullptr;
  std::optional<Error> trouble_;
  runtime::Condition ended_;
};

}  // namespace rmq::bench_store
