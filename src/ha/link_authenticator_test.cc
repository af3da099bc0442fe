// Nodes with real stores and LogServers call each other. A test plays the stranger with a bare
// Link.
#include "ha/link_authenticator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ha/commit_rule.h"
#include "ha/log_server.h"
#include "ha/operator_mode.h"
#include "ha/role_loop.h"
#include "sim/process.h"
#include "sim/sim_test.h"
#include "store/store_for_test.h"
#include "tls/digest.h"
#include "wire/base64.h"

namespace rmq::ha {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr seconds kIdle{20};
const std::string kSomeNonce(32, 'n');

// A master with one message. It counts the requests that reach its Mode.
class TestMember final : public Host, public Mode {
 public:
  TestMember(Context& ctx, sim::Simulation& sim, const std::string& name, std::string secret,
             Enforcement enforcement, std::string group = "broker-a")
      : options{.secret = std::move(secret), .enforcement = enforcement},
        ctx_(ctx),
        primary_(sim.runtime(), name),
        store_(OpenStoreAt(ctx, sim, name)),
        node(sim.runtime(), *store_, options, *this, {.group = std::move(group), .member = name}),
        server_(node, *this) {
    store_->Put(ctx, store::TestMessage("orders", 0, "confidential")).value();
    node.Load(ctx, primary_).value();
    node.mode = this;
    node.replicas.Use(commit_rule_);
    node.leads = true;
    address = server_.Listen(ctx, {sim.test_machine().ip(), 0}).value().ToString();
  }
  ~TestMember() override {
    server_.Close(ctx_);
    node.log.SetWriting(store::Writing::kAlone);
    static_cast<void>(store_->Close(ctx_));
  }

  // The log at `other`, as a replica fetches it.
  Result<std::string> FetchFrom(const std::string& other) {
    RMQ_TRY(Link link, node.authenticator.Connect(ctx_, other, kIdle));
    RMQ_TRY(const Reply described, link.Call(ctx_, node.MakeRequest(RequestType::kDescribe)));
    Request request = node.MakeRequest(RequestType::kFetch);
    request.until = described.log.end;
    RMQ_TRY(const Reply fetched, link.Call(ctx_, request));
    return std::string(fetched.body.text());
  }

