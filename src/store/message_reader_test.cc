// How a Get reads: neighbours together, and blocks that several readers use. STORE-100.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "store/store_for_test.h"

namespace rmq::store {
namespace {

using testing::ElementsAre;
using testing::SizeIs;

constexpr std::string_view kFirstLogFile = "store/commitlog/00000000000000000000";

StoreOptions OneLogFile() {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 20;
  options.hot_tail_size = 4 << 20;
  options.max_message_size = 16 << 10;
  return options;
}

// Opens the store again: nothing of its log is in memory then.
void Reopen(Context& ctx, sim::Simulation& sim, std::unique_ptr<MessageStore>& store) {
  store->Close(ctx).value();
  store.reset();
  store = OpenStore(ctx, sim.runtime(), OneLogFile());
}

// The bodies of each element of the result, run together.
std::vector<std::string> RunsOf(const GetResult& got) {
  std::vector<std::string> runs;
  for (const Bytes& run : got.messages) {
    runs.emplace_back();
    for (Slice rest = run.view(); !rest.empty();) {
      const wire::StoredMessage message = wire::DecodeStoredMessage(rest).value();
      runs.back() += AsText(message.body);
      rest = rest.subspan(message.total_size);
    }
  }
  return runs;
}

SIM_TEST(MessageReader, JoinsNeighboursThatMatchFromMemoryAndFromFiles) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  store->Put(ctx, TaggedMessage("t", 0, "a", "red")).value();
  store->Put(ctx, TaggedMessage("t", 0, "b", "red")).value();
  store->Put(ctx, TaggedMessage("t", 1, "-", "red")).value();
  store->Put(ctx, TaggedMessage("t", 0, "c", "red")).value();
  store->Put(ctx, TaggedMessage("t", 0, "d", "tan")).value();
  const PutResult last = store->Put(ctx, TaggedMessage("t", 0, "e", "red")).value();
  const TagIs red("red");
  for (const auto* source : {"memory", "files"}) {
    SCOPED_TRACE(source);
    const GetResult all = store->Get(ctx, {.topic = "t", .joined = true}).value();
    EXPECT_THAT(RunsOf(all), ElementsAre("ab", "cde"));
    EXPECT_EQ(all.message_count, 5);
    EXPECT_EQ(all.last_offset, last.offset);
    EXPECT_EQ(all.total_bytes, 5 * last.size_bytes);
    EXPECT_THAT(RunsOf(store->Get(ctx, {.topic = "t", .max_count = 4, .joined = true}).value()),
                ElementsAre("ab", "cd"));
    EXPECT_THAT(RunsOf(store->Get(ctx, {.topic = "t", .filter = &red, .joined = true}).value()),
                ElementsAre("ab", "c", "e"));
    EXPECT_THAT(RunsOf(store->Get(ctx, {.topic = "t"}).value()),
                ElementsAre("a", "b", "c", "d", "e"));
    Reopen(ctx, sim, store);
  }
  store->Close(ctx).value();
}

SIM_TEST(MessageReader, ReadsTheFileOnceForQueuesWhoseMessagesAlternate) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  for (int i = 0; i < 64; ++i) {
    store->Put(ctx, TestMessage("t", i % 2, std::string(1000, 'x'))).value();
  }
  Reopen(ctx, sim, store);
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), SizeIs(32));
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 1), SizeIs(32));
  EXPECT_EQ(store->Stats().cold_read_count, 1);
  store->Close(ctx).value();
}

// A reader asks for the tag of a message before it takes the block, and for its properties after.
class OtherWorkBetween final : public MessageFilter {
 public:
  explicit OtherWorkBetween(runtime::Executor& executor) : executor_(executor) {}
  [[nodiscard]] bool MatchesTagsCode(int64_t /*code*/) const override {
    executor_.Defer([has_run = has_run_] { *has_run = true; });
    return true;
  }
  [[nodiscard]] bool looks_at_properties() const override { return true; }
  [[nodiscard]] bool MatchesProperties(std::string_view /*properties*/) const override {
    return *has_run_;
  }

 private:
  runtime::Executor& executor_;
  std::shared_ptr<bool> has_run_ = std::make_shared<bool>(false);
};

// STORE-112. The second reader needs no disk for the block, so nothing else suspends it.
SIM_TEST(MessageReader, GivesWayAfterALargeBlockThatAnotherReaderHasRead) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  for (int i = 0; i < 8; ++i) store->Put(ctx, TestMessage("t", 0, std::string(9000, 'x'))).value();
  Reopen(ctx, sim, store);
  ASSERT_EQ(store->Get(ctx, {.topic = "t"}).value().message_count, 8);

  const OtherWorkBetween other_work(ctx.executor());
  EXPECT_EQ(store->Get(ctx, {.topic = "t", .filter = &other_work}).value().message_count, 8);
  EXPECT_EQ(store->Stats().cold_read_count, 1);
  store->Close(ctx).value();
}

SIM_TEST(MessageReader, ReadsMessagesThatLieFarApartOneByOne) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  for (int i = 0; i < 60; ++i) {
    store->Put(ctx, TestMessage("t", i % 20 == 0 ? 0 : 1, std::string(1000, 'x'))).value();
  }
  Reopen(ctx, sim, store);
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), SizeIs(3));
  EXPECT_EQ(store->Stats().cold_read_count, 3);
  store->Close(ctx).value();
}

