#include "ha/saved_records.h"

#include <gmock/gmock.h>

#include "ha/commit_mark.h"
#include "ha/twins.h"
#include "sim/sim_test.h"
#include "store/store_for_test.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::ha {
namespace {

using testing::ElementsAre;

// A store with the messages "a", "b" and "c", and its saved records.
class StoreToCut {
 public:
  StoreToCut(Context& ctx, sim::Simulation& sim)
      : ctx_(ctx), sim_(sim), store_(store::OpenStore(ctx, sim.runtime())) {
    for (const char* body : {"body-a", "body-b", "body-c"}) {
      offsets_.push_back(store_->Put(ctx, store::TestMessage("t", 0, body)).value().offset.value);
    }
    Restart();
  }
  ~StoreToCut() { EXPECT_TRUE(store_->Close(ctx_).has_value()); }
  StoreToCut(const StoreToCut&) = delete;
  StoreToCut& operator=(const StoreToCut&) = delete;

  void Restart() {
    saved_ = std::make_unique<SavedRecords>(sim_.runtime(), store_->log());
    saved_->Load(ctx_, "store").value();
  }
  // Adds what the timer stores when message `original` is due beyond its window.
  void Roll(size_t original) {
    store::MessageToStore copy = store::TestMessage(std::string(wire::kTimerTopic), 0, "rolled");
    wire::Properties properties;
    properties.Set(wire::kPropertyRealTopic, "t");
    properties.Set(wire::kPropertyTimerRollTimes, "1");
    copy.properties = properties.ToString();
    copy.prepared_transaction_offset = CommitLogOffset{offsets_.at(original)};
    offsets_.push_back(store_->Put(ctx_, std::move(copy)).value().offset.value);
  }
  // Both are numbers of messages.
  std::optional<SavedRange> Save(size_t from, size_t committed) {
    return saved_
        ->Save(ctx_,
               {.epoch_id = 7, .from = offsets_.at(from), .committed = offsets_.at(committed)})
        .value();
  }
  std::vector<std::string> Read(const std::string& id) {
    const SavedPage page = saved_->Read(ctx_, id, 0).value();
    std::vector<std::string> bodies;
    for (Slice rest = page.records.view(); !rest.empty();) {
      const wire::StoredMessage message = wire::DecodeStoredMessage(rest).value();
      bodies.emplace_back(AsText(message.body));
      rest = rest.subspan(message.total_size);
    }
    return bodies;
  }
  SavedRecords& saved() { return *saved_; }
  store::ReplicatedLog& log() { return store_->log(); }

