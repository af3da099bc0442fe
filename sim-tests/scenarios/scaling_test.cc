// Broker groups are added and drained by mqadmin, while clients run, commands are interrupted and
// leaders die. All groups run from the start; broker-a alone has the topics.
#include <map>
#include <optional>
#include <set>

#include "apps/mqadmin/mqadmin.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "client/admin/drain.h"
#include "client/consumer/push_consumer.h"
#include "client/consumer/simple_consumer.h"
#include "client/producer/transaction_producer.h"
#include "console/desk.h"
#include "scenarios/scenario.h"
#include "wire/base64.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
using testing::UnorderedElementsAre;

constexpr const char* kDrainA = "drainBrokerGroup -c sim -b broker-a";
constexpr const char* kSpreadOntoB = "spreadTopics -c sim -b broker-b";
constexpr GroupShape kThreeVoters = {.mode = GroupMode::kDLedger, .size = 3};

struct Ran {
  int code = 0;
  std::string text;  // stdout and stderr, with one blank for several
};

class Site {
 public:
  Site(Context& ctx, sim::Simulation& sim, ClusterOptions options)
      : ctx_(ctx), sim_(sim), cluster_(sim, oracle_, Completed(std::move(options))) {
    client_ =
        client::ClientInstance::Create(sim.runtime(), {.name_servers = cluster_.name_server_list(),
                                                       .credentials = cluster_.credentials()})
            .value();
    producer_ = client::Producer::Create(*client_, {.group = "senders"}).value();
    if (cluster_.has_replicas()) Spawn([this](Context& own) { cluster_.WatchGroups(own); });
    cluster_.StartAll();
    Heal();
    Ok("updateTopic -b $A -t orders -r 2 -w 2");
  }
  ~Site() {
    fibers_.Close(ctx_);
    for (const auto& consumer : consumers_) consumer->Close(ctx_);
    producer_->Close(ctx_);
    client_->Close(ctx_);
    for (int i = 0; i < cluster_.node_count(); ++i) cluster_.KillBroker(i);
    cluster_.KillNameServer(0);
    for (const Violation& violation : oracle_.violations()) ADD_FAILURE() << violation.text;
  }

  Cluster& cluster() { return cluster_; }
  client::ClientInstance& client() { return *client_; }
  client::Producer& producer() { return *producer_; }
  WallTime In(milliseconds wait) { return {sim_.runtime().clock().WallNow().ms + wait.count()}; }
  void Sleep(nanoseconds duration) { static_cast<void>(ctx_.SleepFor(duration)); }
  void Spawn(UniqueFunction<void(Context&)> body) {
    ctx_.executor().Spawn(fibers_, "scenario", std::move(body));
  }
  void Heal() {
    cluster_.HealAndWait(ctx_, seconds(60));
    Sleep(seconds(2));
  }
  void Restart(int broker) {
    for (const int node : cluster_.NodesOf(broker)) cluster_.KillBroker(node);
    Heal();
  }
  std::string Master(int broker) {
    return client::FindMaster(ctx_, *client_, {"sim", Cluster::BrokerName(broker)}).value().address;
  }

  // $A and $B are the masters' addresses.
  Ran Run(Context& ctx, std::string_view line) {
    Ran ran;
    mqadmin::Shell shell{.name_servers = cluster_.name_server_list()};
    shell.credentials = cluster_.credentials();
    while (!line.empty()) {
      const std::string_view word = TakePart(line, ' ');
      shell.arguments.emplace_back(word.starts_with('$') ? Master(word[1] - 'A') : word);
    }
    const auto collect = [&](std::string_view text) {
      for (const char c : text) {
        if (c != ' ' || !ran.text.ends_with(' ')) ran.text += c;
      }
    };
    shell.out = collect;
    shell.err = collect;
    ran.code = mqadmin::RunMqadmin(ctx, sim_.runtime(), shell);
    return ran;
  }
  std::string Ends(int code, const std::string& line) {
    const Ran ran = Run(ctx_, line);
    EXPECT_EQ(ran.code, code) << line << ": " << ran.text;
    return ran.text;
  }
  std::string Ok(const std::string& line) { return Ends(0, line); }
  // As with Ctrl-C. True: it has succeeded before that.
  bool Interrupt(const std::string& line, nanoseconds after) {
    Context timed = ctx_.WithTimeout(after);
    return Run(timed, line).code == 0;
  }

