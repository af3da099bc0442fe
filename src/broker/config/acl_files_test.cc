// Which ACL files a broker reads, and how it follows them while it runs.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "access/signature.h"
#include "broker/broker_for_test.h"
#include "wire/access_bodies.h"

namespace rmq::broker {
namespace {

using testing::Contains;
using testing::HasSubstr;

// The text of a file with one account, which may send to each topic.
std::string AclFileOf(std::string_view name, std::string_view secret, bool is_admin = false) {
  return fmt::format(
      "accounts: [{{accessKey: {}, secretKey: {}, admin: {}, defaultTopicPerm: PUB}}]", name,
      secret, is_admin);
}

struct BrokerWithAclFiles {
  BrokerWithAclFiles(Context& context, sim::Simulation& simulation)
      : ctx(context), sim(simulation), broker(simulation), client(context, simulation) {
    broker.WriteConfigFile("aclEnable=true\n");
  }

  wire::RemotingCommand Ask(const access::Credentials& user, wire::RemotingCommand request) {
    access::SignerFor(user)(request);
    return client.Ask(broker, std::move(request));
  }
  bool Serves(const access::Credentials& user) {
    return Ask(user, SendRequest({})).response_code() == wire::ResponseCode::kSuccess;
  }
  wire::RemotingCommand SetPassword(const access::Credentials& by, wire::RequestCode code,
                                    const access::Credentials& user) {
    return Ask(by,
               RawRequest(code, {{"username", user.name}},
                          wire::EncodeUserInfo({.username = user.name, .password = user.secret})));
  }
  // Both wait until a running broker has seen it.
  void Write(std::string_view path, std::string_view text) {
    broker.disk().WriteFile(path, text);
    ctx.SleepFor(seconds(7)).value();
  }
  void Remove(const std::string& directory, const std::string& name) {
    sim.Start(broker.machine(), "rm", [=](Context& own, runtime::Runtime& runtime) {
      runtime.files().OpenDirectory(own, directory, false).value()->Remove(own, name).value();
    });
    ctx.SleepFor(seconds(7)).value();
  }

  Context& ctx;
  sim::Simulation& sim;
  TestBroker broker;
  TestClient client;
};

// ACCESS-33.
SIM_TEST_OPTIONS(AclFiles, ThoseBelowAclAreReadAndWinOverThePlainFile, 1, WithWarnings()) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/plain_acl.yml",
          "accounts:\n- {accessKey: root, secretKey: r, admin: true}\n"
          "- {accessKey: shop, secretKey: plain, defaultTopicPerm: PUB}");
  b.Write("/acl/shop.yml", AclFileOf("shop", "own"));
  b.Write("/acl/teams/mail.yaml", AclFileOf("mail", "m"));
  b.Write("/acl/old.yml.bak", AclFileOf("old", "o"));
  b.Write("/acl/tools.yml", "accessKey: root\nsecretKey: r\n");
  ASSERT_TRUE(b.broker.StartAndWait(ctx));
  EXPECT_TRUE(b.Serves({"shop", "own"}));
  EXPECT_FALSE(b.Serves({"shop", "plain"}));
  EXPECT_TRUE(b.Serves({"mail", "m"}));
  EXPECT_FALSE(b.Serves({"old", "o"}));
  EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr("shop is also in /acl/shop.yml")));
}

// ACCESS-34.
SIM_TEST(AclFiles, ANewFileAnEditAndARemovalTakeEffect) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/plain_acl.yml", AclFileOf("root", "r", true));
  ASSERT_TRUE(b.broker.StartAndWait(ctx));
  b.Write("/acl/shop.yml", AclFileOf("shop", "old"));
  EXPECT_TRUE(b.Serves({"shop", "old"}));
  b.Write("/acl/shop.yml", AclFileOf("shop", "new"));
  EXPECT_FALSE(b.Serves({"shop", "old"}));
  EXPECT_TRUE(b.Serves({"shop", "new"}));
  b.Remove("/acl", "shop.yml");
  EXPECT_FALSE(b.Serves({"shop", "new"}));
}

