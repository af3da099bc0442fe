// A broker with large tables: no step is long, and a change costs in proportion to the change.
// The tables have some thousand rows, and the bound of a step is smaller than that.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <map>
#include <string>

#include "base/rows.h"
#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "broker/tables/grace_periods.h"
#include "metrics/scrape_for_test.h"

namespace rmq::broker {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using wire::RequestCode;
using wire::ResponseCode;

constexpr int kManyRows = 2500;

class LargeBroker : public PopDesk {
 public:
  LargeBroker(Context& context, sim::Simulation& sim)
      : PopDesk(context, sim,
                {{"metricsExporterType", "PROM"},
                 {"maxIndexNum", "100000"},
                 {"mappedFileSizeCommitLog", "16777216"},
                 {"transactionCheckInterval", "5000"},
                 {"initAuthenticationUser", R"({"username":"root","password":"secret"})"}}) {}

  void Do(wire::RemotingCommand request) {
    const int32_t code = request.code;
    const wire::RemotingCommand response = Ask(std::move(request));
    EXPECT_EQ(response.response_code(), ResponseCode::kSuccess) << code << ": " << response.remark;
  }
  // Each consumer group has a member, a subscription, an offset and a lock, and a topic for
  // retries.
  void AddGroups() {
    Put("m");
    for (int i = 0; i < kManyRows; ++i) {
      const std::string group = fmt::format("g{}", i);
      Do(HeartbeatRequest(ConsumerHeartbeat("member", group, "T")));
      Do(PullRequestOf({.group = group, .commit = 0}));
      Do(RawRequest(RequestCode::kLockBatchMq, {},
                    fmt::format(R"({{"clientId":"member","consumerGroup":"{}","mqSet":)"
                                R"([{{"brokerName":"broker-a","queueId":0,"topic":"T"}}]}})",
                                group)));
    }
  }
  void AddUsers() {
    for (int i = 0; i < kManyRows; ++i) {
      const std::string user = fmt::format("u{}", i);
      Do(RawRequest(RequestCode::kAuthCreateUser, {{"username", user}},
                    fmt::format(R"({{"username":"{}","password":"secret"}})", user)));
    }
  }
  void AddTransactions() {
    for (int i = 0; i < kManyRows; ++i) {
      Put("half", Property("TRAN_MSG", "true") + Property("PGROUP", "P") +
                      Property("UNIQ_KEY", fmt::to_string(i)));
    }
  }
  // From now on, the longest step of each name that is too long is noted.
  void BoundSteps() {
    broker.process().set_step_bound({.most_work = 2000,
                                     .rows_of_a_step = 64,
                                     .exceeded = [this](std::string_view step, int64_t work) {
                                       int64_t& longest = long_steps_[std::string(step)];
                                       longest = std::max(longest, work);
                                     }});
  }
  [[nodiscard]] const std::map<std::string, int64_t>& long_steps() const { return long_steps_; }

