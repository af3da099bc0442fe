#include "config/schema.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rmq::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

struct Options {
  int32_t listen_port = 9876;
  int64_t scan_interval = 5000;
  bool acting_master = false;
  double ratio = 0.75;
  std::string flush = "ASYNC_FLUSH";
  std::string name = "broker-a";
  std::string ip;
};

class ConfigSchemaTest : public testing::Test {
 protected:
  ConfigSchemaTest() {
    schema_.BeginSection("Ports");
    schema_.Add("listenPort", options_.listen_port, ConfigEffect::kAtStart, "The port.",
                {.min = 0, .max = 65535, .important = true});
    schema_.Add("scanInterval", options_.scan_interval, ConfigEffect::kLive,
                {"How often it scans.", "ms"}, {.min = 1});
    schema_.Add("supportActingMaster", options_.acting_master, ConfigEffect::kLive, "A key.");
    schema_.Add("diskRatio", options_.ratio, ConfigEffect::kLive, "A key.");
    schema_.Add("flushDiskType", options_.flush, ConfigEffect::kAtStart, "A key.",
                {.one_of = {"ASYNC_FLUSH", "SYNC_FLUSH"}});
    schema_.Add("brokerName", options_.name, ConfigEffect::kAtStart, "A key.", {.required = true});
    schema_.Add("brokerIP1", options_.ip, ConfigEffect::kAtStart, "A key.",
                {.fault = [](std::string_view ip) {
                  return std::string(ip == "0.0.0.0" ? "nobody can connect to that" : "");
                }});
    schema_.AddIgnored("serverWorkerThreads", ConfigType::kInt, "8");
    schema_.AddIgnored("brokerRole", ConfigType::kString, "ASYNC_MASTER",
                       {.one_of = {"ASYNC_MASTER"}});
    schema_.AddMyth("storePathIndex", "that is always below storePathRootDir");
  }
  std::string MessageOf(std::string_view name, std::string_view value) {
    const Result<void> set = schema_.Set(name, value, ConfigOrigin::kFile);
    return set.has_value() ? "" : set.error().message();
  }

  std::vector<std::string> WarningsOf(std::string_view text) {
    return schema_.SetFromFile("b.conf", text).value();
  }

  Options options_;
  ConfigSchema schema_;
};

