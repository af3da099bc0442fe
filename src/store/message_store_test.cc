// The store as the broker sees it: putting, getting, offsets, rolling over, opening again.
#include "store/message_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "store/batch_for_test.h"
#include "store/queue/consume_queue_store.h"
#include "store/store_for_test.h"
#include "wire/java_hash.h"

namespace rmq::store {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

SIM_TEST(MessageStore, ReturnsWhatWasPut) {
  auto store = OpenStore(ctx, sim.runtime());
  const PutResult first = store->Put(ctx, TestMessage("orders", 0, "a")).value();
  const PutResult second = store->Put(ctx, TestMessage("orders", 0, "b")).value();

  EXPECT_EQ(first.status, PutStatus::kPutOk);
  EXPECT_EQ(first.offset.value, 0);
  EXPECT_EQ(first.queue_offset.value, 0);
  EXPECT_EQ(first.size_bytes, 91 + 6 + 1);
  EXPECT_EQ(second.offset.value, first.size_bytes);
  EXPECT_EQ(second.queue_offset.value, 1);

  const GetResult got = store->Get(ctx, {.topic = "orders"}).value();
  EXPECT_EQ(got.status, GetStatus::kFound);
  EXPECT_EQ(got.next_begin.value, 2);
  ASSERT_THAT(got.messages, SizeIs(2));
  EXPECT_EQ(BodyOf(got.messages[1]), "b");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-25.
SIM_TEST(MessageStore, KeepsQueuesApartAndTheirOffsetsDense) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const auto* body : {"1", "2", "3"}) {
    for (const int queue : {0, 1}) {
      store->Put(ctx, TestMessage("a", queue, fmt::format("{}-{}", queue, body))).value();
    }
  }
  EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), ElementsAre("0-1", "0-2", "0-3"));
  EXPECT_THAT(BodiesOf(ctx, *store, "a", 1), ElementsAre("1-1", "1-2", "1-3"));
  EXPECT_EQ(store->MaxOffset("a", 1), QueueOffset{3});
  EXPECT_EQ(store->MaxOffset("a", 2), std::nullopt);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, HasEverythingAgainAfterACleanExit) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<std::string> bodies;
  for (int i = 0; i < 200; ++i) {  // Some twenty files of 4 KiB.
    bodies.push_back(fmt::format("body {}", i));
    store->Put(ctx, KeyedMessage("orders", i % 2, bodies.back(), fmt::format("key-{}", i))).value();
  }
  const CommitLogOffset end = store->MaxCommitLogOffset();
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_FALSE(sim.disk().HasFile("store/abort"));

  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MaxCommitLogOffset(), end);
  EXPECT_THAT(BodiesOf(ctx, *store, "orders", 0), SizeIs(100));
  EXPECT_EQ(BodiesOf(ctx, *store, "orders", 1).back(), "body 199");
  const PutResult next = store->Put(ctx, TestMessage("orders", 0, "next")).value();
  EXPECT_EQ(next.queue_offset.value, 100);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-30.
SIM_TEST(MessageStore, AnswersAsJavaDoesOutsideOfAQueue) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("orders", 0, "a")).value();
  const auto status = [&](std::string_view topic, int64_t from) {
    return store->Get(ctx, {.topic = topic, .from = {from}}).value();
  };
  EXPECT_EQ(status("none", 7).status, GetStatus::kNoMatchedLogicQueue);
  EXPECT_EQ(status("none", 7).next_begin.value, 0);
  EXPECT_EQ(status("orders", 1).status, GetStatus::kOffsetOverflowOne);
  EXPECT_EQ(status("orders", 1).next_begin.value, 1);
  EXPECT_EQ(status("orders", 5).status, GetStatus::kOffsetOverflowBadly);
  EXPECT_EQ(status("orders", 5).next_begin.value, 1);
  EXPECT_EQ(status("orders", -1).status, GetStatus::kOffsetTooSmall);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-3.
