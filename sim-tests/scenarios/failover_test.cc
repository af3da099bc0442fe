// A replica group fails over when it should, and mqadmin says truly whether it still can.
#include "access/delegation.h"
#include "access/options.h"
#include "access/response_proof.h"
#include "ha/replica_state.h"
#include "remoting/client.h"
#include "remoting/server.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

GroupOptions ControlledBrokers(int size = 2, int controllers = 3) {
  return {.mode = GroupMode::kController, .size = size, .controllers = controllers};
}

// A replica group and its operator.
class OperatedGroup : public ReplicaScenario {
 public:
  OperatedGroup(Context& ctx, sim::Simulation& sim, GroupOptions options)
      : ReplicaScenario(ctx, sim, std::move(options)), test_ctx_(ctx), sim_(sim) {}

  // Returns the master, when the others have had the time to get in sync.
  int BeginAndSettle() {
    const int master = Begin();
    SleepFor(seconds(3));
    return master;
  }
  // "exit 1: " and what it has written to stderr.
  std::string Mqadmin(const std::string& line, const access::Credentials& user = {}) {
    const MqadminRun run =
        RunMqadmin(test_ctx_, sim_, name_servers().name_server_list(), line, user);
    return fmt::format("exit {}: {}", run.code, run.err);
  }
  // A subcommand for this replica group at the first controller.
  std::string AtController(const std::string& line, const access::Credentials& user = {}) {
    return Mqadmin(fmt::format("{} -a {} -c sim -bn broker-a", line, controllers().address(0)),
                   user);
  }
  std::string HaStatus() { return Mqadmin("haStatus -c sim"); }
  ControllerFleet& controllers() { return group().controllers(); }
  void CutOffFromNameServer(int member) {
    sim_.Partition({&group().machine(member)}, {&name_servers().name_server_machine(0)});
  }

 private:
  Context& test_ctx_;
  sim::Simulation& sim_;
};

testing::Matcher<std::string> FailsWith(const std::string& text) {
  return AllOf(testing::StartsWith("exit 1: "), HasSubstr(text));
}

// --- haStatus ---

// MQADMIN-25, HA-73.
SIM_TEST(HaStatus, FailsWhileAControllerIsDownAndNamesIt) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  pair.BeginAndSettle();
  EXPECT_EQ(pair.HaStatus(), "exit 0: ");
  pair.controllers().Kill(1);
  pair.SleepFor(seconds(1));
  EXPECT_THAT(pair.HaStatus(), FailsWith("the controller n1 at " + pair.controllers().address(1)));
  pair.controllers().Kill(2);
  pair.SleepFor(seconds(1));
  EXPECT_THAT(pair.HaStatus(), FailsWith("only 1 of 3 controllers"));
  pair.controllers().StartAll();
  pair.SleepFor(seconds(2));
  EXPECT_EQ(pair.HaStatus(), "exit 0: ");
}

// HA-73.
SIM_TEST(HaStatus, FailsWhileTheSlaveCouldNotBeElected) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  const int master = pair.BeginAndSettle();
  sim.Partition({&pair.group().machine(1 - master)}, pair.controllers().machines());
  pair.SleepFor(seconds(3));
  EXPECT_THAT(pair.HaStatus(), FailsWith("no majority of the controllers hears it"));
}

// MQADMIN-25.
SIM_TEST(HaStatus, PassesWithAnAsyncLearnerThatHasCaughtUp) {
  OperatedGroup three(ctx, sim, ControlledBrokers(3));
  three.group().Start(2, {{"asyncLearner", "true"}});
  three.group().StartAll();
  three.SleepFor(seconds(10));
  EXPECT_EQ(three.HaStatus(), "exit 0: ");
}

