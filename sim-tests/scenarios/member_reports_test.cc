// What mqadmin and the metrics say of a consumer group whose members subscribe differently.
#include "metrics/scrape_for_test.h"
#include "scenarios/mqadmin_desk.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::Not;

// A member of "billing", with a client of its own.
class BillingMember {
 public:
  BillingMember(MqadminDesk& desk, std::string name, std::string_view tags, bool orderly = false)
      : ctx_(desk.ctx()),
        client_(client::ClientInstance::Create(desk.sim().runtime(),
                                               {.name_servers = desk.cluster().name_server_list(),
                                                .instance_name = std::move(name)})
                    .value()) {
    consumer_ =
        client::PushConsumer::Create(
            *client_,
            {.group = "billing", .orderly = orderly, .from = wire::ConsumeFromWhere::kFirstOffset},
            [](Context&, auto, auto&) { return client::ConsumeResult::kSuccess; })
            .value();
    consumer_->Subscribe(Scenario::kTopic, tags).value();
    consumer_->Start(ctx_).value();
    desk.SleepFor(seconds(45));
  }
  BillingMember(const BillingMember&) = delete;
  BillingMember& operator=(const BillingMember&) = delete;
  ~BillingMember() {
    consumer_->Close(ctx_);
    client_->Close(ctx_);
  }

  const std::string& id() const { return client_->client_id(); }

 private:
  Context& ctx_;
  std::unique_ptr<client::ClientInstance> client_;
  std::unique_ptr<client::PushConsumer> consumer_;
};

metrics::Scraped ScrapeFirstBroker(MqadminDesk& desk) {
  return metrics::Scrape(desk.ctx(), desk.sim().runtime(),
                         {desk.cluster().broker_machine(0).ip(), 5557});
}

// MQADMIN-31, METRICS-33.
SIM_TEST(MemberReports, CountTheMessagesThatWaitForAMember) {
  MqadminDesk desk(ctx, sim, {{"metricsExporterType", "PROM"}});
  const BillingMember stays(desk, "stays", "red");
  {
    const BillingMember restarts(desk, "restarts", "red||blue");
  }
  desk.Put("one", 1, "blue");
  desk.SleepFor(seconds(10));

  EXPECT_THAT(
      desk.Ok("consumerProgress -g billing"),
      testing::EndsWith("\nMembers differ in orders:\n"
                        " TAG \"blue || red\" has no member now; its last one may be restarting\n"
                        " TAG \"red\" has 1 member: " +
                        stays.id() +
                        "\n"
                        " Waiting on broker-a for a member that selects them: 1 message\n"
                        " Waiting on broker-b for a member that selects them: 0 messages\n"));
  EXPECT_THAT(desk.Ok("consumerProgress -g billing --json"),
              HasSubstr(R"("memberCount":1}],"owedCount":1,"topic":"orders",)"));
  const metrics::Scraped scraped = ScrapeFirstBroker(desk);
  EXPECT_EQ(scraped.Sum("rocketmq_consumer_subscription_variants"), 2);
  EXPECT_EQ(scraped.Sum("rocketmq_consumer_owed_messages"), 1);
  EXPECT_EQ(scraped.Sum("rocketmq_consumer_blocked_queues"), 0);
}

// MQADMIN-31, METRICS-33.
SIM_TEST(MemberReports, NameTheQueuesInWhichAnOrderedGroupWaits) {
  MqadminDesk desk(ctx, sim, {{"metricsExporterType", "PROM"}});
  const BillingMember red(desk, "red", "red", /*orderly=*/true);
  const BillingMember blue(desk, "blue", "blue", /*orderly=*/true);
  // The member with the smaller id has the queues of broker-a.
  desk.Put("one", 1, red.id() < blue.id() ? "blue" : "red");
  desk.SleepFor(seconds(10));

  const std::string paragraph = fmt::format(
      "\nMembers differ in orders:\n TAG \"blue\" has 1 member: {}\n TAG \"red\" has 1 member: {}\n"
      " Waiting on broker-a for a member that selects them: the next messages of queue 1\n",
      blue.id(), red.id());
  EXPECT_THAT(desk.Ok("consumerProgress -g billing"), HasSubstr(paragraph));
  EXPECT_THAT(desk.Ok("consumerProgress -g billing --json"),
              HasSubstr(R"(,"difference":{"blockedQueueIds":[1],)"));
  EXPECT_THAT(
      desk.Ok("consumerStatus -g billing"),
      HasSubstr("consumer!!!\nEach message goes to a member that selects it.\n" + paragraph));
  EXPECT_EQ(ScrapeFirstBroker(desk).Sum("rocketmq_consumer_blocked_queues"), 1);
}

// MQADMIN-31, METRICS-33.
SIM_TEST(MemberReports, SayNothingOfMembersThatAreAlike) {
  MqadminDesk desk(ctx, sim, {{"metricsExporterType", "PROM"}});
  const BillingMember one(desk, "one", "blue || red");
  const BillingMember two(desk, "two", "red||blue");
  desk.Put("one");
  desk.SleepFor(seconds(10));

  EXPECT_THAT(desk.Ok("consumerProgress -g billing"),
              testing::EndsWith("\nConsume Inflight Total: 0\n"));
  EXPECT_THAT(desk.Ok("consumerProgress -g billing --json"), Not(HasSubstr("difference")));
  EXPECT_EQ(ScrapeFirstBroker(desk).Sum("rocketmq_consumer_subscription_variants"), std::nullopt);
}

}  // namespace
}  // namespace rmq::simtest