SIM_TEST(MessageStore, RefusesWhatCannotBeStored) {
  auto store = OpenStore(ctx, sim.runtime());
  const auto status = [&](MessageToStore message) {
    return store->Put(ctx, std::move(message)).value().status;
  };
  EXPECT_EQ(status(TestMessage("a", 0, std::string(2001, 'x'))), PutStatus::kMessageIllegal);
  EXPECT_EQ(status(TestMessage("../../etc", 0, "x")), PutStatus::kMessageIllegal);
  EXPECT_EQ(status(TestMessage("..", 0, "x")), PutStatus::kMessageIllegal);
  EXPECT_EQ(status(TestMessage("lost+found", 0, "x")), PutStatus::kMessageIllegal);
  EXPECT_EQ(status(TestMessage("", 0, "x")), PutStatus::kMessageIllegal);
  EXPECT_EQ(status(TestMessage("a", -1, "x")), PutStatus::kMessageIllegal);
  MessageToStore wordy = TestMessage("a", 0, "x");
  wordy.properties = std::string(32768, 'p');
  EXPECT_EQ(status(std::move(wordy)), PutStatus::kPropertiesSizeExceeded);
  MessageToStore whole_file = TestMessage("a", 0, "x");
  whole_file.properties = std::string(4096, 'p');
  EXPECT_EQ(status(std::move(whole_file)), PutStatus::kMessageIllegal);
  EXPECT_EQ(store->MaxCommitLogOffset().value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-8.
SIM_TEST(MessageStore, WritesRequestsOfOneTurnTogether) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<int64_t> offsets;
  for (int i = 0; i < 10; ++i) {
    store->PutAsync(TestMessage("a", 0, "x"), [&](Result<PutResult> result) {
      offsets.push_back(result.value().queue_offset.value);
    });
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_THAT(offsets, ElementsAre(0, 1, 2, 3, 4, 5, 6, 7, 8, 9));
  EXPECT_EQ(store->Stats().write_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-2.
SIM_TEST(MessageStore, StoresABatchWholeInOneFile) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("a", 0, std::string(1900, 'x'))).value();
  store->Put(ctx, TestMessage("a", 0, std::string(1000, 'x'))).value();
  std::vector<MessageToStore> batch;
  for (const auto* body : {"1", "2", "3"}) {
    batch.push_back(TestMessage("a", 0, body + std::string(500, 'y')));
  }
  const PutResult put = store->Put(ctx, BatchOf(batch)).value();
  EXPECT_EQ(put.offset.value, 4096);  // It had not fitted into the first file any more.
  EXPECT_EQ(put.message_count, 3);
  EXPECT_EQ(put.queue_offset.value, 2);
  ASSERT_THAT(put.batch_offsets, SizeIs(3));
  EXPECT_EQ(put.batch_offsets[1] - put.batch_offsets[0], 91 + 1 + 501);
  EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), SizeIs(5));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-92.
SIM_TEST(MessageStore, TakesLightOffsetsFromOneMessageOfABatch) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<MessageToStore> batch;
  for (const auto* tag : {"A", "B", "C"}) batch.push_back(TaggedMessage("a", 0, "x", tag));
  std::vector<std::string> expected;
  for (const MessageToStore& message : batch) expected.push_back(message.properties);
  wire::AppendProperty(batch[1].properties, wire::kPropertyInnerMultiQueueOffset, "0");
  const PutResult put = store->Put(ctx, BatchOf(batch)).value();
  std::vector<std::string> stored;
  for (const CommitLogOffset offset : put.batch_offsets) {
    const Bytes record = store->MessageAt(ctx, offset).value();
    stored.emplace_back(wire::DecodeStoredMessage(record.view()).value().properties);
  }
  EXPECT_EQ(stored, expected);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-2.
SIM_TEST(MessageStore, RefusesABatchThatTakesMoreThanRecoveryExpects) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 4 << 20;
  auto store = OpenStore(ctx, sim.runtime(), options);
  const auto status = [&](size_t count) {
    std::vector<MessageToStore> batch;
    while (batch.size() < count) batch.push_back(TestMessage("a", 0, std::string(908, 'x')));
    return store->Put(ctx, BatchOf(batch)).value().status;
  };
  // Of 1000 bytes each: 16 times 2000 bytes and 1 MiB.
  EXPECT_EQ(status(1080), PutStatus::kPutOk);
  EXPECT_EQ(status(1081), PutStatus::kMessageIllegal);
  EXPECT_EQ(store->MaxOffset("a", 0), QueueOffset{1080});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, GivesAReaderTheMessagesItsFilterTakes) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const auto* tag : {"red", "blue", "red", "green"}) {
    store->Put(ctx, TaggedMessage("a", 0, tag, tag)).value();
  }
  const TagIs red("red");
  GetResult got = store->Get(ctx, {.topic = "a", .filter = &red}).value();
  EXPECT_EQ(got.status, GetStatus::kFound);
  EXPECT_THAT(got.messages, SizeIs(2));
  EXPECT_EQ(got.filtered_count, 2);
  EXPECT_EQ(got.next_begin.value, 4);

  const TagIs black("black");
  got = store->Get(ctx, {.topic = "a", .from = {1}, .filter = &black}).value();
  EXPECT_EQ(got.status, GetStatus::kNoMatchedMessage);
  EXPECT_EQ(got.next_begin.value, 4);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-31.
