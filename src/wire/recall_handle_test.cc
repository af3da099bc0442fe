#include "wire/recall_handle.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace rmq::wire {
namespace {

// MSG-54.
TEST(RecallHandle, IsWhatJavasBrokersGiveOut) {
  const RecallHandle handle{.topic = "orders",
                            .broker_name = "broker-a",
                            .deliver_time = {1'700'000'000'001},
                            .uniq_id = "7F000001123418B4AAC200A1B2C3FFFF"};
  const std::string_view text =
      "djEgb3JkZXJzIGJyb2tlci1hIDE3MDAwMDAwMDAwMDEgN0YwMDAwMDExMjM0MThCNEFBQzIwMEExQjJDM0ZGRkY=";
  EXPECT_EQ(handle.ToString(), text);
  EXPECT_EQ(RecallHandle::Parse(text), handle);
  EXPECT_EQ(RecallHandle::Parse(text.substr(0, text.size() - 1)), handle);
}

// MSG-54: two digits of the alphabet are not those of other base64.
TEST(RecallHandle, FitsIntoAUrl) {
  const RecallHandle handle{.topic = "~~~", .broker_name = "???", .uniq_id = "id"};
  EXPECT_EQ(handle.ToString(), "djEgfn5-ID8_PyAwIGlk");
  EXPECT_EQ(RecallHandle::Parse("djEgfn5-ID8_PyAwIGlk"), handle);
}

// MSG-54.
TEST(RecallHandle, SurvivesItsText) {
  const bool holds = rc::check([] {
    const auto word =
        rc::gen::nonEmpty(rc::gen::container<std::string>(rc::gen::inRange<char>('!', '~')));
    const RecallHandle handle{.topic = *word,
                              .broker_name = *word,
                              .deliver_time = {*rc::gen::arbitrary<int64_t>()},
                              .uniq_id = *word};
    RC_ASSERT(RecallHandle::Parse(handle.ToString()).value() == handle);
  });
  EXPECT_TRUE(holds);
}

// MSG-54.
TEST(RecallHandle, IsNotAnyText) {
  for (const std::string_view text : {
           "",
           "=",
           "==",
           "A",
           "!!!!",
           "djEgb3JkZXJz",       // "v1 orders"
           "djIgdCBiIDEgaWQ=",   // "v2 t b 1 id"
           "djEgdCBiIHggaWQ=",   // "v1 t b x id"
           "djEgdCBiIDEgaWQ==",  // one too many
           "djEgdCBiIDEg",       // "v1 t b 1 "
       }) {
    EXPECT_THAT(RecallHandle::Parse(text).error().message(),
                testing::HasSubstr("is not a recall handle"))
        << text;
  }
  EXPECT_TRUE(RecallHandle::Parse("djEgdCBiIDEgaWQ=").has_value());
}

}  // namespace
}  // namespace rmq::wire
