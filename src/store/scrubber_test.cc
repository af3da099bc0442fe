// STORE-102: no test here reads a message before the scrubber has.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "base/marks.h"
#include "sim/sim_test.h"
#include "store/replicated_log.h"
#include "store/store_for_test.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

constexpr const char* kSecondLogFile = "store/commitlog/00000000000000065536";
constexpr const char* kFirstQueueFile = "store/consumequeue/T/0/00000000000000000000";

// A store with `count` messages of 1 KB, none of them in memory. It has just been opened.
std::unique_ptr<MessageStore> OpenScrubbedStore(Context& ctx, sim::Simulation& sim, int count,
                                                int64_t bytes_per_second) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 16;
  options.index_enabled = false;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < count; ++i) {
    store->Put(ctx, TestMessage("T", 0, std::string(1000, 'x'))).value();
  }
  store->Close(ctx).value();
  options.scrub_bytes_per_second = bytes_per_second;
  options.scrub_interval = seconds(20);
  return OpenStore(ctx, sim.runtime(), options);
}

SIM_TEST(Scrubber, FindsACorruptBodyInTheLog) {
  auto store = OpenScrubbedStore(ctx, sim, 200, 1 << 20);
  sim.disk().Corrupt(kSecondLogFile, 500, AsBytes("?")).value();
  ctx.SleepFor(seconds(15)).value();
  const auto damage = store->log().damage();
  ASSERT_EQ(damage.size(), 1U);
  EXPECT_EQ(damage[0].from, CommitLogOffset{65536});
  EXPECT_LT(damage[0].to, CommitLogOffset{65536 + 1200});
  store->Close(ctx).value();
}

SIM_TEST(Scrubber, CorrectsAUnitThatDiffersFromTheLog) {
  auto store = OpenScrubbedStore(ctx, sim, 200, 1 << 20);
  const std::string intact = sim.disk().ReadFile(kFirstQueueFile).value();
  for (const uint64_t byte : {3 * 20 + 7, 5 * 20 + 11, 8 * 20 + 19}) {  // offset, size, tags code
    sim.disk().Corrupt(kFirstQueueFile, byte, AsBytes("?")).value();
  }
  ctx.SleepFor(seconds(15)).value();
  EXPECT_EQ(sim.disk().ReadFile(kFirstQueueFile), intact);
  EXPECT_THAT(store->log().damage(), testing::IsEmpty());
  store->Close(ctx).value();
}

// Counts the queues that the scrubber takes for wrong.
class QueueRepairs final : public MarkWatcher {
 public:
  QueueRepairs() { mark_watcher = this; }
  ~QueueRepairs() { mark_watcher = nullptr; }
  QueueRepairs(const QueueRepairs&) = delete;
  QueueRepairs& operator=(const QueueRepairs&) = delete;
  void Reached(const Mark& mark, int64_t /*value*/) override {
    if (std::string_view(mark.name).contains("the scrubber finds a queue")) ++count;
  }

  int count = 0;
};

// HA-3: the master has cleaned the expired queue, and the replica still has the old records.
SIM_TEST(Scrubber, IgnoresTheRecordsOfAQueueFromBeforeItBeganAnew) {
  auto store = OpenScrubbedStore(ctx, sim, 3, 1 << 20);
  store->log().SetWriting(Writing::kRefused);
  wire::MessageToStore first_again{.topic = "T", .body = AsBytes("again")};
  first_again.body_crc = wire::MessageBodyCrc(first_again.body);
  first_again.physical_offset = store->log().written();
  std::vector<std::byte> record(wire::StoredMessageSize(first_again));
  wire::EncodeStoredMessage(first_again, record);
  store->log().Append(ctx, record).value();
  store->Sync(ctx).value();

  QueueRepairs repairs;
  ctx.SleepFor(seconds(15)).value();
  ASSERT_EQ(store->MaxOffset("T", 0), QueueOffset{1});
  EXPECT_GT(store->Stats().scrubbed_bytes, 3000U);
  EXPECT_EQ(repairs.count, 0);
  store->Close(ctx).value();
}

SIM_TEST(Scrubber, KeepsToItsRate) {
  auto store = OpenScrubbedStore(ctx, sim, 2000, 100'000);
  ctx.SleepFor(seconds(10 + 10)).value();
  EXPECT_THAT(store->Stats().scrubbed_bytes,
              testing::AllOf(testing::Gt(200'000U), testing::Lt(1'200'000U)));
  store->Close(ctx).value();
}

SIM_TEST(Scrubber, ReadsNothingAtARateOfZero) {
  auto store = OpenScrubbedStore(ctx, sim, 200, 0);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(store->Stats().scrubbed_bytes, 0U);
  store->Close(ctx).value();
}

}  // namespace
}  // namespace rmq::store
