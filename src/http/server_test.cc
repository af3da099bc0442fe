#include "http/server.h"

#include <gmock/gmock.h>

#include "http/client_for_test.h"
#include "sim/sim_test.h"

namespace rmq::http {
namespace {

using testing::ElementsAre;
using testing::Pair;

// A server with a few pages; it keeps the last request.
class Site {
 public:
  Site(Context& ctx, sim::Simulation& sim, ServerOptions options = {}) : sim_(sim) {
    server =
        Server::Listen(
            ctx, sim.runtime(), {.ip = sim.test_machine().ip()},
            [this](Context& own, const Request& request) { return Answer(own, request); }, options)
            .value();
  }

  Client Connect(Context& ctx) {
    return Client::Connect(ctx, sim_.runtime(), server->local()).value();
  }
  int StatusOf(Context& ctx, std::string_view bytes) {
    Client client = Connect(ctx);
    client.Write(ctx, bytes).value();
    return client.ReadReply(ctx).value().status;
  }

  std::unique_ptr<Server> server;
  Request last;
  int sources = 0;

 private:
  Response Answer(Context& ctx, const Request& request) {
    last = request;
    if (request.path == "/slow") return TextResponse(ctx.SleepFor(hours(1)) ? 200 : 504, "");
    if (request.path == "/large") return TextResponse(200, std::string(32 << 20, 'x'));
    if (request.path == "/empty") return TextResponse(204, "dropped");
    if (request.path == "/header") return {.headers = request.query};
    if (request.path != "/events") return TextResponse(200, request.path + request.body);
    return EventResponse([this, &request](Context& own, EventSink& sink) {
      ++sources;
      for (const auto& [name, data] : request.query) (void)sink.Send(own, name, data);
      if (request.header("Stay")) (void)own.SleepUntil(kNever);
      while (request.header("Flood") && sink.Send(own, "", std::string(1 << 20, 'x'))) {
      }
      --sources;
    });
  }