 private:
  Context& ctx_;
  sim::Simulation& sim_;
  std::unique_ptr<store::MessageStore> store_;
  std::vector<int64_t> offsets_;
  std::unique_ptr<SavedRecords> saved_;
};

// HA-120, HA-121.
SIM_TEST(SavedRecords, OutlastARestartAndAreNotSavedTwice) {
  StoreToCut store(ctx, sim);
  const SavedRange range = store.Save(/*from=*/1, /*committed=*/1).value_or(SavedRange());
  EXPECT_FALSE(range.was_acknowledged);
  store.Restart();
  EXPECT_THAT(store.Read(range.id), ElementsAre("body-b", "body-c"));
  EXPECT_FALSE(store.Save(/*from=*/2, /*committed=*/1).has_value());
  EXPECT_TRUE(store.Save(/*from=*/0, /*committed=*/1).value_or(SavedRange()).was_acknowledged);
}

// HA-120. The source has the original, or the range has it.
SIM_TEST(SavedRecords, ARolledTimerIsNoFurtherMessage) {
  StoreToCut store(ctx, sim);
  store.Roll(/*original=*/2);
  EXPECT_FALSE(store.Save(/*from=*/3, /*committed=*/3).has_value());
  EXPECT_THAT(store.Save(/*from=*/2, /*committed=*/2).value_or(SavedRange()).message_counts,
              ElementsAre(testing::Pair("t", 1)));
}

// Records are saved in steps. A step that began with the last one's record would save that twice.
SIM_TEST(SavedRecords, AreVisitedOnceEachInStepsOfAnySize) {
  StoreToCut store(ctx, sim);
  std::vector<std::string> bodies;
  const auto note = [&](const wire::StoredMessage& message, Slice /*record*/) {
    bodies.emplace_back(AsText(message.body));
  };
  for (CommitLogOffset at; at < store.log().written();) {
    at = store.log().VisitRecords(ctx, at, /*max_bytes=*/1, note).value();
  }
  EXPECT_THAT(bodies, ElementsAre("body-a", "body-b", "body-c"));
}

SIM_TEST(SavedRecords, OneCorruptRecordCostsNoOther) {
  StoreToCut store(ctx, sim);
  const std::string id = store.Save(0, 0).value_or(SavedRange()).id;
  const std::string path = "store/saved/" + id + ".records";
  std::string bytes = sim.disk().ReadFile(path).value();
  bytes[bytes.find("body-b")] = 'x';
  sim.disk().WriteFile(path, bytes);
  EXPECT_THAT(store.Read(id), ElementsAre("body-a", "body-c"));
  EXPECT_EQ(store.saved().Read(ctx, id, 0).value().corrupt_bytes, std::ssize(bytes) / 3);
}

SIM_TEST(SavedRecords, OfAnInterruptedSaveAreRemovedAndThoseWithACorruptDescriptionAreKept) {
  StoreToCut store(ctx, sim);
  const std::string id = store.Save(0, 0).value_or(SavedRange()).id;
  sim.disk().WriteFile("store/saved/" + id + ".json", "{");
  sim.disk().WriteFile("store/saved/saved-1.records", "half");
  store.Restart();
  EXPECT_FALSE(sim.disk().ReadFile("store/saved/saved-1.records").has_value());
  EXPECT_TRUE(store.saved().all().at(id).was_acknowledged);
  EXPECT_EQ(store.Read(id).size(), 3U);
  EXPECT_EQ(store.saved().Read(ctx, "../lock", 0).error().code(), ErrorCode::kNotFound);
}

// HA-121.
SIM_TEST(CommitMark, OutlastsARestartAndEndsWithItsEpoch) {
  const auto config = sim.runtime().files().OpenDirectory(ctx, "config", true).value();
  const Epoch first{.id = 1, .begin = 0};
  CommitMark before;
  before.Load(ctx, *config);
  before.Raise({first}, 500);
  before.Raise({first}, 400);
  before.Save(ctx);
  CommitMark mark;
  mark.Load(ctx, *config);
  EXPECT_EQ(mark.EndIn({first}), 500);
  EXPECT_EQ(mark.EndIn({first, {.id = 2, .begin = 300}}), 300);
  EXPECT_EQ(mark.EndIn({{.id = 2, .begin = 0}}), 0);
  mark.Raise({first}, INT64_MAX);
  EXPECT_EQ(mark.EndIn({first, {.id = 2, .begin = 900}}), 900);
  mark.Raise({first}, 700);
  EXPECT_EQ(mark.EndIn({first}), 700);
}

// ROLE-12.
TEST(Twins, AMemberThatHasMovedIsNoTwin) {
  const RosterEntry before{.id = "n1", .address = "a:1"};
  const RosterEntry after{.id = "n1", .address = "b:1"};
  Twins twins;
  EXPECT_FALSE(twins.Hear(before, Tick{}));
  EXPECT_FALSE(twins.Hear(after, Tick{} + seconds(1)));
  EXPECT_FALSE(twins.Hear(before, Tick{} + seconds(2)));  // This request was delayed.
  EXPECT_FALSE(twins.Hear(after, Tick{} + seconds(4)));
  EXPECT_THAT(twins.Hear(before, Tick{} + seconds(5)).value_or(""),
              testing::HasSubstr("a:1 and b:1"));
  EXPECT_EQ(twins.Recent(Tick{} + seconds(6)).size(), 1U);
  EXPECT_TRUE(twins.Recent(Tick{} + minutes(1)).empty());
}

}  // namespace
}  // namespace rmq::ha