// HA-73.
SIM_TEST(HaStatus, FailsWhileASlaveCopiesWhatItHasMissed) {
  OperatedGroup pair(
      ctx, sim,
      {.mode = GroupMode::kAsyncMaster,
       .size = 2,
       .keys = {{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "20000"}}});
  pair.BeginAndSettle();
  pair.group().Kill(1);
  for (int i = 0; i < 40; ++i) pair.Send(0, std::string(10'000, 'x'));
  pair.group().Start(1);
  pair.SleepFor(seconds(3));
  EXPECT_THAT(pair.HaStatus(), FailsWith("is not in sync yet"));
  pair.SleepFor(seconds(40));
  EXPECT_EQ(pair.HaStatus(), "exit 0: ");
}

// HA-73. The leader can't take the vote of n2 while n3 waits to get one.
SIM_TEST(HaStatus, FailsWhileTheVotersChange) {
  OperatedGroup four(ctx, sim, {.size = 4, .founders = 3, .keys = {{"preferredLeaderId", "n0"}}});
  four.Begin();
  four.SleepFor(seconds(15));
  four.group().SetPeers(ctx, four.client(), 0, four.group().Peers({0, 1, 3})).value();
  EXPECT_THAT(four.HaStatus(), FailsWith("n2 leaves, n3 joins"));
}

// MQADMIN-25.
SIM_TEST(HaStatus, WithAllowMissingPassesWhileTheOthersCanSpareAMember) {
  OperatedGroup five(ctx, sim, {.size = 5});
  const int leader = five.BeginAndSettle();
  five.group().Kill((leader + 1) % 5);
  five.SleepFor(seconds(1));
  EXPECT_THAT(five.HaStatus(), FailsWith("has been missing"));
  EXPECT_THAT(five.Mqadmin("haStatus -c sim --allowMissing"),
              AllOf(testing::StartsWith("exit 0: "), HasSubstr("has been missing")));
  five.group().Kill((leader + 2) % 5);
  five.SleepFor(seconds(1));
  EXPECT_THAT(five.Mqadmin("haStatus -c sim --allowMissing"), FailsWith("only 3 of 5 brokers"));
}

// --- failovers ---

// CONTROLLER-20. The name leads to n0 at first, and to n1 after the restart of n0.
SIM_TEST(Failover, AControllerBehindASharedNameIsCalledAgainAfterItsRestart) {
  GroupOptions options = ControlledBrokers();
  options.keys = {{"controllerAddr", "controllers:9878"}};
  OperatedGroup pair(ctx, sim, options);
  sim.network().RegisterHost("controllers", {pair.controllers().machine(0).ip()});
  const int master = pair.BeginAndSettle();
  sim.network().RegisterHost("controllers", {pair.controllers().machine(1).ip()});
  pair.controllers().Kill(0);
  pair.SleepFor(seconds(2));
  pair.controllers().Start(0);
  pair.SleepFor(seconds(2));

  pair.controllers().Kill(2);
  pair.group().Kill(master);
  EXPECT_EQ(pair.AwaitMaster(), 1 - master);
}

// DLEDGER-20.
SIM_TEST(Failover, AMasterThatReachesNoNameServerHandsOver) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  const int master = pair.BeginAndSettle();
  pair.CutOffFromNameServer(master);
  pair.SleepFor(seconds(30));
  EXPECT_EQ(pair.AwaitMaster(1), 1 - master);
  EXPECT_THAT(pair.HaStatus(),
              AllOf(FailsWith("it reaches no NameServer"), Not(HasSubstr("has no master"))));
}

// DLEDGER-20.
SIM_TEST(Failover, ThePreferredLeaderLeadsOnlyWhileItIsRegistered) {
  OperatedGroup three(ctx, sim, {.keys = {{"preferredLeaderId", "n0"}}});
  three.Begin();
  three.SleepFor(seconds(15));
  three.CutOffFromNameServer(0);
  three.CutOffFromNameServer(1);
  three.SleepFor(seconds(30));
  ASSERT_EQ(three.AwaitMaster(), 2);
  const int64_t term = three.group().NoteOf(2).term;
  three.SleepFor(seconds(40));
  EXPECT_EQ(three.group().NoteOf(2).term, term);
  sim.Heal();
  three.SleepFor(seconds(10));
  EXPECT_EQ(three.AwaitMaster(), 0);
}

// DLEDGER-20.
SIM_TEST_SEEDS(Failover, TheLeaderStaysWhileNoMemberReachesANameServer, 3) {
  OperatedGroup three(ctx, sim, {});
  const int leader = three.BeginAndSettle();
  const int64_t term = three.group().NoteOf(leader).term;
  for (int member = 0; member < 3; ++member) three.CutOffFromNameServer(member);
  three.SleepFor(seconds(40));
  sim.Heal();
  three.SleepFor(seconds(15));
  EXPECT_EQ(three.group().NoteOf(leader).term, term);
}

// ROLE-4.
SIM_TEST(Failover, AMemberInControllerModeRefusesAChangeOfBrokerRole) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  const std::string slave = pair.group().broker_at(1 - pair.BeginAndSettle()).address;
  EXPECT_THAT(pair.Mqadmin("updateBrokerConfig -k brokerRole -v SYNC_MASTER -b " + slave),
              FailsWith("mqadmin electMaster"));
}

