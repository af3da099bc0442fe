// Suite runs the comparisons of storebench: in each, the store and what it is compared with take
// turns, so that other work on the machine meets both, and the medians count.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "benchmarks/store/cost.h"
#include "benchmarks/store/raw_file.h"
#include "benchmarks/store/store_load.h"

namespace rmq::bench_store {

struct Comparison {
  std::string_view name;
  std::string_view with;  // what it is compared with
  Cost ours;              // of a message
  Cost theirs;
  // Medians of the rounds' ratios, not ratios of the medians.
  double time_ratio = 0;
  double cpu_ratio = 0;
};

class Suite {
 public:
  struct Options {
    std::string directory;  // exists; what is made there is left there
    int64_t rounds = 0;
    int64_t count = 0;  // messages of a round
    int64_t body_bytes = 0;
  };
  Suite(runtime::Runtime& runtime, Options options)
      : runtime_(runtime), options_(std::move(options)) {}

  Result<void> Open(Context& ctx);
  Result<void> Close(Context& ctx);

  // In this order: the later ones read what the earlier ones have written.
  Result<Comparison> Append(Context& ctx);
  Result<Comparison> AppendToDisk(Context& ctx);
  Result<Comparison> Index(Context& ctx);
  Result<Comparison> AppendSynced(Context& ctx);
  Result<Comparison> ReadTail(Context& ctx);
  Result<Comparison> ReadCold(Context& ctx);
  Result<Comparison> AppendBesideReader(Context& ctx);
  Result<Comparison> Find(Context& ctx);
  Result<Comparison> Recover(Context& ctx);

 private:
  using Work = std::function<Result<Cost>()>;
  Result<Comparison> Compare(std::string_view name, std::string_view with, const Work& ours,
                             const Work& theirs) const;
  Result<std::unique_ptr<StoreLoad>> OpenStore(Context& ctx, std::string_view name, bool index);
  Result<Cost> AppendTo(Context& ctx, std::string_view store, bool sync);
  Result<Cost> WriteRaw(bool sync);
  Result<void> SyncLog(std::string_view store, bool leave_cache) const;
  Result<void> MakeCold() const;
  int64_t BytesOf(int64_t messages) const { return messages * record_bytes_; }

  runtime::Runtime& runtime_;
  const Options options_;
  std::unique_ptr<StoreLoad> load_;
  std::unique_ptr<StoreLoad> plain_;  // without an index
  std::optional<RawFile> raw_;
  int64_t record_bytes_ = 0;
  int64_t batch_bytes_ = 0;  // of one write of the store, on average
};

}  // namespace rmq::bench_store