  client::SendResult Send(client::Message message, int broker = 0) {
    if (message.topic.empty()) message.topic = "orders";
    const MessageQueue queue{message.topic, Cluster::BrokerName(broker), 1};
    client_->routes().Refresh(ctx_, message.topic).value();
    return producer_->Send(ctx_, message, {.queue = queue}).value();
  }
  // The groups at which producers find queues of the topic.
  std::set<std::string> Writable(const std::string& topic = "orders") {
    std::set<std::string> names;
    const auto route = client::LookUpTopicRoute(ctx_, *client_, topic).value();
    for (const wire::QueueData& queues : route.queue_datas) {
      if ((queues.perm & wire::kPermWrite) != 0) names.insert(queues.broker_name);
    }
    return names;
  }
  std::vector<client::MessagePtr> Read(int broker, const std::string& topic = "orders") {
    std::vector<client::MessagePtr> messages;
    const std::string master = Master(broker);
    const auto stats = client::FetchTopicStats(ctx_, *client_, master, topic);
    if (!stats.has_value()) return messages;
    for (const auto& [queue, offsets] : stats->offset_table) {
      for (QueueOffset at{offsets.min_offset}; at.value < offsets.max_offset;) {
        auto slice = client::ReadQueueSlice(ctx_, *client_, master, queue, at, 32).value();
        std::ranges::move(slice.messages, std::back_inserter(messages));
        at = slice.next;
      }
    }
    return messages;
  }
  std::vector<std::string> Bodies(int broker, const std::string& topic = "orders") {
    std::vector<std::string> bodies;
    for (const auto& message : Read(broker, topic)) bodies.emplace_back(message->body.text());
    return bodies;
  }
  // By kind.
  std::map<std::string, int64_t> Left(int broker = 0) {
    std::map<std::string, int64_t> sums;
    const client::DrainOptions options{.group = {"sim", Cluster::BrokerName(broker)}, .quiet = {}};
    const auto report = client::InspectDrain(ctx_, *client_, options).value();
    for (const wire::Leftover& item : report.left) sums[item.kind] += item.count;
    return sums;
  }

  // A member of `group`. A message that begins with "again" fails once, and one with "dead" for
  // good.
  client::PushConsumer& Consume(const std::string& group, bool orderly = false) {
    const auto listen = [this](Context&, std::span<const client::MessagePtr> messages,
                               client::ConsumeContext& consume) {
      const std::string body(messages.front()->body.text());
      if (body.starts_with("dead")) consume.delay_level = -1;
      if (body == "again in 3 min") consume.delay_level = 7;
      if (body.starts_with("dead") ||
          (body.starts_with("again") && messages.front()->reconsume_times == 0)) {
        return client::ConsumeResult::kRetry;
      }
      ++consumed[body];
      return client::ConsumeResult::kSuccess;
    };
    auto& consumer = *consumers_.emplace_back(
        client::PushConsumer::Create(*client_, {.group = group, .orderly = orderly}, listen)
            .value());
    consumer.Subscribe("orders", "*").value();
    consumer.Start(ctx_).value();
    Sleep(seconds(10));
    return consumer;
  }

  std::map<std::string, int> consumed;

 private:
  static ClusterOptions Completed(ClusterOptions options) {
    options.name_servers = 1;
    options.large_files = true;
    options.broker_keys.insert(options.broker_keys.begin(), {{"mappedFileSizeCommitLog", "262144"},
                                                             {"mappedFileSizeConsumeQueue", "6000"},
                                                             {"mappedFileSizeTimerLog", "65536"},
                                                             {"maxHashSlotNum", "256"},
                                                             {"maxIndexNum", "2048"},
                                                             {"autoCreateTopicEnable", "false"},
                                                             {"recallMessageEnable", "true"}});
    return options;
  }

  Context& ctx_;
  sim::Simulation& sim_;
  Oracle oracle_;
  Cluster cluster_;
  std::unique_ptr<client::ClientInstance> client_;
  std::unique_ptr<client::Producer> producer_;
  std::vector<std::unique_ptr<client::PushConsumer>> consumers_;
  runtime::Gate fibers_;
};

client::Message Saying(std::string_view body, std::optional<WallTime> due = std::nullopt) {
  return {.topic = "orders", .body = Bytes::Copy(body), .deliver_time = due};
}

client::Message Delayed(std::string_view body, int32_t level) {
  return {.topic = "orders", .body = Bytes::Copy(body), .delay_level = level};
}

std::string With(const char* command, std::string_view flags) {
  return fmt::format("{} {}", command, flags);
}

