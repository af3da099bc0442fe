// What the Console shows of a replica group at two sites, and how it moves one between them.
#include "console/desk.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// The home "east", as many learners at "west", and a Console that reaches both.
class SitesDesk : public ReplicaScenario {
 public:
  SitesDesk(Context& ctx, sim::Simulation& sim, GroupMode mode)
      : ReplicaScenario(ctx, sim,
                        {.mode = mode,
                         .size = mode == GroupMode::kDLedger ? 6 : 4,
                         .far_size = mode == GroupMode::kDLedger ? 3 : 2}),
        ctx_(ctx),
        sim_(sim) {
    group().StartAll();
    first_master = AwaitMaster();
    desk = std::make_unique<Desk>(ctx, name_servers());
    desk->Watch(seconds(10));
    EXPECT_EQ(desk->Call("POST", "topics", R"({"name": "orders"})")["ok"], "true");
    desk->Watch(seconds(5));
  }

  void Part() { sim_.Partition(group().MachinesAt("east"), group().MachinesAt("west")); }
  void Join() { sim_.Heal(); }
  void CutOffFromNameServer(const std::string& site) {
    sim_.Partition(group().MachinesAt(site), {&name_servers().name_server_machine(0)});
  }
  void Kill(const std::string& site) {
    for (int member = 0; member < group().size(); ++member) {
      if (group().SiteOf(member) == site) group().Kill(member);
    }
    group().ControllersAt(site).KillAll();
  }

  // The body that confirms the takeover of the present plan.
  std::string ConfirmedTakeover(std::string_view site) {
    const Answer plan = desk->Get(fmt::format("sites/sim/plan?forced=true&site={}", site));
    EXPECT_EQ(plan["items.0.action"], "takeover") << plan.reply().body;
    return fmt::format(R"({{"site": "{}", "acceptLoss": {{"broker-a": "{}"}}}})", site,
                       plan["items.0.ticket"]);
  }
  // Repeats the call until the move is done, as the page does.
  void Move(const std::string& kind, std::string_view body) {
    std::string last;
    for (int call = 0; call < 10; ++call) {
      const Answer answer = desk->Call("POST", "sites/sim/" + kind, body);
      if (answer["ok"] == "true") return desk->Watch(seconds(20));
      last = answer.reply().body;
      SleepFor(seconds(2));
    }
    ADD_FAILURE() << last;
  }
  int64_t GenerationAtWest() {
    return group().Status(ctx_, client(), group().size() - 1).value().generation.value();
  }
  std::vector<std::string> Alarms(std::string_view field) {
    return desk->Get("overview").Each("alarms", field);
  }

  int first_master = 0;
  std::unique_ptr<Desk> desk;

 private:
  Context& ctx_;
  sim::Simulation& sim_;
};

// Defines one test for each mode that elects.
#define SITES_PAGE_TEST(name)                          \
  void name(SitesDesk& s);                             \
  SIM_TEST(DLedgerSitesPage, name) {                   \
    SitesDesk sites(ctx, sim, GroupMode::kDLedger);    \
    name(sites);                                       \
  }                                                    \
  SIM_TEST(ControllerSitesPage, name) {                \
    SitesDesk sites(ctx, sim, GroupMode::kController); \
    name(sites);                                       \
  }                                                    \
  void name(SitesDesk& s)

