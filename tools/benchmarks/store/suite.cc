#include "benchmarks/store/suite.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace rmq::bench_store {
namespace {

// The stores, by their directories.
constexpr std::string_view kIndexed = "store";
constexpr std::string_view kPlain = "plain";

constexpr int64_t kWindow = 128;
constexpr int64_t kSenders = 64;
constexpr int64_t kSyncs = 100;
constexpr int64_t kFinds = 10'000;
constexpr int64_t kMessagesOfARead = 32;
constexpr int64_t kColdRead = 128 << 10;

double Ratio(nanoseconds ours, nanoseconds theirs) {
  return static_cast<double>(ours.count()) /
         static_cast<double>(std::max<int64_t>(theirs.count(), 1));
}

double Middle(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

}  // namespace

Result<Comparison> Suite::Compare(std::string_view name, std::string_view with, const Work& ours,
                                  const Work& theirs) const {
  std::vector<Cost> all_ours;
  std::vector<Cost> all_theirs;
  std::vector<double> time_ratios;
  std::vector<double> cpu_ratios;
  for (int64_t round = 0; round < options_.rounds; ++round) {
    RMQ_TRY(const Cost our, ours());
    RMQ_TRY(const Cost their, theirs());
    all_ours.push_back(our);
    all_theirs.push_back(their);
    time_ratios.push_back(Ratio(our.time, their.time));
    cpu_ratios.push_back(Ratio(our.cpu, their.cpu));
  }
  return Comparison{.name = name,
                    .with = with,
                    .ours = Median(all_ours),
                    .theirs = Median(all_theirs),
                    .time_ratio = Middle(std::move(time_ratios)),
                    .cpu_ratio = Middle(std::move(cpu_ratios))};
}

Result<std::unique_ptr<StoreLoad>> Suite::OpenStore(Context& ctx, std::string_view name,
                                                    bool index) {
  store::StoreOptions options;
  options.root = fmt::format("{}/{}", options_.directory, name);
  options.index_enabled = index;
  // The raw writes are not synced either, unless both are.
  options.flush_interval = hours(1);
  return StoreLoad::Open(ctx, runtime_, options, static_cast<size_t>(options_.body_bytes));
}

Result<void> Suite::Open(Context& ctx) {
  RMQ_TRY(load_, OpenStore(ctx, kIndexed, /*index=*/true));
  RMQ_TRY(plain_, OpenStore(ctx, kPlain, /*index=*/false));
  return {};
}

Result<void> Suite::Close(Context& ctx) {
  RMQ_TRY(load_->Close(ctx));
  return plain_->Close(ctx);
}

Result<void> Suite::SyncLog(std::string_view store, bool leave_cache) const {
  const std::string path = fmt::format("{}/{}/commitlog", options_.directory, store);
  for (const auto& entry : std::filesystem::directory_iterator(path)) {
    RMQ_TRY(RawFile file, RawFile::Open(entry.path()));
    RMQ_TRY(file.Sync());
    if (leave_cache) RMQ_TRY(file.LeaveCache(0));
  }
  return {};
}

// The oldest messages of a round have to be read from the disk.
Result<void> Suite::MakeCold() const {
  const std::string path = fmt::format("{}/{}/commitlog/{:020}", options_.directory, kIndexed, 0);
  RMQ_TRY(RawFile file, RawFile::Open(path));
  return file.LeaveCache(BytesOf(options_.count));
}

// --- appending ---

// Begins with nothing left to write, and as little in the page cache as before: the first use of
// memory costs a virtual machine more than later ones.
Result<Cost> Suite::AppendTo(Context& ctx, std::string_view store, bool sync) {
  StoreLoad& load = store == kPlain ? *plain_ : *load_;
  RMQ_TRY(SyncLog(store, /*leave_cache=*/true));
  const store::StoreStats before = load.store().Stats();
  const Cost begin = Now();
  RMQ_TRY(load.Append(ctx, options_.count, kWindow));
  if (sync) RMQ_TRY(SyncLog(store, /*leave_cache=*/false));
  const Cost cost = Since(begin);
  const store::StoreStats after = load.store().Stats();
  const auto bytes = static_cast<int64_t>(after.put_bytes - before.put_bytes);
  record_bytes_ = bytes / options_.count;
  batch_bytes_ = bytes / static_cast<int64_t>(after.write_count - before.write_count);
  return cost / options_.count;
}

// What AppendTo writes, in pieces of the same size.
Result<Cost> Suite::WriteRaw(bool sync) {
  const int64_t bytes = BytesOf(options_.count);
  raw_.reset();
  RMQ_TRY(RawFile file, RawFile::Make(options_.directory + "/raw", bytes));
  const Cost begin = Now();
  RMQ_TRY(file.Write(0, bytes, batch_bytes_));
  if (sync) RMQ_TRY(file.Sync());
  const Cost cost = Since(begin);
  raw_.emplace(std::move(file));
  return cost / options_.count;
}

Result<Comparison> Suite::Append(Context& ctx) {
  return Compare(
      "append", "pwrite", [&] { return AppendTo(ctx, kIndexed, /*sync=*/false); },
      [&] { return WriteRaw(/*sync=*/false); });
}

Result<Comparison> Suite::AppendToDisk(Context& ctx) {
  return Compare(
      "append all, then sync", "pwrite, then fdatasync",
      [&] { return AppendTo(ctx, kIndexed, /*sync=*/true); },
      [&] { return WriteRaw(/*sync=*/true); });
}

Result<Comparison> Suite::Index(Context& ctx) {
  return Compare(
      "append with an index", "append without",
      [&] { return AppendTo(ctx, kIndexed, /*sync=*/false); },
      [&] { return AppendTo(ctx, kPlain, /*sync=*/false); });
}

Result<Comparison> Suite::AppendSynced(Context& ctx) {
  load_->store().SetFlushMode(store::FlushMode::kSyncFlush);
  auto compared = Compare(
      "append and sync, 64 senders", "pwrite and fdatasync, one by one",
      [&]() -> Result<Cost> {
        const int64_t count = kSenders * kSyncs;
        RMQ_TRY(const Cost cost, load_->Append(ctx, count, kSenders));
        return cost / count;
      },
      [&]() -> Result<Cost> {
        const Cost begin = Now();
        for (int64_t i = 0; i < kSyncs; ++i) {
          RMQ_TRY(raw_->Write(BytesOf(i), record_bytes_, record_bytes_));
          RMQ_TRY(raw_->Sync());
        }
        return Since(begin) / kSyncs;
      });
  load_->store().SetFlushMode(store::FlushMode::kAsyncFlush);
  return compared;
}

// --- reading ---

Result<Comparison> Suite::ReadTail(Context& ctx) {
  // What certainly is in memory.
  const int64_t count =
      std::min(options_.count, load_->store().Stats().hot_tail_bytes / 2 / record_bytes_);
  return Compare(
      "read the newest", "pread from the page cache",
      [&]() -> Result<Cost> {
        RMQ_TRY(const Cost cost, load_->Read(ctx, load_->message_count() - count, count));
        return cost / count;
      },
      [&]() -> Result<Cost> {
        const Cost begin = Now();
        RMQ_TRY(raw_->Read(0, BytesOf(count), BytesOf(kMessagesOfARead)));
        return Since(begin) / count;
      });
}

Result<Comparison> Suite::ReadCold(Context& ctx) {
  return Compare(
      "read the oldest", "pread from the disk",
      [&]() -> Result<Cost> {
        RMQ_TRY(MakeCold());
        RMQ_TRY(const Cost cost, load_->Read(ctx, 0, options_.count));
        return cost / options_.count;
      },
      [&]() -> Result<Cost> {
        RMQ_TRY(raw_->LeaveCache(0));
        const Cost begin = Now();
        RMQ_TRY(raw_->Read(0, BytesOf(options_.count), kColdRead));
        return Since(begin) / options_.count;
      });
}

Result<Comparison> Suite::Find(Context& ctx) {
  return Compare(
      "find by key", "pread of the message",
      [&]() -> Result<Cost> {
        RMQ_TRY(const Cost cost, load_->Find(ctx, kFinds));
        return cost / kFinds;
      },
      [&]() -> Result<Cost> {
        const Cost begin = Now();
        for (int64_t i = 0; i < kFinds; ++i) {
          RMQ_TRY(raw_->Read(BytesOf(i * 7919 % options_.count), record_bytes_, record_bytes_));
        }
        return Since(begin) / kFinds;
      });
}

Result<Comparison> Suite::Recover(Context& ctx) {
  return Compare(
      "recover after a crash", "pread, pwrite again, fdatasync",
      [&]() -> Result<Cost> {
        RMQ_TRY(load_->Append(ctx, options_.count, kWindow));
        RMQ_TRY(const Cost cost, load_->Recover(ctx));
        return cost / options_.count;
      },
      [&]() -> Result<Cost> {
        const int64_t bytes = BytesOf(options_.count);
        const Cost begin = Now();
        RMQ_TRY(raw_->Read(0, bytes, kColdRead));
        RMQ_TRY(raw_->Write(0, bytes, kColdRead));
        RMQ_TRY(raw_->Sync());
        return Since(begin) / options_.count;
      });
}

// How long the slowest hundredth of the appends takes, at least.
Result<Comparison> Suite::AppendBesideReader(Context& ctx) {
  const auto append = [&]() -> Result<Cost> {
    std::vector<nanoseconds> latencies;
    RMQ_TRY(load_->Append(ctx, options_.count, kSenders, &latencies));
    return Cost{.time = Percentile(std::move(latencies), 0.99)};
  };
  return Compare(
      "append beside a cold reader, p99", "the same without",
      [&]() -> Result<Cost> {
        bool done = false;
        Result<void> read;
        runtime::TaskGroup readers(ctx);
        readers.Spawn("bench reader", [&](Context& own) {
          while (!done && read.has_value()) {
            own.executor().Offload(own, [&] { read = MakeCold(); });
            const Result<Cost> cost = load_->Read(own, 0, options_.count);
            if (!cost.has_value()) read = Fail(cost.error());
          }
        });
        const Result<Cost> appended = append();
        done = true;
        readers.Wait();
        RMQ_TRY(read);
        return appended;
      },
      append);
}

}  // namespace rmq::bench_store