// SCALE-1, SCALE-2.
SIM_TEST(Spread, NamesOrderedTopicsAndLeavesThemUnlessAsked) {
  Site s(ctx, sim, {});
  s.Ok("updateTopic -b $A -t plain -r 3 -w 3 -a +message.type=NORMAL");
  s.Ok("updateTopic -b $A -t ledger -a +message.type=FIFO");
  s.Ok("updateTopic -b $A -t flagged -o true");
  s.Consume("billing", /*orderly=*/true);

  EXPECT_THAT(
      s.Ok(With(kSpreadOntoB, "--dryRun")),
      AllOf(HasSubstr(
                "ordered topic flagged is left out: it has the order flag\n"
                "ordered topic ledger is left out: its type is FIFO\n"
                "ordered topic orders is left out: consumer group billing consumes it in order\n"),
            HasSubstr("topic plain, 3 queues\nbroker-b would get topics: 1,")));
  EXPECT_THAT(s.Writable("plain"), ElementsAre("broker-a"));

  s.Ok(kSpreadOntoB);
  EXPECT_EQ(client::FetchTopicConfig(ctx, s.client(), s.Master(1), "plain").value(),
            client::FetchTopicConfig(ctx, s.client(), s.Master(0), "plain").value());
  EXPECT_THAT(s.Writable("ledger"), ElementsAre("broker-a"));
  EXPECT_THAT(s.Ok(With(kSpreadOntoB, "-t ledger --includeOrdered")),
              HasSubstr("ordered topic ledger moves its keys"));
  EXPECT_THAT(s.Writable("ledger"), ElementsAre("broker-a", "broker-b"));
  EXPECT_THAT(s.Writable("orders"), ElementsAre("broker-a"));
  EXPECT_THAT(s.Ok(kSpreadOntoB), HasSubstr("has got topics: 0, consumer groups: 0, offsets: 0"));
}

// SCALE-3, SCALE-5. No message counts as in memory, so a group without an offset begins at the end.
SIM_TEST(Spread, PausedGroupsSkipNothingWhereverItIsInterrupted) {
  Site s(ctx, sim, {.broker_keys = {{"accessMessageInMemoryMaxRatio", "0"}}});
  s.Send(Saying("first"));
  auto& billing = s.Consume("billing");
  s.Send(Saying("second"));
  s.Sleep(seconds(1));
  billing.Close(ctx);
  s.consumed.clear();
  const auto pop_all = [&] {
    auto popper = client::SimpleConsumer::Create(s.client(), {.group = "shipping"}).value();
    popper->Subscribe("orders", "*").value();
    popper->Start(ctx).value();
    std::vector<std::string> bodies;
    for (int i = 0; i < 5; ++i) {
      const auto received = popper->Receive(ctx, {.wait = seconds(1)}).value();
      for (const auto& [message, receipt] : received) {
        bodies.emplace_back(message->body.text());
        popper->Ack(ctx, receipt).value();
      }
    }
    popper->Close(ctx);
    return bodies;
  };
  ASSERT_THAT(pop_all(), ElementsAre("second"));

  int interruptions = 0;
  for (nanoseconds after = microseconds(200); !s.Interrupt(kSpreadOntoB, after);
       after += after / 8) {
    ASSERT_LT(++interruptions, 200);
    if (s.Writable().contains("broker-b")) break;
  }
  EXPECT_GT(interruptions, 3);
  for (const char* body : {"x", "y", "z"}) s.Send(Saying(body), 1);
  s.Restart(1);

  EXPECT_THAT(pop_all(), ElementsAre("x", "y", "z"));
  s.Consume("billing");
  EXPECT_THAT(s.consumed, ElementsAre(Pair("x", 1), Pair("y", 1), Pair("z", 1)));
}

// SCALE-4.
SIM_TEST(Spread, CopiesGroupsAndModesAndRefusesWithoutTheUsers) {
  Site s(ctx, sim, {.closed = true});
  s.Ok("updateSubGroup -b $A -g billing -r 5");
  client::CreateGroup(ctx, s.client(), s.Master(1), {.group_name = "billing"}).value();
  s.Ok("updateSubGroup -b $A -g shipping -r 6");
  s.Ok("updateSubGroup -b $A -g audit -r 7");
  s.Ok("updateSubGroup -b $B -g audit -r 8");
  s.Ok("setConsumeMode -b $A -t orders -g shipping -m POP");
  s.Ok("createUser -b $A -u alice -p alice-secret");

  EXPECT_THAT(s.Ends(1, kSpreadOntoB), HasSubstr("create them there: alice\n"));
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a"));

  s.Ok("createUser -b $B -u alice -p alice-secret");
  s.Ok(kSpreadOntoB);
  auto groups = client::FetchAllGroups(ctx, s.client(), s.Master(1))->subscription_group_table;
  EXPECT_EQ(groups["billing"].retry_max_times, 5);
  EXPECT_EQ(groups["shipping"].retry_max_times, 6);
  EXPECT_EQ(groups["audit"].retry_max_times, 8);
  const auto modes =
      client::AskServer(ctx, s.client(), s.Master(1),
                        wire::MakeRequest(wire::RequestCode::kGetAllMessageRequestMode), "modes");
  EXPECT_THAT(std::string(modes->body.text()), HasSubstr(R"("shipping","mode":"POP")"));
}

