// SWARM-49, ORACLE-69, ORACLE-70.
#include "harness/checkers/same_message.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "wire/compression.h"

namespace rmq::simtest {
namespace {

std::string Packed(const Bytes& body) {
  return wire::Compress(wire::CompressionType::kZlib, body.view(), wire::kDefaultCompressionLevel)
      .value();
}

// The message "m" was sent. A test changes `received`.
class SameMessage : public testing::Test {
 protected:
  SameMessage() {
    const client::Message sent = oracle.messages().Make(
        "m", "t",
        {.padding = 98, .may_be_large = false, .tag = "A", .price = 7, .message_group = "g"});
    received.body = sent.body;
    received.flag = sent.flag;
    received.properties = sent.properties;
    received.properties.Set(wire::kPropertyTags, sent.tags);
    received.properties.Set(wire::kPropertyKeys, fmt::format("{}", fmt::join(sent.keys, " ")));
    received.properties.Set(wire::kPropertyShardingKey, sent.sharding_key);
  }

  // Empty: it is the same message.
  std::string Finding(ClientProtocol received_by = ClientProtocol::kRemoting) {
    const size_t before = oracle.violations().size();
    EXPECT_EQ(CheckSameMessage(received, "popped", oracle, received_by), "m");
    if (oracle.violations().size() == before) return {};
    return oracle.violations().back().checker + ": " + oracle.violations().back().text;
  }
  void Damage(const MessageId& id) { oracle.MayChangeUnnoticed(id); }

  Oracle oracle;
  client::MessageExt received;
};

TEST_F(SameMessage, MayGetPropertiesOfTheSystem) {
  received.properties.Set(wire::kPropertyRetryTopic, "t");
  received.properties.Set(wire::kPropertyBornHost, "host");
  EXPECT_EQ(Finding(), "");
}

TEST_F(SameMessage, HasItsWholeBody) {
  received.body = received.body.Sub(0, 64);
  EXPECT_EQ(Finding(), "I2: 'm' is changed when it is popped: its body has 64 bytes, and had 100");
}

TEST_F(SameMessage, HasEachByteOfItsBody) {
  std::string body(received.body.text());
  ++body.back();
  received.body = Bytes::Copy(body);
  EXPECT_THAT(Finding(), testing::EndsWith("its body differs at byte 99"));
}

TEST_F(SameMessage, HasItsTag) {
  received.properties.Remove(wire::kPropertyTags);
  EXPECT_THAT(Finding(), testing::EndsWith("its tag is '', and was 'A'"));
}

TEST_F(SameMessage, HasItsKeys) {
  received.properties.Set(wire::kPropertyKeys, "m other");
  EXPECT_THAT(Finding(), testing::HasSubstr("its list of keys is 'm other'"));
}

TEST_F(SameMessage, HasItsMessageGroup) {
  received.properties.Set(wire::kPropertyShardingKey, "h");
  EXPECT_THAT(Finding(), testing::EndsWith("its message group is 'h', and was 'g'"));
}

TEST_F(SameMessage, HasEachOfItsProperties) {
  received.properties.Remove("price");
  EXPECT_THAT(Finding(), testing::EndsWith("its property 'price' is '', and was '7'"));
  received.properties.Set("price", "70");
  EXPECT_THAT(Finding(), testing::EndsWith("its property 'price' is '70', and was '7'"));
}

TEST_F(SameMessage, HasNoPropertyOfAnotherMessage) {
  received.properties.Set("colour", "red");
  EXPECT_THAT(Finding(), testing::EndsWith("its property 'colour' is 'red', and was ''"));
}

TEST_F(SameMessage, HasItsFlagUnlessItComesByGrpc) {
  received.flag = 0;
  EXPECT_EQ(Finding(ClientProtocol::kGrpc), "");
  EXPECT_THAT(Finding(), testing::HasSubstr("its flag is 0, and was "));
}

TEST_F(SameMessage, MayLoseAPropertyOnlyIfItsOwnRecordIsDamaged) {
  received.properties.Remove("price");
  Damage("its neighbour");
  oracle.LogDamaged("broker-a", 39, 40, {"m"});  // in a record with a checksum
  EXPECT_NE(Finding(), "");
  Damage("m");
  EXPECT_EQ(Finding(), "");
}

TEST_F(SameMessage, HasItsWholeBodyAlsoIfItsRecordIsDamaged) {
  Damage("m");
  const Bytes whole = received.body;
  received.body = Bytes::Copy(Packed(whole));
  EXPECT_EQ(Finding(), "");
  received.body = Bytes::Copy(Packed(whole.Sub(0, 64)));
  EXPECT_THAT(Finding(), testing::HasSubstr("its body has 64 bytes"));
}

TEST(MessageContents, DependOnTheIdAlone) {
  MessageContents one;
  MessageContents other;
  const client::Message earlier = one.Make("a#0", "t", {.padding = 50});
  const client::Message first = one.Make("a#1", "t", {.padding = 50});
  const client::Message second = other.Make("a#1", "t", {.padding = 50});
  EXPECT_EQ(first.body.text(), second.body.text());
  EXPECT_TRUE(first.properties == second.properties);
  EXPECT_EQ(first.flag, second.flag);
  EXPECT_NE(first.body.text().substr(4), earlier.body.text().substr(4));
  EXPECT_FALSE(first.properties == earlier.properties);
  EXPECT_NE(first.flag, earlier.flag);
}

// So many are sent in a short storm.
TEST(MessageContents, OfTheFirstHundredPopsIncludeLargeBodiesThatCompressAndThatDoNot) {
  MessageContents contents;
  std::set<bool> compresses;
  for (int number = 0; number < 100; ++number) {
    const Bytes body = contents.Make(fmt::format("pop#{}", number), "t").body;
    if (body.size() > 4096) compresses.insert(Packed(body).size() < body.size());
  }
  EXPECT_THAT(compresses, testing::ElementsAre(false, true));
}

}  // namespace
}  // namespace rmq::simtest