  sim::Simulation& sim_;
};

// HTTP-1.
SIM_TEST_SEEDS(HttpServer, HandsOverTheDecodedRequest, 10) {
  Site site(ctx, sim);
  const Reply reply = site.Connect(ctx)
                          .Post(ctx, "/a%20b+c?topic=%25DLQ%25g&typed=%RETRY%g&x=1+%2B2&flag", "!",
                                {{"X-Token", "t"}, {"Cookie", "id2=no; id=a=b"}})
                          .value();
  EXPECT_EQ(reply.body, "/a b+c!");
  EXPECT_EQ(site.last.method, "POST");
  EXPECT_THAT(site.last.query, ElementsAre(Pair("topic", "%DLQ%g"), Pair("typed", "%RETRY%g"),
                                           Pair("x", "1 +2"), Pair("flag", "")));
  EXPECT_EQ(site.last.header("x-token"), "t");
  EXPECT_EQ(site.last.cookie("id"), "a=b");
  EXPECT_EQ(site.last.cookie("i"), std::nullopt);
  EXPECT_EQ(site.last.peer.ip, sim.test_machine().ip());
  site.server->Close(ctx);
}

// HTTP-1.
SIM_TEST(HttpServer, JoinsChunksAndDropsTrailers) {
  Site site(ctx, sim);
  Client client = site.Connect(ctx);
  client
      .Write(ctx,
             "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nExpect: "
             "100-continue\r\n\r\n")
      .value();
  EXPECT_EQ(client.ReadReply(ctx)->status, 100);
  client.Write(ctx, "2\r\nab\r\n1\r\nc\r\n0\r\nOrigin: late\r\n\r\n").value();
  EXPECT_EQ(client.ReadReply(ctx)->body, "/abc");
  EXPECT_EQ(site.last.header("Origin"), std::nullopt);
  site.server->Close(ctx);
}

// HTTP-1.
TEST(HttpParser, TakesAnEmptyChunkedBodyByteByByte) {
  Parser parser(Parser::Kind::kRequest, {});
  std::string input = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const char c : std::string_view("0\r\n\r\n")) {
    EXPECT_FALSE(parser.message().done);
    ASSERT_TRUE(parser.Take(input += c).has_value());
  }
  EXPECT_TRUE(parser.message().done);
}

// HTTP-2.
SIM_TEST_SEEDS(HttpServer, AnswersInOrderOnOneConnection, 10) {
  Site site(ctx, sim);
  Client client = site.Connect(ctx);
  const Reply head = client.Call(ctx, "HEAD", "/abc").value();
  EXPECT_EQ(head.header("content-length"), "4");
  EXPECT_EQ(site.last.method, "GET");
  EXPECT_EQ(client.Get(ctx, "/empty")->status, 204);
  client.Write(ctx, "GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.0\r\n\r\n").value();
  EXPECT_EQ(client.ReadReply(ctx)->body, "/1");
  EXPECT_EQ(client.ReadReply(ctx)->body, "/2");
  EXPECT_EQ(client.ReadReply(ctx).error().code(), ErrorCode::kClosed);
  site.server->Close(ctx);
}

// HTTP-3.
SIM_TEST(HttpServer, RefusesAtOnceWhatIsNoRequest) {
  Site site(ctx, sim);
  for (const std::string_view bytes :
       {"\x16\x03\x01", "GET / HTTP/1.1\n\n", "GET x HTTP/1.1\r\nHost: a\r\n\r\n", "GET /\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nhost: b\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: "
        "chunked\r\n\r\n0\r\n\r\n"}) {
    EXPECT_EQ(site.StatusOf(ctx, bytes), 400) << bytes;
  }
  EXPECT_EQ(site.last.method, "");
  site.server->Close(ctx);
}

// HTTP-3.
SIM_TEST(HttpServer, RefusesAnInvalidHostAndServesAProbeWithoutOne) {
  Site site(ctx, sim);
  EXPECT_EQ(site.StatusOf(ctx, "GET / HTTP/1.1\r\n\r\n"), 200);
  EXPECT_EQ(site.StatusOf(ctx, "GET / HTTP/1.0\r\n\r\n"), 200);
  for (const char* host : {"a b", "a/b", "user@a", "a:b", "[::1", "a:1:2"}) {
    EXPECT_EQ(site.Connect(ctx).Get(ctx, "/", {{"Host", host}})->status, 400) << host;
  }
  for (const char* host : {"", "my_host.example", "10.0.0.1:80", "[::1]", "[fe80::1%eth0]:80"}) {
    EXPECT_EQ(site.Connect(ctx).Get(ctx, "/", {{"Host", host}})->status, 200) << host;
  }
  site.server->Close(ctx);
}

// HTTP-3.
SIM_TEST(HttpServer, NamesTheVersionOrCodingThatItLacks) {
  Site site(ctx, sim);
  EXPECT_EQ(site.StatusOf(ctx, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), 505);
  EXPECT_EQ(
      site.StatusOf(ctx, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n"),
      501);
  EXPECT_EQ(site.StatusOf(ctx, "POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
            400);
  site.server->Close(ctx);
}

// HTTP-2.
SIM_TEST(HttpServer, SendsNoContinueToHttp10) {
  Site site(ctx, sim);
  EXPECT_EQ(
      site.StatusOf(ctx, "POST / HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"),
      408);
  site.server->Close(ctx);
}

// HTTP-2. A body would be read as the next reply, and be corrupt.
SIM_TEST(HttpServer, RefusesHeadWithoutABody) {
  Site site(ctx, sim);
  Client client = site.Connect(ctx);
  EXPECT_EQ(client.Call(ctx, "HEAD", "x")->status, 400);
  EXPECT_EQ(client.ReadReply(ctx).error().code(), ErrorCode::kClosed);
  site.server->Close(ctx);
}

// HTTP-10.
SIM_TEST(HttpServer, TakesPathAndHostFromAnAbsoluteTarget) {
  Site site(ctx, sim);
  EXPECT_EQ(site.Connect(ctx).Get(ctx, "http://broker:5557/livez?a=1")->body, "/livez");
  EXPECT_EQ(site.last.target, "/livez?a=1");
  EXPECT_EQ(site.last.header("Host"), "broker:5557");
  EXPECT_EQ(site.Connect(ctx).Get(ctx, "HTTPS://[::1]?a=/b")->body, "/");
  EXPECT_EQ(site.last.parameter("a"), "/b");
  EXPECT_EQ(site.StatusOf(ctx, "GET http://old HTTP/1.0\r\n\r\n"), 200);
  EXPECT_EQ(site.last.header("Host"), "old");
  for (const char* target : {"http:///a", "http://:80/", "http://user@a/", "ftp://a/", "*"}) {
    EXPECT_EQ(site.Connect(ctx).Get(ctx, target)->status, 400) << target;
  }
  site.server->Close(ctx);
}

// HTTP-10.
SIM_TEST(HttpServer, AnswersOptionsForTheWholeServerItself) {
  Site site(ctx, sim);
  EXPECT_EQ(site.Connect(ctx).Call(ctx, "OPTIONS", "*")->status, 204);
  EXPECT_EQ(site.last.method, "");
  site.server->Close(ctx);
}

// HTTP-11. The simulator's clock begins with the year 2026.
SIM_TEST(HttpServer, DatesEachResponse) {
  Site site(ctx, sim);
  ctx.SleepFor(minutes(5) + milliseconds(6300)).value();
  for (const char* target : {"/", "/empty", "/events", "wrong"}) {
    EXPECT_EQ(site.Connect(ctx).Get(ctx, target)->header("Date"), "Thu, 01 Jan 2026 00:05:06 GMT")
        << target;
  }
  EXPECT_EQ(DateText({1'709'251'199'999}), "Thu, 29 Feb 2024 23:59:59 GMT");
  site.server->Close(ctx);
}

// HTTP-4.
SIM_TEST(HttpServer, RefusesWhatIsTooLargeBeforeItsEnd) {
  Site site(ctx, sim, {.limits = {.header_bytes = 100, .body_bytes = 3}});
  const std::string chunked = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_EQ(site.StatusOf(ctx, "GET /" + std::string(100, 'a')), 414);
  EXPECT_EQ(site.StatusOf(ctx, "GET / HTTP/1.1\r\nHost: " + std::string(100, 'a')), 431);
  EXPECT_EQ(site.StatusOf(ctx, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc"), 200);
  EXPECT_EQ(site.StatusOf(ctx, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n"), 413);
  EXPECT_EQ(site.StatusOf(ctx, chunked + "2\r\nab\r\n2\r\n"), 413);
  EXPECT_EQ(site.StatusOf(ctx, chunked + "1;" + std::string(100, 'a')), 400);
  site.server->Close(ctx);
}

// HTTP-5.
SIM_TEST(HttpServer, WaitsForNobodyForever) {
  Site site(ctx, sim);
  EXPECT_EQ(site.StatusOf(ctx, "GET / HT"), 408);
  EXPECT_EQ(site.Connect(ctx).Get(ctx, "/slow")->status, 504);
  const Client silent = site.Connect(ctx);
  Client idle = site.Connect(ctx);
  EXPECT_EQ(idle.Get(ctx, "/")->status, 200);
  Client deaf = site.Connect(ctx);
  deaf.Write(ctx, "GET /large HTTP/1.1\r\nHost: a\r\n\r\n").value();
  ctx.SleepFor(seconds(20)).value();
  EXPECT_EQ(site.server->connection_count(), 2U);
  ctx.SleepFor(seconds(20)).value();
  EXPECT_EQ(site.server->connection_count(), 1U);
  ctx.SleepFor(seconds(90)).value();
  EXPECT_EQ(site.server->connection_count(), 0U);
  site.server->Close(ctx);
}

// HTTP-6.
SIM_TEST(HttpServer, AtItsLimitDropsAnIdleConnectionOrRefuses) {
  Site site(ctx, sim, {.max_connections = 1});
  Client idle = site.Connect(ctx);
  EXPECT_EQ(idle.Get(ctx, "/")->status, 200);
  Client busy = site.Connect(ctx);
  EXPECT_EQ(busy.Get(ctx, "/events", {{"Stay", "1"}})->status, 200);
  EXPECT_FALSE(idle.Get(ctx, "/").has_value());
  EXPECT_EQ(site.Connect(ctx).Get(ctx, "/")->status, 503);
  site.server->Close(ctx);
}

// HTTP-6.
SIM_TEST(HttpServer, AtALimitDropsAnUnfinishedRequest) {
  for (const ServerOptions& options :
       {ServerOptions{.max_connections = 1}, ServerOptions{.max_connections_per_address = 1}}) {
    Site site(ctx, sim, options);
    Client slow = site.Connect(ctx);
    slow.Write(ctx, "GET / HT").value();
    ctx.SleepFor(seconds(1)).value();
    Client busy = site.Connect(ctx);
    EXPECT_EQ(busy.Get(ctx, "/events", {{"Stay", "1"}})->status, 200);
    EXPECT_FALSE(slow.ReadReply(ctx).has_value());
    EXPECT_EQ(site.Connect(ctx).Get(ctx, "/")->status, 503);
    site.server->Close(ctx);
  }
}

// HTTP-7.
SIM_TEST(HttpServer, LetsNoValueAddAHeader) {
  Site site(ctx, sim);
  Client client = site.Connect(ctx);
  EXPECT_EQ(client.Get(ctx, "/header?Location=/a")->header("Location"), "/a");
  const Reply reply = client.Get(ctx, "/header?Location=/a%0D%0ASet-Cookie:+x").value();
  EXPECT_EQ(reply.status, 500);
  EXPECT_EQ(reply.header("Set-Cookie"), std::nullopt);
  EXPECT_EQ(client.Get(ctx, "/header?a:b=c")->status, 500);
  site.server->Close(ctx);
}

// HTTP-8.
SIM_TEST_SEEDS(HttpServer, SendsEventsWhoseDataStaysData, 10) {
  Site site(ctx, sim);
  Client client = site.Connect(ctx);
  EXPECT_EQ(client.Get(ctx, "/events?a=1%0D%0A%0Devent:+b%0A&c%0A=2&=")->header("Content-Type"),
            "text/event-stream");
  EXPECT_EQ(client.NextEvent(ctx).value(), (Event{"a", "1\n\nevent: b\n"}));
  EXPECT_EQ(client.NextEvent(ctx).value(), Event{});
  EXPECT_EQ(client.NextEvent(ctx).error().code(), ErrorCode::kClosed);
  site.server->Close(ctx);
}

// HTTP-8.
SIM_TEST(HttpServer, EndsASourceWhenThePeerLeavesOrIsDeafOrTheServerCloses) {
  Site site(ctx, sim);
  Client stays = site.Connect(ctx);
  stays.Get(ctx, "/events", {{"Stay", "1"}}).value();
  Client deaf = site.Connect(ctx);
  deaf.Get(ctx, "/events", {{"Flood", "1"}}).value();
  site.Connect(ctx).Get(ctx, "/events", {{"Stay", "1"}}).value();
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(site.sources, 2);
  ctx.SleepFor(minutes(10)).value();
  EXPECT_EQ(site.sources, 1);
  site.server->Close(ctx);
  EXPECT_EQ(site.sources, 0);
  EXPECT_EQ(stays.NextEvent(ctx).error().code(), ErrorCode::kClosed);
}

}  // namespace
}  // namespace rmq::http
