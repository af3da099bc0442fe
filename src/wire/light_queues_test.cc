#include "wire/light_queues.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rmq::wire {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::string PropertyText(std::string_view name, std::string_view value) {
  return std::string(name) + '\1' + std::string(value) + '\2';
}

TEST(LightQueues, ALiteQueueNamesItsParentAndItsLiteTopic) {
  EXPECT_EQ(LiteQueueName("Chats", "a-1"), "%LMQ%$Chats$a-1");
  EXPECT_EQ(ParentOfLiteQueue("%LMQ%$Chats$a-1"), "Chats");
  EXPECT_EQ(LiteTopicOfQueue("%LMQ%$Chats$a-1"), "a-1");
  for (const char* other : {"Chats", "%LMQ%Chats$a", "%LMQ%$Chats"}) {
    EXPECT_EQ(ParentOfLiteQueue(other), "") << other;
    EXPECT_EQ(LiteTopicOfQueue(other), "") << other;
  }
}

TEST(LightQueues, ANameCannotLeaveItsDirectory) {
  for (const char* name : {"", "../x", "a$b", "a@b", "a b"}) {
    EXPECT_FALSE(ValidateLiteTopic("Chats", name).has_value()) << name;
  }
  EXPECT_TRUE(ValidateLiteTopic("Chats", std::string(243, 'x')).has_value());
  EXPECT_THAT(ValidateLiteTopic("Chats", std::string(244, 'x')).error().message(),
              HasSubstr("1 to 243 letters"));
  EXPECT_FALSE(ValidateLightQueue("%LMQ%/../x").has_value());
}

// LITE-1
TEST(LightQueues, AMessageEntersEachQueueThatItNamesOnce) {
  const std::string list =
      PropertyText("INNER_MULTI_DISPATCH", "%LMQ%a,Other,%LMQ%$P$x,%LMQ%b,%LMQ%a");
  EXPECT_THAT(LightQueuesAskedFor("T", list, true), ElementsAre("%LMQ%a", "%LMQ%b"));
  EXPECT_THAT(LightQueuesAskedFor("T", list, false), IsEmpty());
  const std::string lite = list + PropertyText("__LITE_TOPIC", "x");
  EXPECT_THAT(LightQueuesAskedFor("T", lite, true), ElementsAre("%LMQ%$T$x"));
  EXPECT_THAT(LightQueuesAskedFor("%DLQ%G", lite, true), IsEmpty());
}

TEST(LightQueues, AStoredMessageLiesWhereItsPropertiesSay) {
  const std::string properties =
      PropertyText("INNER_MULTI_DISPATCH", "%LMQ%a,Other,%LMQ%b,%LMQ%c") +
      PropertyText("INNER_MULTI_QUEUE_OFFSET", "7,1,x,9");
  const std::vector<LightPlace> places = LightPlacesOf("T", properties);
  ASSERT_EQ(places.size(), 2U);
  EXPECT_EQ(places[0].queue, "%LMQ%a");
  EXPECT_EQ(places[0].offset.value, 7);
  EXPECT_EQ(places[1].queue, "%LMQ%c");
  EXPECT_EQ(places[1].offset.value, 9);
}

}  // namespace
}  // namespace rmq::wire