// STORE-21: with enableConsumeQueueExt, Java's broker has written where the tags code lies.
SIM_TEST(MessageStore, GivesAFilteringReaderMessagesWhoseTagsCodeLiesElsewhere) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TaggedMessage("a", 0, "1", "red")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string path = "store/consumequeue/a/0/00000000000000000000";
  std::string units = sim.disk().ReadFile(path).value();
  units.replace(12, 8, std::string("\x80\0\0\0\0\0\0\0", 8));
  sim.disk().WriteFile(path, units);
  DropChecksums(sim.disk());

  store = OpenStore(ctx, sim.runtime());
  const TagIs red("red");
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .filter = &red}).value().messages, SizeIs(1));
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_EQ(sim.disk().ReadFile(path), units);
}

SIM_TEST(MessageStore, ExaminesABoundedNumberOfMessagesPerGet) {
  StoreOptions options = SmallStore();
  options.max_filter_bytes = 20 * 10;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 50; ++i) store->Put(ctx, TaggedMessage("a", 0, "x", "red")).value();
  const TagIs blue("blue");
  const GetResult got = store->Get(ctx, {.topic = "a", .max_count = 4, .filter = &blue}).value();
  EXPECT_EQ(got.status, GetStatus::kNoMatchedMessage);
  EXPECT_EQ(got.next_begin.value, 10);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-31.
SIM_TEST(MessageStore, LimitsAGetByCountAndBytes) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 5; ++i) store->Put(ctx, TestMessage("a", 0, std::string(300, 'x'))).value();
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .max_count = 2}).value().messages, SizeIs(2));
  // 392 bytes each.
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .max_bytes = 800}).value().messages, SizeIs(2));
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .max_bytes = 1}).value().messages, SizeIs(1));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-14, STORE-26.
SIM_TEST(MessageStore, TryGetServesHotDataAndLeavesColdDataToTheDisk) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 100; ++i) {
    store->Put(ctx, TestMessage("a", 0, fmt::format("{:0200}", i))).value();
  }
  const GetResult hot = store->TryGet({.topic = "a", .from = {99}}).value();
  EXPECT_EQ(hot.status, GetStatus::kFound);
  EXPECT_THAT(hot.messages, SizeIs(1));
  EXPECT_EQ(store->Stats().cold_read_count, 0);

  // Units and messages: the queues' fiber drops the units that point to cold messages.
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_EQ(store->TryGet({.topic = "a"}).error().code(), ErrorCode::kWouldBlock);
  EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), SizeIs(100));
  EXPECT_GT(store->Stats().cold_read_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-14.
SIM_TEST(MessageStore, KeepsABoundedTailInMemory) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 300; ++i) store->Put(ctx, TestMessage("a", 0, std::string(200, 'x'))).value();
  EXPECT_LE(store->Stats().hot_tail_bytes, 8192 + 2048);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(ConsumeQueueStore, KeepsNoUnitsOfIdleQueuesInMemory) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  ConsumeQueueStore queues(sim.files(), checksums, {.path = "queues"});
  const auto queue = queues.FindOrMake("T", 0);
  queues.Append(queue, {.offset = {0}, .size = 100});
  ASSERT_TRUE(queues.WriteBack(ctx, {.log_synced = {100}, .hot_begin = {0}}).has_value());
  EXPECT_FALSE(queue->window().empty());
  ASSERT_TRUE(queues.WriteBack(ctx, {.log_synced = {500}, .hot_begin = {500}}).has_value());
  EXPECT_TRUE(queue->window().empty());
}