  std::vector<Member> FindMembers(Context&) override { return listed; }
  int64_t StateId() const override { return 0; }
  Result<Bytes> TakeSnapshot(Context&) override { return Bytes::Copy(std::string(100'000, 's')); }
  Result<void> InstallSnapshot(Context&, std::string_view) override { return {}; }
  void Committed() override {}
  Result<void> ApplyCommitted(Context&) override { return {}; }
  Bytes UnloggedOffsets() const override { return {}; }
  Result<void> TakeUnloggedOffsets(std::string_view) override { return {}; }
  void FollowJavaTables(Context&, const Member&) override {}
  Result<void> LogWillBeCut(Context&) override { return {}; }
  void WatchLoss() override {}
  bool AcceptsLoss() const override { return false; }
  nanoseconds ReservedTime() const override { return {}; }
  SavedState StateOfSaved(const std::string&) const override { return SavedState::kOpen; }
  std::vector<std::string> DescribeChanges(std::string_view) const override { return {}; }
  std::map<std::string, std::string> SharedSettings() const override { return {}; }
  bool LossIsRecent() const override { return false; }
  void Fenced() override {}
  void MembersChanged() override {}

  Result<void> Elect(Context&, Occasion) override { return {}; }
  std::optional<Role> FollowerRole() const override { return {}; }
  Member Leader() const override { return {}; }
  milliseconds LeaderTimeout() const override { return {}; }
  std::string_view AdviceForMissingReplica() const override { return {}; }
  Result<void> AcceptLeader(Context&, const Reply&) override { return {}; }
  Result<void> BeginFirstEpoch(Context&) override { return {}; }
  Result<void> Lead(Context&) override { return {}; }
  Result<void> OnRequest(Context&, const Request&, Reply&) override {
    ++request_count;
    return {};
  }
  std::vector<std::string> Others() const override { return {}; }
  Roster ExpectedReplicas() const override { return {}; }

  Options options;
  std::string address;
  std::vector<Member> listed;
  int request_count = 0;

 private:
  static std::unique_ptr<store::MessageStore> OpenStoreAt(Context& ctx, sim::Simulation& sim,
                                                          const std::string& root) {
    store::StoreOptions small = store::SmallStore();
    small.root = root;
    return store::OpenStore(ctx, sim.runtime(), small);
  }

  Context& ctx_;
  CopyCountRule commit_rule_{options, [] { return false; }};
  store::PrimaryFile primary_;
  std::unique_ptr<store::MessageStore> store_;

 public:
  Node node;

 private:
  LogServer server_;
};

// A server that a test speaks for.
struct FakeServer {
  FakeServer(Context& ctx, sim::Simulation& sim)
      : listener(sim.runtime().network().Listen(ctx, {sim.test_machine().ip(), 0}).value()),
        address(listener->local().ToString()) {}
  Link AcceptAndGreet(Context& ctx) const {
    Link link(listener->Accept(ctx).value(), kIdle);
    link.WriteOffset(ctx, link.ReadOffset(ctx).value()).value();
    return link;
  }
  std::unique_ptr<runtime::Listener> listener;
  std::string address;
};

Link BareLink(Context& ctx, sim::Simulation& sim, const TestMember& to,
              int64_t first = kLinkGreeting) {
  return Link::Connect(ctx, sim.runtime().network(), to.address, kIdle, first).value();
}

// Whether the peer closes the connection without another byte.
bool IsClosedByPeer(Context& ctx, Link& link) {
  std::array<std::byte, 1> byte{};
  Context timed = ctx.WithTimeout(seconds(1));
  const Result<void> read = link.Read(timed, byte);
  return !read.has_value() && read.error().code() != ErrorCode::kDeadlineExceeded;
}

std::string ProofBySpec(std::string_view side, const std::string& nonces,
                        std::string_view secret = "s3cret") {
  return wire::ToBase64(
      tls::HmacSha256(secret, fmt::format("rocketmq replication {} {} broker-a", side, nonces)));
}

std::string RefusalOf(const Result<std::string>& fetched) {
  if (fetched.has_value()) return "served";
  EXPECT_EQ(fetched.error().code(), ErrorCode::kRejected) << fetched.error().ToString();
  return fetched.error().message();
}

// RFC 4231, test case 2: 5bdcc146…64ec3843.
TEST(LinkAuthenticator, TheDigestIsHmacSha256) {
  EXPECT_EQ(wire::ToBase64(tls::HmacSha256("Jefe", "what do ya want for nothing?")),
            "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=");
}

// HA-90, HA-96.
SIM_TEST_OPTIONS(LinkAuthenticator, MembersWithOneSecretServeEachOther, 5, sim::WithWarnings()) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  TestMember b(ctx, sim, "b", "s3cret", Enforcement::kRefuse);
  EXPECT_THAT(b.FetchFrom(a.address).value(), HasSubstr("confidential"));

  Link link = b.node.authenticator.Connect(ctx, a.address, kIdle).value();
  ctx.SleepFor(2 * kAuthenticationTimeout).value();
  Request large = b.node.MakeRequest(RequestType::kSnapshot);
  large.address = std::string(10'000, 'x');
  EXPECT_EQ(link.Call(ctx, large).value().body.size(), 100'000U);
  EXPECT_THAT(sim::TheWarnings().lines, IsEmpty());
}

// HA-93.
SIM_TEST_OPTIONS(LinkAuthenticator, EachRequestOfAStrangerIsRefused, 1, sim::WithWarnings()) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  TestMember stranger(ctx, sim, "stranger", "", Enforcement::kOff);
  for (size_t type = 0; type < JsonNames(RequestType{}).size(); ++type) {
    Link link = BareLink(ctx, sim, a);
    const auto reply = link.Call(ctx, stranger.node.MakeRequest(static_cast<RequestType>(type)));
    ASSERT_FALSE(reply.has_value());
    EXPECT_THAT(reply.error().message(), HasSubstr("does not prove the secret"));
    EXPECT_TRUE(IsClosedByPeer(ctx, link));
  }
  EXPECT_EQ(a.request_count, 0);
  EXPECT_THAT(sim::TheWarnings().lines,
              ElementsAre(AllOf(HasSubstr(sim.test_machine().ip().ToString() + " is refused"),
                                HasSubstr("innerClientAuthenticationCredentials"))));
}

// HA-93.
SIM_TEST_OPTIONS(LinkAuthenticator, AnotherSecretOrGroupIsRefused, 1, sim::WithWarnings()) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  TestMember b(ctx, sim, "b", "guess", Enforcement::kOff);
  TestMember c(ctx, sim, "c", "s3cret", Enforcement::kOff, "broker-c");
  EXPECT_THAT(RefusalOf(b.FetchFrom(a.address)), HasSubstr("its proof of the secret is wrong"));
  EXPECT_THAT(RefusalOf(c.FetchFrom(a.address)), HasSubstr("the same brokerName"));
  EXPECT_THAT(RefusalOf(a.FetchFrom(b.address)), HasSubstr(b.address + " is refused"));
  EXPECT_EQ(a.request_count + b.request_count, 0);
  EXPECT_THAT(sim::TheWarnings().lines, Not(Contains(HasSubstr("s3cret"))));
}

// HA-92, HA-93: each pair of neighbouring steps on the way from open to closed, and to a new
// secret.
SIM_TEST(LinkAuthenticator, AGroupIsClosedMemberByMember) {
  const std::pair<std::string, Enforcement> steps[] = {
      {"", Enforcement::kOff},       {"old", Enforcement::kOff}, {"old", Enforcement::kLog},
      {"old", Enforcement::kRefuse}, {"old", Enforcement::kLog}, {"new", Enforcement::kLog},
      {"new", Enforcement::kRefuse}};
  TestMember a(ctx, sim, "a", "", Enforcement::kOff);
  TestMember b(ctx, sim, "b", "", Enforcement::kOff);
  for (const auto& step : steps) {
    for (TestMember* member : {&a, &b}) {
      std::tie(member->options.secret, member->options.enforcement) = step;
      EXPECT_THAT(a.FetchFrom(b.address).value(), HasSubstr("confidential"));
      EXPECT_THAT(b.FetchFrom(a.address).value(), HasSubstr("confidential"));
    }
  }
}

// HA-92, HA-93.
SIM_TEST_OPTIONS(LinkAuthenticator, TheModeDecidesOnAMemberWithoutSecret, 1, sim::WithWarnings()) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kOff);
  TestMember open(ctx, sim, "open", "", Enforcement::kOff);
  a.FetchFrom(open.address).value();
  open.FetchFrom(a.address).value();
  EXPECT_EQ(open.request_count, 2);  // The challenge has not reached its Protocol.
  EXPECT_THAT(sim::TheWarnings().lines, IsEmpty());

