#include "base/trim.h"

#include <gtest/gtest.h>

namespace rmq {
namespace {

TEST(Trim, RemovesOnlyTheNamedBlanksAndOnlyAtTheEnds) {
  EXPECT_EQ(Trim("\t  a b \t", kSpaceAndTab), "a b");
  EXPECT_EQ(Trim(" a \r", kSpaceAndTab), "a \r");
  EXPECT_EQ(Trim(" a \r", kLineBlanks), "a");
  EXPECT_EQ(Trim(" \t ", kSpaceAndTab), "");
  EXPECT_EQ(Trim("", kSpaceAndTab), "");
}

// U+00A9 begins with the first byte of U+00A0, and U+00E0 ends with its last.
TEST(Trim, RemovesWholeCharactersOnly) {
  EXPECT_EQ(Trim("\u3000 \u00A0a\u00A0 ", " \u00A0\u3000"), "a");
  EXPECT_EQ(Trim(" \u00A9\u00E0 ", " \u00A0"), "\u00A9\u00E0");
}

}  // namespace
}  // namespace rmq
