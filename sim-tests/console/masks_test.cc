// What masks hide, on each way by which a message is shown.
#include "console/masks.h"

#include "console/desk.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::string_view kWithSecrets =
    R"({"body": "{\"n\": 9007199254740993, \"pay\": [{\"Card\": \"s3cret\"}]}", "keys": "k",)"
    R"( "properties": {"email": "s3cret@example.org", "price": "3"})";

console::ConsoleOptions WithMasks(Context& ctx, sim::Simulation& sim, std::string_view text) {
  WriteTestFile(ctx, sim.files(), "/masks", text);
  return {.masks_file = "/masks"};
}

// CONSOLE-36.
SIM_TEST(Masks, HideFieldsAndPropertiesInEveryAnswer) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithMasks(ctx, sim,
                         "\xEF\xBB\xBF# ours\r\nord*  Field\tcard\r\norders property EMAIL\r\n"));
  http::Client tail = desk.Listen("topics/orders/tail");
  tail.NextEvent(ctx).value();
  const Answer sent = desk.Call("POST", "topics/orders/messages", std::string(kWithSecrets) + "}");
  desk.Call("POST", "topics/orders/messages", std::string(kWithSecrets) + R"(, "delayLevel": 18})");
  const std::string message = "messages/" + sent["sent.0.place"];
  const std::string broker = "brokers/" + s.cluster().broker_address(0);
  const int64_t position = std::stoll(sent["sent.0.offsetId"].substr(16), nullptr, 16);

  EXPECT_EQ(desk.Get(message)["text"], R"({"n":9007199254740993,"pay":[{"Card":"***"}]})");
  EXPECT_EQ(desk.Get(message)["properties.price"], "3");
  for (const std::string& path : std::vector<std::string>{
           message, message + "/body", message + "/life", message + "/explain?sql=email%3D'a'",
           message + "/steps?sql=email%3D'a'", "topics/orders/messages",
           "topics/SCHEDULE_TOPIC_XXXX/messages", "search?q=k", "search?q=" + sent["sent.0.id"],
           "search?q=" + sent["sent.0.offsetId"], "search?topic=orders&q=1970-01-01T00:00Z",
           fmt::format("{}/records/{}", broker, position)}) {
    const std::string answer = desk.Get(path).reply().body;
    EXPECT_THAT(answer, HasSubstr("***")) << path;
    EXPECT_FALSE(answer.contains("s3cret") || answer.contains("733363726574")) << path;
  }
  std::string event;
  while (!event.contains("pay")) event = tail.NextEvent(ctx).value().data;
  EXPECT_FALSE(event.contains("s3cret"));
  EXPECT_THAT(desk.Get("topics/orders/messages?sql=email%20STARTSWITH%20's'").Each("items"),
              IsEmpty());
  EXPECT_EQ(desk.Call("POST", message + "/copy", R"({"topic": "orders"})").status(), 403);
}

// CONSOLE-36.
SIM_TEST(Masks, HideAllOfADeadLetterThatIsNoJsonAndItIsResentWhole) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Reader reader(s, {.group = "billing", .max_reconsume = 0},
                [](Context&, const client::MessageExt&) { return client::ConsumeResult::kRetry; });
  SendNumbered(s, 1);
  s.SleepFor(seconds(30));
  Desk desk(s, WithMasks(ctx, sim, "orders field card"));

  const Answer dead = desk.Get("topics/%25DLQ%25billing/messages");
  EXPECT_EQ(dead["items.0.text"], "***");
  EXPECT_EQ(desk.Get("topics/%25DLQ%25billing/messages?body=m0")["items.0.text"], "absent");
  desk.Call("POST", "groups/billing/resend", R"({"places": [")" + dead["items.0.place"] + "\"]}");
  s.SleepFor(seconds(60));
  EXPECT_THAT(reader.bodies, testing::ElementsAre("m0", "m0"));
}