// ROLE-4.
SIM_TEST(Failover, ADLedgerMemberRefusesAChangeOfBrokerRole) {
  OperatedGroup three(ctx, sim, {});
  const std::string leader = three.group().broker_at(three.Begin()).address;
  EXPECT_THAT(three.Mqadmin("updateBrokerConfig -k brokerRole -v SLAVE -b " + leader),
              FailsWith("preferredLeaderId"));
}

// --- a broker name is used again ---

void LoseBothDisks(OperatedGroup& pair) {
  pair.group().LoseDisk(0);
  pair.group().LoseDisk(1);
  pair.SleepFor(seconds(2));
}

// CONTROLLER-15, CONTROLLER-43. Only one of the three controllers gets the command.
SIM_TEST(ReusedBrokerName, NewStoresElectAMasterAfterCleanBrokerMetadata) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  pair.BeginAndSettle();
  LoseBothDisks(pair);
  EXPECT_EQ(pair.AtController("cleanBrokerMetadata"), "exit 0: ");
  pair.group().StartAll();
  ASSERT_GE(pair.AwaitMaster(1), 0);
  pair.SleepFor(seconds(3));
  EXPECT_EQ(pair.HaStatus(), "exit 0: ");
}

// CONTROLLER-15.
SIM_TEST(ReusedBrokerName, OldStoresKeepTheirMessagesAfterCleanBrokerMetadata) {
  OperatedGroup pair(ctx, sim, ControlledBrokers());
  const int master = pair.BeginAndSettle();
  pair.group().Kill(1 - master);
  const std::vector<std::string> acked = pair.SendMany(master, "at one", 3);
  pair.group().Kill(master);
  pair.SleepFor(seconds(2));
  EXPECT_EQ(pair.AtController("cleanBrokerMetadata"), "exit 0: ");
  pair.group().Start(1 - master);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  pair.group().Start(master);
  ASSERT_EQ(pair.AwaitMaster(1), master);
  EXPECT_EQ(pair.Read(master), acked);
}

// --- administrators at a controller ---

const access::Credentials kPairAdmin{"admin", "admin-secret"};

// Starts brokers and controllers with access control. Returns the master.
int BeginWithAccessControl(OperatedGroup& pair, const KeyValues& controller_keys = {}) {
  KeyValues keys = {
      {"authenticationEnabled", "true"},
      {"innerClientAuthenticationCredentials", access::InnerUserJson(SimulatedInnerUser())}};
  keys.insert(keys.end(), controller_keys.begin(), controller_keys.end());
  pair.controllers().KillAll();
  for (int i = 0; i < pair.controllers().size(); ++i) pair.controllers().Start(i, keys);
  pair.group().StartAll();
  pair.SleepFor(seconds(10));
  const std::string leader = pair.controllers().RecordOf(0, ReplicaGroup::kName).voted_for;
  return leader == pair.group().NoteOf(0).store_id ? 0 : 1;
}

GroupOptions BrokersWithAccessControl() {
  GroupOptions options = ControlledBrokers();
  options.keys = {
      {"authenticationEnabled", "true"},
      {"authorizationEnabled", "true"},
      {"initAuthenticationUser", R"({"username":"admin","password":"admin-secret"})"},
      {"innerClientAuthenticationCredentials", access::InnerUserJson(SimulatedInnerUser())}};
  return options;
}

std::string ElectMasterLine(OperatedGroup& pair, int member) {
  return fmt::format("electMaster -b {}", pair.group().NoteOf(member).broker_id);
}

