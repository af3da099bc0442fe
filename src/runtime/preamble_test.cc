#include "runtime/preamble.h"

#include <gmock/gmock.h>

#include <array>
#include <deque>
#include <string>
#include <vector>

#include "runtime/gate.h"
#include "runtime/preamble_listener.h"
#include "sim/sim_test.h"

namespace rmq::runtime {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

const std::string kLine = "PROXY TCP4 192.0.2.1 192.0.2.2 40000 20003\r\n";
const std::string kSignature = "\r\n\r\n\0\r\nQUIT\n"s;
// The same addresses and ports, and an extension of four bytes.
const std::string kBinary =
    kSignature + "\x21\x11\0\x10\xc0\0\2\1\xc0\0\2\2\x9c\x40\x4e\x23\4\0\1\0"s;

// "client > dialed", "no client", or the fault.
std::string Parsed(const std::string& preamble) {
  EXPECT_EQ(MeasurePreamble(preamble + "more").value(), preamble.size());
  const auto named = ParsePreamble(preamble);
  if (!named.has_value()) return named.error().message();
  if (!named->has_value()) return "no client";
  return (*named)->client.ToString() + " > " + (*named)->dialed.ToString();
}

// A port, and what it has accepted. The test's machine is the balancer.
class BalancedPort {
 public:
  BalancedPort(Context& ctx, sim::Simulation& sim, PreambleOptions options)
      : ctx_(ctx), network_(sim.runtime().network()) {
    listener_ = WithPreambles(network_.Listen(ctx, {sim.test_machine().ip(), 0}).value(),
                              sim.runtime().log(), std::move(options));
    ctx.executor().Spawn(gate_, "accept", [this](Context& own) {
      while (auto stream = listener_->Accept(own)) accepted.push_back(*std::move(stream));
    });
  }
  ~BalancedPort() { gate_.Close(ctx_); }

  Stream& Dial(std::string_view bytes) {
    Stream& stream = *dialed_.emplace_back(network_.Connect(ctx_, listener_->local()).value());
    Write(stream, bytes);
    return stream;
  }
  void Write(Stream& stream, std::string_view bytes) {
    static_cast<void>(WriteFully(ctx_, stream, AsBytes(bytes)));
    ctx_.SleepFor(milliseconds(100)).value();
  }
  // What arrives within a moment, and "<closed>" if the stream then ends.
  std::string Read(Stream& stream) {
    Context briefly = ctx_.WithTimeout(milliseconds(100));
    std::array<std::byte, 7> buffer{};
    std::string text;
    while (const size_t count = ReadSome(briefly, stream, buffer).value_or(0)) {
      text += AsText(Slice(buffer).first(count));
    }
    return briefly.Check().has_value() ? text + "<closed>" : text;
  }

  std::deque<std::unique_ptr<Stream>> accepted;

