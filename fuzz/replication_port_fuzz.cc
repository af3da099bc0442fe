// Bytes at the replication port of a master (HA-8). The first byte says whether
// they follow the greeting of our brokers. Each line of the rest may be a frame's header instead,
// so that the fuzzer gets past the sizes. The broker must go on, and must stop cleanly.
#include "base/text.h"
#include "broker/broker.h"
#include "ha/link.h"
#include "runtime/dial.h"
#include "sim/process.h"
#include "store_for_fuzz.h"

namespace rmq::fuzz {
namespace {

constexpr uint8_t kGreets = 1;
constexpr uint8_t kLinesAreHeaders = 2;
constexpr uint8_t kDLedger = 4;
constexpr uint8_t kHasSecret = 8;
constexpr uint8_t kRefusesStrangers = 16;  // with kHasSecret

std::string BytesToSend(uint8_t flags, std::string_view rest) {
  std::string bytes;
  if ((flags & kGreets) != 0) AppendBigEndian(bytes, ha::kLinkGreeting);
  if ((flags & kLinesAreHeaders) == 0) return bytes.append(rest);
  while (!rest.empty()) {
    const std::string_view header = TakePart(rest, '\n');
    AppendBigEndian(bytes, static_cast<uint32_t>(header.size()));
    AppendBigEndian(bytes, uint32_t{0});
    bytes += header;
  }
  return bytes;
}

void SendToBroker(Context& ctx, sim::Simulation& sim, uint8_t flags, const std::string& bytes) {
  sim::Machine& machine = sim.AddMachine("broker");
  const std::string address = machine.ip().ToString() + ":10912";
  broker::BrokerOptions options{.overrides = {{"storePathRootDir", "/store"},
                                              {"mappedFileSizeCommitLog", "65536"},
                                              {"maxHashSlotNum", "16"},
                                              {"maxIndexNum", "64"}}};
  if ((flags & kDLedger) != 0) {
    options.overrides.emplace_back("enableDLegerCommitLog", "true");
    options.overrides.emplace_back("dLegerPeers", "n0-" + address);
    options.overrides.emplace_back("dLegerSelfId", "n0");
  }
  if ((flags & kHasSecret) != 0) {
    options.overrides.emplace_back("innerClientAuthenticationCredentials",
                                   R"({"accessKey":"inner","secretKey":"s3cret"})");
    options.overrides.emplace_back("authenticationEnabled",
                                   (flags & kRefusesStrangers) != 0 ? "true" : "false");
  }
  std::optional<Result<void>> ended;
  sim::Process& process =
      sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
        ended = broker::RunBroker(own, runtime, std::move(options));
      });
  ctx.SleepFor(seconds(2)).value();

  Context timed = ctx.WithTimeout(seconds(1));
  ha::Link link(runtime::Dial(timed, sim.runtime().network(), address).value(), seconds(1));
  static_cast<void>(link.Write(ctx, AsBytes(bytes)));  // The broker may close the connection.
  ctx.SleepFor(seconds(2)).value();
  Expect(!ended.has_value(), "the broker has ended");
  Expect(ha::Link::Connect(ctx, sim.runtime().network(), address, seconds(1)).has_value(),
         "the port greets no more");

  sim.Stop(process);
  ctx.SleepFor(seconds(30)).value();
  Expect(ended.has_value() && ended->has_value(), "the broker has not stopped cleanly");
}

}  // namespace
}  // namespace rmq::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace rmq;
  fuzz::Input input(data, size);
  const uint8_t flags = input.Byte();
  const std::string bytes = fuzz::BytesToSend(flags, input.Rest());
  fuzz::Simulate(
      [&](Context& ctx, sim::Simulation& sim) { fuzz::SendToBroker(ctx, sim, flags, bytes); });
  return 0;
}