// ACCESS-34.
SIM_TEST_OPTIONS(AclFiles, OneWithAMistakeKeepsItsAccountsAndHoldsUpNoOther, 1, WithWarnings()) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/plain_acl.yml", AclFileOf("root", "r", true));
  b.Write("/acl/shop.yml", AclFileOf("shop", "s"));
  ASSERT_TRUE(b.broker.StartAndWait(ctx));
  b.Write("/acl/shop.yml", "accounts: [\n");
  b.Write("/acl/team.yml", AclFileOf("team", "t"));
  EXPECT_TRUE(b.Serves({"shop", "s"}));
  EXPECT_TRUE(b.Serves({"team", "t"}));
  EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr("/acl/shop.yml:2: not YAML")).Times(1));
}

// ACCESS-34.
SIM_TEST(AclFiles, TheAdminThatIsTheInnerUserFollowsItsFileToo) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/plain_acl.yml", AclFileOf("root", "old", true));
  ASSERT_TRUE(b.broker.StartAndWait(ctx));
  b.Write("/plain_acl.yml", AclFileOf("root", "new", true));
  EXPECT_FALSE(b.Serves({"root", "old"}));
  EXPECT_TRUE(b.Serves({"root", "new"}));
  b.Write("/plain_acl.yml", AclFileOf("chief", "c", true));
  EXPECT_FALSE(b.Serves({"root", "new"}));
  const auto listed = b.Ask({"chief", "c"}, RawRequest(wire::RequestCode::kAuthListUser, {}));
  EXPECT_THAT(std::string(listed.body.text()),
              testing::AllOf(HasSubstr("chief"), testing::Not(HasSubstr("root"))));
}

// ACCESS-34.
SIM_TEST_OPTIONS(AclFiles, TheLogNamesAnEditThatTheTableOverrides, 1, WithWarnings()) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/plain_acl.yml", AclFileOf("root", "r", true));
  b.Write("/acl/shop.yml", AclFileOf("shop", "s"));
  ASSERT_TRUE(b.broker.StartAndWait(ctx));
  b.SetPassword({"root", "r"}, wire::RequestCode::kAuthUpdateUser, {"shop", "by-mqadmin"});
  b.Remove("/acl", "shop.yml");
  EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr("User:shop has changed in the ACL files")));
}

// ACCESS-33.
SIM_TEST_OPTIONS(AclFiles, AreNotNeededByABrokerWhoseKeysNameAUser, 1, WithWarnings()) {
  BrokerWithAclFiles b(ctx, sim);
  b.broker.WriteConfigFile(
      "aclEnable=true\nauthenticationEnabled=true\nauthorizationEnabled=true\n"
      R"(initAuthenticationUser={"username":"root","password":"r"})"
      "\n"
      R"(innerClientAuthenticationCredentials={"accessKey":"root","secretKey":"r"})"
      "\n");
  ASSERT_FALSE(b.broker.StartAndWait(ctx, {{"plainAclPath", "/named.yml"}}));
  EXPECT_THAT(b.broker.error()->message(), HasSubstr("there is no file /named.yml"));
  ASSERT_TRUE(b.broker.StartAndWait(ctx, {})) << b.broker.error()->ToString();
  EXPECT_TRUE(b.Serves({"root", "r"}));
  EXPECT_EQ(b.client.CodeOf(b.broker, SendRequest({})), wire::ResponseCode::kNoPermission);
}

// ACCESS-35.
SIM_TEST(AclFiles, NeedNoAdminUnlessTheBrokerHasReplicas) {
  BrokerWithAclFiles b(ctx, sim);
  b.Write("/acl/shop.yml", AclFileOf("shop", "s"));
  ASSERT_FALSE(b.broker.StartAndWait(ctx, {{"brokerRole", "SYNC_MASTER"}}));
  EXPECT_THAT(b.broker.error()->message(), HasSubstr("innerClientAuthenticationCredentials={"));
  ASSERT_TRUE(b.broker.StartAndWait(ctx, {}));
  EXPECT_TRUE(b.Serves({"shop", "s"}));
  EXPECT_EQ(b.client.CodeOf(b.broker, SendRequest({})), wire::ResponseCode::kNoPermission);

  // The next start could not open this password.
  b.Write("/plain_acl.yml", AclFileOf("root", "r", true));
  EXPECT_THAT(
      b.SetPassword({"root", "r"}, wire::RequestCode::kAuthCreateUser, {"mail", "m"}).remark,
      HasSubstr("no secret with which to seal"));
}

}  // namespace
}  // namespace rmq::broker
