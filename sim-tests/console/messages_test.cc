// Finding, reading and sending messages through the Console.
#include "console/desk.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::vector<std::string> AllPages(Desk& desk, const std::string& query) {
  std::vector<std::string> bodies;
  for (std::string cursor; cursor != "null";) {
    const Answer page =
        desk.Get("topics/orders/messages?" + query + "&cursor=" + http::PercentEncode(cursor));
    for (const std::string& body : page.Each("items", "text")) bodies.push_back(body);
    cursor = page.status() == 200 ? page["next"] : "null";
  }
  return bodies;
}

// CONSOLE-7.
SIM_TEST_SEEDS(Browse, PagesHaveEachMessageOnceInTheOrderOfTime, /*seeds=*/3) {
  Scenario s(ctx, sim, {});
  s.Begin();
  std::vector<std::string> sent;
  int64_t middle = 0;
  for (int i = 0; i < 200; ++i) {
    const auto queue = static_cast<int>(sim.draws().Draw("test: queue", 0, 4));
    if (i == 150) middle = sim.runtime().clock().WallNow().ms;
    SendNumbered(s, 1, Scenario::Queue(queue % 2, queue / 2), i);
    sent.push_back(fmt::format("m{}", i));
    s.SleepFor(milliseconds(5));
  }
  Desk desk(s);

  EXPECT_EQ(AllPages(desk, "from=oldest&limit=37"), sent);
  EXPECT_EQ(AllPages(desk, fmt::format("from={}&limit=7", middle)),
            std::vector(sent.begin() + 150, sent.end()));
  std::ranges::reverse(sent);
  EXPECT_EQ(AllPages(desk, "limit=50"), sent);
  EXPECT_EQ(desk.Get("topics/orders/messages?cursor=b:x")["error.code"], "bad_request");
}

// CONSOLE-7.
SIM_TEST(Browse, FiltersByTagOrConditionAndExplainsWhy) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "topics/orders/messages",
            R"({"body": "dear", "tag": "paid", "properties": {"price": 90}})");
  const std::string cheap =
      desk.Call("POST", "topics/orders/messages",
                R"({"body": "cheap", "properties": {"price": 3}})")["sent.0.place"];

  EXPECT_THAT(AllPages(desk, "tag=paid"), ElementsAre("dear"));
  EXPECT_THAT(AllPages(desk, "sql=price%3C5"), ElementsAre("cheap"));
  EXPECT_THAT(desk.Get("topics/orders/messages?sql=price%3C")["error.cause"],
              HasSubstr("at character"));
  const Answer why = desk.Get("messages/" + cheap + "/explain?sql=price%3E5%20OR%20region%3D'EU'");
  EXPECT_EQ(why["matches"], "false");
  EXPECT_THAT(why.Each("values", "value"), ElementsAre("3", "null"));
}

SIM_TEST(Browse, BodiesThatAreNoTextOrLongAreMarked) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const std::string long_text = std::string(1023, 'x') + "äöü";
  for (const std::string& body : {std::string("\xff\x00\x01\x02", 4), long_text}) {
    s.producer()
        .Send(ctx, {.topic = "orders", .body = Bytes::Copy(body), .tags = "\xff"},
              {.queue = Scenario::Queue()})
        .value();
  }

  const Answer page = desk.Get("topics/orders/messages?from=oldest");
  EXPECT_THAT(page.Each("items", "base64"), ElementsAre("/wABAg==", "null"));
  EXPECT_THAT(page.Each("items", "text"), ElementsAre("null", std::string(1023, 'x')));
  EXPECT_THAT(page.Each("items", "truncated"), ElementsAre("false", "true"));
  EXPECT_EQ(page["items.0.tag"], "\uFFFD");
  const Answer download = desk.Get("messages/broker-a/orders/0/1/body");
  EXPECT_EQ(download.reply().body, long_text);
  EXPECT_EQ(download.reply().header("Content-Type"), "application/octet-stream");
  EXPECT_EQ(desk.Get("messages/broker-a/orders/0/2")["error.remedy"], "It holds 0 to 1.");
}

// CONSOLE-8.
SIM_TEST(Tail, BringsWhatIsNewAndMatches) {
  Scenario s(ctx, sim, {});
  s.Begin();
  SendNumbered(s, 3);
  Desk desk(s);
  http::Client tail = desk.Listen("topics/orders/tail?tag=paid");
  const auto next = [&] { return Answer({.body = tail.NextEvent(ctx).value().data}); };
  EXPECT_THAT(next().Each("items"), IsEmpty());

  desk.Call("POST", "topics/orders/messages", R"({"body": "other", "count": 4})");
  desk.Call("POST", "topics/orders/messages", R"({"body": "wanted", "tag": "paid"})");
  const Answer event = next();

  EXPECT_THAT(event.Each("items", "text"), ElementsAre("wanted"));
  EXPECT_EQ(event["scanned"], "5");
  EXPECT_THAT(next().Each("items"), IsEmpty());
}

