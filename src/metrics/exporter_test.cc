#include "metrics/exporter.h"

#include <gmock/gmock.h>
#include <zlib.h>

#include "http/client_for_test.h"
#include "metrics/scrape_for_test.h"
#include "sim/sim_test.h"

namespace rmq::metrics {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// METRICS-1.
TEST(Page, WritesBucketsThatAddUp) {
  Histogram<1000, 3000> times;
  times.Add(1000);
  times.Add(2500, /*times=*/2);
  times.Add(3001);
  Page page(Labels({{"a", "1"}}));
  page.Gauge("g", "Gee.").Add(-7);
  page.Distribution("h", "Ha.").Add(times, Labels({{"b", "2"}}), /*divisor=*/1000);
  EXPECT_EQ(page.Text(), R"(# HELP g Gee.
# TYPE g gauge
g{a="1"} -7
# HELP h Ha.
# TYPE h histogram
h_bucket{a="1",b="2",le="1.0"} 1
h_bucket{a="1",b="2",le="3.0"} 3
h_bucket{a="1",b="2",le="+Inf"} 4
h_count{a="1",b="2"} 4
h_sum{a="1",b="2"} 6.501
)");
}

// METRICS-2.
TEST(Page, KeepsAnyBytesInsideTheirLabel) {
  EXPECT_EQ(Labels({{"a", "\"} 1\n\\"}, {"b", "ä組😀"}}), R"(a="\"} 1\n\\",b="ä組😀")");
  EXPECT_EQ(Labels({{"a", "\xff\xc0\x80 \xed\xa0\x80 \xe7\xb5"}}),
            R"(a="%FF%C0%80 %ED%A0%80 %E7%B5")");
}

struct Watched : Source {
  Watched(Context& ctx, sim::Simulation& sim, const Options& options)
      : at{sim.test_machine().ip(), 5557},
        exporter(sim.runtime(), *this),
        started(
            exporter.Start(ctx, options, at.ip.ToString(), /*trust=*/{}, {"c", "broker", "b"})) {}
  Readiness CheckReadiness() override { return readiness; }
  Result<void> Measure(Context&, Page& page) override {
    Family& many = page.Gauge("many", "Many.");
    for (int64_t i = 0; i < count; ++i) many.Add(i * i, Labels({{"n", std::to_string(i)}}));
    return {};
  }

  Readiness readiness{.state = "begins"};
  int64_t count = 1;
  Endpoint at;
  Exporter exporter;
  Result<void> started;
};

// METRICS-3.
SIM_TEST_OPTIONS(Exporter, AddsTheLabelsThatCanBeAndNamesTheOthers, 1, sim::WithWarnings()) {
  Watched daemon(ctx, sim, {.type = "PROM", .labels = "k8s.pod: a:1 ,,topic:x,k8s_pod:2,bare"});
  EXPECT_TRUE(Scrape(ctx, sim.runtime(), daemon.at)
                  .series.contains(
                      R"(many{cluster="c",node_id="b",node_type="broker",k8s_pod="a:1",n="0"})"));
  EXPECT_THAT(sim::TheWarnings().lines,
              ElementsAre(HasSubstr("topic:x"), HasSubstr("k8s_pod:2"), HasSubstr("bare")));
  daemon.exporter.Close(ctx);
}

// METRICS-5.
SIM_TEST_OPTIONS(Exporter, ListensForPromAloneAndNamesAPortThatIsTaken, 1, sim::WithWarnings()) {
  Watched off(ctx, sim, {});
  Watched other(ctx, sim, {.type = "OTLP_GRPC"});
  EXPECT_EQ(Probe(ctx, sim.runtime(), off.at, "/livez"), "no answer");
  EXPECT_THAT(sim::TheWarnings().lines, ElementsAre(HasSubstr("OTLP_GRPC")));
  Watched first(ctx, sim, {.type = "prom"});
  EXPECT_EQ(Probe(ctx, sim.runtime(), first.at, "/livez"), "200 alive");
  Watched second(ctx, sim, {.type = "2"});
  EXPECT_THAT(second.started.error().message(), HasSubstr("metricsPromExporterPort"));
  first.exporter.Close(ctx);

  Options options;
  config::ConfigSchema schema;
  AddKeys(schema, options);
  EXPECT_THAT(schema.Check("metricsExporterType", "prometheus").error().message(),
              HasSubstr("must be PROM or DISABLE"));
}

// METRICS-10.
SIM_TEST(Exporter, IsAliveBeforeItIsReadyAndAfterItIsToldToStop) {
  Watched daemon(ctx, sim, {.type = "PROM"});
  EXPECT_EQ(Probe(ctx, sim.runtime(), daemon.at, "/readyz"), "503 not ready: begins");
  EXPECT_EQ(Scrape(ctx, sim.runtime(), daemon.at).Sum("rocketmq_ready"), 0);
  daemon.readiness = {true, "serves"};
  EXPECT_EQ(Probe(ctx, sim.runtime(), daemon.at, "/readyz"), "200 ready: serves");
  EXPECT_EQ(Scrape(ctx, sim.runtime(), daemon.at).Sum("rocketmq_ready"), 1);
  EXPECT_THAT(Probe(ctx, sim.runtime(), daemon.at, "/ready"), HasSubstr("404"));
  sim.runtime().stop().Cancel();
  EXPECT_EQ(Probe(ctx, sim.runtime(), daemon.at, "/readyz"), "503 not ready: stops");
  EXPECT_EQ(Probe(ctx, sim.runtime(), daemon.at, "/livez"), "200 alive");
  daemon.exporter.Close(ctx);
}

// METRICS-1.
SIM_TEST(Exporter, CompressesForThoseWhoAsk) {
  Watched daemon(ctx, sim, {.type = "PROM"});
  daemon.count = 30'000;
  const std::string plain = http::Get(ctx, sim.runtime(), daemon.at, "/metrics")->body;
  http::Reply packed =
      http::Get(ctx, sim.runtime(), daemon.at, "/metrics", {{"Accept-Encoding", "gzip"}}).value();
  EXPECT_EQ(packed.header("Content-Encoding"), "gzip");
  EXPECT_EQ(packed.header("X-Content-Type-Options"), "nosniff");
  EXPECT_EQ(http::Get(ctx, sim.runtime(), daemon.at, "/", {{"Accept-Encoding", "gzip"}})->body,
            plain);
  EXPECT_EQ(
      http::Get(ctx, sim.runtime(), daemon.at, "/metrics", {{"Accept-Encoding", "gzip;q=0"}})->body,
      plain);
  std::string unpacked(plain.size(), '\0');
  z_stream stream{.next_in = reinterpret_cast<Bytef*>(packed.body.data()),
                  .avail_in = static_cast<uInt>(packed.body.size()),
                  .next_out = reinterpret_cast<Bytef*>(unpacked.data()),
                  .avail_out = static_cast<uInt>(unpacked.size())};
  ASSERT_EQ(inflateInit2(&stream, MAX_WBITS + 16), Z_OK);
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  inflateEnd(&stream);
  EXPECT_TRUE(unpacked == plain);
  daemon.exporter.Close(ctx);
}

}  // namespace
}  // namespace rmq::metrics