// SCALE-10.
SIM_TEST(Drain, TheStopOutlastsAFailoverAndARestartAndCanBeUndone) {
  Site s(ctx, sim, {.shapes = {kThreeVoters}});
  s.Ok(kSpreadOntoB);
  EXPECT_THAT(s.Ends(1, kDrainA), HasSubstr("broker-a can't be removed yet: quiet\n"));
  EXPECT_THAT(s.Writable(), ElementsAre("broker-b"));

  s.cluster().KillBroker(s.cluster().MasterOf(0));
  s.Sleep(seconds(15));
  EXPECT_THAT(s.Left(), IsEmpty());
  EXPECT_THAT(s.Writable(), ElementsAre("broker-b"));
  s.Restart(0);
  EXPECT_THAT(s.Left(), IsEmpty());
  EXPECT_THAT(s.Writable(), ElementsAre("broker-b"));

  EXPECT_EQ(s.Ok(With(kDrainA, "--undo")), "broker-a takes sends\n");
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a", "broker-b"));
  EXPECT_THAT(s.Left(), ElementsAre(Pair("sends", 1)));
}

// SCALE-11, SCALE-12.
SIM_TEST(Drain, KeepsLoneAndOrderedTopicsOpenAndWaitsForTheLastSend) {
  Site s(ctx, sim, {});
  s.Ok("updateTopic -c sim -t ledger -a +message.type=FIFO");
  s.Consume("billing");
  EXPECT_THAT(s.Ends(1, kDrainA),
              AllOf(HasSubstr("\ntopic 1 - orders "), HasSubstr("\nordered 1 - ledger ")));
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a"));
  EXPECT_THAT(s.Writable("ledger"), ElementsAre("broker-a", "broker-b"));

  s.Ok(kSpreadOntoB);
  s.Ends(1, With(kDrainA, "--includeOrdered"));
  s.Sleep(seconds(40));
  s.Send(Saying("by a stale route"));
  const Tick sent = ctx.Now();
  EXPECT_THAT(s.Ends(1, kDrainA), HasSubstr("\nquiet 60 - orders "));
  EXPECT_THAT(s.Writable("ledger"), ElementsAre("broker-b"));
  EXPECT_THAT(s.Ok(With(kDrainA, "-w 100")), HasSubstr("broker-a may go\n"));
  EXPECT_GE(ctx.Now() - sent, seconds(59));
  EXPECT_THAT(s.consumed, ElementsAre(Pair("by a stale route", 1)));
}

// SCALE-22, seed 9000041. The recall meets both copies, and the wheel's count is 1 after it.
SIM_TEST(Drain, DoesNotWaitForATimerThatWasSentTwiceAndRecalled) {
  Site s(ctx, sim, {});
  wire::RemotingCommand send = wire::MakeRequest(wire::RequestCode::kSendMessageV2);
  wire::Properties properties;
  properties.Set(wire::kPropertyUniqKey, "0123456789ABCDEF");
  properties.Set("TIMER_DELIVER_MS", fmt::to_string(s.In(hours(1)).ms));
  wire::EncodeSendMessageHeader({.topic = "orders", .properties = properties.ToString()},
                                send.ext_fields);
  send.body = Bytes::Copy("twice");
  std::string handle;
  for (int i = 0; i < 2; ++i) {
    const wire::RemotingCommand response = s.client().Call(ctx, s.Master(0), send).value();
    handle = wire::DecodeHeader<wire::SendMessageResponseHeader>(response).value().recall_handle;
  }
  s.Sleep(seconds(2));
  ASSERT_GT(s.Left()["timers"], 0);
  s.producer().Recall(ctx, handle).value();
  s.Sleep(seconds(2));
  EXPECT_EQ(s.Left()["timers"], 0);
}