// CONTROLLER-48.
SIM_TEST(ControllerAccess, AnAdministratorsPasswordIsEnoughAndAnotherUsersIsNot) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  const int master = BeginWithAccessControl(pair, {{"routeAuthenticationEnabled", "true"}});
  ASSERT_EQ(pair.Mqadmin("createUser -c sim -u app -p app-secret", kPairAdmin), "exit 0: ");
  const access::Credentials app{"app", "app-secret"};
  const std::string at = " -a " + pair.controllers().address(0);
  const std::string update = "updateControllerConfig -k enableElectUncleanMaster -v true" + at;
  const std::string elect = ElectMasterLine(pair, 1 - master);

  EXPECT_EQ(pair.Mqadmin("getSyncStateSet -b broker-a" + at, app), "exit 0: ");
  EXPECT_THAT(pair.Mqadmin("getSyncStateSet -b broker-a" + at, {"app", "wrong"}),
              FailsWith("NO_PERMISSION"));
  EXPECT_THAT(pair.Mqadmin("getControllerConfig" + at, app), FailsWith("Cluster:sim"));
  EXPECT_THAT(pair.Mqadmin(update, app), FailsWith("Cluster:sim"));
  EXPECT_THAT(pair.AtController(elect, app), FailsWith("Cluster:sim"));
  EXPECT_THAT(pair.AtController("cleanBrokerMetadata -l", app), FailsWith("Cluster:sim"));

  EXPECT_EQ(pair.Mqadmin("getControllerConfig" + at, kPairAdmin), "exit 0: ");
  EXPECT_THAT(pair.Mqadmin(update, kPairAdmin), testing::StartsWith("exit 0: "));
  EXPECT_EQ(pair.AtController(elect, kPairAdmin), "exit 0: ");
}

// CONTROLLER-48, HA-74.
SIM_TEST(ControllerAccess, ABrokerWithoutAMasterChecksThePresentPassword) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  const std::string master = pair.group().broker_at(BeginWithAccessControl(pair)).address;
  ASSERT_EQ(pair.Mqadmin("updateUser -u admin -p changed-secret -b " + master, kPairAdmin),
            "exit 0: ");
  pair.SleepFor(seconds(15));
  pair.group().PowerCut(0);
  pair.group().PowerCut(1);
  pair.group().Start(0);
  pair.SleepFor(seconds(5));
  const std::string elect = ElectMasterLine(pair, 0);
  EXPECT_THAT(pair.AtController(elect, kPairAdmin), FailsWith("NO_PERMISSION"));
  EXPECT_EQ(pair.AtController(elect, {"admin", "changed-secret"}), "exit 0: ");
}

// CONTROLLER-48, CONTROLLER-43, HA-74.
SIM_TEST(ControllerAccess, NewBrokersThatWaitCheckTheAdministratorWhoFreesTheirName) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  BeginWithAccessControl(pair);
  LoseBothDisks(pair);
  EXPECT_THAT(pair.AtController("cleanBrokerMetadata", kPairAdmin), FailsWith("Start a broker"));
  pair.group().StartAll();
  pair.SleepFor(seconds(5));
  EXPECT_THAT(pair.Mqadmin("haStatus -b " + pair.group().broker_at(0).address, kPairAdmin),
              FailsWith("cleanBrokerMetadata"));
  EXPECT_EQ(pair.AtController("cleanBrokerMetadata -l", kPairAdmin), "exit 0: ");
  pair.SleepFor(seconds(10));
  EXPECT_EQ(pair.Mqadmin("haStatus -c sim", kPairAdmin), "exit 0: ");
}

// A server without a secret. It allows each request of a user with a name.
struct ApprovingServer final : remoting::RequestHandler {
  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    const auto question = wire::FromJson<access::Question>(request.body);
    if (!question.has_value()) return;
    wire::RemotingCommand response = wire::MakeResponse(request, wire::ResponseCode::kSuccess);
    response.body = Bytes::Copy(
        wire::ToJson(access::Verdict{.allowed = !question->user.empty(), .reason = "a reason"}));
    connection->Reply(request, std::move(response));
  }
  void ConnectionClosed(remoting::Connection&) override {}
};