TEST_F(ConfigSchemaTest, FillsTheFieldsFromTexts) {
  schema_.Set("listenPort", " 9877 ", ConfigOrigin::kFile).value();
  schema_.Set("scanInterval", "60000000000", ConfigOrigin::kFile).value();
  schema_.Set("supportActingMaster", "TRUE", ConfigOrigin::kFile).value();
  schema_.Set("diskRatio", "0.5", ConfigOrigin::kFile).value();
  schema_.Set("flushDiskType", "SYNC_FLUSH", ConfigOrigin::kFile).value();

  EXPECT_EQ(options_.listen_port, 9877);
  EXPECT_EQ(options_.scan_interval, 60'000'000'000);
  EXPECT_TRUE(options_.acting_master);
  EXPECT_EQ(options_.ratio, 0.5);
  EXPECT_EQ(options_.flush, "SYNC_FLUSH");
}

TEST_F(ConfigSchemaTest, RefusesABadValueByNameAndChangesNothing) {
  EXPECT_EQ(MessageOf("listenPort", "98x"), "listenPort=98x: not a whole number");
  EXPECT_EQ(MessageOf("listenPort", ""), "listenPort=: not a whole number");
  EXPECT_EQ(MessageOf("listenPort", "65536"), "listenPort=65536: not between 0 and 65535");
  EXPECT_EQ(MessageOf("listenPort", "-1"), "listenPort=-1: not between 0 and 65535");
  EXPECT_EQ(MessageOf("scanInterval", "0"),
            "scanInterval=0: not between 1 and 9223372036854775807");
  EXPECT_EQ(MessageOf("serverWorkerThreads", "2147483648"),
            "serverWorkerThreads=2147483648: not between -2147483648 and 2147483647");
  EXPECT_EQ(MessageOf("supportActingMaster", "yes"), "supportActingMaster=yes: not true or false");
  EXPECT_EQ(MessageOf("flushDiskType", "NEVER"),
            "flushDiskType=NEVER: not one of ASYNC_FLUSH, SYNC_FLUSH");
  EXPECT_EQ(MessageOf("brokerRole", "SLAVE"), "brokerRole=SLAVE: not one of ASYNC_MASTER");
  EXPECT_EQ(MessageOf("brokerName", " "), "brokerName=: it must not be empty");
  EXPECT_EQ(MessageOf("brokerIP1", "0.0.0.0"), "brokerIP1=0.0.0.0: nobody can connect to that");

  EXPECT_EQ(options_.listen_port, 9876);
  EXPECT_EQ(schema_.Find("listenPort")->origin, ConfigOrigin::kDefault);
}

TEST_F(ConfigSchemaTest, TakesTheLimitsThemselves) {
  EXPECT_EQ(MessageOf("listenPort", "0"), "");
  EXPECT_EQ(MessageOf("listenPort", "65535"), "");
  EXPECT_EQ(MessageOf("scanInterval", "1"), "");
}

TEST_F(ConfigSchemaTest, TakesAFileAndNamesTheKeysThatNobodyKnows) {
  const auto unknown = schema_.SetFromFile("/b.conf", "listenPort=1\n# x\nlistenport=2\ncolor=3\n");
  ASSERT_TRUE(unknown.has_value());
  EXPECT_THAT(*unknown,
              ElementsAre("/b.conf:3: unknown key 'listenport', did you mean 'listenPort'?",
                          "/b.conf:4: unknown key 'color'"));
  EXPECT_EQ(options_.listen_port, 1);
  const auto bad = schema_.SetFromFile("/b.conf", "\nlistenPort=x\n");
  ASSERT_FALSE(bad.has_value());
  EXPECT_EQ(bad.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(bad.error().message(), "/b.conf:2: listenPort=x: not a whole number");
  const auto text = schema_.SetFromFile("/b.conf", "a=\\uZZZZ");
  ASSERT_FALSE(text.has_value());
  EXPECT_EQ(text.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_THAT(text.error().message(), HasSubstr("/b.conf: "));
}

TEST_F(ConfigSchemaTest, AnUpdateChangesTheFieldOfALiveKeyOnly) {
  schema_.Update("scanInterval", "1000").value();
  schema_.Update("listenPort", "1").value();

  EXPECT_EQ(options_.scan_interval, 1000);
  EXPECT_EQ(options_.listen_port, 9876);
  EXPECT_EQ(schema_.Find("listenPort")->text, "1");
}

TEST_F(ConfigSchemaTest, CheckChangesNothing) {
  EXPECT_TRUE(schema_.Check("scanInterval", "1000").has_value());
  EXPECT_EQ(schema_.Check("scanInterval", "x").error().code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(schema_.Check("color", "red").error().code(), ErrorCode::kNotFound);
  EXPECT_EQ(options_.scan_interval, 5000);
  EXPECT_EQ(schema_.Find("scanInterval")->text, "5000");
}

TEST_F(ConfigSchemaTest, KeepsUnknownKeysOfTheFileInItsText) {
  EXPECT_EQ(schema_.Set("myOwnKey", "x", ConfigOrigin::kFile).error().code(), ErrorCode::kNotFound);
  EXPECT_EQ(schema_.Update("another", "x").error().code(), ErrorCode::kNotFound);
  schema_.Update("myOwnKey", "y").value();

  EXPECT_EQ(schema_.Text(),
            "brokerIP1=\n"
            "brokerName=broker-a\n"
            "brokerRole=ASYNC_MASTER\n"
            "diskRatio=0.75\n"
            "flushDiskType=ASYNC_FLUSH\n"
            "listenPort=9876\n"
            "myOwnKey=y\n"
            "scanInterval=5000\n"
            "serverWorkerThreads=8\n"
            "supportActingMaster=false\n");
}

// CONFIG-2.
TEST_F(ConfigSchemaTest, NamesTheNearestKeyThatTakesTheValue) {
  EXPECT_EQ(schema_.Nearest("listenport", "1"), "listenPort");
  EXPECT_EQ(schema_.Nearest("serverWorkerThread", "1"), "serverWorkerThreads");
  EXPECT_EQ(schema_.Nearest("brokerIP", "10.0.0.1"), "brokerIP1");
  EXPECT_EQ(schema_.Nearest("listenport", "often"), "");
  EXPECT_EQ(schema_.Nearest("color", "1"), "");
}

// CONFIG-2.
TEST_F(ConfigSchemaTest, KnowsNamesThatNoDaemonHasEverHad) {
  EXPECT_THAT(WarningsOf("storePathIndex=/data/index\n"),
              testing::Contains("b.conf:1: unknown key 'storePathIndex': that is always below "
                                "storePathRootDir"));
}

// CONFIG-3.
TEST_F(ConfigSchemaTest, SaysThatACommentBehindAValueIsNone) {
  EXPECT_EQ(
      MessageOf("listenPort", "9876 # of the name server"),
      "listenPort=9876 # of the name server: not a whole number; a comment needs a line of its "
      "own");
  EXPECT_EQ(MessageOf("flushDiskType", "\"SYNC_FLUSH\""),
            "flushDiskType=\"SYNC_FLUSH\": not one of ASYNC_FLUSH, SYNC_FLUSH; a value needs no "
            "quotes");
  EXPECT_THAT(
      WarningsOf("brokerName=a // the first\nbrokerIP1='h'\n"),
      ElementsAre("b.conf:1: brokerName=a // the first: all of this is the value; a comment "
                  "needs a line of its own",
                  "b.conf:2: brokerIP1='h': all of this is the value; a value needs no "
                  "quotes"));
  EXPECT_EQ(options_.name, "a // the first");
  EXPECT_THAT(WarningsOf("brokerName=a#1\nbrokerIP1=http://h\n"), ElementsAre());
}

// ACCESS-10, CONFIG-2.
TEST_F(ConfigSchemaTest, ShowsNoSecretInAWarningOrUnderAnUnknownKey) {
  std::string secret;
  schema_.Add("formerInnerSecretKey", secret, ConfigEffect::kAtStart, "A key.", {.secret = true});
  EXPECT_THAT(WarningsOf("formerInnerSecretKey=s3cret # until May\n"),
              ElementsAre(HasSubstr("formerInnerSecretKey=******: all of this is the value")));
  WarningsOf("tls.server.keyPassword=s3cret\nSECRET_KEY=s3cret\ncolour=red\n");
  EXPECT_THAT(schema_.Text(), testing::Not(HasSubstr("s3cret")));
  EXPECT_THAT(schema_.Text(), HasSubstr("colour=red"));
}

// CONFIG-2: a failed export, or an editor that writes GBK.
TEST_F(ConfigSchemaTest, SaysThatAFileIsEmptyOrInAnotherEncoding) {
  EXPECT_THAT(WarningsOf("# later\n"),
              ElementsAre("b.conf: it sets no key that is known; all have their defaults"));
  EXPECT_THAT(MessageOf("brokerName", "\xB1\xB1\xB7\xBD"), HasSubstr("not UTF-8"));
  EXPECT_EQ(MessageOf("brokerName", "北方"), "");
}

// CONFIG-4: as in Java.
TEST_F(ConfigSchemaTest, TakesTheLastOfTwoValues) {
  EXPECT_THAT(WarningsOf("listenPort=x\nbrokerName=a\nlistenPort=2\n"),
              ElementsAre("b.conf:1: listenPort is set again in line 3, which takes precedence"));
  EXPECT_EQ(options_.listen_port, 2);
}

// CONFIG-3: web pages have spaces of many kinds.
TEST_F(ConfigSchemaTest, PassesSpaceThatNoEditorShows) {
  EXPECT_EQ(MessageOf("listenPort", "\u00A01\u3000\u200B "), "");
  EXPECT_EQ(MessageOf("brokerName", "\uFEFFbroker b\u00A0"), "");
  EXPECT_EQ(options_.listen_port, 1);
  EXPECT_EQ(options_.name, "broker b");
}

TEST_F(ConfigSchemaTest, ListsTheSetKeysWithoutEffect) {
  EXPECT_THAT(schema_.IgnoredButSet(), ElementsAre());
  schema_.Set("serverWorkerThreads", "16", ConfigOrigin::kFile).value();
  EXPECT_THAT(schema_.IgnoredButSet(), ElementsAre("serverWorkerThreads"));
}

// CONFIG-5.
TEST_F(ConfigSchemaTest, PrintsAFileWithThePlaceOfEachValue) {
  schema_.Set("listenPort", "1", ConfigOrigin::kFlag, "the command line").value();
  schema_.Set("diskRatio", "0.5", ConfigOrigin::kFile, "b.conf:7").value();
  EXPECT_EQ(schema_.FileText(ConfigSchema::Keys::kImportant),
            R"(#
# --- Ports ---
#
# The port.
# Default: 9876. A change takes effect at the next start.
# from the command line
listenPort=1
#
# A key.
# Default: 0.75. A change takes effect at once.
# from b.conf:7
diskRatio=0.5
)");
}

// CONFIG-5, CONFIG-16.
TEST_F(ConfigSchemaTest, PrintsUnitsAndChoicesAndTheKeysWithoutEffectLast) {
  int64_t cache = 3 << 20;
  schema_.AddUnsupported("enableLmq", ConfigType::kBool, "false", "there are no light queues");
  schema_.Add("cacheSize", cache, ConfigEffect::kLive, {"The cache.", "bytes"});
  const std::string text = schema_.FileText(ConfigSchema::Keys::kAll);
  EXPECT_THAT(text,
              HasSubstr("# Default: 5000 ms. A change takes effect at once.\nscanInterval=5000\n"));
  EXPECT_THAT(text, HasSubstr("# A key. One of ASYNC_FLUSH, SYNC_FLUSH.\n"));
  EXPECT_THAT(text,
              testing::EndsWith(R"(# Default: 3145728 bytes (3 MiB). A change takes effect at once.
cacheSize=3145728
#
# --- Keys that accept only their default ---
# Reason: there are no light queues.
enableLmq=false
#
# --- Keys without effect ---
serverWorkerThreads=8
brokerRole=ASYNC_MASTER
)"));
}

// CONFIG-5: what is escaped is read back, too.
TEST_F(ConfigSchemaTest, ReadsBackTheFileThatItPrints) {
  const std::string name = "C:\\brokers\\a # 1";
  schema_.Set("brokerName", name, ConfigOrigin::kFlag, "the command line").value();
  const std::string text = schema_.FileText(ConfigSchema::Keys::kAll);
  options_.name.clear();
  WarningsOf(text);
  EXPECT_EQ(options_.name, name);
}

}  // namespace
}  // namespace rmq::config