// SCALE-13, SCALE-14, SCALE-22.
SIM_TEST(Drain, ShowsEachKindOfWhatIsLeft) {
  Site s(ctx, sim, {.broker_keys = {{"transactionCheckMax", "1"}}});
  s.Ok("updateTopic -c sim -t orders -r 2 -w 2");
  s.Ok("updateTopic -c sim -t news");
  s.Ok("updateSubGroup -b $A -g special -r 3");
  s.Ok("updateSubGroup -c sim -g shipping");
  auto& billing = s.Consume("billing");
  s.Send(Saying("dead"));
  s.Send(Saying("again"));
  s.Sleep(seconds(2));
  billing.Close(ctx);
  const auto undecided = [](auto&&...) { return client::TransactionState::kUnknown; };
  auto seller = client::TransactionProducer::Create(s.client(), {.group = "sellers"},
                                                    {.topics = {"orders"}}, undecided)
                    .value();
  const client::SendOptions to_a{.queue = MessageQueue{"orders", "broker-a", 0}};
  seller->Send(ctx, Saying("given up"), undecided, to_a).value();
  s.Sleep(seconds(100));
  seller->Send(ctx, Saying("open"), undecided, to_a).value();
  s.Send(Saying("unconsumed"));
  s.Send({.topic = "news", .body = Bytes::Copy("unread")});
  s.Send(Delayed("delayed", 17));
  s.Send(Saying("timed", s.In(hours(1))));
  // The wheel's count is 0 after these.
  const std::string handle = s.Send(Saying("recalled", s.In(hours(1)))).recall_handle;
  for (int i = 0; i < 2; ++i) s.producer().Recall(ctx, handle).value();
  auto popper = client::SimpleConsumer::Create(s.client(), {.group = "shipping"}).value();
  popper->Subscribe("orders", "*").value();
  popper->Start(ctx).value();
  ASSERT_EQ(popper->Receive(ctx, {.wait = seconds(3)})->size(), 3U);

  auto left = s.Left();
  left.erase("offsets");  // of "shipping", unless it has popped at broker-b
  EXPECT_THAT(left, UnorderedElementsAre(
                        Pair("sends", 1), Pair("group", 1), Pair("lag", 1), Pair("inFlight", 3),
                        Pair("retries", 1), Pair("unread", 1), Pair("delays", 1), Pair("timers", 1),
                        Pair("transactions", 1), Pair("givenUp", 1), Pair("deadLetters", 1)));
  const std::string all_but_lag =
      "--quietSeconds 0 --ignore group,offsets,inflight,retries,unread:news,delays,timers,"
      "transactions,givenUp,deadLetters";
  EXPECT_THAT(
      s.Ends(1, With(kDrainA, all_but_lag + ",lag:shipping")),
      AllOf(HasSubstr("\nlag 1 billing orders "), HasSubstr("can't be removed yet: lag 1\n")));
  EXPECT_THAT(s.Ok(With(kDrainA, all_but_lag + ",lag:billing --json")),
              HasSubstr(R"("mayGo":true)"));
  popper->Close(ctx);
  seller->Close(ctx);
}

// SCALE-13.
SIM_TEST(Drain, CountsGroupsThatHaveOffsetsOnOneSideOnly) {
  Site s(ctx, sim, {});
  s.Ok("updateTopic -b $B -t orders -r 2 -w 2");
  s.Send(Saying("one"));
  const auto commit = [&](int broker, const char* group, int64_t offset) {
    s.Ok(fmt::format("updateSubGroup -c sim -g {}", group));
    const MessageQueue queue{"orders", Cluster::BrokerName(broker), 1};
    client::UpdateConsumerOffset(ctx, s.client(), s.Master(broker), group, queue, {offset}).value();
  };
  commit(0, "here", 1);
  commit(1, "there", 0);
  EXPECT_THAT(s.Ends(1, kDrainA),
              AllOf(HasSubstr("\noffsets 1 here orders "), HasSubstr("\nlag 1 there orders ")));
  s.Ok(kSpreadOntoB);
  EXPECT_THAT(s.Left(), ElementsAre(Pair("lag", 1)));
}

