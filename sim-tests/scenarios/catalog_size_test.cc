// CATALOG-4: what a change costs does not depend on how large the catalog is. The test counts the
// bytes between brokers, from the request until each group has applied the change.
#include "client/admin/admin_call.h"
#include "harness/trace_relay.h"
#include "scenarios/catalog_scenario.h"

namespace rmq::simtest {
namespace {

constexpr int kGroups = 50;
constexpr int kTopicsOfEachGroup = 200;

class BytesBetweenBrokers final : public TraceRelay {
 public:
  using TraceRelay::TraceRelay;
  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override {
    TraceRelay::BytesWritten(at, process, to_machine, pipe, bytes);
    if (process.starts_with('b') && to_machine.starts_with('b')) count_ += bytes.size();
  }
  size_t Take() { return std::exchange(count_, 0); }

 private:
  size_t count_ = 0;
};

struct CostOfChange {
  size_t bytes = 0;
  nanoseconds time{};
};

CostOfChange MakeUserAndTopic(Context& ctx, CatalogScenario& s, BytesBetweenBrokers& traffic,
                              const std::string& name) {
  s.SleepFor(seconds(20));
  traffic.Take();
  const Tick began = ctx.Now();
  s.Ok(fmt::format("createUser -b $7 -u {} -p secret", name));
  s.Ok(fmt::format("updateTopic -b $7 -t {}", name));
  const CostOfChange cost{.bytes = traffic.Take(), .time = ctx.Now() - began};
  for (int i = 0; i < kGroups; ++i) EXPECT_TRUE(s.Admits(i, name, "secret")) << i;
  return cost;
}

SIM_TEST(CatalogOf50Groups, AChangeIsEverywhereInTwoSecondsAndCostsNoMoreWith10000Topics) {
  BytesBetweenBrokers traffic(sim.scheduler());
  CatalogScenario s(ctx, sim, kGroups);
  s.StartAll({{"mappedFileSizeCommitLog", "1048576"}});
  const CostOfChange small = MakeUserAndTopic(ctx, s, traffic, "ada");

  for (int i = 0; i < kGroups; ++i) {
    wire::CreateTopicListRequestBody body;
    for (int k = 0; k < kTopicsOfEachGroup; ++k) {
      body.topic_config_list.push_back({.topic_name = fmt::format("topic-{}-{}", i, k)});
    }
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kUpdateAndCreateTopicList);
    request.body = Bytes::Copy(wire::ToJson(body));
    ASSERT_TRUE(Tell(ctx, s.client(), s.at(i), std::move(request)).has_value());
  }
  ASSERT_GT(client::FetchCatalogStatus(ctx, s.client(), s.at(0).address)->entry_count, 10'000);
  const CostOfChange large = MakeUserAndTopic(ctx, s, traffic, "bob");

  EXPECT_LT(large.time, seconds(2));
  // An idle group asks every 5 s, which may fall into either count.
  EXPECT_LT(large.bytes, small.bytes * 5 / 4);
  fmt::print("small: {} bytes, {} ms; large: {} bytes, {} ms\n", small.bytes,
             small.time / milliseconds(1), large.bytes, large.time / milliseconds(1));
}

}  // namespace
}  // namespace rmq::simtest