// The reader of queue 0 brings the rotten message into memory without a look at it.
SIM_TEST(MessageReader, LeavesARottenMessageOutOfItsNeighboursAlsoInASharedBlock) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  store->Put(ctx, TestMessage("t", 0, "-")).value();
  store->Put(ctx, TestMessage("t", 1, "a")).value();
  store->Put(ctx, TestMessage("t", 1, "rotten")).value();
  store->Put(ctx, TestMessage("t", 1, "c")).value();
  Reopen(ctx, sim, store);
  const size_t body_at = sim.disk().ReadFile(kFirstLogFile)->find("rotten");
  sim.disk().Corrupt(kFirstLogFile, body_at, AsBytes("R")).value();

  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), ElementsAre("-"));
  EXPECT_THAT(RunsOf(store->Get(ctx, {.topic = "t", .queue_id = 1, .joined = true}).value()),
              ElementsAre("a", "c"));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  store->Close(ctx).value();
}

SIM_TEST(MessageReader, AsksTheFileAgainWhenASharedBlockFailsACheck) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  store->Put(ctx, TestMessage("t", 0, "-")).value();
  store->Put(ctx, TestMessage("t", 1, "mended")).value();
  Reopen(ctx, sim, store);
  const size_t body_at = sim.disk().ReadFile(kFirstLogFile)->find("mended");
  sim.disk().Corrupt(kFirstLogFile, body_at, AsBytes("M")).value();
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), ElementsAre("-"));
  sim.disk().Corrupt(kFirstLogFile, body_at, AsBytes("m")).value();

  EXPECT_THAT(BodiesOf(ctx, *store, "t", 1), ElementsAre("mended"));
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  store->Close(ctx).value();
}

// The old message would pass every check: it has the new one's place, offset and size.
SIM_TEST(MessageReader, SharesNoBlockFromBeforeTheLogWasCut) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  store->Put(ctx, TestMessage("t", 0, "a")).value();
  const PutResult old = store->Put(ctx, TestMessage("t", 0, "old")).value();
  Reopen(ctx, sim, store);
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), ElementsAre("a", "old"));

  store->TruncateTo(ctx, old.offset).value();
  store->Put(ctx, TestMessage("t", 0, "new")).value();
  EXPECT_THAT(BodiesOf(ctx, *store, "t", 0), ElementsAre("a", "new"));
  store->Close(ctx).value();
}

// STORE-111. Each message of queue 0 is followed by 10 KB of queue 1.
SIM_TEST(MessageReader, PrefetchesTheScatteredMessagesThatItWillRead) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  int64_t size = 0;
  for (const char* tag : {"red", "red", "tan", "red"}) {
    size = store->Put(ctx, TaggedMessage("t", 0, "x", tag)).value().size_bytes;
    store->Put(ctx, TestMessage("t", 1, std::string(10'000, '-'))).value();
  }
  const auto prefetched_by = [&](const GetRequest& request) {
    const uint64_t before = sim.disk().prefetched_bytes();
    store->Get(ctx, request).value();
    return sim.disk().prefetched_bytes() - before;
  };
  EXPECT_EQ(prefetched_by({.topic = "t"}), 0);  // They are in memory.

  Reopen(ctx, sim, store);
  const TagIs red("red");
  const int64_t one_read = size + (8 << 10);
  EXPECT_EQ(prefetched_by({.topic = "t", .queue_id = 1}), 0);  // They are neighbours.
  EXPECT_EQ(prefetched_by({.topic = "t"}), 3 * one_read);
  EXPECT_EQ(prefetched_by({.topic = "t", .filter = &red}), 2 * one_read);
  store->Close(ctx).value();
}

// STORE-104.
SIM_TEST(MessageReader, VerifiesAndFiltersALargeBlockOnAnotherThread) {
  struct RedByProperties : MessageFilter {
    bool MatchesTagsCode(int64_t) const override { return true; }
    bool looks_at_properties() const override { return true; }
    bool MatchesProperties(std::string_view properties) const override {
      return properties.contains("red");
    }
  };
  const auto body = [](char letter) { return std::string(10'000, letter); };
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  for (const char letter : {'a', 'b', 'c', 'd', 'e'}) {
    store->Put(ctx, TaggedMessage("t", 0, body(letter), letter == 'b' ? "tan" : "red")).value();
  }
  Reopen(ctx, sim, store);
  const size_t body_at = sim.disk().ReadFile(kFirstLogFile)->find(body('d'));
  sim.disk().Corrupt(kFirstLogFile, body_at + 5, AsBytes("D")).value();

  const RedByProperties red;
  const GetResult got = store->Get(ctx, {.topic = "t", .filter = &red, .offloads = true}).value();
  EXPECT_THAT(RunsOf(got), ElementsAre(body('a'), body('c'), body('e')));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  store->Close(ctx).value();
}

class RejectsEachRecord final : public MessageFilter {
 public:
  [[nodiscard]] bool MatchesTagsCode(int64_t /*code*/) const override { return true; }
  [[nodiscard]] bool looks_at_properties() const override { return true; }
  [[nodiscard]] bool MatchesProperties(std::string_view /*properties*/) const override {
    return false;
  }
};

// BROKER-12. The read takes two queue entries at a time, and the queue grows meanwhile.
SIM_TEST(MessageReader, ReadsNoFurtherThanTheMaximumThatItShows) {
  auto store = OpenStore(ctx, sim.runtime(), OneLogFile());
  for (int i = 0; i < 61; ++i) store->Put(ctx, TestMessage("t", 0, std::string(3000, 'x'))).value();
  Reopen(ctx, sim, store);
  store->PutAsync(TestMessage("t", 0, "new"), [](const Result<PutResult>&) {});
  const RejectsEachRecord filter;
  const GetResult got = store->Get(ctx, {.topic = "t", .max_count = 2, .filter = &filter}).value();
  ASSERT_EQ(store->MaxOffset("t", 0), QueueOffset{62});
  EXPECT_EQ(got.max, QueueOffset{61});
  EXPECT_EQ(got.next_begin, got.max);
  store->Close(ctx).value();
}

}  // namespace
}  // namespace rmq::store
