#include "wire/access_bodies.h"

#include <gtest/gtest.h>

namespace rmq::wire {
namespace {

TEST(AccessBodies, AUserIsWrittenAsJavaWritesIt) {
  const UserInfo user{"alice", "s3cret", "Normal", "enable"};
  const std::string text =
      R"({"password":"s3cret","userStatus":"enable","userType":"Normal","username":"alice"})";
  EXPECT_EQ(EncodeUserInfo(user), text);
  EXPECT_EQ(DecodeUserInfo(text).value(), user);
  EXPECT_EQ(DecodeUserInfos(EncodeUserInfos({user, user})).value(), std::vector({user, user}));
  EXPECT_EQ(EncodeUserInfo({.username = "bob"}), R"({"username":"bob"})");
}

TEST(AccessBodies, PoliciesAreWrittenAsJavaWritesThem) {
  const AclInfo acl{"User:alice", {{"Custom", {{"Topic:a", {"Pub"}, {"10.0.0.0/8"}, "Allow"}}}}};
  const std::string text =
      R"({"policies":[{"entries":[{"actions":["Pub"],"decision":"Allow","resource":"Topic:a",)"
      R"("sourceIps":["10.0.0.0/8"]}],"policyType":"Custom"}],"subject":"User:alice"})";
  EXPECT_EQ(EncodeAclInfo(acl), text);
  EXPECT_EQ(DecodeAclInfo(text).value(), acl);
  EXPECT_EQ(DecodeAclInfos(EncodeAclInfos({acl})).value(), std::vector({acl}));
}

TEST(AccessBodies, AnEntryForAllAddressesHasAnEmptyListOfThem) {
  EXPECT_EQ(EncodeAclInfo({.policies = {{.entries = {{.resource = "*"}}}}}),
            R"({"policies":[{"entries":[{"resource":"*","sourceIps":[]}]}]})");
}

TEST(AccessBodies, AnEmptyBodyIsAnEmptyList) {
  EXPECT_TRUE(DecodeUserInfos("").value().empty());
  EXPECT_TRUE(DecodeAclInfos("").value().empty());
}

TEST(AccessBodies, AnErrorNamesTheField) {
  EXPECT_EQ(DecodeAclInfo(R"({"policies":[{"entries":[{"actions":"Pub"}]}]})").error().message(),
            "AclInfo: json: policies: entries: actions: expected an array, found 'Pub'");
  EXPECT_EQ(DecodeUserInfo(R"({"password":["s3cret"]})").error().message(),
            "UserInfo: json: password: expected a string, found an array");
}

TEST(AccessBodies, AnErrorQuotesNoPassword) {
  EXPECT_EQ(DecodeUserInfo(R"({"password":s3cret})").error().message(), "UserInfo: it is not JSON");
  EXPECT_EQ(DecodeUserInfo(R"("s3cret")").error().message(), "UserInfo: json: expected an object");
}

}  // namespace
}  // namespace rmq::wire