  a.options.enforcement = Enforcement::kLog;
  a.FetchFrom(open.address).value();
  open.FetchFrom(a.address).value();
  EXPECT_THAT(sim::TheWarnings().lines,
              ElementsAre(HasSubstr(open.address + " would be refused"),
                          HasSubstr(sim.test_machine().ip().ToString() + " would be refused")));

  a.options.enforcement = Enforcement::kRefuse;
  EXPECT_THAT(RefusalOf(a.FetchFrom(open.address)), HasSubstr("does not prove the secret"));
  EXPECT_THAT(RefusalOf(open.FetchFrom(a.address)), HasSubstr("does not prove the secret"));
}

// HA-97.
SIM_TEST(LinkAuthenticator, AClosedGroupChangesItsSecret) {
  const std::pair<std::string, std::string> steps[] = {{"new", "old"}, {"new", ""}};
  TestMember a(ctx, sim, "a", "old", Enforcement::kRefuse);
  TestMember b(ctx, sim, "b", "old", Enforcement::kRefuse);
  for (const auto& step : steps) {
    for (TestMember* member : {&a, &b}) {
      std::tie(member->options.secret, member->options.former_secret) = step;
      EXPECT_THAT(a.FetchFrom(b.address).value(), HasSubstr("confidential"));
      EXPECT_THAT(b.FetchFrom(a.address).value(), HasSubstr("confidential"));
    }
  }
  b.options.secret = "old";
  EXPECT_THAT(RefusalOf(b.FetchFrom(a.address)), HasSubstr("its proof of the secret is wrong"));
}

// HA-93.
SIM_TEST(LinkAuthenticator, AnEmptySecretProvesNothing) {
  TestMember a(ctx, sim, "a", "", Enforcement::kRefuse);
  Link link = BareLink(ctx, sim, a);
  EXPECT_FALSE(link.Call(ctx, {.type = RequestType::kChallenge, .nonce = kSomeNonce}).has_value());
  EXPECT_TRUE(IsClosedByPeer(ctx, link));

  a.options.secret = "s3cret";  // Its former secret is empty.
  Link other = BareLink(ctx, sim, a);
  const std::string nonces =
      kSomeNonce +
      other.Call(ctx, {.type = RequestType::kChallenge, .nonce = kSomeNonce}).value().nonce.value();
  EXPECT_FALSE(
      other.Call(ctx, {.type = RequestType::kProof, .proof = ProofBySpec("client", nonces, "")})
          .has_value());
}

// HA-90, HA-91.
SIM_TEST(LinkAuthenticator, AProofCountsOnceAndForOneSide) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  const Request challenge{.type = RequestType::kChallenge, .nonce = kSomeNonce};
  Link first = BareLink(ctx, sim, a);
  const Reply challenged = first.Call(ctx, challenge).value();
  EXPECT_EQ(challenged.proof, std::nullopt);
  const std::string nonces = kSomeNonce + challenged.nonce.value();
  const Request proof{.type = RequestType::kProof, .proof = ProofBySpec("client", nonces)};
  EXPECT_EQ(first.Call(ctx, proof).value().proof, ProofBySpec("server", nonces));

