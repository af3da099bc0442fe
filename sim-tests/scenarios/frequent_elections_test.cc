// A wait keeps its age through a failover. In each test the master is killed every 17 s, which is
// shorter than the wait that the test is about.
#include <functional>
#include <optional>

#include "client/admin/admin.h"
#include "client/consumer/pop_call.h"
#include "remoting/client.h"
#include "scenarios/replica_scenario.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/lite_headers.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::Ge;
using testing::Le;
using testing::Optional;
using wire::RequestCode;
using wire::ResponseCode;

constexpr seconds kElectionInterval{17};

template <typename Body>
wire::RemotingCommand RequestWithJson(RequestCode code, const Body& body) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(body));
  return request;
}

class UnstableGroup : public ReplicaScenario {
 public:
  UnstableGroup(Context& ctx, sim::Simulation& sim, GroupOptions options = {})
      : ReplicaScenario(ctx, sim, std::move(options)), own_(ctx), master_(Begin()) {}

  [[nodiscard]] int master() const { return master_; }
  wire::RemotingCommand AskMaster(wire::RemotingCommand request) {
    return Ask(master_, std::move(request));
  }
  void KillMaster() {
    const int killed = master_;
    group().Kill(killed);
    master_ = AwaitMaster();
    group().Start(killed);
  }
  void StopAllFor(nanoseconds time) {
    for (int i = 0; i < group().size(); ++i) group().Kill(i);
    SleepFor(time);
    group().StartAll();
    master_ = AwaitMaster(group().size() - 1);
  }

  // Calls `is_over` once a second while masters come and go. Returns the seconds until it was true,
  // or nothing after `limit`.
  std::optional<int64_t> SecondsUntil(seconds limit, const std::function<bool()>& is_over) {
    const Tick began = own_.Now();
    for (Tick election = began + kElectionInterval; own_.Now() - began < limit;) {
      if (is_over()) return (own_.Now() - began) / seconds(1);
      SleepFor(seconds(1));
      if (own_.Now() < election) continue;
      KillMaster();
      election = election + kElectionInterval;
    }
    return std::nullopt;
  }
  // True once in 20 s, which is how often clients renew locks and leases.
  bool IsRenewalDue() {
    if (own_.Now() < next_renewal_) return false;
    next_renewal_ = own_.Now() + seconds(20);
    return true;
  }