// CONSOLE-113 to CONSOLE-115.
SITES_PAGE_TEST(ASwitchMovesTheHomeAndLeavesNoAlarm) {
  const Answer before = s.desk->Get("sites");
  EXPECT_EQ(before["items.0.home"] + " " + before["items.0.generation"], "east 0");
  EXPECT_THAT(before.Each("items.0.lags", "site"), ElementsAre("west"));
  EXPECT_LT(before.Number("items.0.lags.0.lagSeconds"), 1);
  for (int i = 0; i < s.group().size(); ++i) {
    const std::string member = fmt::format("items.0.members.{}.", i);
    EXPECT_EQ(before[member + "role"], before[member + "site"] == "east" ? "voter" : "learner");
    EXPECT_EQ(before[member + "state"], i == 0 ? "leads" : "follows");
  }
  EXPECT_THAT(s.Alarms("text"), IsEmpty());
  EXPECT_EQ(s.desk->Get("brokers").Number("items.0.replicasInSync"), (s.group().size() / 2) - 1);
  EXPECT_EQ(s.desk->Get("sites/sim/plan?site=west")["items.0.action"], "switch");
  EXPECT_EQ(s.desk->Call("POST", "sites/sim/switch", R"({"site": "north"})")["results.0.note"],
            "no member has the zone north");

  s.Move("switch", R"({"site": "west"})");

  const Answer after = s.desk->Get("sites");
  EXPECT_EQ(after["items.0.home"] + " " + after["items.0.generation"], "west 0");
  EXPECT_THAT(after.Each("items.0.lags", "site"), ElementsAre("east"));
  EXPECT_THAT(s.Alarms("text"), IsEmpty());
  const Answer audit = s.desk->Get("audit?source=console");
  EXPECT_EQ(audit["items.0.action"] + " " + audit["items.0.ok"], "site.switch true");
}

// CONSOLE-114.
SITES_PAGE_TEST(AFarSiteThatIsAwayRaisesOnlyWarnings) {
  s.Kill("west");
  s.SendMany(s.first_master, "m", 1);
  s.desk->Watch(seconds(30));
  EXPECT_THAT(s.Alarms("code"), Not(Contains("site_lagging")));
  s.desk->Watch(seconds(40));

  EXPECT_THAT(s.Alarms("level"), Each("warning"));
  EXPECT_THAT(s.Alarms("text"), Contains(testing::MatchesRegex("The site west lags [67]. s .*")));
  const Answer overview = s.desk->Get("overview");
  EXPECT_THAT(overview.Each("incidents", "cause.code"), ElementsAre("far_replica_missing"));
  EXPECT_THAT(overview["incidents.0.cause.text"], HasSubstr("(west), which lag by up to "));
  EXPECT_GT(s.desk->Get("sites").Number("items.0.lags.0.lagSeconds"), 60);
}

// CONSOLE-114.
SIM_TEST(ControllerSitesPage, TheControllersOfTheFarSiteAreNoErrorOfTheHome) {
  SitesDesk s(ctx, sim, GroupMode::kController);
  EXPECT_EQ(s.desk->Get("overview").Each("controllers").size(), 6);
  s.group().ControllersAt("west").KillAll();
  s.desk->Watch(seconds(20));
  EXPECT_THAT(s.Alarms("code"), Contains("controller_down").Times(3));
  EXPECT_THAT(s.Alarms("level"), Each("warning"));
}

// CONSOLE-114 to CONSOLE-116.
SITES_PAGE_TEST(ALostHomeIsTakenOverOnlyAfterAConfirmation) {
  s.SendMany(s.first_master, "m", 3);
  s.SleepFor(seconds(1));
  s.Kill("east");
  s.desk->Watch(seconds(20));
  const Answer sites = s.desk->Get("sites");
  EXPECT_THAT(sites.Each("items.0.findings", "remedy"), ElementsAre(HasSubstr("a takeover")));
  EXPECT_EQ(sites["items.0.lags.0.lagSeconds"], "null");
  const Answer plan = s.desk->Get("sites/sim/plan?site=west&forced=true");
  EXPECT_EQ(plan["items.0.loss.estimate"], "true");
  EXPECT_NEAR(plan.Number("items.0.loss.seconds"), 22, 4);

  EXPECT_EQ(s.desk->Call("POST", "sites/sim/switch", R"({"site": "west"})")["ok"], "false");
  EXPECT_THAT(s.desk->Call("POST", "sites/sim/takeover", R"({"site": "west"})")["results.0.note"],
              HasSubstr("not confirmed"));
  EXPECT_EQ(s.GenerationAtWest(), 0);

  s.Move("takeover", s.ConfirmedTakeover("west"));

  EXPECT_EQ(s.desk->Get("sites")["items.0.home"], "west");
  EXPECT_EQ(s.desk->Get("topics/orders")["messages"], "3");
  EXPECT_THAT(s.Alarms("level"), Each("warning"));
  EXPECT_EQ(s.desk->Get("audit?source=console")["items.0.action"], "site.takeover");
}