// SCALE-20 to SCALE-23, SCALE-25. The drained group runs on, so a message that it had kept would
// come twice. Timers roll every 100 s.
SIM_TEST(Drain, MovedMessagesKeepIdTimeAndPropertiesAndComeOnce) {
  Site s(ctx, sim, {.broker_keys = {{"timerRollWindowSlot", "100"}}});
  auto& billing = s.Consume("billing");
  const std::string dead_id = s.Send(Saying("dead")).msg_id;
  client::Message timed = Saying("timed", s.In(seconds(420)));
  timed.tags = "red";
  timed.keys = {"k1"};
  timed.properties.Set("mine", "kept");
  const client::SendResult sent = s.Send(timed);
  s.producer().Recall(ctx, s.Send(Saying("recalled", s.In(seconds(420)))).recall_handle).value();
  s.Sleep(seconds(120));
  billing.Close(ctx);
  s.Send(Saying("soon", s.In(seconds(30))));
  s.Send(Delayed("delayed soon", 4));
  const WallTime delayed_until = s.In(minutes(3));
  s.Send(Delayed("delayed", 7));
  s.Ok(kSpreadOntoB);

  EXPECT_THAT(s.Ends(1, With(kDrainA, "--move")),
              HasSubstr("moved timers and delays: 2, dead letters: 1\n"));
  EXPECT_THAT(s.Left(), ElementsAre(Pair("delays", 1), Pair("timers", 1)));
  EXPECT_THAT(s.producer().Recall(ctx, sent.recall_handle).error().message(), HasSubstr("moved"));
  s.Ok(With(kDrainA, "--undo"));
  EXPECT_THAT(s.producer().Recall(ctx, sent.recall_handle).error().message(), HasSubstr("moved"));
  s.producer().Recall(ctx, s.Send(Saying("new", s.In(seconds(200)))).recall_handle).value();
  s.Sleep(seconds(110));
  s.Restart(0);
  EXPECT_THAT(s.Left(), ElementsAre(Pair("lag", 2), Pair("sends", 1)));
  s.Sleep(seconds(200));

  EXPECT_THAT(s.Bodies(0), UnorderedElementsAre("dead", "soon", "delayed soon"));
  const auto arrived = s.Read(1);
  ASSERT_THAT(s.Bodies(1), ElementsAre("delayed", "timed"));
  for (const auto& [late, due] :
       {std::pair(arrived[0], delayed_until), std::pair(arrived[1], *timed.deliver_time)}) {
    EXPECT_THAT(late->store_time.ms - due.ms, AllOf(testing::Ge(0), testing::Lt(2000)));
  }
  EXPECT_EQ(arrived[1]->msg_id, sent.msg_id);
  EXPECT_EQ(arrived[1]->tags(), "red");
  EXPECT_EQ(arrived[1]->keys(), "k1");
  EXPECT_EQ(arrived[1]->properties.Find("mine"), "kept");
  const auto dead = s.Read(1, "%DLQ%billing");
  ASSERT_EQ(dead.size(), 1U);
  EXPECT_EQ(dead[0]->msg_id, dead_id);
}

// SCALE-21, SCALE-24: the tool dies between the two steps, and both groups restart.
SIM_TEST(Drain, AMoveThatIsRepeatedCopiesNothingTwice) {
  Site s(ctx, sim, {});
  s.Consume("billing");
  s.Send(Saying("dead"));
  s.Send(Saying("timed", s.In(minutes(3))));
  s.Send(Delayed("delayed", 7));
  s.Send(Saying("again in 3 min"));
  s.Sleep(seconds(2));
  s.Ok(kSpreadOntoB);
  s.Ends(1, kDrainA);
  const auto listed = client::AskForBody<wire::MovableMessages>(
      ctx, s.client(), s.Master(0), wire::MakeRequest(wire::RequestCode::kListMovableMessages), "");
  ASSERT_EQ(listed->messages.size(), 4U);
  for (int i = 0; i < 2; ++i) {
    client::TellServer(ctx, s.client(), s.Master(1),
                       client::RequestWithJson(wire::RequestCode::kAdoptMessages, *listed), "")
        .value();
  }
  s.Restart(0);
  s.Restart(1);

  s.Ok(With(kDrainA, "--move -w 100"));
  s.Sleep(minutes(3));
  EXPECT_THAT(s.consumed,
              ElementsAre(Pair("again in 3 min", 1), Pair("delayed", 1), Pair("timed", 1)));
  EXPECT_THAT(s.Bodies(0, "%RETRY%billing"), IsEmpty());
  EXPECT_THAT(s.Bodies(1), UnorderedElementsAre("timed", "delayed"));
  EXPECT_THAT(s.Bodies(1, "%DLQ%billing"), ElementsAre("dead"));
}

