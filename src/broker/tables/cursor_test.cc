// The properties of Cursor and Shares, over random histories.
#include "broker/tables/cursor.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "wire/json_bean.h"

namespace rmq::broker {
namespace {

constexpr int64_t kCursorSets = 3;

// From 0 up to `end`, which is left out.
int64_t Below(int64_t end) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<int64_t>(0, end));
}

QueueChange AnyChangeOfLeases(const PopQueue& queue) {
  QueueChange change{.begun = queue.begun()};
  if (Below(2) == 0) {
    change.done = std::vector{Below(queue.next() + 1)};
    return change;
  }
  LeaseWriter writer;
  writer.Add({.offset = queue.next(), .deliveries = 1});
  change.from = queue.next();
  change.next = queue.next() + 1;
  change.leases = writer.Finish();
  return change;
}

// CURSOR-1.
RC_GTEST_PROP(Cursor, IsAtItsFirstMessageThatIsNeitherAcknowledgedNorCommitted, ()) {
  Cursor cursor;
  Cursor::LatestLease latest;
  cursor.BeginLeases({.begun = 1, .next = 0}, latest);
  std::set<int64_t> done;
  for (int step = 0; step < 60; ++step) {
    if (Below(8) == 0) {
      const int64_t offset = Below(cursor.leases()->next() + 3);
      cursor.Commit(offset);
      for (int64_t before = 0; before < offset; ++before) done.insert(before);
    } else {
      const QueueChange change = AnyChangeOfLeases(*cursor.leases());
      if (change.done && change.done->front() < cursor.leases()->next()) {
        done.insert(change.done->front());
      }
      cursor.Apply(change, latest);
    }
    int64_t first = 0;
    while (done.contains(first)) ++first;
    RC_ASSERT(cursor.offset() == first);
  }
}

// CURSOR-1: a record that has failed is written again, and may have been committed after all.
RC_GTEST_PROP(Cursor, EndsAlikeIfChangesAreAppliedAgainFromTheirRecord, ()) {
  Cursor cursor;
  Cursor::LatestLease latest;
  cursor.BeginLeases({.begun = 1, .next = 0}, latest);
  Cursor replica = cursor;
  std::vector<std::string> records;
  for (int step = 0; step < 30; ++step) {
    QueueChange change = AnyChangeOfLeases(*cursor.leases());
    if (Below(5) == 0) change.hold = {{{.log_offset = Below(4)}}};
    if (Below(5) == 0) change.release = Below(4);
    cursor.Apply(change, latest);
    records.push_back(wire::ToJson(change));
  }
  const auto replay = [&](auto from, auto until) {
    for (const std::string& record : std::ranges::subrange(from, until)) {
      replica.Apply(wire::FromJson<QueueChange>(record).value(), latest);
    }
  };
  const int64_t failed_at = Below(30);
  replay(records.begin(), records.begin() + failed_at);
  replay(records.begin() + Below(failed_at + 1), records.end());
  RC_ASSERT(replica.StandsAs(cursor));
}

// A queue, and sets that read it as members do. Bit n of a message says that set n selects it.
struct SharedQueueModel {
  SharedQueueModel() {
    const Shares first{.shares = {{.set = 1}, {.set = 2}}, .turns = {{.order = {1, 2}}}};
    cursor.Apply({.shares = first}, latest);
  }

  [[nodiscard]] int64_t end() const { return std::ssize(messages); }
  void Edit(const std::function<void(Shares&)>& edit) {
    Shares shares = *cursor.shares();
    edit(shares);
    cursor.Apply({.shares = shares}, latest);
  }
  // The set reads one message, and commits.
  void Read(int64_t set) {
    const Shares& shares = *cursor.shares();
    const int64_t offset = shares.Find(set)->position;
    if (offset == end()) return;
    const auto selects = [&](const Share& one) { return ((messages[offset] >> one.set) & 1) != 0; };
    if (shares.OwnerOf(offset, selects) == set) ++delivered[offset];
    cursor.Apply({.set = set, .position = offset + 1}, latest);
  }

  Cursor cursor;
  Cursor::LatestLease latest;
  std::vector<int64_t> messages;
  std::map<int64_t, int> delivered;
};

// MEMBERS-7.
RC_GTEST_PROP(Shares, GiveEachMessageToASetThatSelectsItWhateverTheirOrder, ()) {
  SharedQueueModel queue;
  bool may_repeat = false;
  for (int step = 0; step < 80; ++step) {
    const int64_t set = 1 + Below(kCursorSets);
    const int64_t action = Below(20);
    if (queue.cursor.shares()->Find(set) == nullptr) {
      const bool is_first = Below(2) == 0;
      may_repeat |= is_first;
      queue.Edit([&](Shares& all) { all.Join(set, {}, [&](int64_t) { return is_first; }); });
    } else if (action == 0) {
      may_repeat = true;
      queue.Edit([&](Shares& all) { all.Demote(set); });
    } else if (action < 3) {
      std::vector<int64_t> order = queue.cursor.shares()->turns.back().order;
      std::ranges::rotate(order, std::ranges::find(order, set));
      queue.Edit([&](Shares& all) { all.Reorder(queue.end(), order); });
    } else if (action < 9) {
      queue.messages.push_back(Below(1 << kCursorSets) << 1);
    } else {
      queue.Read(set);
    }
    RC_ASSERT(queue.cursor.shares()->IsWellFormed());
    for (int64_t offset = 0; offset < queue.cursor.offset(); ++offset) {
      const bool is_for_the_first_two = (queue.messages[offset] & 0b110) != 0;
      RC_ASSERT(queue.delivered[offset] >= (is_for_the_first_two ? 1 : 0));
      RC_ASSERT(may_repeat || queue.delivered[offset] <= 1);
    }
  }
}

// MEMBERS-8.
TEST(Shares, EndWhenTheLastSetThatLeftHasNothingLeft) {
  SharedQueueModel queue;
  queue.messages = {0b110, 0b110};
  queue.Edit([](Shares& all) { all.Reorder(2, {2}); });
  for (const int64_t set : {2, 2, 1}) queue.Read(set);
  EXPECT_EQ(queue.cursor.offset(), 1);
  queue.Read(1);
  EXPECT_FALSE(queue.cursor.has_pending());
  EXPECT_EQ(queue.cursor.offset(), 2);
}

// BROKER-51.
TEST(Cursor, KeepsNothingBeyondTheEndOfItsQueue) {
  SharedQueueModel queue;
  queue.cursor.Apply({.hold = {{{.log_offset = 50}, {.log_offset = 100}}}}, queue.latest);
  queue.Edit([](Shares& all) { all.MoveAll(9); });
  EXPECT_TRUE(queue.cursor.ClampTo(4, 100));
  EXPECT_EQ(queue.cursor.offset(), 4);
  EXPECT_EQ(queue.cursor.held()->size(), 1U);
  EXPECT_FALSE(queue.cursor.ClampTo(4, 100));
}

}  // namespace
}  // namespace rmq::broker