  void SendHalfMessage() {
    const std::string properties = OneProperty("TRAN_MSG", "true") + OneProperty("PGROUP", "shop") +
                                   OneProperty("UNIQ_KEY", "order-1");
    EXPECT_EQ(Send(master_, "undecided", properties), ResponseCode::kSuccess);
  }
  bool HasGivenUpTransaction() {
    return !Read(master_, std::string(wire::kTransCheckMaxTimeTopic)).empty();
  }
  // The body of the next message; empty if there is none.
  std::string PopOne(const std::string& holder) {
    const wire::PopMessageRequestHeader pop{.consumer_group = "billing",
                                            .topic = kTopic,
                                            .max_msg_nums = 1,
                                            .invisible_time = 60'000,
                                            .init_mode = wire::kInitAtFirst,
                                            .holder = holder};
    const Bytes body = AskMaster(wire::MakeRequest(RequestCode::kPopMessage, pop)).body;
    return body.empty() ? "" : std::string(AsText(wire::DecodeStoredMessage(body.view())->body));
  }
  ResponseCode RenewHolder(const std::string& holder) {
    return AskMaster(wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime,
                                       wire::RenewLeasesRequestHeader{holder, 60'000}))
        .response_code();
  }
  bool Locks(const std::string& client_id, int32_t queue_id) {
    const wire::RemotingCommand response = AskMaster(RequestWithJson(
        RequestCode::kLockBatchMq,
        wire::LockBatchRequestBody{
            .client_id = client_id,
            .consumer_group = "billing",
            .mq_set = {{.topic = kTopic, .broker_name = "broker-a", .queue_id = queue_id}}}));
    const auto body = wire::FromJson<wire::LockBatchResponseBody>(response.body);
    return body.has_value() && !body->lock_ok_mq_set.empty();
  }
  void MakeLiteParent() {
    client::CreateTopicInCluster(
        own_, client(), "sim",
        {.attributes = {{"+message.type", "LITE"}, {"+lite.topic.expiration", "1"}},
         .read_queue_nums = 1,
         .topic_name = "chats",
         .write_queue_nums = 1})
        .value();
    client::CreateGroup(own_, client(), group().broker_at(master_).address,
                        {.attributes = {{"+lite.bind.topic", "chats"}}, .group_name = "gateways"})
        .value();
  }
  void SubscribeLite(const std::string& client_id) {
    const wire::LiteSubscriptionCtlRequestBody body{
        {{wire::LiteAction::kCompleteAdd, client_id, "gateways", {"a"}, {}, "chats"}}};
    EXPECT_EQ(AskMaster(RequestWithJson(RequestCode::kLiteSubscriptionCtl, body)).code, 0);
  }
  wire::BrokerLiteInfo LiteInfo() {
    const Bytes body = AskMaster(wire::MakeRequest(RequestCode::kGetBrokerLiteInfo)).body;
    return wire::FromJson<wire::BrokerLiteInfo>(body).value();
  }

 private:
  Context& own_;
  int master_;
  Tick next_renewal_;
};

// A producer of the group "shop" that responds to no check of a transaction.
class UndecidedProducer final : public remoting::RequestHandler {
 public:
  UndecidedProducer(Context& ctx, sim::Simulation& sim) : ctx_(ctx), client_(sim.runtime(), this) {}
  ~UndecidedProducer() override { client_.Close(ctx_); }

  void SendHeartbeat(UnstableGroup& to) {
    const wire::HeartbeatData heartbeat{.client_id = "shop-1",
                                        .producer_data_set = {{.group_name = "shop"}}};
    Context timed = ctx_.WithTimeout(seconds(1));
    static_cast<void>(client_.Call(timed, to.group().broker_at(to.master()).address,
                                   RequestWithJson(RequestCode::kHeartBeat, heartbeat)));
  }
  void HandleRequest(const std::shared_ptr<remoting::Connection>&,
                     wire::RemotingCommand request) override {
    if (request.request_code() != RequestCode::kCheckTransactionState) return;
    const wire::StoredMessage half = wire::DecodeStoredMessage(request.body.view()).value();
    check_numbers.emplace_back(
        *wire::PropertiesView(half.properties).Find(wire::kPropertyTransactionCheckTimes));
    check_times.push_back(ctx_.Now());
    last_check = wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(request).value();
  }
  void ConnectionClosed(remoting::Connection&) override {}

  std::vector<std::string> check_numbers;
  std::vector<Tick> check_times;
  wire::CheckTransactionStateRequestHeader last_check;

 private:
  Context& ctx_;
  remoting::Client client_;
};

// BROKER-83, BROKER-84, META-30.
SIM_TEST(FrequentElections, ATransactionIsCheckedAtItsIntervalAndThenGivenUp) {
  UnstableGroup s(ctx, sim, {.keys = {{"transactionCheckMax", "3"}}});
  UndecidedProducer producer(ctx, sim);
  s.SendHalfMessage();
  const Tick sent = ctx.Now();

  const auto given_up = s.SecondsUntil(seconds(180), [&] {
    producer.SendHeartbeat(s);
    return s.HasGivenUpTransaction();
  });

  EXPECT_THAT(given_up, Optional(Ge(120)));
  ASSERT_THAT(producer.check_numbers, ElementsAre("1", "2", "3"));
  EXPECT_LE(producer.check_times[0] - sent, seconds(33));
  EXPECT_THAT(producer.check_times[1] - producer.check_times[0],
              AllOf(Ge(seconds(29)), Le(seconds(45))));
}

// BROKER-87.
SIM_TEST(FrequentElections, AGivenUpTransactionIsCheckedByEachMasterAndCommittedOnce) {
  UnstableGroup s(ctx, sim, {.keys = {{"transactionCheckInterval", "2000"}}});
  UndecidedProducer producer(ctx, sim);
  const auto checks_within = [&](seconds time) {
    producer.check_times.clear();
    s.SecondsUntil(time, [&] {
      producer.SendHeartbeat(s);
      return false;
    });
    return producer.check_times.size();
  };
  const auto commit = [&] {
    const wire::EndTransactionRequestHeader end{
        .producer_group = "shop",
        .tran_state_table_offset = producer.last_check.tran_state_table_offset,
        .commit_log_offset = producer.last_check.commit_log_offset,
        .commit_or_rollback = static_cast<int32_t>(wire::TransactionType::kCommit)};
    return s.AskMaster(wire::MakeRequest(RequestCode::kEndTransaction, end)).response_code();
  };
  s.SendHalfMessage();
  checks_within(seconds(60));
  ASSERT_TRUE(s.HasGivenUpTransaction());
  s.KillMaster();

  EXPECT_GE(checks_within(seconds(10)), 1U);
  EXPECT_EQ(commit(), ResponseCode::kSuccess);
  s.KillMaster();
  EXPECT_EQ(checks_within(seconds(40)), 0U);
  EXPECT_EQ(commit(), ResponseCode::kSuccess);
  EXPECT_THAT(s.Read(s.master()), ElementsAre("undecided"));
}

// BROKER-84.
SIM_TEST(FrequentElections, AnOldTransactionWithoutProducersIsGivenUp) {
  UnstableGroup s(ctx, sim, {.keys = {{"fileReservedTime", "1"}, {"transactionCheckMax", "2"}}});
  s.SendHalfMessage();
  s.StopAllFor(minutes(61));

  EXPECT_THAT(s.SecondsUntil(seconds(120), [&] { return s.HasGivenUpTransaction(); }),
              Optional(Ge(58)));
}

// POP-12.
SIM_TEST(FrequentElections, ALostPopComesAgainAndARenewedOneDoesNot) {
  UnstableGroup s(ctx, sim);
  s.Send(s.master(), "renewed");
  s.Send(s.master(), "lost");
  ASSERT_EQ(s.PopOne("alive"), "renewed");
  ASSERT_EQ(s.PopOne("dead"), "lost");

  std::string came_again;
  const auto waited = s.SecondsUntil(seconds(110), [&] {
    if (s.IsRenewalDue()) s.RenewHolder("alive");
    came_again = s.PopOne("other");
    return !came_again.empty();
  });

  EXPECT_THAT(waited, Optional(Ge(60)));
  EXPECT_EQ(came_again, "lost");
  EXPECT_EQ(s.PopOne("other"), "");
}

// POP-12, META-30.
SIM_TEST(SingleElection, DoesNotRestartTheTimeOfAHolderThatHasMissedARenewal) {
  UnstableGroup s(ctx, sim);
  s.Send(s.master(), "lost");
  ASSERT_EQ(s.PopOne("dead"), "lost");
  s.SleepFor(seconds(50));
  s.KillMaster();

  EXPECT_EQ(s.PopOne("other"), "");
  s.SleepFor(seconds(14));
  EXPECT_EQ(s.PopOne("other"), "lost");
}

void ExpectThatOnlyTheLockOfADeadMemberLapses(UnstableGroup& s) {
  ASSERT_TRUE(s.Locks("alive", 0));
  ASSERT_TRUE(s.Locks("dead", 1));
  const auto waited = s.SecondsUntil(seconds(130), [&] {
    EXPECT_TRUE(!s.IsRenewalDue() || s.Locks("alive", 0));
    EXPECT_FALSE(s.Locks("other", 0));
    return s.Locks("other", 1);
  });
  EXPECT_THAT(waited, Optional(Ge(60)));
}

// META-11.
SIM_TEST(FrequentElections, OnlyTheLockOfADeadMemberLapses) {
  UnstableGroup s(ctx, sim);
  ExpectThatOnlyTheLockOfADeadMemberLapses(s);
}

// META-11.
SIM_TEST(FrequentElections, OnlyTheLockOfADeadMemberLapsesInControllerMode) {
  UnstableGroup s(ctx, sim,
                  {.mode = GroupMode::kController,
                   .size = 3,
                   .keys = {{"allAckInSyncStateSet", "true"}},
                   .controllers = 1});
  ExpectThatOnlyTheLockOfADeadMemberLapses(s);
}

// META-31. The next master would end the lock and the lease at their recorded times.
SIM_TEST(SingleElection, AMasterWithoutAMajorityConfirmsNoRenewalThatCameLate) {
  UnstableGroup s(ctx, sim);
  s.Send(s.master(), "held");
  ASSERT_TRUE(s.Locks("slow", 0));
  ASSERT_EQ(s.PopOne("slow"), "held");
  s.SleepFor(seconds(40));
  s.Isolate(s.master());

  std::optional<Result<wire::RemotingCommand>> renewed;
  s.client().CallAsync(s.group().broker_at(s.master()).address,
                       wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime,
                                         wire::RenewLeasesRequestHeader{"slow", 60'000}),
                       seconds(10),
                       [&](Result<wire::RemotingCommand> response) { renewed = response; });
  EXPECT_FALSE(s.Locks("slow", 0));
  ASSERT_TRUE(WaitUntil(ctx, seconds(11), [&] { return renewed.has_value(); }));
  EXPECT_FALSE(renewed->has_value() && (*renewed)->response_code() == ResponseCode::kSuccess);
}

// LITE-4.
SIM_TEST(FrequentElections, OnlyASilentLiteConsumerLosesItsSubscriptions) {
  UnstableGroup s(ctx, sim, {.keys = {{"liteSubscriptionCheckTimeoutMills", "40000"}}});
  s.MakeLiteParent();
  s.SubscribeLite("dead");

  const auto waited = s.SecondsUntil(seconds(90), [&] {
    if (s.IsRenewalDue()) s.SubscribeLite("alive");
    return s.LiteInfo().lite_subscription_count < 2;
  });

  EXPECT_THAT(waited, Optional(Ge(40)));
  EXPECT_EQ(s.LiteInfo().lite_subscription_count, 1);
}

// LITE-9.
SIM_TEST(FrequentElections, ALiteTopicExpires) {
  UnstableGroup s(ctx, sim, {.keys = {{"minLiteTTl", "0"}}});
  s.MakeLiteParent();
  s.Send(s.master(), "hello", OneProperty("__LITE_TOPIC", "a"), "chats");

  EXPECT_THAT(s.SecondsUntil(seconds(100), [&] { return s.LiteInfo().current_lmq_num == 0; }),
              Optional(Ge(60)));
}

// RETAIN-16.
SIM_TEST(FrequentElections, AMessagePassesTheReserveTimeOfItsTopic) {
  UnstableGroup s(ctx, sim);
  client::CreateTopicInCluster(ctx, s.client(), "sim",
                               {.attributes = {{"+reserve.time", "1"}},
                                .read_queue_nums = 1,
                                .topic_name = "brief",
                                .write_queue_nums = 1})
      .value();
  s.Send(s.master(), "hello", {}, "brief");
  s.StopAllFor(minutes(59));

  EXPECT_THAT(s.SecondsUntil(seconds(100), [&] { return s.Read(s.master(), "brief").empty(); }),
              Optional(Ge(45)));
}

// HA-45.
SIM_TEST(FrequentElections, TheSubscriptionsOfAConsumerGroupWithoutMembersEnd) {
  UnstableGroup s(ctx, sim, {.keys = {{"channelExpiredTimeout", "40000"}}});
  wire::HeartbeatData heartbeat{.client_id = "gone"};
  wire::ConsumerData& consumer = heartbeat.consumer_data_set.emplace_back();
  consumer.group_name = "billing";
  consumer.message_model = wire::MessageModel::kClustering;
  consumer.subscription_data_set.push_back({.sub_string = "*", .topic = s.kTopic});
  ASSERT_EQ(s.AskMaster(RequestWithJson(RequestCode::kHeartBeat, heartbeat)).code, 0);
  wire::PullMessageRequestHeader pull;
  pull.consumer_group = "billing";
  pull.topic = s.kTopic;
  pull.max_msg_nums = 1;

  const auto waited = s.SecondsUntil(seconds(100), [&] {
    return s.AskMaster(wire::MakeRequest(RequestCode::kPullMessage, pull)).response_code() ==
           ResponseCode::kSubscriptionNotExist;
  });

  EXPECT_THAT(waited, Optional(Ge(40)));
}

// CURSOR-6. A single broker keeps the age of a wait through its restarts, too.
SIM_TEST(FrequentRestarts, ANewConsumerGroupStopsWaitingForABrokerThatHangs) {
  Scenario s(ctx, sim, {.broker_keys = {{"accessMessageInMemoryMaxRatio", "0"}}});
  s.Begin();
  for (const MessageId& id : Numbered("m", 3)) s.Send(id);
  sim.Pause(s.cluster().broker(1), minutes(10));
  const wire::PopMessageRequestHeader pop{
      .consumer_group = "billing", .topic = s.kTopic, .invisible_time = 600'000};
  const auto pops = [&] {
    const auto response = s.client().Call(ctx, s.cluster().broker_address(0),
                                          wire::MakeRequest(RequestCode::kPopMessage, pop));
    return response.has_value() && !response->body.empty();
  };

  int restarts = 0;
  for (; restarts < 5 && !WaitUntil(ctx, kElectionInterval, pops); ++restarts) {
    s.cluster().KillBroker(0);
    ASSERT_TRUE(s.StartBroker(0));
  }

  EXPECT_THAT(restarts, AllOf(Ge(1), Le(3)));
}

}  // namespace
}  // namespace rmq::simtest