  Link replay = BareLink(ctx, sim, a);
  replay.Call(ctx, challenge).value();
  EXPECT_FALSE(replay.Call(ctx, proof).has_value());
  EXPECT_TRUE(IsClosedByPeer(ctx, replay));

  Link other_side = BareLink(ctx, sim, a);
  const std::string later = kSomeNonce + other_side.Call(ctx, challenge).value().nonce.value();
  EXPECT_FALSE(
      other_side.Call(ctx, {.type = RequestType::kProof, .proof = ProofBySpec("server", later)})
          .has_value());
}

// HA-90, HA-91.
SIM_TEST(LinkAuthenticator, AServerCannotReturnTheClientsProof) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  const FakeServer server(ctx, sim);
  std::set<std::string> nonces;
  for (int i = 0; i < 2; ++i) {
    runtime::TaskGroup group(ctx);
    group.Spawn("mirror", [&](Context& own) {
      Link link = server.AcceptAndGreet(own);
      const Request challenge = link.ReceiveRequest(own).value();
      nonces.insert(challenge.nonce.value());
      link.SendReply(own, {.nonce = challenge.nonce}).value();
      link.SendReply(own, {.proof = link.ReceiveRequest(own).value().proof}).value();
      EXPECT_TRUE(IsClosedByPeer(own, link));
    });
    EXPECT_THAT(RefusalOf(a.FetchFrom(server.address)), HasSubstr("proof of the secret is wrong"));
    group.Wait();
  }
  EXPECT_EQ(nonces.size(), 2U);
}

// HA-91.
SIM_TEST(LinkAuthenticator, AMemberRefusesItsOwnChallenge) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  EXPECT_THAT(RefusalOf(a.FetchFrom(a.address)), HasSubstr("this broker's own challenge"));
  EXPECT_EQ(a.request_count, 0);
}

// HA-94.
SIM_TEST(LinkAuthenticator, AStrangerGetsLittleTimeAndMemory) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  const auto announce = [&](uint32_t header_bytes) {
    Link link = BareLink(ctx, sim, a);
    link.WriteOffset(ctx, int64_t{header_bytes} << 32).value();
    return link;
  };
  Link large = announce(4097);
  EXPECT_TRUE(IsClosedByPeer(ctx, large));

  Link slow = announce(4096);
  for (int second = 0; second < 4; ++second) {
    slow.Write(ctx, AsBytes(" ")).value();
    EXPECT_FALSE(IsClosedByPeer(ctx, slow));
  }
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_TRUE(IsClosedByPeer(ctx, slow));
}

// HA-94.
SIM_TEST(LinkAuthenticator, AFloodDisplacesNoMember) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  TestMember b(ctx, sim, "b", "s3cret", Enforcement::kRefuse);
  Link oldest = BareLink(ctx, sim, a);
  int closed = -1;
  sim.Start(sim.AddMachine("stranger"), "flood", [&](Context& own, runtime::Runtime& runtime) {
    std::vector<Link> links;
    for (int i = 0; i < 300; ++i) {
      links.push_back(Link::Connect(own, runtime.network(), a.address, kIdle).value());
    }
    closed = 0;
    while (IsClosedByPeer(own, links[closed])) ++closed;
    own.SleepFor(seconds(2)).value();
  });
  ctx.SleepFor(seconds(2)).value();
  EXPECT_EQ(closed, 300 - 63);
  EXPECT_TRUE(oldest.Call(ctx, {.type = RequestType::kChallenge, .nonce = kSomeNonce}).has_value());
  EXPECT_THAT(b.FetchFrom(a.address).value(), HasSubstr("confidential"));
  ctx.SleepFor(seconds(2)).value();
}

