// MQADMIN-33, and the bodies of MQADMIN-5.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "apps/mqadmin/fake_desk_for_test.h"
#include "sim/sim_test.h"

namespace rmq::mqadmin {
namespace {

using testing::HasSubstr;

SIM_TEST(Follow, PrintsEachMessageWhenItComesAndEndsAfterTheCount) {
  FakeDesk desk(ctx, sim);
  desk.broker.Append("orders", 0, "old");

  const int code =
      desk.RunBeside(ctx, "consumeMessage -t orders --follow --bodyOnly -c 2", [&](Context& own) {
        own.SleepFor(seconds(1)).value();
        EXPECT_EQ(desk.out, "old\n");
        desk.broker.Append("orders", 3, "new");
        desk.broker.Append("orders", 3, "too many");
      });

  EXPECT_EQ(code, 0);
  EXPECT_EQ(desk.out, "old\nnew\n");
  EXPECT_EQ(desk.err, "");
  EXPECT_EQ(desk.broker.Committed("TOOLS_CONSUMER", "orders", 0), std::nullopt);
}

SIM_TEST(Follow, EndsWhenTheOutputIsClosedThoughNoMessageComes) {
  FakeDesk desk(ctx, sim);
  const Tick closed_at = ctx.Now() + seconds(3);
  desk.shell.out_is_open = [&] { return ctx.Now() < closed_at; };

  EXPECT_EQ(desk.RunBeside(ctx, "consumeMessage -t orders --follow", [](Context&) {}), 0);

  EXPECT_LT(ctx.Now(), closed_at + seconds(1));
  EXPECT_EQ(desk.out + desk.err, "");
}

SIM_TEST(Follow, GoesOnAfterARestartOfTheBrokerAndFindsNewQueues) {
  FakeDesk desk(ctx, sim);
  desk.broker.Append("orders", 0, "before");

  const int code =
      desk.RunBeside(ctx, "consumeMessage -t orders --follow --bodyOnly -c 3", [&](Context& own) {
        own.SleepFor(seconds(1)).value();
        desk.cluster.Kill(desk.broker);
        own.SleepFor(seconds(10)).value();
        desk.broker.Append("orders", 0, "after");
        EXPECT_TRUE(desk.cluster.Start(own));
        own.SleepFor(seconds(10)).value();
        desk.broker.AddTopic("orders", 5);
        desk.broker.Append("orders", 4, "in a new queue");
      });

  EXPECT_EQ(code, 0);
  EXPECT_EQ(desk.out, "before\nafter\nin a new queue\n");
  EXPECT_THAT(desk.err, HasSubstr("broker-a can't be read, and is tried again: "));
  EXPECT_EQ(std::ranges::count(desk.err, '\n'), 1);
}

SIM_TEST(Follow, EndsWhenABrokerDeniesIt) {
  FakeDesk desk(ctx, sim);
  desk.broker.SetJudge(client::Only({wire::RequestCode::kPullMessage},
                                    {.refuse = wire::ResponseCode::kNoPermission}));

  EXPECT_EQ(desk.RunBeside(ctx, "consumeMessage -t orders --follow", [](Context&) {}), 1);

  EXPECT_THAT(desk.err, HasSubstr("NO_PERMISSION"));
  EXPECT_EQ(std::ranges::count(desk.err, '\n'), 1);
}

SIM_TEST(Follow, GivesAPipeTheExactBodyAndATerminalEscapes) {
  FakeDesk desk(ctx, sim);
  desk.broker.Append("orders", 1, "skipped");
  desk.broker.Append("orders", 1, "a\x1b\n\xff");
  const auto printed = [&](const std::string& flag) {
    EXPECT_EQ(desk.Run(ctx, "consumeMessage -t orders --follow -b broker-a -i 1 -o 1 -c 1 " + flag),
              0);
    return std::exchange(desk.out, "");
  };

  EXPECT_EQ(printed("--bodyOnly"), "a\x1b\n\xff\n");
  EXPECT_THAT(printed("--json"), testing::MatchesRegex("\\{[^\n]*\"bodyHex\":\"611b0aff\"\\}\n"));
  EXPECT_THAT(printed(""), HasSubstr(" QUEUE: broker-a/1 OFFSET: 1 "));
  desk.shell.out_is_terminal = true;
  EXPECT_EQ(printed("--bodyOnly"), "a\\x1b\\n\\xff\n");
}

SIM_TEST(Follow, NamesWhatIsWrong) {
  FakeDesk desk(ctx, sim);
  const std::tuple<std::string, int, const char*> kCases[] = {
      {"-b broker-a -i 9", 1, "topic orders has no readable queue 9"},
      {"-b broker-z", 1, "topic orders is not on a broker broker-z"},
      {"-e now", 2, "give --follow or -e (--endTimestamp), not both"},
      {"--bodyOnly --json", 2, "give --bodyOnly or --json, not both"}};
  for (const auto& [flags, code, expected] : kCases) {
    EXPECT_EQ(desk.Run(ctx, "consumeMessage -t orders --follow " + flags), code) << flags;
    EXPECT_THAT(std::exchange(desk.err, ""), HasSubstr(expected));
  }
}

}  // namespace
}  // namespace rmq::mqadmin