// CONSOLE-113, CONSOLE-115.
SITES_PAGE_TEST(AHomeThatIsCutOffCountsItsLossAndReturnsWithSavedRecords) {
  s.Part();
  s.SendMany(s.first_master, "east", 2);
  s.desk->Watch(seconds(10));
  const Answer plan = s.desk->Get("sites/sim/plan?site=west&forced=true");
  EXPECT_EQ(plan["items.0.loss.messages"] + " " + plan["items.0.loss.estimate"], "2 false");

  s.CutOffFromNameServer("east");  // Otherwise its master would step down (SITE-18).
  s.Move("takeover", s.ConfirmedTakeover("west"));
  const Answer parted = s.desk->Get("sites");
  EXPECT_EQ(parted["items.0.home"], "west");
  EXPECT_THAT(parted.Each("items.0.members", "state"), Contains("stale").Times(1));

  s.Join();
  s.desk->Watch(seconds(30));
  EXPECT_THAT(s.desk->Get("sites").Each("items.0.findings", "code"), ElementsAre("records_cut"));
}

// CONSOLE-116. The same members are asked to take over twice, so only the generation differs.
SITES_PAGE_TEST(AConfirmationOrdersOnlyOneTakeover) {
  s.Part();
  s.SleepFor(seconds(5));
  const std::string confirmed = s.ConfirmedTakeover("west");
  s.Move("takeover", confirmed);
  const int64_t generation = s.GenerationAtWest();
  s.Join();
  s.SleepFor(seconds(20));
  s.Move("switch", R"({"site": "east"})");
  s.Kill("east");
  s.SleepFor(seconds(5));
  s.desk->Restart();

  EXPECT_THAT(s.desk->Call("POST", "sites/sim/takeover", confirmed)["results.0.note"],
              HasSubstr("have changed since the plan"));
  EXPECT_EQ(s.GenerationAtWest(), generation);
  s.Move("takeover", s.ConfirmedTakeover("west"));
  EXPECT_GT(s.GenerationAtWest(), generation);
}

// CONSOLE-120.
SIM_TEST(Sites, TheSettingsOfTwoCorrectSitesDoNotDiffer) {
  const SitesDesk s(ctx, sim, GroupMode::kController);

  const Answer config = s.desk->Get("config/brokers");

  std::vector<std::string> differing;
  const std::vector<std::string> drift = config.Each("keys", "drift");
  for (size_t i = 0; i < drift.size(); ++i) {
    if (drift[i] == "true") differing.push_back(config[fmt::format("keys.{}.name", i)]);
  }
  EXPECT_THAT(differing, IsEmpty());
}

// CONSOLE-93.
SIM_TEST(Sites, TheControllersOfALostSiteStayInTheCount) {
  SitesDesk s(ctx, sim, GroupMode::kController);

  s.Kill("east");
  s.desk->Watch(seconds(20));

  EXPECT_THAT(s.desk->Get("overview").Each("controllers", "up"),
              testing::UnorderedElementsAre("null", "null", "null", "true", "true", "true"));
}

// CHANGE-1.
SIM_TEST(Sites, TheAuditNamesTheSiteOfASwitchByAnotherTool) {
  SitesDesk s(ctx, sim, GroupMode::kDLedger);
  wire::RemotingCommand order = wire::MakeRequest(wire::RequestCode::kSwitchSite);
  order.body = Bytes::Copy(R"({"site": "west"})");

  s.Ask(s.first_master, std::move(order));
  s.desk->Watch(seconds(20));

  EXPECT_THAT(s.desk->Get("audit?source=servers&q=SWITCH_SITE").Each("items", "subject"),
              Contains("site west"));
}

}  // namespace
}  // namespace rmq::simtest