// CONSOLE-36, MSG-64.
SIM_TEST(Masks, CoverTheRetryTopicsOfApachesPop) {
  WriteTestFile(ctx, sim.files(), "/masks", "pay_eu body");
  const auto masks = console::Masks::Read(ctx, sim.files(), "/masks").value();

  EXPECT_TRUE(masks.Cover({.queue = {.topic = "%RETRY%my_group_pay_eu"}}));
  EXPECT_TRUE(masks.Cover({.queue = {.topic = "%RETRY%my_group+pay_eu"}}));
  EXPECT_FALSE(masks.Cover({.queue = {.topic = "%RETRY%my_group_repay_eu"}}));
  EXPECT_FALSE(masks.Cover({.queue = {.topic = "old_pay_eu"}}));
}

// CONSOLE-36.
SIM_TEST(Masks, AWrongLineIsNamed) {
  const auto why = [&](std::string_view text) {
    WriteTestFile(ctx, sim.files(), "/masks", text);
    return console::Masks::Read(ctx, sim.files(), "/masks").error().message();
  };
  EXPECT_THAT(why("a body\nb feild card"), HasSubstr("/masks:2: not TOPIC body"));
  EXPECT_THAT(why("*a body"), HasSubstr("/masks:1: a * may"));
  EXPECT_THAT(why("a property keys"), HasSubstr("property of the system"));
}

// What the masks of `text` leave of the body of a message of the topic Pay; or why they are
// refused.
std::string MaskedBy(Context& ctx, sim::Simulation& sim, std::string_view text,
                     std::string_view body = R"({"card":1,"cvv":2,"n":3})") {
  WriteTestFile(ctx, sim.files(), "/masks", text);
  const auto masks = console::Masks::Read(ctx, sim.files(), "/masks");
  if (!masks.has_value()) return masks.error().message();
  client::MessageExt message{.body = Bytes::Copy(body), .queue = {.topic = "Pay"}};
  masks->Apply(message);
  return std::string(message.body.text());
}

// CONSOLE-47.
SIM_TEST(Masks, TakeListsQuotesAndEachKindOfLineEnd) {
  for (const std::string_view text :
       {"Pay field card, cvv", "Pay field card,cvv, # ours", "Pay field \"card\", 'cvv'",
        "pay field card, cvv", "# ours\rPay field card\rPay field cvv\r",
        "\xEF\xBB\xBFPay field card\r\n\xEF\xBB\xBFPay field cvv\r\n"}) {
    EXPECT_EQ(MaskedBy(ctx, sim, text), R"({"card":"***","cvv":"***","n":3})") << text;
  }
  EXPECT_EQ(MaskedBy(ctx, sim, R"(Pay field "card #, old")", R"({"card #, old":1,"card":2})"),
            R"({"card #, old":"***","card":2})");
}

// CONSOLE-47.
SIM_TEST(Masks, ANameWithDotsIsAPath) {
  EXPECT_EQ(MaskedBy(ctx, sim, "Pay field card.no",
                     R"({"a":{"card":[{"no":1}]},"card.no":2,"no":3,"giftcard":{"no":4}})"),
            R"({"a":{"card":[{"no":"***"}]},"card.no":"***","no":3,"giftcard":{"no":4}})");
}

// CONSOLE-47.
SIM_TEST(Masks, ALineThatWouldHideNothingIsNamed) {
  for (const std::string line :
       {"Pay field card cvv", "Pay field card;cvv", "Pay field card*", "Pay field $.card",
        "Pay field cards[0]", "Pay field \"card", "Pay field \"\"", "Pay field ,",
        "Pay field card#", "Pay field card，cvv", "Pay field “card”", "Pay field card\u00A0",
        "Pay field \xBF\xA8\xBA\xC5", "Pay property email, KEYS", "Pay,Orders body", "\"Pay\" body",
        "RMQ_SYS_TRACE_TOPIC body"}) {
    EXPECT_THAT(MaskedBy(ctx, sim, "# ours\r" + line), testing::StartsWith("/masks:2: ")) << line;
  }
}

}  // namespace
}  // namespace rmq::simtest
