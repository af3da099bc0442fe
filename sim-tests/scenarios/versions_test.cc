// Members of different releases work together: HA-35, HA-38.
#include <gmock/gmock.h>

#include "ha/link.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

TEST(Versions, MembersSpeakTheNewestThatBothKnow) {
  EXPECT_EQ(ha::AgreeOnLinkVersion(2, 3), 3);
  EXPECT_EQ(ha::AgreeOnLinkVersion(3, 9), 3);
  EXPECT_THAT(ha::AgreeOnLinkVersion(4, 9).error().message(),
              testing::HasSubstr("versions 3 and 4"));
}

TEST(Versions, AMemberThatIsTooOldIsToldTheRemedy) {
  EXPECT_THAT(ha::AgreeOnLinkVersion(2, 0).error().message(),
              testing::HasSubstr("versions 2 and 3 do not work together; stop all brokers"));
}

// A leader of release 0.4.0 writes no record checksums while a member names no format.
TEST(Versions, EachMemberNamesLogFormatFour) {
  EXPECT_THAT(wire::ToJson(ha::RosterEntry{}), testing::HasSubstr(R"("logFormat":4)"));
}

}  // namespace
}  // namespace rmq::simtest
