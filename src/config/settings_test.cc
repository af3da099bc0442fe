#include "config/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_test.h"

namespace rmq::config {
namespace {

using sim::TheWarnings;
using testing::ElementsAre;
using testing::HasSubstr;
using wire::ResponseCode;

struct Daemon {
  explicit Daemon(sim::Simulation& sim) : settings(sim.runtime(), "test") {
    ConfigSchema& schema = settings.schema();
    schema.Add("listenPort", port, ConfigEffect::kAtStart, "The port.", {.min = 0, .max = 65535});
    schema.Add("namesrvAddr", servers, ConfigEffect::kLive, "A key.");
    schema.Add("flushDiskType", flush, flushes, "A key.");
    schema.Add("flushInterval", interval, flushes, "A key.");
    schema.Add("configBlackList", black_list, ConfigEffect::kAtStart, "A key.");
    schema.AddIgnored("threads", ConfigType::kInt, "8");
    schema.Add("storePathRootDir", root, ConfigEffect::kAtStart, "A key.", {.is_path = true});
  }

  int32_t port = 1;
  std::string servers;
  std::string root = "~/store";  // a default is not looked at
  std::string flush = "ASYNC";
  int32_t interval = 500;
  std::string black_list = "threads";
  Follower flushes;
  Settings settings;
};

// CONFIG-1.
SIM_TEST(Settings, TakeTheCommandLineOverTheEnvironmentOverTheFile) {
  sim.disk().WriteFile("/b.conf", "listenPort=2\nstorePathRootDir=/file\nnamesrvAddr=\n");
  Daemon daemon(sim);
  const Sources sources = {
      .file = "/b.conf",
      .environment = {{.key = "namesrvAddr", .name = "NAMESRV_ADDR", .value = "ns:1"},
                      {.key = "storePathRootDir", .name = "STORE", .value = "/environment"}},
      .command_line = {{"listenPort", "3"}}};
  ASSERT_TRUE(daemon.settings.Read(ctx, sources).has_value());
  EXPECT_EQ(daemon.port, 3);
  EXPECT_EQ(daemon.servers, "ns:1");
  EXPECT_EQ(daemon.root, "/file");
}

// CONFIG-2: a wrong value is found there.
SIM_TEST(Settings, NameThePlaceOfAWrongValue) {
  sim.disk().WriteFile("/b.conf", "# port\r\n\r\nlistenPort=x\r\n");
  const auto error_of = [&](const Sources& sources) {
    Daemon daemon(sim);
    const Result<void> read = daemon.settings.Read(ctx, sources);
    return read.has_value() ? "" : read.error().ToString();
  };
  EXPECT_EQ(error_of({.file = "/b.conf"}),
            "InvalidArgument: /b.conf:3: listenPort=x: not a whole number");
  EXPECT_EQ(error_of({.command_line = {{"listenPort", "-1"}}}),
            "InvalidArgument: the command line: listenPort=-1: not between 0 and 65535");
  EXPECT_THAT(error_of({.file = "/none/b.conf"}), HasSubstr("config file /none/b.conf"));
}

// CONFIG-4: there may be a store in the directory that Apache's broker has made.
SIM_TEST_OPTIONS(Settings, WarnOfPathsThatOnlyAShellUnderstands, 1, sim::WithWarnings()) {
  sim.disk().WriteFile("/b.conf", "listenPort=2\nstorePathRootDir=~/store-a\n");
  Daemon daemon(sim);
  ASSERT_TRUE(
      daemon.settings.Read(ctx, {.file = "/b.conf", .working_directory = "/srv"}).has_value());
  EXPECT_EQ(daemon.root, "~/store-a");
  EXPECT_THAT(TheWarnings().lines,
              ElementsAre("/b.conf:2: storePathRootDir=~/store-a is the directory "
                          "/srv/~/store-a: write the whole path"));
}

// JSON-19: `mqbroker -m > broker.p` in PowerShell.
SIM_TEST(Settings, ReadAFileInUtf16) {
  std::string bytes = "\xFF\xFE";
  for (const char c : std::string_view("listenPort=2\r\n")) bytes.append({c, '\0'});
  sim.disk().WriteFile("/b.conf", bytes);
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  EXPECT_EQ(daemon.port, 2);
}

// --- updates ---

// CONFIG-6: the fields have all new values when the follower is told, once.
SIM_TEST(Settings, TellTheFollowerOfAKeyOnce) {
  Daemon daemon(sim);
  std::vector<std::string> told;
  daemon.flushes.Connect(
      [&] { told.push_back(fmt::format("{} {}", daemon.flush, daemon.interval)); });
  EXPECT_EQ(daemon.settings.Update(ctx, "flushDiskType=SYNC\nflushInterval= 7\n").code,
            ResponseCode::kSuccess);
  EXPECT_EQ(daemon.settings.Update(ctx, "flushInterval=7\nnamesrvAddr=a:1\n").code,
            ResponseCode::kSuccess);
  EXPECT_THAT(told, ElementsAre("SYNC 7"));
}

// CONFIG-6.
SIM_TEST(Settings, ChangeNothingThatAFollowerIsNotReadyFor) {
  sim.disk().WriteFile("/b.conf", "flushDiskType=SYNC\n");
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  daemon.flushes.Connect(nullptr, [](Context&, std::string_view value) -> Result<void> {
    return Fail(ErrorCode::kIoError, fmt::format("no note of {}", value));
  });
  const Settings::Answer answer = daemon.settings.Update(ctx, "flushDiskType=ASYNC\n");
  EXPECT_EQ(answer.code, ResponseCode::kSystemError);
  EXPECT_EQ(answer.remark, "not changed: IoError: no note of ASYNC");
  EXPECT_EQ(daemon.flush, "SYNC");
  EXPECT_EQ(sim.disk().ReadFile("/b.conf"), "flushDiskType=SYNC\n");
}

// CONFIG-8.
SIM_TEST(Settings, LockEachKeyOfABlackListWithBlanksOrInAnotherCase) {
  sim.disk().WriteFile("/b.conf", "configBlackList=listenport ; flushInterval\n");
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  EXPECT_EQ(daemon.settings.Update(ctx, "listenPort=2").code, ResponseCode::kNoPermission);
  EXPECT_EQ(daemon.settings.Update(ctx, "flushInterval=2").code, ResponseCode::kNoPermission);
}

// CONFIG-10.
SIM_TEST(Settings, RefuseADemandForTlsInTheWrongFile) {
  sim.disk().WriteFile("/b.conf", "tls.server.certPath=/a.pem\ntls.server.mode=Enforcing\n");
  Daemon daemon(sim);
  const auto read = daemon.settings.Read(ctx, {.file = "/b.conf"});
  ASSERT_FALSE(read.has_value());
  EXPECT_THAT(read.error().ToString(), HasSubstr("/b.conf:2: 'tls.server.mode'"));
  EXPECT_THAT(read.error().ToString(), HasSubstr("tls.properties"));
}

// CONFIG-19.
SIM_TEST(Settings, RefuseAProtectionThatTheDaemonDoesNotHave) {
  const auto refusal_of = [&](const std::string& line) {
    sim.disk().WriteFile("/b.conf", "listenPort=2\n" + line);
    Daemon daemon(sim);
    const Result<void> read = daemon.settings.Read(ctx, {.file = "/b.conf"});
    return read.has_value() ? "" : read.error().message();
  };
  for (const std::string key :
       {"aclEnable", "enable_acl", "enableAuthentication", "authEnabled", "authorisationEnabled",
        "routeAuthenticationEnabled", "tls.enable", "useSSL"}) {
    EXPECT_THAT(refusal_of(key + "=True"), HasSubstr("/b.conf:2: '" + key + "' would have no"));
    EXPECT_EQ(refusal_of(key + "=false"), "");
  }
  EXPECT_THAT(refusal_of("tlsMode=enforcing"), HasSubstr("tls.properties"));
  EXPECT_EQ(refusal_of("enableAclRpcHookForClusterMode=true\ntlsTestModeEnable=true"), "");
  Daemon daemon(sim);
  EXPECT_EQ(daemon.settings.Update(ctx, "aclEnable=true").code, ResponseCode::kInvalidParameter);
}

// CONFIG-19.
SIM_TEST(Settings, RefuseAnIdleProtectionInQuotesOrBeforeAComment) {
  const auto starts_with_line = [&](const std::string& line) {
    sim.disk().WriteFile("/b.conf", "listenPort=2\n" + line);
    Daemon daemon(sim);
    return daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value();
  };
  EXPECT_FALSE(starts_with_line("aclEnable=true # closed"));
  EXPECT_FALSE(starts_with_line("aclEnable=\"true\""));
  EXPECT_FALSE(starts_with_line("authEnabled=true;"));
  EXPECT_FALSE(starts_with_line("tls.server.mode='enforcing'  // since May"));
  EXPECT_TRUE(starts_with_line("aclEnable=false # true in production"));
  EXPECT_TRUE(starts_with_line("aclEnable=#true"));
}

// CONFIG-2.
SIM_TEST_OPTIONS(Settings, OnlyWarnOfABadValueForAKeyWithoutEffect, 1, sim::WithWarnings()) {
  sim.disk().WriteFile("/b.conf", "threads=16 + 2 * cores\nlistenPort=2\n");
  Daemon daemon(sim);
  EXPECT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  EXPECT_THAT(TheWarnings().lines, ElementsAre(HasSubstr("/b.conf:1: threads=16 + 2 * cores")));
}

// CONFIG-7: a success for Java's tools, and what they don't know.
SIM_TEST(Settings, SayFromWhenOnAChangeCounts) {
  sim.disk().WriteFile("/b.conf", "listenPort=2\nconfigBlackList=\n");
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  const auto remark = [&](std::string_view changes) {
    const Settings::Answer answer = daemon.settings.Update(ctx, changes);
    EXPECT_EQ(answer.code, ResponseCode::kSuccess) << changes;
    return answer.remark;
  };
  EXPECT_EQ(remark("flushInterval=1\nlistenPort=2\n"), "");
  EXPECT_EQ(remark("flushInterval=2\nlistenPort=3\n"), "from the next start on: listenPort");
  EXPECT_EQ(remark("threads=9\nlistenport=3\n"),
            "without effect: threads; unknown key 'listenport', did you mean 'listenPort'?");
  EXPECT_EQ(daemon.port, 2);
  EXPECT_EQ(remark("listenPort=2\n"), "");
}

// CONFIG-7.
SIM_TEST(Settings, SayThatThereIsNoFileToKeepAChangeIn) {
  Daemon daemon(sim);
  EXPECT_EQ(daemon.settings.Update(ctx, "flushInterval=2\nlistenPort=3\n").remark,
            "until the next start, since there is no file (-c) to store it in: flushInterval; "
            "without effect: listenPort");
}

// CONFIG-21.
SIM_TEST(Settings, ApplyALiveChangeThoughTheFileIsReadOnly) {
  sim.disk().WriteFile("/b.conf", "flushInterval=1\n");
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  int told = 0;
  daemon.flushes.Connect([&] { ++told; });
  sim.disk().SetReadOnly(true);
  const Settings::Answer answer = daemon.settings.Update(ctx, "flushInterval=2\nlistenPort=1\n");
  EXPECT_EQ(answer.code, ResponseCode::kSuccess);
  EXPECT_THAT(answer.remark,
              HasSubstr("until the next start, since /b.conf is read-only: flushInterval"));
  EXPECT_EQ(daemon.interval, 2);
  EXPECT_EQ(told, 1);
}

// CONFIG-21.
SIM_TEST(Settings, RefuseAKeyForTheNextStartIfTheFileIsReadOnly) {
  sim.disk().WriteFile("/b.conf", "flushInterval=1\n");
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  sim.disk().SetReadOnly(true);
  const Settings::Answer answer = daemon.settings.Update(ctx, "flushInterval=2\nlistenPort=3\n");
  EXPECT_EQ(answer.code, ResponseCode::kSystemError);
  EXPECT_EQ(
      answer.remark,
      "not changed: IoError: listenPort takes effect only at a start, and /b.conf is read-only");
  EXPECT_EQ(daemon.interval, 1);
}

// CONFIG-22.
SIM_TEST(Settings, SayWhatAFollowerHasStoredItself) {
  sim.disk().WriteFile("/b.conf", "");
  Daemon daemon(sim);
  std::string peers;
  Follower members;
  daemon.settings.schema().Add("dLegerPeers", peers, members, "A key.",
                               {.is_stored_by_follower = true});
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  std::vector<std::string> told;
  members.Connect([&] { told.push_back(peers); },
                  [](Context&, std::string_view value) -> Result<void> {
                    if (value != "slow") return {};
                    return Fail(ErrorCode::kUnavailable, "it may still take effect");
                  });
  sim.disk().SetReadOnly(true);
  EXPECT_EQ(daemon.settings.Update(ctx, "dLegerPeers=a").remark,
            "not written to a file, but it outlasts a restart in the store: dLegerPeers");
  const Settings::Answer partly = daemon.settings.Update(ctx, "dLegerPeers=b\nlistenPort=3");
  EXPECT_EQ(partly.code, ResponseCode::kSystemError);
  EXPECT_THAT(partly.remark, testing::StartsWith("only dLegerPeers is changed: "));
  EXPECT_THAT(daemon.settings.Update(ctx, "dLegerPeers=slow").remark,
              testing::StartsWith("not confirmed: "));
  EXPECT_THAT(told, ElementsAre("a", "b"));
}

// JSON-19, CONFIG-6: what is changed later must be readable, too.
SIM_TEST(Settings, ChangeAFileInUtf16) {
  std::string bytes = "\xFF\xFE";
  for (const char c : std::string_view("# port\r\nlistenPort=2\r\n")) bytes.append({c, '\0'});
  sim.disk().WriteFile("/b.conf", bytes);
  Daemon daemon(sim);
  ASSERT_TRUE(daemon.settings.Read(ctx, {.file = "/b.conf"}).has_value());
  EXPECT_EQ(daemon.settings.Update(ctx, "flushInterval=7\n").code, ResponseCode::kSuccess);
  EXPECT_EQ(sim.disk().ReadFile("/b.conf"), "# port\r\nlistenPort=2\r\nflushInterval=7\n");
}

}  // namespace
}  // namespace rmq::config
