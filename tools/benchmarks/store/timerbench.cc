// timerbench measures delayed messages in a store alone: how fast they are taken and delivered,
// what memory they need while they wait, and how long a start takes with all of them.
//
//   timerbench --waiting 10000000 --due 500000 --dir /var/tmp

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "apps/program.h"
#include "benchmarks/store/cost.h"
#include "runtime/mutex.h"
#include "store/message_store.h"
#include "store/timer/timer_store.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace {

using rmq::Bytes;
using rmq::Context;
using rmq::Error;
using rmq::Result;
using rmq::WallTime;
using rmq::apps::Flag;
using rmq::apps::FlagValues;
using rmq::apps::NumberFlag;
using rmq::bench_store::Cost;
using rmq::bench_store::Now;
using rmq::bench_store::Since;
using rmq::store::DueTimer;
using rmq::store::MessageStore;
using rmq::store::MessageToStore;
using rmq::store::PutResult;
using rmq::store::TimerStore;

constexpr Flag kFlags[] = {
    {.long_name = "dir",
     .takes_value = true,
     .help = "A directory on the disk to measure; 400 bytes are needed for a message (default: .)"},
    {.long_name = "waiting",
     .takes_value = true,
     .help = "Messages that are due within the next two days (default: 1000000)"},
    {.long_name = "due", .takes_value = true, .help = "Messages that are due (default: 500000)"},
    {.long_name = "size", .takes_value = true, .help = "Bytes of a body (default: 100)"},
};

constexpr int64_t kWindow = 1000;
constexpr size_t kDueAtOnce = 2000;
constexpr int64_t kTwoDaysMs = int64_t{2} * 24 * 3600 * 1000;

// Of this process, without pages of files.
int64_t MemoryBytes() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("RssAnon:")) return std::atoll(line.c_str() + 8) * 1024;
  }
  return 0;
}

// Puts messages, `window` at a time.
class Load {
 public:
  Load(MessageStore& store, int64_t body_bytes)
      : store_(store), body_(Bytes::Copy(std::string(static_cast<size_t>(body_bytes), 'x'))) {}

  // The times are all over [from, from + span).
  Result<void> PutTimers(Context& ctx, int64_t count, WallTime from, int64_t span_ms) {
    for (int64_t i = 0; i < count; ++i) {
      // Neighbours in the log have distant times.
      const int64_t out =
          from.ms + static_cast<int64_t>(static_cast<uint64_t>(i) * 0x9E3779B97F4A7C15U %
                                         static_cast<uint64_t>(span_ms));
      RMQ_TRY(Put(ctx, Timer(out / 1000 * 1000)));
    }
    return WaitFor(ctx, 0);
  }

  Result<void> Put(Context& ctx, MessageToStore message) {
    RMQ_TRY(WaitFor(ctx, kWindow));
    ++under_way_;
    store_.PutAsync(std::move(message), [this](const Result<PutResult>& result) {
      if (!result.has_value()) trouble_ = result.error();
      --under_way_;
      ended_.NotifyAll();
    });
    return {};
  }

  Result<void> WaitFor(Context& ctx, int64_t at_most) {
    while (under_way_ > at_most) RMQ_TRY(ended_.Wait(ctx));
    return trouble_.has_value() ? rmq::Fail(*trouble_) : Result<void>();
  }

 private:
  MessageToStore Timer(int64_t out) {
    MessageToStore message{.topic = std::string(rmq::wire::kTimerTopic), .body = body_};
    message.properties = fmt::format(
        "UNIQ_KEY\x01{:032X}\x02TIMER_OUT_MS\x01{}\x02REAL_TOPIC\x01orders\x02REAL_QID\x01{}\x02",
        number_, out, number_ % 4);
    ++number_;
    return message;
  }

  MessageStore& store_;
  const Bytes body_;
  int64_t number_ = 0;
  int64_t under_way_ = 0;
  std::optional<Error> trouble_;
  rmq::runtime::Condition ended_;
};