// SCALE-23: a mark means one message, and not a later one with its key or its own copy.
SIM_TEST(Drain, ATimerCanBeMovedBack) {
  Site s(ctx, sim, {});
  s.Ok("updateTopic -b $A -t gone");
  s.Send({.topic = "gone", .body = Bytes::Copy("x"), .deliver_time = s.In(minutes(3))});
  s.Ok("deleteTopic -c sim -t gone");
  s.Send(Saying("timed", s.In(minutes(3))));
  s.Ok(kSpreadOntoB);
  EXPECT_THAT(s.Ok(With(kDrainA, "--move --quietSeconds 0")),
              HasSubstr("delays: 1, dead letters: 0\ndiscarded, of deleted topics: 1\n"));
  s.Ok(With(kDrainA, "--undo"));
  s.Ok("drainBrokerGroup -c sim -b broker-b --move --quietSeconds 0");
  EXPECT_THAT(s.Left(), testing::Contains(Pair("timers", 1)));
  s.Sleep(minutes(4));
  EXPECT_THAT(s.Bodies(0), ElementsAre("timed"));
  EXPECT_THAT(s.Bodies(1), IsEmpty());
}

// SCALE-14, SCALE-21.
SIM_TEST(Drain, WrongUseChangesNothing) {
  Site s(ctx, sim, {});
  EXPECT_THAT(s.Ends(1, "drainBrokerGroup -c sim -b broker-x -w 600"),
              HasSubstr("cluster sim has no replica group broker-x"));
  EXPECT_THAT(s.Ends(1, "spreadTopics -c other -b broker-b"), HasSubstr("no cluster other"));
  EXPECT_THAT(s.Ends(1, With(kSpreadOntoB, "-t order")), HasSubstr("has topic order\n"));
  EXPECT_THAT(s.Ends(2, With(kDrainA, "--ignore lags")), HasSubstr("'lags' can't be ignored"));
  EXPECT_THAT(s.Ends(2, With(kDrainA, "--undo --move")), HasSubstr("does not go with --move"));
  EXPECT_THAT(s.Ends(1, With(kDrainA, "--dryRun")), HasSubstr("\nsends 1 "));
  const auto refusal = [&](wire::RequestCode code, const wire::MovableMessages& body) {
    return client::TellServer(ctx, s.client(), s.Master(0), client::RequestWithJson(code, body), "")
        .error()
        .message();
  };
  EXPECT_THAT(refusal(wire::RequestCode::kListMovableMessages, {}), HasSubstr("not being drained"));
  EXPECT_THAT(refusal(wire::RequestCode::kDropMovedMessages, {}), HasSubstr("listed no message"));
  EXPECT_THAT(refusal(wire::RequestCode::kAdoptMessages, {{{.record = wire::ToBase64("junk")}}}),
              HasSubstr("SYSTEM_ERROR"));

  s.Ok("drainBrokerGroup -c sim -b broker-b --quietSeconds 0");
  EXPECT_THAT(s.Ends(1, kSpreadOntoB), HasSubstr("broker-b is being drained"));
  EXPECT_THAT(s.Ends(1, With(kDrainA, "-w 600")), HasSubstr("but broker-a takes sends"));
  s.Ok("drainBrokerGroup -c sim -b broker-b --undo");
  s.Ok("updateBrokerConfig -b $B -k brokerPermission -v 4");
  s.Sleep(seconds(1));
  EXPECT_THAT(s.Ends(1, kDrainA), HasSubstr("but broker-a takes sends"));
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a"));
}

// SCALE-30.
SIM_TEST(Scaling, TheConsoleCountsLackingUsersWithoutNamingThem) {
  Site s(ctx, sim, {.closed = true});
  s.Ok("createUser -b $A -u alice -p alice-secret");
  Desk desk(ctx, s.cluster(), {.credentials = s.cluster().credentials()});
  const std::string path = fmt::format("brokers/{}/spread", s.Master(1));

  const Answer plan = desk.Get(path);
  EXPECT_EQ(plan["lackingUsers"], "1");
  const Answer refusal = desk.Call("POST", path, "{}");
  EXPECT_EQ(refusal.status(), 409);
  for (const Answer& answer : {plan, refusal, desk.Get("audit")}) {
    EXPECT_THAT(answer.reply().body, testing::Not(HasSubstr("alice")));
  }
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a"));

  s.Ok("createUser -b $B -u alice -p alice-secret");
  EXPECT_THAT(desk.Call("POST", path, R"({"topics": ["orders"]})").Each("topics", "name"),
              ElementsAre("orders"));
  EXPECT_THAT(s.Writable(), ElementsAre("broker-a", "broker-b"));
}

