// CONTROLLER-47: a NameServer and its controller share a file, access control and metrics.
#include "apps/controller_in_namesrv.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/controller_for_test.h"
#include "metrics/scrape_for_test.h"
#include "namesrv/name_server.h"
#include "sim/sim_test.h"

namespace rmq::apps {
namespace {

using testing::HasSubstr;

constexpr std::string_view kControllerKeys =
    "controllerDLegerGroup = group1\ncontrollerDLegerPeers = n0-c0:9878\n"
    "controllerDLegerSelfId = n0\n";

namesrv::NameServerOptions WithController() {
  return {.config_file = "/n.conf", .controller = std::make_unique<ControllerInNamesrv>()};
}

sim::Process& StartNameServer(Context& ctx, sim::Simulation& sim, std::string_view keys) {
  sim::Machine& machine = sim.AddMachine("c0");
  machine.disk().WriteFile("/n.conf", fmt::format("{}{}", kControllerKeys, keys));
  sim::Process& process = sim.Start(machine, "namesrv", [](Context& own, runtime::Runtime& world) {
    EXPECT_TRUE(namesrv::RunNameServer(own, world, WithController()).has_value());
  });
  ctx.SleepFor(seconds(1)).value();
  return process;
}

SIM_TEST_OPTIONS(ControllerInNamesrv, ServesOnItsOwnPortWithTheNameServersKeys, 1,
                 sim::WithWarnings()) {
  sim::Process& process = StartNameServer(
      ctx, sim,
      "enableControllerInNamesrv = true\nmetricsExporterType=PROM\nauthenticationEnabled=true\n"
      R"(initAuthenticationUser={"username":"inner","password":"inner-secret"})");
  EXPECT_THAT(sim::TheWarnings().lines, testing::IsEmpty());
  controller::FakeBroker broker(ctx, sim, 1);
  EXPECT_EQ(broker.Call(broker.RequestWith({})).code, 16);
  broker.SignAs({"inner", "inner-secret"});
  EXPECT_EQ(broker.Vote(1).voted_for, "m1");

  wire::RemotingCommand update = wire::MakeRequest(wire::RequestCode::kUpdateControllerConfig);
  update.body = Bytes::Copy(std::string_view("enableElectUncleanMaster=true"));
  EXPECT_EQ(broker.Call(update).code, 0);
  EXPECT_TRUE(broker.Beat().allows_unclean);
  EXPECT_THAT(process.machine().disk().ReadFile("/n.conf").value(),
              HasSubstr("enableElectUncleanMaster=true"));

  const auto page = metrics::Scrape(ctx, sim.runtime(), {process.machine().ip(), 5558});
  EXPECT_EQ(page.Sum("active_broker_num"), 1);
  EXPECT_EQ(page.Sum("rocketmq_namesrv_brokers"), 0);
  sim.Stop(process);
  Context stopping = ctx.WithTimeout(seconds(5));
  EXPECT_TRUE(sim.WaitForEnd(stopping, process).has_value());
}

SIM_TEST(ControllerInNamesrv, OpensNoPortWithoutTheSwitch) {
  sim::Process& process = StartNameServer(ctx, sim, "");
  controller::FakeBroker broker(ctx, sim, 1);
  EXPECT_FALSE(broker.TryCall(ctx, broker.RequestWith({})).has_value());
  sim.Kill(process);
}

SIM_TEST(ControllerInNamesrv, PrintingTheSettingsChecksTheListOfControllers) {
  sim.disk().WriteFile("/n.conf", "enableControllerInNamesrv=true");
  const auto printed = namesrv::DescribeNameServerConfig(ctx, sim.runtime(), WithController());
  EXPECT_THAT(printed.has_value() ? "" : printed.error().message(),
              HasSubstr("controllerDLegerPeers: missing"));
}

}  // namespace
}  // namespace rmq::apps