 private:
  Context& ctx_;
  Network& network_;
  std::unique_ptr<Listener> listener_;
  std::vector<std::unique_ptr<Stream>> dialed_;
  Gate gate_;
};

PreambleOptions TrustingAll() {
  return {.is_trusted_balancer = [](const IpAddress&) { return true; }};
}

// CONN-24.
TEST(Preamble, NamesTheClientInBothVersionsAndFamilies) {
  EXPECT_EQ(Parsed(kLine), "192.0.2.1:40000 > 192.0.2.2:20003");
  EXPECT_EQ(Parsed(kBinary), "192.0.2.1:40000 > 192.0.2.2:20003");
  EXPECT_EQ(Parsed("PROXY TCP6 2001:db8::1 ::ffff:192.0.2.2 1 2\r\n"),
            "[2001:db8:0:0:0:0:0:1]:1 > 192.0.2.2:2");
  const std::string mapped = std::string(10, '\0') + "\xff\xff\xc0\0\2\1"s;
  const std::string loopback = std::string(15, '\0') + "\1";
  EXPECT_EQ(Parsed(kSignature + "\x21\x21\0\x24"s + mapped + loopback + "\0\1\0\2"s),
            "192.0.2.1:1 > [0:0:0:0:0:0:0:1]:2");
}

// CONN-24.
TEST(Preamble, OfAHealthCheckOrAUnixSocketNamesNoClient) {
  EXPECT_EQ(Parsed("PROXY UNKNOWN\r\n"), "no client");
  EXPECT_EQ(Parsed(kSignature + "\x20\0\0\0"s), "no client");
  EXPECT_EQ(Parsed(kSignature + "\x21\x31\0\xd8"s + std::string(216, 'x')), "no client");
}

// CONN-26.
TEST(Preamble, ThatIsMalformedOrTooLongIsRefused) {
  EXPECT_THAT(Parsed("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\n"), HasSubstr("CR LF"));
  EXPECT_THAT(Parsed("PROXY \r\n"), HasSubstr("unknown protocol"));
  EXPECT_THAT(Parsed("PROXY TCP4 192.0.2.1 192.0.2.2 1\r\n"), HasSubstr("bad address or port"));
  EXPECT_THAT(Parsed("PROXY TCP4 mq 192.0.2.2 1 2\r\n"), HasSubstr("bad address or port"));
  EXPECT_THAT(Parsed(kSignature + "\x31\x11\0\0"s), HasSubstr("unknown version"));
  EXPECT_THAT(Parsed(kSignature + "\x21\x21\0\x0c"s + std::string(12, 'x')), HasSubstr("lacks"));
  EXPECT_FALSE(MeasurePreamble(kSignature + "\x21\x11\xff\xff").has_value());
  EXPECT_FALSE(MeasurePreamble("PROXY " + std::string(4090, 'x')).has_value());
}

// CONN-24. The first piece ends at each byte once.
SIM_TEST(PreambleListener, NamesTheClientOfATrustedBalancerHoweverTheBytesArrive) {
  BalancedPort port(ctx, sim, TrustingAll());
  for (const std::string& bytes : {kLine + "hello", kBinary + "hello"}) {
    for (size_t first = 0; first <= bytes.size(); ++first) {
      port.Write(port.Dial(bytes.substr(0, first)), bytes.substr(first));
      ASSERT_EQ(port.accepted.size(), 1) << first;
      Stream& stream = *port.accepted.front();
      stream.Leave();  // As the proxy moves it to a thread.
      stream.Join(ctx.executor()).value();
      EXPECT_EQ(stream.peer().ToString(), "192.0.2.1:40000");
      EXPECT_EQ(stream.local().ToString(), "192.0.2.2:20003");
      EXPECT_EQ(port.Read(stream), "hello");
      port.accepted.clear();
    }
  }
}

// CONN-24.
SIM_TEST(PreambleListener, PassesOnWhatIsNoPreambleAndASecondOne) {
  for (const PreambleOptions& options : {TrustingAll(), PreambleOptions()}) {
    BalancedPort port(ctx, sim, options);
    for (const std::string& bytes : {"PRI * HTTP/2.0"s, "\r\n\r\nGET /"s, "\0\0\0\4"s}) {
      port.Dial(bytes);
      EXPECT_EQ(port.accepted.back()->peer().ip, sim.test_machine().ip());
      EXPECT_EQ(port.Read(*port.accepted.back()), bytes);
    }
    port.Dial("PRO").CloseWrite();
    ctx.SleepFor(milliseconds(100)).value();
    EXPECT_EQ(port.Read(*port.accepted.back()), "PRO<closed>");
    port.Dial(kBinary + kLine);
    EXPECT_EQ(port.Read(*port.accepted.back()), kLine);
  }
}

// CONN-25.
SIM_TEST_OPTIONS(PreambleListener, ServesAnyOtherBalancerAsItselfAndWarnsOnceAMinute, 1,
                 sim::WithWarnings()) {
  BalancedPort port(ctx, sim, {.is_trusted_balancer = [](const IpAddress&) { return false; }});
  for (const std::string& preamble : {kLine, kBinary, kLine}) {
    port.Dial(preamble + "hello");
    EXPECT_EQ(port.Read(*port.accepted.back()), "hello");
    EXPECT_EQ(port.accepted.back()->peer().ip, sim.test_machine().ip());
    ctx.SleepFor(seconds(40)).value();
  }
  const auto warning = HasSubstr(sim.test_machine().ip().ToString() +
                                 " sends a PROXY preamble, and is not in trustedBalancers");
  EXPECT_THAT(sim::TheWarnings().lines, ElementsAre(warning, warning));
}

// CONN-26.
SIM_TEST_OPTIONS(PreambleListener, GivesAPreambleTenSecondsAndServesOthersMeanwhile, 1,
                 sim::WithWarnings()) {
  BalancedPort port(ctx, sim, TrustingAll());
  Stream& stalled = port.Dial("PROXY TCP4 ");
  Stream& silent = port.Dial("");
  Stream& late = port.Dial("");
  port.Dial(kLine);
  ctx.SleepFor(seconds(9)).value();
  EXPECT_EQ(port.accepted.size(), 1);
  EXPECT_THAT(sim::TheWarnings().lines, IsEmpty());

  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(port.Read(stalled), "<closed>");
  EXPECT_THAT(sim::TheWarnings().lines, ElementsAre(HasSubstr("has not arrived in time")));
  ASSERT_EQ(port.accepted.size(), 3);
  port.Write(silent, "hello");
  EXPECT_EQ(port.Read(*port.accepted[1]), "hello");
  port.Write(late, kLine + "hello");
  EXPECT_EQ(port.Read(*port.accepted[2]), "<closed>");
}

// CONN-26.
SIM_TEST_OPTIONS(PreambleListener, ClosesAConnectionWhosePreambleIsMalformed, 1,
                 sim::WithWarnings()) {
  BalancedPort port(ctx, sim, TrustingAll());
  EXPECT_EQ(port.Read(port.Dial("PROXY TCP4 who where\r\nhello")), "<closed>");
  EXPECT_THAT(port.accepted, IsEmpty());
  EXPECT_THAT(sim::TheWarnings().lines, ElementsAre(HasSubstr("has a bad address or port")));
}

// CONN-26.
SIM_TEST(PreambleListener, StopsWaitingForTheOldestOfTooManyPreambles) {
  BalancedPort port(ctx, sim, TrustingAll());
  Stream& oldest = port.Dial("PROXY ");
  TaskGroup others(ctx);
  std::vector<std::unique_ptr<Stream>> streams(4096);
  for (size_t first = 0; first < 16; ++first) {
    others.Spawn("dial", [&, first](Context& own) {
      for (size_t i = first; i < streams.size(); i += 16) {
        streams[i] = sim.runtime().network().Connect(own, oldest.peer()).value();
      }
    });
  }
  const Tick began = ctx.Now();
  others.Wait();
  EXPECT_EQ(port.Read(oldest), "<closed>");
  EXPECT_THAT(port.accepted, IsEmpty());
  EXPECT_LT(ctx.Now() - began, seconds(9));
}

}  // namespace
}  // namespace rmq::runtime