// Sends all kinds of messages to any queue, until it is told to stop.
class Traffic {
 public:
  explicit Traffic(Site& site) : site_(site) {
    const auto commit = [](auto&&...) { return client::TransactionState::kCommit; };
    seller_ = client::TransactionProducer::Create(site.client(), {.group = "sellers"},
                                                  {.topics = {"orders"}}, commit)
                  .value();
    site.Spawn([this](Context& ctx) {
      for (int number = 0; runs_ && ctx.SleepFor(milliseconds(150)).has_value(); ++number) {
        SendOne(ctx, number);
      }
    });
  }
  void Stop() { runs_ = false; }
  void Close(Context& ctx) { seller_->Close(ctx); }

  std::set<std::string> acked;
  int failures = 0;

 private:
  void SendOne(Context& ctx, int number) {
    constexpr std::array kKinds = {"plain", "timed", "delayed", "again", "dead", "sale"};
    const std::string_view kind = kKinds[number % kKinds.size()];
    const std::string body = fmt::format("{}-{}", kind, number);
    client::Message message = kind == "delayed" ? Delayed(body, 9) : Saying(body);
    if (kind == "timed") message.deliver_time = site_.In(seconds(number % 12 == 1 ? 20 : 300));
    // The broker has to ask for the outcome.
    const auto undecided = [](auto&&...) { return client::TransactionState::kUnknown; };
    if (kind == "sale" ? seller_->Send(ctx, message, undecided).has_value()
                       : site_.producer().Send(ctx, message).has_value()) {
      acked.insert(body);
    } else {
      ++failures;
    }
  }

  Site& site_;
  std::unique_ptr<client::TransactionProducer> seller_;
  bool runs_ = true;
};

// SCALE-10, SCALE-24: from one group to three and back to one, and the first group goes. Its
// drain is interrupted again and again, and then a leader on each side dies in the middle of it.
SIM_TEST_SEEDS(Scaling, GrowingAndShrinkingUnderLoadLosesNothing, 2) {
  Site s(ctx, sim, {.brokers = 3, .shapes = {kThreeVoters, kThreeVoters, kThreeVoters}});
  s.Consume("billing");
  Traffic traffic(s);
  s.Sleep(seconds(20));
  s.Ok(kSpreadOntoB);
  s.Ok("spreadTopics -c sim -b broker-c");
  s.Sleep(seconds(35));
  s.Ends(1, kDrainA);
  s.Sleep(seconds(5));
  EXPECT_EQ(traffic.failures, 0);

  const std::string drain = With(kDrainA, "--move");
  const int64_t delays = s.Left()["delays"];
  ASSERT_GT(delays, 0);
  nanoseconds after = milliseconds(1);
  for (; s.Left()["delays"] >= delays && after < seconds(5); after += after / 4) {
    s.Interrupt(drain, after);
  }
  s.Sleep(seconds(5));
  s.Spawn([&s, after](Context& own) {
    static_cast<void>(own.SleepFor(after / 2));
    for (const int side : {0, 1}) s.cluster().KillBroker(s.cluster().MasterOf(side));
  });
  s.Ok(drain + " -w 240");
  s.Heal();
  for (const int node : s.cluster().NodesOf(0)) s.cluster().StopBroker(node);
  s.Sleep(seconds(10));
  const int failures = traffic.failures;
  s.Ends(1, "drainBrokerGroup -c sim -b broker-b");
  s.Sleep(seconds(35));
  traffic.Stop();
  EXPECT_EQ(traffic.failures, failures);
  s.Ok("drainBrokerGroup -c sim -b broker-b --move -w 240");
  for (const int node : s.cluster().NodesOf(1)) s.cluster().KillBroker(node);
  s.Sleep(seconds(310));
  traffic.Close(ctx);

  std::map<std::string, int> stored;
  for (const std::string& body : s.Bodies(2, "%DLQ%billing")) ++stored[body];
  for (const std::string& body : s.Bodies(2)) {
    if (!body.starts_with("dead")) ++stored[body];
  }
  int stored_twice = 0;
  for (const std::string& body : traffic.acked) {
    EXPECT_GE(body.starts_with("dead") ? stored[body] : s.consumed[body], 1) << body;
    stored_twice += stored[body] > 1 ? 1 : 0;
  }
  EXPECT_GT(traffic.acked.size(), 800U);
  // A send or a dead letter that was under way at a failover may be repeated.
  EXPECT_LE(stored_twice, 3);
}

}  // namespace
}  // namespace rmq::simtest