// CONSOLE-9.
SIM_TEST(Search, FindsAMessageByEachOfItsNames) {
  Scenario s(ctx, sim, {});
  s.Begin();
  SendNumbered(s, 2, Scenario::Queue(1, 1));
  Desk desk(s);
  s.SleepFor(minutes(1));
  const client::SendResult sent =
      s.producer()
          .Send(ctx, {.topic = "orders", .body = Bytes::Copy("it"), .keys = {"order-7"}},
                {.queue = Scenario::Queue(1, 1)})
          .value();
  s.SleepFor(seconds(1));

  for (const auto& [as, query] : std::vector<std::pair<std::string, std::string>>{
           {"offsetId", sent.offset_msg_id},
           {"id", sent.msg_id},
           {"key", "%20order-7%20"},
           {"place", "orders/1@2"},
           {"place", "broker-b/orders/1@2"},
           {"time", "2026-01-01T01:01%2B01:00&topic=orders"}}) {
    const Answer found = desk.Get("search?q=" + query);
    EXPECT_EQ(found["as"], as);
    EXPECT_THAT(found.Each("items", "text"), ElementsAre("it")) << query;
  }
  EXPECT_THAT(desk.Get("search?q=order-8")["hint"], HasSubstr("messageIndexEnable"));
}

// CONSOLE-9.
SIM_TEST(Search, ConnectsToNoAddressThatARequestNames) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Endpoint stranger{sim.test_machine().ip(), 10911};
  const auto listener = sim.runtime().network().Listen(ctx, stranger).value();

  EXPECT_THAT(desk.Get("search?q=" + wire::OffsetMessageId{stranger, {0}}.ToString()).Each("items"),
              IsEmpty());
  EXPECT_EQ(desk.Get("config/brokers?server=" + stranger.ToString()).status(), 404);
  EXPECT_EQ(desk.Get("brokers/" + stranger.ToString() + "/producers").status(), 404);
  Context brief = ctx.WithTimeout(seconds(1));
  EXPECT_FALSE(listener->Accept(brief).has_value());
}

// CONSOLE-41: the spans on its way to a group, and the calls of that group's listener.
double TimeOnTheWayTo(std::string_view group, const Answer& life) {
  double ms = 0;
  for (const std::string_view list : {"spans", "events"}) {
    for (size_t i = 0; i < life.Each(list, "kind").size(); ++i) {
      const auto of = [&](const char* field) {
        return life[fmt::format("{}.{}.{}", list, i, field)];
      };
      const bool counts = list == "spans" ? of("kind") != "answer" : of("kind") == "consumed";
      if (counts && (of("group") == group || of("group") == "null")) ms += std::stod(of("ms"));
    }
  }
  return ms;
}

// CONSOLE-59.
SIM_TEST(Browse, FindsATextInBodiesInAnyCaseAndSaysHowMuchRemains) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SendNumbered(s, 100);
  Desk desk(s);
  desk.Call("POST", "topics/orders/messages",
            fmt::format(R"({{"body": "{}Needle"}})", std::string(5000, 'x')));

  EXPECT_EQ(AllPages(desk, "body=nEEDLE").size(), 1U);
  EXPECT_THAT(AllPages(desk, "body=M99"), ElementsAre("m99"));
  const Answer forwards = desk.Get("topics/orders/messages?body=m4&from=oldest&limit=2");
  EXPECT_THAT(forwards.Each("items", "text"), ElementsAre("m4", "m40"));
  EXPECT_EQ(forwards["remaining"], "60");
  EXPECT_EQ(desk.Get("topics/orders/messages?body=m90&limit=1")["remaining"], "90");
}

