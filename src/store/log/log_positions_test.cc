#include "store/log/log_positions.h"

#include <gtest/gtest.h>

namespace rmq::store {
namespace {

LogPositions ReadableUpTo(int64_t end, bool needs_quorum) {
  LogPositions positions;
  if (needs_quorum) positions.RequireQuorum(CommitLogOffset{0});
  positions.MarkWritten(CommitLogOffset{end});
  positions.MarkHeld(CommitLogOffset{end});
  positions.MarkReadable(CommitLogOffset{end});
  return positions;
}

// HA-9.
TEST(LogPositions, WithoutAQuorumAllThatIsReadableIsCommitted) {
  EXPECT_EQ(ReadableUpTo(100, /*needs_quorum=*/false).committed(), CommitLogOffset{100});
}

// STORE-101, HA-9.
TEST(LogPositions, AFollowerCommitsNoMoreThanItHasAndNeverLess) {
  LogPositions positions = ReadableUpTo(100, /*needs_quorum=*/true);
  EXPECT_EQ(positions.committed(), CommitLogOffset{0});
  positions.MarkCommitted(CommitLogOffset{500});
  EXPECT_EQ(positions.committed(), CommitLogOffset{100});
  positions.MarkCommitted(CommitLogOffset{50});
  EXPECT_EQ(positions.committed(), CommitLogOffset{100});
}

// STORE-101.
TEST(LogPositions, ACutCommitsNothing) {
  LogPositions positions = ReadableUpTo(100, /*needs_quorum=*/true);
  positions.MarkCommitted(CommitLogOffset{40});
  positions.HideFrom(CommitLogOffset{70});
  positions.ResetTo(CommitLogOffset{70});
  EXPECT_EQ(positions.committed(), CommitLogOffset{40});
  EXPECT_EQ(positions.written(), CommitLogOffset{70});
}

}  // namespace
}  // namespace rmq::store