SIM_TEST(MessageStore, FindsAMessageByItsOffsetAlone) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("a", 0, "first")).value();
  const PutResult put = store->Put(ctx, TestMessage("a", 0, "second")).value();
  EXPECT_EQ(BodyOf(store->MessageAt(ctx, put.offset).value()), "second");
  const auto code = [&](int64_t at) {
    return store->MessageAt(ctx, CommitLogOffset{at}).error().code();
  };
  EXPECT_EQ(code(1), ErrorCode::kNotFound);
  EXPECT_EQ(code(-5), ErrorCode::kNotFound);
  EXPECT_EQ(code(1'000'000), ErrorCode::kNotFound);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-28.
SIM_TEST(MessageStore, FindsOffsetsByTimeAsJavaDoes) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<int64_t> times;
  for (int i = 0; i < 3; ++i) {  // Two messages at each of three times, one second apart.
    for (int k = 0; k < 2; ++k) {
      store->PutAsync(TestMessage("a", 0, "x"), [&](Result<PutResult> result) {
        times.push_back(result.value().store_time.ms);
      });
    }
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  }
  const auto lower = [&](int64_t ms) {
    return store->OffsetByTime(ctx, "a", 0, {ms}, TimeBoundary::kLower).value().value;
  };
  const auto upper = [&](int64_t ms) {
    return store->OffsetByTime(ctx, "a", 0, {ms}, TimeBoundary::kUpper).value().value;
  };
  EXPECT_EQ(lower(0), 0);
  EXPECT_EQ(lower(times[2]), 2);
  EXPECT_EQ(lower(times[2] + 1), 4);
  EXPECT_EQ(lower(times[5] + 1), 6);
  EXPECT_EQ(upper(0), 0);
  EXPECT_EQ(upper(times[2]), 3);
  EXPECT_EQ(upper(times[2] + 1), 3);
  EXPECT_EQ(upper(times[5] + 1), 5);
  EXPECT_EQ(store->EarliestStoreTime(ctx, "a", 0).value().ms, times[0]);
  EXPECT_EQ(store->EarliestStoreTime(ctx).value().ms, times[0]);
  EXPECT_EQ(store->OffsetByTime(ctx, "none", 0, {1}, TimeBoundary::kLower).value().value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-41, STORE-44, STORE-46.
SIM_TEST(MessageStore, QueriesByKeyAndComparesTheKeyItself) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, KeyedMessage("a", 0, "1", "Aa other")).value();
  store->Put(ctx, KeyedMessage("a", 1, "2", "BB")).value();  // The same hash as Aa.
  store->Put(ctx, KeyedMessage("b", 0, "3", "Aa")).value();
  store->Put(ctx, KeyedMessage("Aa", 0, "5", "k")).value();
  MessageToStore unique = TestMessage("a", 0, "4");
  wire::AppendProperty(unique.properties, wire::kPropertyUniqKey, "Aa");
  store->Put(ctx, std::move(unique)).value();

  const auto query = [&](std::string_view topic, std::string_view key, int max) {
    std::vector<std::string> bodies;
    const auto found = store->Query(ctx, topic, key, max, WallTime{0}, WallTime{INT64_MAX}).value();
    for (const Bytes& record : found.messages) bodies.push_back(BodyOf(record));
    return bodies;
  };
  EXPECT_THAT(query("a", "Aa", 10), ElementsAre("1", "4"));
  EXPECT_THAT(query("a", "Aa", 1), ElementsAre("4"));
  EXPECT_THAT(query("a", "BB", 1), ElementsAre("2"));
  EXPECT_THAT(query("a", "other", 10), ElementsAre("1"));
  EXPECT_THAT(query("c", "Aa", 10), IsEmpty());
  EXPECT_THAT(query("BB", "k", 10), IsEmpty());
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-44.
SIM_TEST(MessageStore, QueriesWithinATimeWindow) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<WallTime> times;
  for (const auto* body : {"1", "2", "3"}) {
    times.push_back(store->Put(ctx, KeyedMessage("a", 0, body, "k")).value().store_time);
    ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  }
  const auto found = store->Query(ctx, "a", "k", 10, times[1], times[1]).value();
  ASSERT_THAT(found.messages, SizeIs(1));
  EXPECT_EQ(BodyOf(found.messages[0]), "2");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// The indexer pauses for a second after a failure.