// ACCESS-57. The controller takes the broker for alive until its heartbeats are overdue.
SIM_TEST(ControllerAccess, AServerAtTheAddressOfABrokerAdmitsNoOperator) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  const int master = BeginWithAccessControl(pair);
  const Endpoint at = Endpoint::Parse(pair.group().broker_at(master).address).value();
  pair.group().PowerCut(master);
  sim::Process& mock =
      sim.Start(pair.group().machine(master), "mock", [at](Context& own, runtime::Runtime& on) {
        ApprovingServer approving;
        const auto server = remoting::Server::Listen(own, on, at, approving).value();
        static_cast<void>(own.SleepFor(minutes(1)));
        server->Close(own);
      });
  pair.SleepFor(milliseconds(10));
  EXPECT_THAT(
      pair.Mqadmin("getControllerConfig -a " + pair.controllers().address(0), {"mallory", "guess"}),
      testing::StartsWith("exit 1: "));
  sim.Kill(mock);
}

// ACCESS-51. A slave forwards a change of users, and a member without a master judges by itself.
SIM_TEST(ControllerAccess, NoMemberServesARequestThatWasMadeForAnotherAddress) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  const int master = BeginWithAccessControl(pair);
  const std::string slave = pair.group().broker_at(1 - master).address;
  remoting::Client caller(sim.runtime(), nullptr);
  caller.SignWith(access::SignerFor(SimulatedInnerUser()));
  const auto code_of = [&](wire::RemotingCommand request, const std::string& target) {
    access::AskForProof({}, "a nonce", target, request);
    Context timed = ctx.WithTimeout(seconds(5));
    return caller.Call(timed, slave, std::move(request)).value().response_code();
  };
  wire::RemotingCommand deletion = wire::MakeRequest(wire::RequestCode::kAuthDeleteUser);
  deletion.ext_fields.Set("username", std::string_view("ada"));
  EXPECT_EQ(code_of(deletion, slave), wire::ResponseCode::kSuccess);
  EXPECT_EQ(code_of(deletion, "other:10911"), wire::ResponseCode::kNoPermission);

  pair.group().PowerCut(0);
  pair.group().PowerCut(1);
  pair.controllers().KillAll();
  pair.group().Start(1 - master);
  pair.SleepFor(seconds(5));
  caller.Disconnect(slave);
  const wire::RemotingCommand question = access::MakeQuestionRequest({.even_without_master = true});
  EXPECT_EQ(code_of(question, slave), wire::ResponseCode::kSuccess);
  EXPECT_EQ(code_of(question, "other:10911"), wire::ResponseCode::kNoPermission);
  caller.Close(ctx);
}

// --- an administrator's own user ---

void ExpectOwnChangesSucceed(OperatedGroup& pair) {
  const access::Credentials ada{"ada", "secret"};
  for (const std::string change :
       {"updateUser -p changed", "updateUser -s disable", "updateUser -t Normal", "deleteUser"}) {
    ASSERT_EQ(pair.Mqadmin("createUser -c sim -u ada -p secret -t Super", kPairAdmin), "exit 0: ");
    pair.SleepFor(seconds(1));
    EXPECT_EQ(pair.Mqadmin(change + " -c sim -u ada", ada), "exit 0: ") << change;
    EXPECT_THAT(pair.Mqadmin(change + " -c sim -u ada", ada), FailsWith("NO_PERMISSION"));
    ASSERT_EQ(pair.Mqadmin("deleteUser -c sim -u ada", kPairAdmin), "exit 0: ");
  }
}

// MQADMIN-26.
SIM_TEST(OwnUser, AChangeThatLocksOutItsSenderSucceedsAtAControllerPair) {
  OperatedGroup pair(ctx, sim, BrokersWithAccessControl());
  BeginWithAccessControl(pair);
  ExpectOwnChangesSucceed(pair);
}

SIM_TEST(OwnUser, AChangeThatLocksOutItsSenderSucceedsAtADLedgerGroup) {
  OperatedGroup three(
      ctx, sim, {.mode = GroupMode::kDLedger, .size = 3, .keys = BrokersWithAccessControl().keys});
  three.group().StartAll();
  three.SleepFor(seconds(15));
  ExpectOwnChangesSucceed(three);
}

}  // namespace
}  // namespace rmq::simtest
