// MQADMIN-32.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "apps/mqadmin/fake_desk_for_test.h"
#include "client/message.h"
#include "sim/sim_test.h"

namespace rmq::mqadmin {
namespace {

using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::StartsWith;

// Appends the numbers from 1 to `count` to stdin, and returns them.
std::vector<std::string> WriteNumbers(FakeDesk& desk, int count) {
  std::vector<std::string> lines;
  for (int number = 1; number <= count; ++number) {
    desk.input += lines.emplace_back(fmt::to_string(number)) + "\n";
  }
  return lines;
}

bool IsSend(const wire::RemotingCommand& request) {
  return request.request_code() == wire::RequestCode::kSendMessageV2 ||
         request.request_code() == wire::RequestCode::kSendBatchMessage;
}

// The send with this number gets `verdict`.
void JudgeSend(FakeDesk& desk, int number, const client::Verdict& verdict) {
  desk.broker.SetJudge([=, seen = 0](const wire::RemotingCommand& request) mutable {
    return IsSend(request) && ++seen == number ? verdict : client::Verdict();
  });
}

SIM_TEST(SendLines, TakesTextAsAnyEditorSavesIt) {
  FakeDesk desk(ctx, sim);
  desk.input = "\xEF\xBB\xBFone\r\n\r\n t\rwo \n\nthree";
  desk.most_in_a_read = 1;

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines -b broker-a -i 2"), 0);

  EXPECT_THAT(desk.broker.Bodies("orders", 2), ElementsAre("one", " t\rwo ", "three"));
  EXPECT_EQ(desk.out, "messages sent to orders: 3\n");
  EXPECT_THAT(desk.err, HasSubstr("empty lines skipped, because a message needs a body: 2"));
}

SIM_TEST(SendLines, SendsBatchesWithoutWaitingForEachResponse) {
  FakeDesk desk(ctx, sim);
  WriteNumbers(desk, 5000);
  desk.broker.SetJudge(client::Only({wire::RequestCode::kSendBatchMessage}, {.delay = seconds(1)}));
  const Tick began = ctx.Now();

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines --json"), 0);

  EXPECT_EQ(desk.out, "{\"topic\":\"orders\",\"sent\":5000,\"emptyLines\":0}\n");
  EXPECT_THAT(desk.broker.AllBodies("orders"), SizeIs(5000));
  EXPECT_THAT(desk.broker.sends(), SizeIs(4));
  EXPECT_LT(ctx.Now() - began, seconds(2));
}

SIM_TEST(SendLines, KeepsTheOrderOfAMessageGroupWhenASendIsRetried) {
  FakeDesk desk(ctx, sim);
  const std::vector<std::string> lines = WriteNumbers(desk, 100);
  desk.most_in_a_read = 20;
  JudgeSend(desk, 2, {.refuse = wire::ResponseCode::kSystemBusy});

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines --messageGroup a"), 0);

  EXPECT_EQ(desk.broker.Bodies("orders", 'a' % 4), lines);
}

SIM_TEST(SendLines, SendsALineBeforeTheNextOneComes) {
  FakeDesk desk(ctx, sim);
  desk.input = "one\ntw";
  desk.input_ends = false;

  EXPECT_EQ(desk.RunBeside(ctx, "sendMessage -t orders --lines",
                           [&](Context& own) {
                             own.SleepFor(seconds(1)).value();
                             EXPECT_THAT(desk.broker.AllBodies("orders"), ElementsAre("one"));
                             desk.input_ends = true;
                           }),
            0);
}

SIM_TEST(SendLines, StopsReadingWhileTheBrokerIsSilent) {
  FakeDesk desk(ctx, sim);
  WriteNumbers(desk, 100'000);
  const size_t input_bytes = desk.input.size();
  desk.broker.SetJudge(client::Only({wire::RequestCode::kSendBatchMessage}, {.ignore = true}));

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines"), 1);

  EXPECT_EQ(input_bytes - desk.input.size(), 64U << 10);
  EXPECT_THAT(desk.err, StartsWith("mqadmin sendMessage: line 1: send to "));
  EXPECT_THAT(desk.err, testing::ContainsRegex("; lines 1 to [0-9]+ may be stored\n"));
}

SIM_TEST(SendLines, NamesTheLineThatABrokerRefusesWithoutWaitingForMoreInput) {
  FakeDesk desk(ctx, sim);
  desk.input = "one\n\ntwo\nwrong\nthree\n";
  desk.input_ends = false;
  desk.broker.SetJudge([](const wire::RemotingCommand& request) {
    if (!request.body.text().contains("wrong")) return client::Verdict();
    return client::Verdict{.refuse = wire::ResponseCode::kMessageIllegal};
  });

  EXPECT_EQ(desk.RunBeside(ctx, "sendMessage -t orders --lines", [](Context&) {}), 1);

  EXPECT_THAT(desk.broker.AllBodies("orders"), testing::UnorderedElementsAre("one", "two"));
  EXPECT_THAT(desk.err, StartsWith("mqadmin sendMessage: line 4: "));
  EXPECT_THAT(desk.err, HasSubstr("MESSAGE_ILLEGAL"));
  EXPECT_THAT(desk.err,
              EndsWith("the lines before it are stored, and no line from it on is stored\n"));
}

SIM_TEST(SendLines, FailsForLinesThatAreNotReplicated) {
  FakeDesk desk(ctx, sim);
  desk.input = "a\nb\nc\nd\ne\n";
  desk.most_in_a_read = 4;
  JudgeSend(desk, 2, {.answer_code = wire::ResponseCode::kSlaveNotAvailable});

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines --messageGroup a"), 1);

  EXPECT_EQ(
      desk.err,
      "mqadmin sendMessage: line 3: broker-a has responded with SLAVE_NOT_AVAILABLE; the lines "
      "before it are stored, and lines 3 to 4 may be stored\n");
  EXPECT_THAT(desk.broker.AllBodies("orders"), ElementsAre("a", "b", "c", "d"));
}

SIM_TEST(SendLines, RefusesALineThatIsTooLongBeforeItsEnd) {
  FakeDesk desk(ctx, sim);
  desk.input = "one\n" + std::string(5 << 20, 'x');

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines"), 1);

  EXPECT_THAT(desk.err, HasSubstr("line 2: it has more than 4194304 bytes"));
  EXPECT_THAT(desk.broker.AllBodies("orders"), ElementsAre("one"));
  EXPECT_FALSE(desk.input.empty());
}

SIM_TEST(SendLines, RefusesUtf16) {
  FakeDesk desk(ctx, sim);
  desk.input = std::string("\xFF\xFEx\0\n\0", 6);

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines"), 1);

  EXPECT_THAT(desk.err, HasSubstr("line 1: the input is UTF-16"));
  EXPECT_THAT(desk.broker.sends(), IsEmpty());
}

SIM_TEST(SendMessage, GivesEachMessageThePropertiesTheMessageGroupAndTheDelay) {
  FakeDesk desk(ctx, sim);
  desk.input = "one\ntwo\n";
  const std::string flags = " --property a=1 --property b=x=y,z --messageGroup g --delay 2m";

  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders -p zero" + flags), 0);
  EXPECT_EQ(desk.Run(ctx, "sendMessage -t orders --lines" + flags), 0);

  ASSERT_THAT(desk.broker.sends(), SizeIs(3));
  for (const wire::SendMessageRequestHeader& send : desk.broker.sends()) {
    const auto properties = wire::Properties::Parse(send.properties);
    EXPECT_EQ(properties.Find("a"), "1");
    EXPECT_EQ(properties.Find("b"), "x=y,z");
    EXPECT_EQ(properties.Find(wire::kPropertyShardingKey), "g");
    EXPECT_EQ(properties.Find(wire::kPropertyTimerDelayMs), "120000");
  }
}

SIM_TEST(SendMessage, NamesAWrongFlagAndSendsNothing) {
  FakeDesk desk(ctx, sim);
  desk.input = "one\n";
  const std::pair<std::string, const char*> kCases[] = {
      {"-t orders", "-p (--body) or --lines is missing"},
      {"-t orders --lines -p x", "give -p (--body) or --lines, not both"},
      {"-t orders --lines --property a", "--property takes NAME=VALUE, not 'a'"},
      {"-t orders --lines --property KEYS=1", "--property KEYS=1: "},
      {"-t orders --lines --delay 10",
       "--delay takes a number with the unit s, m, h or d, not '10'"},
      {"-t orders --lines --messageGroup g -b broker-a", "--messageGroup chooses the queue"},
      {"-t a/b --lines", "a/b"}};
  for (const auto& [flags, expected] : kCases) {
    EXPECT_EQ(desk.Run(ctx, "sendMessage " + flags), 2) << flags;
    EXPECT_THAT(std::exchange(desk.err, ""), HasSubstr(expected));
  }
  EXPECT_THAT(desk.broker.sends(), IsEmpty());
}

}  // namespace
}  // namespace rmq::mqadmin