void Print(std::string_view what, int64_t count, const Cost& cost) {
  const double seconds = std::chrono::duration<double>(cost.time).count();
  fmt::print("{:42} {:9.2f} s {:12.0f} /s {:8.2f} µs CPU each\n", what, seconds,
             static_cast<double>(count) / seconds,
             std::chrono::duration<double, std::micro>(cost.cpu).count() /
                 static_cast<double>(std::max<int64_t>(count, 1)));
  std::fflush(stdout);
}

Result<MessageToStore> CopyOf(const DueTimer& timer) {
  RMQ_TRY(const auto record, rmq::wire::DecodeStoredMessage(timer.record.view()));
  return MessageToStore{.topic = std::string(timer.topic),
                        .properties = std::string(record.properties),
                        .body = Bytes::Copy(record.body),
                        .prepared_transaction_offset = record.physical_offset};
}

// As a broker does it: all that is due goes into the log with one write, if it can.
Result<int64_t> DeliverAll(Context& ctx, TimerStore& timers, Load& load) {
  for (int64_t count = 0;;) {
    RMQ_TRY(const std::vector<DueTimer> due, timers.Due(ctx, kDueAtOnce));
    if (due.empty()) return count;
    for (const DueTimer& timer : due) {
      RMQ_TRY(MessageToStore copy, CopyOf(timer));
      RMQ_TRY(load.Put(ctx, std::move(copy)));
    }
    RMQ_TRY(load.WaitFor(ctx, 0));
    for (const DueTimer& timer : due) timers.Delivered(timer);
    count += static_cast<int64_t>(due.size());
  }
}

Result<void> Measure(Context& ctx, rmq::runtime::Runtime& runtime, const std::string& directory,
                     const FlagValues& flags) {
  RMQ_TRY(const int64_t waiting, NumberFlag(flags, "waiting", 1'000'000, 1, 100'000'000));
  RMQ_TRY(const int64_t due, NumberFlag(flags, "due", 500'000, 1, 100'000'000));
  RMQ_TRY(const int64_t size, NumberFlag(flags, "size", 100, 1, 1 << 20));
  rmq::store::StoreOptions options;
  options.root = directory;
  options.max_transfer_count_in_memory = options.max_transfer_count_in_disk = 1000;
  RMQ_TRY(const auto store, MessageStore::Open(ctx, runtime, options));
  Load load(*store, size);
  const rmq::runtime::Clock& clock = runtime.clock();
  RMQ_TRY(auto timers, TimerStore::Open(ctx, runtime, *store, {.root = directory}));

  RMQ_TRY(load.PutTimers(ctx, waiting, {clock.WallNow().ms + 3'600'000}, kTwoDaysMs - 7'200'000));
  const int64_t memory = MemoryBytes();
  Cost begin = Now();
  RMQ_TRY(timers->TakeArrivals(ctx));
  Print("take those that wait", waiting, Since(begin));
  begin = Now();
  RMQ_TRY(timers->Flush(ctx));
  Print("bring them to the disk", waiting, Since(begin));
  fmt::print("{:42} {:9.1f} bytes each\n", "memory",
             static_cast<double>(MemoryBytes() - memory) / static_cast<double>(waiting));
  timers = nullptr;
  begin = Now();
  RMQ_TRY(timers, TimerStore::Open(ctx, runtime, *store, {.root = directory}));
  Print("start with them", waiting, Since(begin));

  // Due within the last 20 seconds, as after a pause.
  RMQ_TRY(load.PutTimers(ctx, due, {clock.WallNow().ms - 25'000}, 20'000));
  RMQ_TRY(timers->TakeArrivals(ctx));
  begin = Now();
  RMQ_TRY(const int64_t delivered, DeliverAll(ctx, *timers, load));
  Print("deliver those that are due", delivered, Since(begin));
  timers = nullptr;
  return store->Close(ctx);
}

Result<void> Run(Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags) {
  const std::string directory = fmt::format(
      "{}/timerbench-{}", flags.Has("dir") ? flags.Get("dir") : ".", runtime.process_id());
  std::filesystem::create_directories(directory);
  Context stoppable = ctx.WithCancellation(runtime.stop());
  const Result<void> done = Measure(stoppable, runtime, directory, flags);
  std::filesystem::remove_all(directory);
  return done;
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunProgram("timerbench", kFlags, argc, argv, Run,
                               rmq::runtime::LogLevel::kError);
}
