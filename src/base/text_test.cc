#include "base/text.h"

#include <gtest/gtest.h>

namespace rmq {
namespace {

// In ASCII, @ and [ are next to the capital letters, and ` and { to the small ones.
TEST(Text, OnlyAsciiLettersChangeTheirCase) {
  EXPECT_EQ(LowerCase("@AZ[`az{_9\u00C4"), "@az[`az{_9\u00C4");
  EXPECT_EQ(UpperCase("@AZ[`az{_9\u00E4"), "@AZ[`AZ{_9\u00E4");
  EXPECT_TRUE(SameIgnoringCase("tRuE", "TrUe"));
  EXPECT_FALSE(SameIgnoringCase("[", "{"));
  EXPECT_FALSE(SameIgnoringCase("true", "true "));
}

}  // namespace
}  // namespace rmq