// CONSOLE-11, CONSOLE-13.
SIM_TEST(Life, GoesThroughRetryAndDeadLettersUntilItIsResent) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  bool mended = false;
  const Reader billing(
      s, {.group = "billing", .max_reconsume = 1},
      [&](Context&, const auto&) {
        return mended ? client::ConsumeResult::kSuccess : client::ConsumeResult::kRetry;
      },
      "*", std::string(wire::kTraceTopic));
  const Reader audit(s, {.group = "audit"});
  const Reader refunds(s, {.group = "refunds"}, nullptr, "refunded");
  s.SleepFor(seconds(2));
  const std::string life =
      "messages/" +
      desk.Call("POST", "topics/orders/messages", R"({"body": "it"})")["sent.0.place"] + "/life";
  desk.Watch(seconds(8));
  EXPECT_THAT(desk.Get(life).Each("groups", "state"),
              ElementsAre("consumed", "retrying", "filtered"));
  desk.Watch(seconds(20));

  EXPECT_THAT(desk.Get(life).Each("events", "kind"),
              testing::UnorderedElementsAre("sent", "stored", "consumed", "retry", "retry",
                                            "consumed", "dead"));
  EXPECT_EQ(desk.Get(life)["groups.1.state"], "dead");
  EXPECT_EQ(TimeOnTheWayTo("billing", desk.Get(life)), desk.Get(life).Number("groups.1.ms"));
  EXPECT_GE(desk.Get(life).Number("groups.1.ms"), 1000);
  EXPECT_THAT(desk.Get("groups/billing").Each("findings", "code"),
              ElementsAre("retries", "dead_letters"));

  mended = true;
  const std::string dead = desk.Get("topics/%25DLQ%25billing/messages")["items.0.place"];
  EXPECT_EQ(desk.Call("POST", "groups/audit/resend", R"({"places": [")" + dead + "\"]}")["ok"],
            "false");
  EXPECT_EQ(desk.Call("POST", "groups/billing/resend", R"({"places": [")" + dead + "\"]}")["ok"],
            "true");
  s.SleepFor(milliseconds(500));
  EXPECT_THAT(billing.bodies, ElementsAre("it", "it", "it"));
  desk.Watch(seconds(10));
  EXPECT_THAT(audit.bodies, ElementsAre("it"));
  EXPECT_EQ(desk.Get(life)["groups.1.state"], "consumed");
}

// CONSOLE-11.
SIM_TEST(Life, OfADelayedMessageWithoutATraceSaysWhichSwitchIsOff) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Answer sent =
      desk.Call("POST", "topics/orders/messages", R"({"body": "later", "delayLevel": 3})");
  desk.Watch(seconds(3));
  EXPECT_EQ(sent["sent.0.place"], "null");
  EXPECT_EQ(desk.Get("waiting")["delays.0.waiting"], "1");
  desk.Watch(seconds(10));

  const Answer life =
      desk.Get("messages/" + desk.Get("topics/orders/messages")["items.0.place"] + "/life");
  EXPECT_THAT(life.Each("events", "kind"), ElementsAre("sent", "stored", "due"));
  EXPECT_THAT(life.Each("spans", "kind"), ElementsAre("network", "held"));
  EXPECT_THAT(life.Each("kept", "state"), ElementsAre("synced"));
  EXPECT_THAT(life["trace.remedy"], HasSubstr("enableMsgTrace"));
}

SIM_TEST(Send, ATimedMessageWaitsAndACopyKeepsTagKeysAndProperties) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "topics", R"({"name": "archive"})");
  desk.Call("POST", "topics/orders/messages", R"({"body": "x", "deliverAt": "2026-01-01T01:00Z"})");
  const std::string place = desk.Call(
      "POST", "topics/orders/messages",
      R"({"body": "it", "tag": "paid", "keys": "a b", "properties": {"p": "1"}})")["sent.0.place"];
  desk.Watch(seconds(3));

  const Answer copy = desk.Get("messages/" + desk.Call("POST", "messages/" + place + "/copy",
                                                       R"({"topic": "archive"})")["sent.0.place"]);
  EXPECT_EQ(copy["topic"] + copy["text"] + copy["tag"] + copy["properties.p"], "archiveitpaid1");
  EXPECT_THAT(copy.Each("keys"), ElementsAre("a", "b"));
  EXPECT_THAT(desk.Get("waiting").Each("timers", "topic"), ElementsAre("orders"));
  EXPECT_EQ(desk.Call("POST", "topics/ordres/messages", R"({"body": "it"})").status(), 404);
  EXPECT_THAT(
      desk.Call("POST", "topics/orders/messages", R"({"body": "it", "tags": "a"})")["error.cause"],
      HasSubstr("no field 'tags'"));
}

SIM_TEST(Member, TellsOfItselfAndTakesAMessageDirectly) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SendNumbered(s, 1);
  const Reader reader(s, {.group = "billing"});
  Desk desk(s);

  EXPECT_THAT(desk.Get("groups/billing/members/" + http::PercentEncode(reader.id()))
                  .Each("queues", "topic"),
              Contains("orders"));
  EXPECT_EQ(desk.Call("POST", "messages/broker-a/orders/0/0/consume",
                      R"({"group": "billing"})")["result"],
            "CR_SUCCESS");
  EXPECT_THAT(reader.bodies, ElementsAre("m0", "m0"));
}

}  // namespace
}  // namespace rmq::simtest