SIM_TEST(MessageStore, ACleanStopIndexesWhatAPassingFailureHasLeft) {
  int troubles = 0;
  for (uint64_t nth = 1; nth <= 12; ++nth) {
    StoreOptions options = SmallStore();
    options.root = fmt::format("store-{}", nth);
    auto store = OpenStore(ctx, sim.runtime(), options);
    sim.disk().FailNthOperation(nth);
    const bool is_stored = store->Put(ctx, KeyedMessage("a", 0, "x", "k")).has_value();
    const bool is_found =
        store->Query(ctx, "a", "k", 1, WallTime{0}, WallTime{INT64_MAX}).has_value();
    sim.disk().CancelPlannedFailures();
    if (!store->Close(ctx).has_value() || !is_stored || is_found) continue;
    ++troubles;
    EXPECT_EQ(store->Stats().indexed_offset, store->MaxCommitLogOffset()) << nth;
  }
  EXPECT_GT(troubles, 0);
}

// STORE-42: its seconds count from the end of the file before.
SIM_TEST(MessageStore, FindsTheFirstMessageOfAnIndexFileByItsTime) {
  auto store = OpenStore(ctx, sim.runtime());
  const auto put = [&](int i) {
    return store->Put(ctx, KeyedMessage("a", 0, "x", fmt::format("k{}", i))).value().store_time;
  };
  for (int i = 0; i < 63; ++i) put(i);  // A file is full.
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  const WallTime time = put(63);
  EXPECT_THAT(store->Query(ctx, "a", "k63", 10, time, time).value().messages, SizeIs(1));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-43, STORE-44.
SIM_TEST(MessageStore, QueriesAcrossIndexFilesAndRestarts) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 200; ++i) {  // 64 entries a file.
    store->Put(ctx, KeyedMessage("a", 0, fmt::format("{}", i), fmt::format("k{}", i % 50))).value();
  }
  for (int round = 0; round < 2; ++round) {
    const auto found = store->Query(ctx, "a", "k7", 10, WallTime{0}, WallTime{INT64_MAX}).value();
    std::vector<std::string> bodies;
    for (const Bytes& record : found.messages) bodies.push_back(BodyOf(record));
    EXPECT_THAT(bodies, ElementsAre("7", "57", "107", "157"));
    ASSERT_TRUE(store->Close(ctx).has_value());
    store = OpenStore(ctx, sim.runtime());
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Whatever a stranger asks for.
SIM_TEST(MessageStore, AnswersAQueryWithABoundedNumberOfMessages) {
  StoreOptions options = SmallStore();
  options.max_query_count = 5;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 8; ++i) {
    store->Put(ctx, KeyedMessage("a", 0, fmt::format("{}", i), "k")).value();
  }
  const auto found = store->Query(ctx, "a", "k", 1000, WallTime{0}, WallTime{INT64_MAX}).value();
  EXPECT_THAT(found.messages, SizeIs(5));
  EXPECT_EQ(BodyOf(found.messages[0]), "3");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, HasMadeReadableWhatItAnswers) {
  for (const FlushMode mode : {FlushMode::kAsyncFlush, FlushMode::kSyncFlush}) {
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime(), SmallStore(mode));
    GetStatus seen = GetStatus::kNoMessageInQueue;
    store->PutAsync(TestMessage("a", 0, "x"), [&](const Result<PutResult>&) {
      seen = store->TryGet({.topic = "a"}).value().status;
    });
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    EXPECT_EQ(seen, GetStatus::kFound);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// What `mqadmin brokerStatus` shows.
SIM_TEST(MessageStore, CountsWhatComesAndWhatIsRead) {
  auto store = OpenStore(ctx, sim.runtime());
  const PutResult put =
      store->Put(ctx, BatchOf({TestMessage("a", 0, "1"), TestMessage("a", 0, "2")})).value();
  EXPECT_EQ(store->Put(ctx, TestMessage("a", -1, "x")).value().status, PutStatus::kMessageIllegal);
  store->Get(ctx, {.topic = "a"}).value();
  store->Get(ctx, {.topic = "a", .from = {2}}).value();
  const StoreStats stats = store->Stats();
  EXPECT_EQ(stats.put_count, 2U);
  EXPECT_EQ(stats.put_bytes, static_cast<uint64_t>(put.size_bytes));
  EXPECT_EQ(stats.get_found_count, 1U);
  EXPECT_EQ(stats.get_missed_count, 1U);
  EXPECT_EQ(stats.get_message_count, 2U);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, TellsArrivalsInTheOrderOfTheLog) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<std::string> arrived;
  store->OnArrival([&](const MessageArrival& arrival) {
    arrived.push_back(
        fmt::format("{}-{}:{}", arrival.topic, arrival.queue_id, arrival.new_max.value));
    // It is readable by now.
    EXPECT_EQ(store
                  ->TryGet({.topic = arrival.topic,
                            .queue_id = arrival.queue_id,
                            .from = arrival.new_max + -1})
                  .value()
                  .status,
              GetStatus::kFound);
  });
  store->Put(ctx, TestMessage("a", 0, "x")).value();
  store->Put(ctx, TestMessage("b", 1, "x")).value();
  store->Put(ctx, TestMessage("a", 0, "x")).value();
  EXPECT_THAT(arrived, ElementsAre("a-0:1", "b-1:1", "a-0:2"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-21.
SIM_TEST(MessageStore, GivesScheduledMessagesTheirTimeOfDelivery) {
  auto store = OpenStore(ctx, sim.runtime());
  MessageToStore delayed = TestMessage("SCHEDULE_TOPIC_XXXX", 2, "x");
  wire::AppendProperty(delayed.properties, wire::kPropertyDelayTimeLevel, "3");
  int64_t tags_code = 0;
  store->OnArrival([&](const MessageArrival& arrival) { tags_code = arrival.tags_code; });
  const PutResult put = store->Put(ctx, std::move(delayed)).value();
  EXPECT_EQ(tags_code, put.store_time.ms + 10'000);
  delayed = TestMessage("SCHEDULE_TOPIC_XXXX", 2, "x");
  wire::AppendProperty(delayed.properties, wire::kPropertyDelayTimeLevel, "99");
  const PutResult last = store->Put(ctx, std::move(delayed)).value();
  EXPECT_EQ(tags_code, last.store_time.ms + 7'200'000);  // The highest level: 2 h.
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-4.
SIM_TEST(MessageStore, GivesTheMessagesOfOneWriteOneTime) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<int64_t> times;
  const auto note = [&](Result<PutResult> put) { times.push_back(put.value().store_time.ms); };
  for (int i = 0; i < 3; ++i) store->PutAsync(TestMessage("a", 0, "x"), note);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  sim.StepWallClock(sim.test_machine(), hours(-1));
  store->PutAsync(TestMessage("a", 0, "x"), note);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  ASSERT_THAT(times, SizeIs(4));
  EXPECT_EQ(times[0], times[2]);
  EXPECT_LT(times[3], times[0]);  // It follows the clock.
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-31: those that are further behind the end than the window.
SIM_TEST(MessageStore, GivesFewerColdMessagesAtOnce) {
  StoreOptions options = SmallStore();
  options.memory_window = 2000;
  options.max_transfer_count_in_disk = 3;
  options.max_transfer_count_in_memory = 5;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 50; ++i) store->Put(ctx, TestMessage("a", 0, std::string(100, 'x'))).value();
  EXPECT_THAT(store->Get(ctx, {.topic = "a"}).value().messages, SizeIs(3));
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .from = {43}}).value().messages, SizeIs(5));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-41: operators find a transaction that is still open, but no end of one.
SIM_TEST(MessageStore, IndexesPreparedMessagesButNotThoseRolledBack) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const auto type : {wire::TransactionType::kPrepared, wire::TransactionType::kRollback}) {
    MessageToStore message = KeyedMessage("a", 0, "x", fmt::format("k{}", static_cast<int>(type)));
    message.sys_flag = static_cast<int32_t>(type);
    store->Put(ctx, std::move(message)).value();
  }
  const auto found = [&](std::string_view key) {
    return store->Query(ctx, "a", key, 10, WallTime{0}, WallTime{INT64_MAX})->messages.size();
  };
  EXPECT_EQ(found("k4"), 1U);
  EXPECT_EQ(found("k12"), 0U);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-31.
SIM_TEST(MessageStore, GivesFewerBytesOfColdMessagesAtOnce) {
  StoreOptions options = SmallStore();
  options.memory_window = 2000;
  options.max_transfer_bytes_in_disk = 500;
  options.max_transfer_bytes_in_memory = 800;
  auto store = OpenStore(ctx, sim.runtime(), options);
  // 192 bytes each.
  for (int i = 0; i < 50; ++i) store->Put(ctx, TestMessage("a", 0, std::string(100, 'x'))).value();
  EXPECT_THAT(store->Get(ctx, {.topic = "a"}).value().messages, SizeIs(2));
  EXPECT_THAT(store->Get(ctx, {.topic = "a", .from = {43}}).value().messages, SizeIs(4));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-26: twenty queues, of which four files may be open.
SIM_TEST(MessageStore, ReadsMoreQueuesThanItMayHaveFilesOpen) {
  StoreOptions options = SmallStore();
  options.max_open_queue_files = 4;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 200; ++i) {
    store->Put(ctx, TestMessage("a", i % 20, fmt::format("{}", i))).value();
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  for (int queue = 0; queue < 20; ++queue) {
    const auto bodies = BodiesOf(ctx, *store, "a", queue);
    ASSERT_THAT(bodies, SizeIs(10));
    EXPECT_EQ(bodies[3], fmt::format("{}", 60 + queue));
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, KeepsPreparedMessagesOutOfTheQueues) {
  auto store = OpenStore(ctx, sim.runtime());
  MessageToStore prepared = TestMessage("a", 0, "half");
  prepared.sys_flag = static_cast<int32_t>(wire::TransactionType::kPrepared);
  const PutResult put = store->Put(ctx, std::move(prepared)).value();
  EXPECT_EQ(put.queue_offset.value, 0);
  EXPECT_EQ(store->MaxOffset("a", 0), std::nullopt);
  EXPECT_EQ(BodyOf(store->MessageAt(ctx, put.offset).value()), "half");
  EXPECT_EQ(store->Put(ctx, TestMessage("a", 0, "x")).value().queue_offset.value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-27.
SIM_TEST(MessageStore, StartsADeletedTopicOver) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 40; ++i) store->Put(ctx, TestMessage("a", 0, "old")).value();
  store->Put(ctx, TestMessage("b", 0, "other")).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "a").has_value());
  EXPECT_THAT(store->Topics(), ElementsAre("b"));
  EXPECT_EQ(store->MaxOffset("a", 0), std::nullopt);
  EXPECT_EQ(store->Put(ctx, TestMessage("a", 0, "new")).value().queue_offset.value, 0);
  ASSERT_TRUE(store->Close(ctx).has_value());

  for (const bool replayed : {false, true}) {
    if (replayed) {  // The log knows of no deletion, but of an offset that is there again.
      for (const std::string& file : sim.disk().ListFiles()) {
        if (file.starts_with("store/commitlog/")) continue;
        ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
      }
    }
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), ElementsAre("new"));
    EXPECT_THAT(BodiesOf(ctx, *store, "b", 0), ElementsAre("other"));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-50.
SIM_TEST(MessageStore, IsOpenedByOneProcessAtATime) {
  auto store = OpenStore(ctx, sim.runtime());
  bool refused = false;
  sim::Process& second =
      sim.Start(sim.test_machine(), "second", [&](Context& own, runtime::Runtime& runtime) {
        const auto opened = MessageStore::Open(own, runtime, SmallStore());
        refused = !opened.has_value() && opened.error().code() == ErrorCode::kAlreadyExists;
      });
  ASSERT_TRUE(sim.WaitForEnd(ctx, second).has_value());
  EXPECT_TRUE(refused);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-46: the next run goes on with it.
SIM_TEST(MessageStore, ClosesBeforeALongLogIsIndexed) {
  StoreOptions options = SmallStore();
  options.index_enabled = false;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 400; ++i) {  // Two messages a file.
    store->Put(ctx, KeyedMessage("a", 0, std::string(1900, 'x'), fmt::format("k{}", i))).value();
  }
  ASSERT_TRUE(store->Close(ctx).has_value());

  store = OpenStore(ctx, sim.runtime());
  sim.disk().DropCache();
  sim.disk().SetThrottle(/*operations_per_second=*/5, /*bytes_per_second=*/0);
  const Tick begun = ctx.Now();
  EXPECT_TRUE(store->Close(ctx).has_value());
  EXPECT_LT(ctx.Now() - begun, seconds(20));

  sim.disk().SetThrottle(0, 0);
  store = OpenStore(ctx, sim.runtime());
  for (const auto* key : {"k0", "k200", "k399"}) {
    const auto found = store->Query(ctx, "a", key, 10, WallTime{0}, WallTime{INT64_MAX}).value();
    EXPECT_THAT(found.messages, SizeIs(1)) << key;
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, StoresWhatItHasTakenBeforeItCloses) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  int stored = 0;
  for (int i = 0; i < 20; ++i) {  // More than one file, and so more than one write.
    store->PutAsync(TestMessage("a", 0, std::string(500, 'x')),
                    [&](const Result<PutResult>& put) { stored += put.has_value() ? 1 : 0; });
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_EQ(stored, 20);
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), SizeIs(20));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(MessageStore, RefusesPutsOnceItCloses) {
  auto store = OpenStore(ctx, sim.runtime());
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_EQ(store->Put(ctx, TestMessage("a", 0, "x")).error().code(), ErrorCode::kUnavailable);
}

// MSG-1: the hosts take other places in the record.
SIM_TEST(MessageStore, KeepsMessagesOfIpv6Hosts) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<int64_t> times;
  for (int i = 0; i < 3; ++i) {
    MessageToStore message = TestMessage("a", 0, fmt::to_string(i));
    message.born_host.ip = message.store_host.ip = IpAddress::Parse("2001:db8::a:b:c:d").value();
    times.push_back(store->Put(ctx, std::move(message)).value().store_time.ms);
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  }
  EXPECT_EQ(store->EarliestStoreTime(ctx, "a", 0).value().ms, times[0]);
  EXPECT_EQ(store->OffsetByTime(ctx, "a", 0, {times[1]}, TimeBoundary::kLower).value().value, 1);
  ASSERT_TRUE(store->Close(ctx).has_value());
  for (const bool aborted : {false, true}) {
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "a", 0), ElementsAre("0", "1", "2"));
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-75: what follows the log by itself goes on behind damage, as a reader does.
SIM_TEST(MessageStore, VisitsTheMessagesOfTheLogInTheirOrder) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<CommitLogOffset> offsets;
  for (int i = 0; i < 40; ++i) {
    const auto put = store->Put(ctx, TestMessage("a", i % 3, fmt::format("{:0200}", i)));
    offsets.push_back(put->offset);
  }
  const auto visit = [&](CommitLogOffset from) {
    std::vector<CommitLogOffset> visited;
    const auto note = [&](const wire::StoredMessage& m) { visited.push_back(m.physical_offset); };
    EXPECT_TRUE(store->ForEachMessage(ctx, from, note).has_value());
    return visited;
  };
  EXPECT_EQ(visit({}), offsets);
  EXPECT_EQ(visit(offsets[25]), std::vector(offsets.begin() + 25, offsets.end()));
  EXPECT_THAT(visit(store->MaxCommitLogOffset()), IsEmpty());

  ASSERT_TRUE(store->Sync(ctx).has_value());
  sim.disk()
      .Corrupt("store/commitlog/00000000000000000000", offsets[3].value + 4, AsBytes("????"))
      .value();
  offsets.erase(offsets.begin() + 3);
  EXPECT_EQ(visit({}), offsets);
  EXPECT_EQ(store->Stats().damaged_range_count, 0);  // Readers find it out.
  EXPECT_TRUE(store->Close(ctx).has_value());
}

}  // namespace
}  // namespace rmq::store