// HA-95.
SIM_TEST_OPTIONS(LinkAuthenticator, AJavaSlaveIsAdmittedByItsAddress, 1, sim::WithWarnings()) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  a.options.admits_java_broker = [](const IpAddress&) { return false; };
  Link unlisted = BareLink(ctx, sim, a, 0);
  EXPECT_TRUE(IsClosedByPeer(ctx, unlisted));
  EXPECT_THAT(a.node.replicas.all(), IsEmpty());
  EXPECT_THAT(sim::TheWarnings().lines, ElementsAre(HasSubstr("haAdmittedAddresses")));

  a.options.admits_java_broker = [&](const IpAddress& ip) { return ip == sim.test_machine().ip(); };
  Link listed = BareLink(ctx, sim, a, 0);
  EXPECT_EQ(listed.ReadOffset(ctx).value(), 0);
  EXPECT_FALSE(BareLink(ctx, sim, a).Call(ctx, a.node.MakeRequest(RequestType::kVote)).has_value());
  EXPECT_EQ(a.request_count, 0);
}

void ListAsJavaMaster(const FakeServer& java, TestMember& slave) {
  slave.options.role = kSlave;
  slave.node.StepDown();
  slave.listed = {{.address = java.address,
                   .ha_address = java.address,
                   .java = true,
                   .java_log = {.end = 4096}}};
}

// Whether `slave` sends its first report to a Java master that a NameServer lists.
bool CallsJavaMaster(Context& ctx, sim::Simulation& sim, TestMember& slave) {
  const FakeServer java(ctx, sim);
  ListAsJavaMaster(java, slave);
  ElectionState election(slave.node);
  OperatorMode mode(slave.node, election);
  runtime::TaskGroup group(ctx);
  group.Spawn("slave", [&](Context& own) { RunRoles(own, slave.node, election, mode); });
  Context timed = ctx.WithTimeout(seconds(3));
  auto stream = java.listener->Accept(timed);
  const bool called = stream.has_value() && Link(*std::move(stream), kIdle).ReadOffset(ctx) ==
                                                slave.node.log.written().value;
  election.Stop();
  group.Wait();
  return called;
}

// HA-95.
SIM_TEST(LinkAuthenticator, OnlyAListedJavaMasterIsFollowed) {
  TestMember a(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  EXPECT_FALSE(CallsJavaMaster(ctx, sim, a));

  a.node.BeginEpoch(ctx).value();
  EXPECT_FALSE(CallsJavaMaster(ctx, sim, a));
  EXPECT_THAT(a.node.last_warning(), HasSubstr("haAdmittedAddresses"));

  a.options.admits_java_broker = [](const IpAddress&) { return true; };
  EXPECT_TRUE(CallsJavaMaster(ctx, sim, a));
}

// HA-72: a broker that has a source reports no trouble.
SIM_TEST(JavaMaster, IsNoSourceOnceItsConnectionHasEnded) {
  TestMember slave(ctx, sim, "a", "s3cret", Enforcement::kRefuse);
  slave.options.admits_java_broker = [](const IpAddress&) { return true; };
  const FakeServer java(ctx, sim);
  ListAsJavaMaster(java, slave);
  ElectionState election(slave.node);
  OperatorMode mode(slave.node, election);
  runtime::TaskGroup group(ctx);
  group.Spawn("slave", [&](Context& own) { RunRoles(own, slave.node, election, mode); });
  {
    Link link(java.listener->Accept(ctx).value(), kIdle);
    std::string empty_frame;
    AppendBigEndian(empty_frame, link.ReadOffset(ctx).value());
    AppendBigEndian(empty_frame, int32_t{0});
    link.Write(ctx, AsBytes(empty_frame)).value();
    link.ReadOffset(ctx).value();
    EXPECT_TRUE(slave.node.source.has_value());
  }
  ctx.SleepFor(seconds(1)).value();
  EXPECT_FALSE(slave.node.source.has_value());
  election.Stop();
  group.Wait();
}

}  // namespace
}  // namespace rmq::ha