 private:
  std::map<std::string, int64_t> long_steps_;
};

// STEP-1, STEP-3.
SIM_TEST(StepBound, FindsALoopOverATableThatDoesNotPause) {
  std::vector<std::string> found;
  Rows<int, int> rows;
  for (int i = 0; i < 100; ++i) rows[i] = 1;
  int sum = 0;
  sim::Process& process =
      sim.Start(sim.AddMachine("m"), "p", [&](Context& own, runtime::Runtime& /*runtime*/) {
        own.executor().NameStep("in steps");
        ForEachInSteps(own, rows, [&](int /*key*/, int value) { sum += value; }).value();
        own.executor().NameStep("at once");
        for (const auto& [key, value] : rows) sum += value;
      });
  process.set_step_bound(
      {.most_work = 50,
       .rows_of_a_step = 10,
       .exceeded = [&](std::string_view step, int64_t /*work*/) { found.emplace_back(step); }});
  process.WaitForEnd(ctx).value();
  EXPECT_EQ(sum, 200);
  EXPECT_THAT(found, testing::ElementsAre("at once"));
}

// STEP-2.
SIM_TEST(LargeTables, NoRequestAndNoBackgroundWorkTakesALongStep) {
  LargeBroker large(ctx, sim);
  large.AddGroups();
  large.AddUsers();
  large.BoundSteps();

  for (const RequestCode code :
       {RequestCode::kGetAllTopicConfig, RequestCode::kGetAllSubscriptionGroupConfig,
        RequestCode::kGetAllConsumerOffset, RequestCode::kGetSystemTopicListFromBroker,
        RequestCode::kGetAllProducerInfo, RequestCode::kAuthListUser, RequestCode::kAuthListAcl}) {
    large.Do(RawRequest(code, {}));
  }
  large.Do(RawRequest(RequestCode::kGetBrokerConsumeStats, {{"isOrder", "false"}}));
  large.Do(RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "g7"}}));
  large.Do(RawRequest(RequestCode::kQueryTopicsByConsumer, {{"group", "g7"}}));
  large.Do(RawRequest(RequestCode::kQueryTopicConsumeByWho, {{"topic", "%RETRY%g7"}}));
  large.Do(RawRequest(RequestCode::kGetBrokerRuntimeInfo, {{"survey", "none"}}));
  large.Do(CreateTopicRequest("new"));
  large.Do(RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "new"}}));
  large.Do(RawRequest(RequestCode::kDeleteSubscriptionGroup,
                      {{"groupName", "g8"}, {"cleanOffset", "true"}}));
  const auto page = metrics::Scrape(ctx, sim.runtime(), {large.broker.machine().ip(), 5557});
  EXPECT_GE(page.Sum("rocketmq_consumer_lag_messages"), kManyRows - 1);
  EXPECT_THAT(large.long_steps(), IsEmpty());

  large.Wait(seconds(90));  // The locks become overdue, and lapse.
  large.Wait(minutes(5));   // The snapshot becomes due.
  EXPECT_FALSE(SavedTable(large.broker, "subscriptionGroup").contains(R"("g8")"));
  EXPECT_THAT(large.long_steps(), IsEmpty());
}

// BROKER-83, META-30. The producer's database is down, so it responds to no check.
SIM_TEST(LargeTables, OpenTransactionsAreCheckedInSteps) {
  LargeBroker large(ctx, sim);
  large.AddTransactions();
  large.client.answers = false;
  large.Do(HeartbeatRequest({.client_id = "p", .producer_data_set = {{"P"}}}));
  large.BoundSteps();

  large.Wait(seconds(30));
  const auto page = metrics::Scrape(ctx, sim.runtime(), {large.broker.machine().ip(), 5557});
  EXPECT_EQ(page.Sum("rocketmq_half_messages", {R"(topic="T")"}), kManyRows);
  EXPECT_GE(large.client.asked(RequestCode::kCheckTransactionState), 4U * kManyRows);
  ASSERT_TRUE(large.broker.StopAndWait(ctx));
  EXPECT_THAT(large.long_steps(), IsEmpty());
  const auto saved =
      wire::FromJsonFile<GracePeriodsState>(SavedTable(large.broker, "gracePeriods"));
  EXPECT_EQ(saved.value().periods.size(), 1000U);
}

// META-19.
SIM_TEST(LargeTables, AChangeWritesOnlyItsRecordUntilTheSnapshotIsWorthIt) {
  LargeBroker large(ctx, sim);
  large.AddGroups();
  ASSERT_TRUE(large.broker.StopAndWait(ctx));
  large.KillAndStart();
  const std::string topics = large.broker.disk().ReadFile(kTopicsFile).value();

  large.Do(CreateTopicRequest("new"));
  large.Wait(seconds(30));
  EXPECT_TRUE(large.broker.disk().ReadFile(kTopicsFile) == topics);
  EXPECT_FALSE(SavedTable(large.broker, "topics").contains(R"("new")"));
  large.Wait(minutes(5));
  EXPECT_TRUE(SavedTable(large.broker, "topics").contains(R"("new")"));

  large.Do(CreateTopicRequest("newer"));
  large.broker.PowerCut();
  large.KillAndStart();
  large.Do(RawRequest(RequestCode::kGetTopicConfig, {{"topic", "newer"}}));
}

// META-19: records that the snapshot lacks would keep their log file from expiring.
SIM_TEST(LargeTables, TheSnapshotIsWrittenWhenTheLogFileOfItsLastRecordIsFull) {
  LargeBroker large(ctx, sim);
  large.AddGroups();
  ASSERT_TRUE(large.broker.StopAndWait(ctx));
  large.KillAndStart();
  large.Do(CreateTopicRequest("new"));
  for (int i = 0; i < 16; ++i) large.Put(std::string(1 << 20, 'x'));
  large.Wait(seconds(6));
  EXPECT_THAT(SavedTable(large.broker, "topics"), HasSubstr(R"("new")"));
}

}  // namespace
}  // namespace rmq::broker
