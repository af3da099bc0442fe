#include "base/parse_integer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string_view>

namespace rmq {
namespace {

TEST(ParseInteger, AcceptsOnlyATextThatIsOneInteger) {
  EXPECT_EQ(ParseInteger("042"), 42);
  EXPECT_EQ(ParseInteger("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(ParseInteger("fF", 16), 255);
  for (const std::string_view text : {"", "-", "+1", " 1", "1 ", "1x", "1.0", "0x1"}) {
    EXPECT_EQ(ParseInteger(text), std::nullopt) << text;
  }
}

TEST(ParseInteger, RefusesWhatDoesNotFitInTheType) {
  EXPECT_EQ(ParseInteger("9223372036854775808"), std::nullopt);
  EXPECT_EQ(ParseInteger<uint16_t>("65535"), uint16_t{65535});
  EXPECT_EQ(ParseInteger<uint16_t>("65536"), std::nullopt);
  EXPECT_EQ(ParseInteger<uint16_t>("-0"), std::nullopt);
}

TEST(ParseJavaInteger, AcceptsOneSign) {
  EXPECT_EQ(ParseJavaInteger("+7"), 7);
  EXPECT_EQ(ParseJavaInteger("-7"), -7);
  for (const std::string_view text : {"+", "++7", "+-7", "-+7", "+7x"}) {
    EXPECT_EQ(ParseJavaInteger(text), std::nullopt) << text;
  }
}

TEST(ParseLeadingInteger, IgnoresWhatFollowsTheInteger) {
  EXPECT_EQ(ParseLeadingInteger("12s"), 12);
  EXPECT_EQ(ParseLeadingInteger("s12"), std::nullopt);
}

TEST(TakeInteger, ShortensTheTextOnlyIfItSucceeds) {
  std::string_view text = "300 KiB";
  EXPECT_EQ(TakeInteger<uint8_t>(text), std::nullopt);
  EXPECT_EQ(text, "300 KiB");
  EXPECT_EQ(TakeInteger(text), 300);
  EXPECT_EQ(text, " KiB");
}

}  // namespace
}  // namespace rmq
