// The daemons as processes: their environment, their version and their log.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <regex>
#include <set>

#include "base/text.h"
#include "base/version.h"
#include "http/client_for_test.h"
#include "real/real_runtime.h"
#include "remoting/client.h"
#include "tls/tls_network.h"
#include "wire/json.h"
#include "wire/unicode_escape.h"

namespace rmq::apps {
namespace {

using testing::AllOf;
using testing::ContainsRegex;
using testing::HasSubstr;
using testing::Not;

// A shell command with our programs in its PATH and nothing else in its environment. It is ended
// after a minute.
class Command {
 public:
  Command(const std::filesystem::path& home, const std::string& command) {
    const std::string programs =
        std::filesystem::read_symlink("/proc/self/exe").parent_path() / "../../bin";
    const std::string line =
        fmt::format("cd {0}; echo $$; exec timeout 60 env -i HOME={0} PATH={1} {2} 2>&1",
                    home.string(), programs, command);
    output_ = ::popen(line.c_str(), "r");
    pid_ = std::stoi(ReadUntil(""));
  }
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;
  ~Command() {
    if (output_ == nullptr) return;
    ::kill(pid_, SIGTERM);
    (void)Finish();
  }

  // The next lines, up to the first that has `text`, or to the end.
  std::string ReadUntil(std::string_view text) {
    std::string lines;
    for (int c = std::fgetc(output_); c != EOF; c = std::fgetc(output_)) {
      lines += static_cast<char>(c);
      if (c == '\n' && lines.contains(text)) break;
    }
    return lines;
  }
  // "exit 2: " and the rest of the output.
  std::string Finish() {
    const std::string rest = ReadUntil(std::string_view("\0", 1));
    const int status = ::pclose(std::exchange(output_, nullptr));
    return fmt::format("exit {}: {}", WEXITSTATUS(status), rest);
  }

 private:
  std::FILE* output_;
  pid_t pid_;
};

class Daemons : public testing::Test {
 protected:
  Daemons() { std::filesystem::create_directories(home_); }
  ~Daemons() override { std::filesystem::remove_all(home_); }

  std::string OutputOf(const std::string& command) { return Command(home_, command).Finish(); }
  void Write(const std::string& name, std::string_view text) {
    std::filesystem::create_directories((home_ / name).parent_path());
    std::ofstream(home_ / name) << text;
  }

  const std::filesystem::path home_ =
      testing::TempDir() + fmt::format("rmq-daemons-test-{}", ::getpid());
};

// The first group of `pattern` in `text`; "0" if it does not match.
std::string Captured(const std::string& text, const std::string& pattern) {
  std::smatch match;
  return std::regex_search(text, match, std::regex(pattern)) ? match[1].str() : "0";
}

// Flags of mqstandalone for ports that were free a moment ago.
std::string FreePortFlags(Context& ctx, runtime::Runtime& runtime) {
  constexpr int kPorts = 6;  // The broker takes the second, the fourth and the fifth.
  // The shards of this test run at the same time, so each looks in a range of its own.
  const char* shard = std::getenv("GTEST_SHARD_INDEX");
  const int begin = 22'000 + 100 * (shard == nullptr ? 0 : std::atoi(shard));
  for (int first = begin; first < begin + 100 - kPorts; first += kPorts) {
    int free = 0;
    for (int port = first; port < first + kPorts; ++port) {
      const Endpoint at{IpAddress::Any(), static_cast<uint16_t>(port)};
      if (runtime.network().Listen(ctx, at).has_value()) ++free;
    }
    if (free < kPorts) continue;
    return fmt::format("--namesrv-port {} --broker-port {} --console-port {}", first, first + 3,
                       first + 5);
  }
  ADD_FAILURE() << "no free ports";
  return "";
}

// CONFIG-15.
TEST_F(Daemons, PrintTheirNameAndVersion) {
  for (const std::string name : {"mqbroker", "mqnamesrv", "mqcontroller", "mqfiltersrv",
                                 "mqconsole", "mqstandalone", "mqproxy"}) {
    EXPECT_EQ(OutputOf(name + " --version"), fmt::format("exit 0: {} {}\n", name, kVersion));
  }
}

// PROXY-1.
TEST_F(Daemons, RunAProxyAloneOrBesideABroker) {
  Write("p.json", R"({"bindAddress": "127.0.0.1", "grpcServerPort": 0, "remotingListenPort": 0})");
  Write("b.conf",
        "bindAddress=127.0.0.1\nbrokerIP1=127.0.0.1\nlistenPort=0\nhaListenPort=0\n"
        "mappedFileSizeCommitLog=1048576\nmaxHashSlotNum=16\nmaxIndexNum=64\n");
  for (const std::string daemon :
       {"mqproxy", "mqproxy -pm local -bc b.conf", "mqbroker --enable-proxy -c b.conf"}) {
    Command command(home_, daemon + " -n 127.0.0.1:1 -pc p.json");
    const std::string start = command.ReadUntil("rocketmq-proxy startup successfully");
    EXPECT_THAT(start, HasSubstr("gRPC at 127.0.0.1:"));
    EXPECT_EQ(start.contains("boot success"), daemon != "mqproxy") << start;
  }
  Write("p.json", R"({"grpcServerPort": "many"})");
  EXPECT_THAT(OutputOf("mqproxy -n 127.0.0.1:1 -pc p.json"),
              AllOf(HasSubstr("exit 2: "), HasSubstr("p.json: grpcServerPort: ")));
}

// ACCESS-84.
TEST_F(Daemons, ABrokerClosesAnExistingStoreToOtherUsers) {
  using std::filesystem::perms;
  Write("b.conf",
        "bindAddress=127.0.0.1\nbrokerIP1=127.0.0.1\nlistenPort=0\nhaListenPort=0\n"
        "storePathRootDir=store\nstorePathCommitLog=log\n"
        "mappedFileSizeCommitLog=1048576\nmaxHashSlotNum=16\nmaxIndexNum=64\n");
  for (const char* name : {"store", "log"}) {
    std::filesystem::create_directory(home_ / name);
    std::filesystem::permissions(home_ / name, perms{0755});
  }
  Command broker(home_, "mqbroker -c b.conf");
  EXPECT_THAT(broker.ReadUntil("boot success"), HasSubstr("boot success"));
  EXPECT_EQ(std::filesystem::status(home_ / "store").permissions(), perms{0750});
  EXPECT_EQ(std::filesystem::status(home_ / "log").permissions(), perms{0750});
}

// CONSOLE-19.
TEST_F(Daemons, StandaloneServesThoughItsBrokerRefusesTheDemonstration) {
  Write("data/broker.conf", "autoCreateTopicEnable=true\nbrokerPermission=4\n");
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(
        home_, "mqstandalone --no-proxy --bind-address 127.0.0.1 " + FreePortFlags(ctx, runtime));
    EXPECT_THAT(cluster.ReadUntil("Ctrl-C"), HasSubstr("Ctrl-C stops it."));
  });
}

TEST_F(Daemons, MqbenchStoresEachRawSendUnderAnIdOfItsOwn) {
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string at = " -n " + Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    EXPECT_THAT(OutputOf("mqbench --raw --topic t --windows 40 --count 100 --warmup 0" + at),
                ContainsRegex("^exit 0: send window 40: 100 messages .* 0 failed"));

    const std::string stored = OutputOf("mqadmin printMsg -t t -d false" + at);
    const std::regex id("UNIQ_KEY=[0-9A-F]+");
    const std::set<std::string> ids(std::sregex_token_iterator(stored.begin(), stored.end(), id),
                                    {});
    EXPECT_EQ(ids.size(), 101U);  // One more has found the queue.
  });
}

TEST_F(Daemons, MqbenchSignsEachRawSend) {
  Write("data/broker.conf",
        "autoCreateTopicEnable=true\nauthenticationEnabled=true\n"
        R"(initAuthenticationUser={"username":"admin","password":"secret-of-admin"})");
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string at = " -n " + Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    EXPECT_THAT(OutputOf("ROCKETMQ_ACCESS_KEY=admin ROCKETMQ_SECRET_KEY=secret-of-admin "
                         "mqbench --raw --windows 40 --count 100 --warmup 0 --no-consume" +
                         at),
                ContainsRegex("^exit 0: send window 40: 100 messages .* 0 failed"));
  });
}

TEST_F(Daemons, MqbenchPausesAroundEachMeasuredRunButNotTheWarmUp) {
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string at = " -n " + Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    EXPECT_THAT(OutputOf("mqbench --pause --windows 4 --count 20 --warmup 5 </dev/null" + at),
                ContainsRegex("^exit 0: begin\nend\nsend [^\n]*\nbegin\nend\nconsume "));
  });
}

TEST_F(Daemons, MqbenchGivesEachProducerAConnectionOfItsOwn) {
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string at = " -n " + Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    EXPECT_THAT(OutputOf("mqbench --producers 5 --topic t --count 100 --warmup 0" + at),
                ContainsRegex("^exit 0: producers window 5: 100 messages .* 0 failed.* lag"));

    const std::string stored = OutputOf("mqadmin printMsg -t t -d false" + at);
    const std::regex host("bornHost=[^,]+");
    const std::set<std::string> hosts(
        std::sregex_token_iterator(stored.begin(), stored.end(), host), {});
    EXPECT_EQ(hosts.size(), 5U);
  });
}

TEST_F(Daemons, MqbenchPrintsTheLatencyOfEachSendAtAFixedRate) {
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string at = " -n " + Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    const std::string output =
        OutputOf("mqbench --rate 20 --seconds 1 --warmup 8 --each-latency --json" + at);
    const std::string latencies = Captured(output, R"("send_latencies_ns":\[([0-9,]+)\])");
    EXPECT_EQ(std::ranges::count(latencies, ',') + 1,
              std::stoi(Captured(output, R"("messages":(\d+))")))
        << output;
  });
}

// CLUSTER-FILE-16.
TEST_F(Daemons, MqadminReadsAClusterFileFromAPipe) {
  real::RealRuntime::Create({}).value()->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --no-proxy --demo 0 --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string apply = "mqadmin applyCluster -c DefaultCluster -n " +
                              Captured(cluster.ReadUntil("Ctrl-C"), R"(NameServer (\S+))");
    const auto piped = [&](std::string_view topic, std::string_view path) {
      return OutputOf(
          fmt::format("/bin/sh -c 'echo \"topics: [name: {}]\" | {} -f {}'", topic, apply, path));
    };
    EXPECT_THAT(piped("one", "-"), HasSubstr("exit 0: create topic one"));
    EXPECT_THAT(piped("two", "/dev/stdin"), HasSubstr("exit 0: create topic two"));
    EXPECT_THAT(OutputOf(apply + " -f /dev/zero"),
                AllOf(HasSubstr("exit 2: "), HasSubstr("/dev/zero has more than 32 MiB")));
  });
}

// CONFIG-1.
TEST_F(Daemons, ReportAnEmptyPathForTheirFile) {
  EXPECT_THAT(OutputOf("mqbroker -p -c ''"), ContainsRegex("^exit 0: .*--configFile is empty"));
  for (const std::string line : {"mqbroker -p -pc ''", "mqproxy -bc ''"}) {
    EXPECT_THAT(OutputOf(line), ContainsRegex("^exit 2: .*: --[a-zA-Z]+ is empty")) << line;
  }
}

// ACCESS-62.
TEST_F(Daemons, DoNotStartForOtherMachinesThatTheyWouldRefuse) {
  Write("s.conf", "bindAddress=203.0.113.1\n");
  Write("p.json", R"({"bindAddress": "203.0.113.1"})");
  for (const std::string line :
       {"mqbroker -c s.conf", "mqnamesrv -c s.conf", "mqcontroller -c s.conf",
        "mqfiltersrv -c s.conf", "mqproxy -n 127.0.0.1:1 -pc p.json",
        "mqstandalone --bind-address 203.0.113.1"}) {
    EXPECT_THAT(OutputOf(line),
                ContainsRegex("^exit 2: .*bindAddress=203.0.113.1 expects other.*trustedNetworks="))
        << line;
  }
}

// ACCESS-62.
TEST_F(Daemons, SayAtTheirStartHowToLetOtherMachinesIn) {
  Write("n.conf", "listenPort=0\n");
  EXPECT_THAT(Command(home_, "mqnamesrv -c n.conf").ReadUntil("boot success"),
              ContainsRegex("serves only its own machine.*trustedNetworks="));
}

// ACCESS-64.
TEST_F(Daemons, TakeTheTrustedNetworksFromTheVariableUnlessTheirFileHasThem) {
  const std::string command = "ROCKETMQ_TRUSTED_NETWORKS='10.1.0.0/16, 10.2.0.1' mqnamesrv -p";
  EXPECT_THAT(OutputOf(command), HasSubstr("\ntrustedNetworks=10.1.0.0/16,10.2.0.1\n"));
  Write("n.conf", "trustedNetworks=10.3.0.0/16\n");
  EXPECT_THAT(OutputOf(command + " -c n.conf"), HasSubstr("\ntrustedNetworks=10.3.0.0/16\n"));
  EXPECT_THAT(OutputOf("ROCKETMQ_TRUSTED_NETWORKS=lan mqnamesrv -p"),
              ContainsRegex("^exit 2: .*ROCKETMQ_TRUSTED_NETWORKS.*'lan'"));
}

// CONFIG-23.
TEST_F(Daemons, PrintTheLinesThatGiveUpSafetyAndThoseThatAreMissing) {
  Write("b.conf", "brokerIP1=203.0.113.1\nflushDiskType=ASYNC_FLUSH\nacceptDataLoss=false\n");
  EXPECT_THAT(OutputOf("mqbroker -p -c b.conf"),
              AllOf(HasSubstr("exit 2: "), HasSubstr("# MISSING trustedNetworks="),
                    HasSubstr("# UNSAFE b.conf:2: flushDiskType=ASYNC_FLUSH\n"),
                    HasSubstr("# NOT SET brokerRole\n"), Not(HasSubstr("UNSAFE b.conf:3"))));
  Write("n.conf", "trustedNetworks=10.0.0.0/8,0.0.0.0/0\n");
  EXPECT_THAT(OutputOf("mqnamesrv -p -c n.conf"),
              AllOf(HasSubstr("# UNSAFE n.conf:1: trustedNetworks="), Not(HasSubstr("MISSING"))));
  Write("n.conf", "trustedNetworks=10.0.0.0/8\n");
  EXPECT_THAT(OutputOf("mqnamesrv -p -c n.conf"), HasSubstr("# No line gives up safety"));
}

// CONFIG-13, TLS-1. The flags make a program end at once that takes no notice of the variable.
TEST_F(Daemons, DoNotStartWithAWrongOptionOfTls) {
  for (const std::string program :
       {"mqbroker -p", "mqnamesrv -p", "mqcontroller -p", "mqfiltersrv -p",
        "mqconsole --users=", "mqproxy", "mqstandalone --namesrv-port 0", "mqadmin"}) {
    EXPECT_THAT(OutputOf("JAVA_OPT='-Xmx1g -Dtls.server.mode=enforced' " + program),
                AllOf(HasSubstr("exit 2: "), HasSubstr("JAVA_OPT: -Dtls.server.mode=enforced: ")));
  }
}

// TLS-6.
TEST_F(Daemons, TakeUseTlsFromTheirFileAndReadTheFilesForItAtTheStart) {
  Write("a.conf", "useTLS=true\n");
  const std::string missing = "JAVA_OPT=-Dtls.client.trustCertPath=none.pem ";
  for (const std::string daemon : {"mqbroker", "mqnamesrv", "mqfiltersrv"}) {
    EXPECT_THAT(OutputOf(daemon + " -p -c a.conf"), HasSubstr("exit 0: "));
    EXPECT_THAT(OutputOf(missing + daemon + " -p"), HasSubstr("exit 0: "));
    EXPECT_THAT(OutputOf(missing + daemon + " -p -c a.conf"),
                AllOf(HasSubstr("exit 2: "), HasSubstr("tls.client.trustCertPath: none.pem: ")));
  }
}

// TLS-6.
TEST_F(Daemons, WarnIfUseTlsTurnsTlsOff) {
  Write("a.conf", "useTLS=false\n");
  const auto warning = HasSubstr("a.conf:1: useTLS=false wins over tls.enable=true");
  EXPECT_THAT(OutputOf("JAVA_OPT=-Dtls.enable=true mqnamesrv -p -c a.conf"), warning);
  EXPECT_THAT(OutputOf("mqnamesrv -p -c a.conf"), testing::Not(warning));
}

// What the server at `address` sends for `request`, up to `end`; else the error.
std::string AnswerOf(Context& ctx, runtime::Runtime& world, const tls::Settings& settings,
                     const std::string& address, std::string_view request, std::string_view end) {
  std::string answer;
  const auto ask = [&](runtime::Runtime& secured) -> Result<void> {
    RMQ_TRY(const auto stream,
            runtime::DialFor(ctx, secured.network(), runtime::Protocol::kRemoting, address));
    RMQ_TRY(runtime::WriteFully(ctx, *stream, AsBytes(request)));
    while (!answer.contains(end)) {
      std::byte next{};
      RMQ_TRY(runtime::ReadFully(ctx, *stream, {&next, 1}));
      answer += static_cast<char>(next);
    }
    return {};
  };
  const Result<void> asked = tls::RunWithTls(ctx, world, tls::Role::kClient, settings, ask);
  return asked.has_value() ? answer : "failed: " + asked.error().ToString();
}

// TLS-4, TLS-6, TLS-7, TLS-10, TLS-12. The demo sends and consumes, so the servers reach each
// other.
TEST_F(Daemons, ServeOnlyClientsWithACertificateOnEachPortIfToldSo) {
  const auto world = real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn}).value();
  world->Run([&](Context& main, runtime::Runtime& runtime) {
    Context ctx = main.WithTimeout(seconds(50));
    const tls::Identity identity =
        tls::MakeIdentity("127.0.0.1", runtime.clock().WallNow()).value();
    Write("a.pem", identity.certificates);
    Write("a.key", identity.key);
    Write("tls.properties",
          "tls.enable=true\ntls.server.mode=enforcing\ntls.server.need.client.auth=require\n"
          "tls.server.certPath=a.pem\ntls.server.keyPath=a.key\ntls.server.trustCertPath=a.pem\n"
          "tls.client.certPath=a.pem\ntls.client.keyPath=a.key\ntls.client.trustCertPath=a.pem\n");
    const std::string with_tls = "JAVA_OPT=-Dtls.config.file=tls.properties ";
    Command cluster(home_, with_tls + "mqstandalone --demo 10 --bind-address 127.0.0.1 " +
                               "--console-address 0.0.0.0 " + FreePortFlags(ctx, runtime));
    const std::string start = cluster.ReadUntil("Ctrl-C");
    ASSERT_THAT(start, HasSubstr("Consumed 10 messages"));
    const std::string list = "mqadmin topicList -n " + Captured(start, R"(NameServer (\S+))");
    EXPECT_THAT(OutputOf(with_tls + list), AllOf(HasSubstr("exit 0: "), HasSubstr("demo")));
    EXPECT_THAT(OutputOf(list), HasSubstr("exit 1: "));
    EXPECT_THAT(OutputOf("JAVA_OPT=-Dtls.enable=true " + list), HasSubstr("is not accepted"));
    EXPECT_THAT(OutputOf("JAVA_OPT='-Dtls.enable=true -Dtls.client.trustCertPath=a.pem' " + list),
                HasSubstr("exit 1: "));

    const tls::Settings nameless{.use_tls = true,
                                 .client = {.authorities = {.path = home_ / "a.pem"}}};
    tls::Settings known = nameless;
    known.client.certificate.path = home_ / "a.pem";
    known.client.key.path = home_ / "a.key";
    const std::string frame = wire::EncodeFrame(wire::MakeRequest(wire::RequestCode{9999}));
    const std::string logout =
        "DELETE /api/v1/session HTTP/1.1\r\nHost: localhost\r\nX-Requested-With: "
        "test\r\n\r\n";
    for (const auto& [port, request, end] :
         std::vector<std::array<std::string, 3>>{{R"(NameServer (\S+))", frame, "opaque"},
                                                 {R"(Broker +(\S+))", frame, "opaque"},
                                                 {R"(gRPC +(\S+))", frame, "opaque"},
                                                 {"https://([^/]+)/", logout, "; Secure"}}) {
      const std::string address = Captured(start, port);
      EXPECT_THAT(AnswerOf(ctx, runtime, known, address, request, end), testing::EndsWith(end));
      EXPECT_THAT(AnswerOf(ctx, runtime, nameless, address, request, end),
                  testing::StartsWith("failed: Connection"))
          << port;
      if (request == logout) continue;
      EXPECT_THAT(AnswerOf(ctx, runtime, {}, address, request, end),
                  testing::StartsWith("failed: Connection"))
          << port;
    }
    // METRICS-24.
    const std::string console = Captured(start, "https://([^/]+)/");
    EXPECT_EQ(AnswerOf(ctx, runtime, {}, console, logout, "\r"), "HTTP/1.1 400 Bad Request\r");
    EXPECT_EQ(AnswerOf(ctx, runtime, {}, console, "GET /livez HTTP/1.1\r\n\r\n", "\r"),
              "HTTP/1.1 200 OK\r");
  });
}

// CONFIG-13.
TEST_F(Daemons, RefuseJavaOptionsThatTheyCannotFollow) {
  for (const auto& [variables, named] : std::vector<std::pair<std::string, std::string>>{
           {"JAVA_OPT_EXT=-Dtls.enable=yes", "JAVA_OPT_EXT: -Dtls.enable"},
           {"JAVA_OPT=-Dtls.server.mode=disabled JAVA_OPT_EXT=-Dtls.server.mode=enforced", "EXT"},
           {"JAVA_OPT='\"-Dtls.enable=true -Xmx1g\"'", "quote"},
           {"JAVA_OPT='-Duser.home=\"/my data\"'", "quote"},
           {"JAVA_TOOL_OPTIONS='\"-Dtls.config.file=/a b\"'", "-Dtls.config.file=/a b: "},
           {"JAVA_OPT=-Drocketmq.acl.plain.file=/acl.yml", "rocketmq.acl.plain.file"},
           {"JAVA_OPT=-Drocketmq.broker.rebalance.lockMaxLiveTime=5000", "60000"},
           {"JAVA_OPT=-Drocketmq.broker.diskSpaceWarningLevelRatio=most", "from 0 to 1"},
           {"JAVA_OPT=@options", "@options"}}) {
    EXPECT_THAT(OutputOf(variables + " mqbroker -m"),
                AllOf(HasSubstr("exit 2: "), HasSubstr(named)))
        << variables;
  }
  EXPECT_THAT(OutputOf("JAVA_OPT='-Dtls.server.keyPassword=\"s3cret\"' mqbroker -m"),
              AllOf(HasSubstr("exit 2: "), Not(HasSubstr("s3cret"))));
}

// CONFIG-13, SITE-1.
TEST_F(Daemons, TakeTheZoneFromApachesVariableAndOption) {
  EXPECT_THAT(OutputOf("ROCKETMQ_ZONE=east mqbroker -p"), HasSubstr("zone=east"));
  EXPECT_THAT(OutputOf("ROCKETMQ_ZONE=east JAVA_OPT=-Drocketmq.zone=west mqbroker -p"),
              HasSubstr("zone=west"));
}

// CONFIG-13.
TEST_F(Daemons, StartWithHarmlessJavaOptions) {
  for (const std::string options :
       {"-server -Xms512m\t-XX:+UseG1GC -Drocketmq.home.dir=/opt -Dfile.encoding=UTF-8",
        "\"-Xms512m -Xmx512m\"", "-Dtls.enable=false -Dtls.server.mode=permissive",
        "-Dtls.server.mode=disabled -Dtls.server.certPath=/a.pem",
        "-Dtls.enable=true -Dtls.enable=false"}) {
    EXPECT_THAT(OutputOf("JAVA_OPT='" + options + "' mqbroker -m"), HasSubstr("exit 0: "));
  }
}

// CONFIG-13.
TEST_F(Daemons, FollowJavaOptionsForDataAndNameServers) {
  const std::string variables =
      "ROCKETMQ_TRUSTED_NETWORKS=10.0.0.0/8 "
      "NAMESRV_ADDR=e:1 JAVA_OPT='-Duser.home=/first -Drocketmq.namesrv.addr=a:1;b:2' "
      "JAVA_OPT_EXT='-Duser.home=/opt -Drocketmq.broker.diskSpaceCleanForciblyRatio=0.7' ";
  EXPECT_THAT(OutputOf(variables + "mqbroker -m"), AllOf(HasSubstr("storePathRootDir=/opt/store\n"),
                                                         HasSubstr("namesrvAddr=a:1;b:2\n")));
  EXPECT_THAT(OutputOf(variables + "mqnamesrv -p"),
              HasSubstr("kvConfigPath=/opt/namesrv/kvConfig.json\n"));

  const std::string root = fmt::format("storePathRootDir={}/store\n", home_.string());
  Write("b.conf", root + "diskSpaceCleanForciblyRatio=80\n");
  EXPECT_THAT(OutputOf(variables + "mqbroker -c b.conf -m"),
              AllOf(HasSubstr(root), HasSubstr("diskSpaceCleanForciblyRatio=70\n")));
}

// CONFIG-13: releases before 0.2.0 took no notice of -Duser.home.
TEST_F(Daemons, LeaveNoStoreBehindForAnotherUserHome) {
  Write("store/config/topics.json", "{}");
  EXPECT_THAT(OutputOf("JAVA_OPT=-Duser.home=/opt mqbroker -m"),
              AllOf(HasSubstr("exit 2: "), HasSubstr(home_.string() + "/store"),
                    HasSubstr("storePathRootDir")));
  EXPECT_THAT(OutputOf(fmt::format("JAVA_OPT=-Duser.home={}/ mqbroker -m", home_.string())),
              HasSubstr("exit 0: "));
}

// CONFIG-17.
TEST_F(Daemons, FindTheFileOfTheProxyAsApacheDoes) {
  Write("h/conf/rmq-proxy.json", R"({"grpcServerPort": "many"})");
  std::filesystem::create_directory(home_ / "h/bin");
  std::filesystem::copy_file(
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "../../bin/mqproxy",
      home_ / "h/bin/mqproxy");
  for (const std::string command :
       {"ROCKETMQ_HOME=h mqproxy", "ROCKETMQ_HOME=h mqbroker --enable-proxy -p", "h/bin/mqproxy",
        "ROCKETMQ_HOME=x JAVA_OPT=-Drocketmq.home.dir=h mqproxy",
        "ROCKETMQ_HOME=x RMQ_PROXY_HOME=h mqproxy", "JAVA_OPT=-DRMQ_PROXY_HOME=h mqproxy",
        "JAVA_OPT=-Dcom.rocketmq.proxy.configPath=h/conf/rmq-proxy.json mqproxy"}) {
    EXPECT_THAT(OutputOf(command), HasSubstr("h/conf/rmq-proxy.json: grpcServerPort: ")) << command;
  }
  EXPECT_THAT(OutputOf("ROCKETMQ_HOME=x mqproxy"), HasSubstr("name a NameServer"));
}

// CONFIG-17.
TEST_F(Daemons, FindTheFileOfABrokerWithAProxyAsApacheDoes) {
  Write("h/conf/broker.conf", "listenPort=many\n");
  const auto is_read = HasSubstr("h/conf/broker.conf:1: listenPort");
  EXPECT_THAT(OutputOf("ROCKETMQ_HOME=h mqbroker --enable-proxy"), is_read);
  EXPECT_THAT(OutputOf("ROCKETMQ_HOME=h mqproxy -pm local"), is_read);
  EXPECT_THAT(OutputOf("ROCKETMQ_HOME=h mqbroker -m"), HasSubstr("exit 0: "));
  Write("p.json", R"({"brokerConfigPath": "h/conf/broker.conf"})");
  EXPECT_THAT(OutputOf("mqbroker --enable-proxy -pc p.json"), is_read);
}

// CONFIG-17.
TEST_F(Daemons, FindTheFileOfABrokerWhereApachesImageHasIt) {
  Write("rocketmq/rocketmq-5.3.2/conf/broker.conf", "brokerName=shop\n");
  Write("ann/rocketmq-5.3.2/conf/broker.conf", "brokerName=shop\n");
  const auto settings_of = [&](std::string_view user) {
    return OutputOf(fmt::format("HOME={}/{} mqbroker --enable-proxy -m", home_.string(), user));
  };
  EXPECT_THAT(settings_of("rocketmq"), HasSubstr("brokerName=shop"));
  EXPECT_THAT(settings_of("ann"), AllOf(HasSubstr("exit 0: "), Not(HasSubstr("brokerName=shop"))));
}

// CONFIG-13, CONFIG-17. The certificate is none, so the proxy ends before it listens.
TEST_F(Daemons, FindTheCertificateAndTheNameServersOfTheProxyAsApacheDoes) {
  Write("h/conf/tls/rocketmq.crt", "none");
  Write("h/conf/tls/rocketmq.key", "none");
  EXPECT_THAT(OutputOf("ROCKETMQ_HOME=h JAVA_OPT=-Drocketmq.namesrv.addr=127.0.0.1:1 mqproxy"),
              AllOf(HasSubstr("exit 2: "), HasSubstr("h/conf/tls/rocketmq.")));
}

// ACCESS-33.
TEST_F(Daemons, FindTheAclFileThatAJavaOptionNames) {
  Write("b.conf", "aclEnable=true\n");
  Write("h/etc/users.yml", "acounts:\n");
  EXPECT_THAT(OutputOf("JAVA_OPT='-Drocketmq.home.dir=h -Drocketmq.acl.plain.file=/etc/users.yml' "
                       "mqbroker -c b.conf -m"),
              HasSubstr("h/etc/users.yml:1: acounts"));
}

// CONFIG-18.
TEST_F(Daemons, LeaveNoStoreBehindForAFileThatTheyHaveFound) {
  Write("store/config/topics.json", "{}");
  Write("h/conf/broker.conf", "storePathRootDir=other\n");
  const std::string command = "ROCKETMQ_HOME=h mqbroker --enable-proxy -m";
  const auto names_it = HasSubstr(home_.string() + "/store holds");
  EXPECT_THAT(OutputOf(command), AllOf(HasSubstr("exit 2: "), names_it));
  EXPECT_THAT(OutputOf(command + " -c h/conf/broker.conf"), HasSubstr("exit 0: "));
  Write("other/config/topics.json", "{}");
  EXPECT_THAT(OutputOf(command), AllOf(HasSubstr("exit 0: "), names_it));
  Write("h/conf/broker.conf", "brokerName=shop\n");
  EXPECT_THAT(OutputOf(command), AllOf(HasSubstr("brokerName=shop"), Not(names_it)));
}

// CONFIG-19.
TEST_F(Daemons, RefuseAProtectionInAPlaceWhereItDoesNothing) {
  Write("a.conf", "aclEnable=true\n");
  for (const std::string command :
       {"mqnamesrv -p -c a.conf", "mqfiltersrv -p -c a.conf", "mqbroker -m aclEnable=true",
        "JAVA_OPT=-DaclEnable=true mqbroker -m"}) {
    EXPECT_THAT(OutputOf(command), HasSubstr("exit 2: ")) << command;
  }
  Write("a.conf", "routeAuthenticationEnabled=true\n");
  EXPECT_THAT(OutputOf("mqbroker -m -c a.conf"), HasSubstr("exit 2: "));
}

// CONFIG-13.
TEST_F(Daemons, TakeTheModeOfTlsUnderTheNameInApachesGuide) {
  const std::string option = "JAVA_OPT='-Dorg.apache.rocketmq.remoting.ssl.mode=";
  EXPECT_THAT(OutputOf(option + "enforced' mqnamesrv -p"),
              HasSubstr("ssl.mode=enforced: not one of disabled, permissive, enforcing"));
  EXPECT_THAT(OutputOf(option + "enforcing' mqnamesrv -p"), HasSubstr("exit 0: "));
  EXPECT_THAT(OutputOf(option + "enforcing -Dtls.server.mode=permissive' mqnamesrv -p"),
              HasSubstr("exit 2: "));
}

// CONFIG-14.
TEST_F(Daemons, LogTheTimeWithItsZone) {
  EXPECT_THAT(OutputOf("TZ=IST-5:30 mqnamesrv -p"), ContainsRegex("[.][0-9]{3}[+]05:30 INFO "));
  EXPECT_THAT(OutputOf("TZ=NST+3:30 mqnamesrv -p"), ContainsRegex("[.][0-9]{3}-03:30 INFO "));
}

// CONFIG-14.
TEST_F(Daemons, TakeTheLogLevelFromFlagFileAndEnvironmentInThisOrder) {
  Write("a.conf", "logLevel=warn\nnoSuchKey=1\n");
  for (const std::string daemon : {"mqbroker", "mqnamesrv", "mqfiltersrv"}) {
    EXPECT_THAT(OutputOf("ROCKETMQ_LOG_LEVEL=ERROR " + daemon + " -p -c a.conf"),
                AllOf(HasSubstr(" WARN "), Not(HasSubstr(" INFO "))));
    EXPECT_THAT(OutputOf(daemon + " -p -c a.conf --log-level info"), HasSubstr(" INFO "));
    EXPECT_THAT(OutputOf("ROCKETMQ_LOG_LEVEL=ERROR " + daemon + " -p"), Not(HasSubstr(" INFO ")));
  }
  EXPECT_THAT(OutputOf("mqconsole --users= --log-level loud"),
              AllOf(HasSubstr("exit 2: "), HasSubstr("loud: not one of DEBUG, INFO, WARN, ERROR")));
}

// CONFIG-14.
TEST_F(Daemons, LogEachLineAsJsonWhateverItHolds) {
  Write("a.conf", "logFormat=json\nlistenPort=quote\"\\\\\\n\\u0001\xff\xed\xa0\x80组\n");
  for (const char* command : {"mqbroker -p -c a.conf", "mqconsole --users= --log-format json"}) {
    const std::string output = OutputOf(command);
    ASSERT_THAT(output, testing::StartsWith("exit 2: {"));
    for (std::string_view rest = std::string_view(output).substr(8); !rest.empty();) {
      const std::string_view line = TakePart(rest, '\n');
      EXPECT_TRUE(wire::IsUtf8(line) && wire::ParseJson(line).has_value()) << line;
    }
    EXPECT_THAT(output, ContainsRegex(R"("time":"[-0-9]+T[:.0-9]+[-+][:0-9]+","level":"ERROR")"));
  }
  EXPECT_THAT(OutputOf("mqbroker -p -c a.conf"), HasSubstr(R"(quote\"\\\n\u0001����组)"));
}

// CONFIG-14.
TEST_F(Daemons, LetNoTextBeginALogLineOfItsOwn) {
  Write("a.conf", "one\\ntwo=1\n");
  EXPECT_THAT(OutputOf("mqnamesrv -p -c a.conf"), HasSubstr(R"('one\ntwo')"));
}

// CONSOLE-19.
TEST_F(Daemons, MqstandaloneSaysWhereItListensAndItsConsoleAsksOtherMachinesForALogin) {
  const auto world = real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn}).value();
  world->Run([&](Context& main, runtime::Runtime& runtime) {
    Context ctx = main.WithTimeout(seconds(50));
    Command cluster(home_, fmt::format("mqstandalone --demo 0 --data d --store d {} "
                                       "--console-address 0.0.0.0",
                                       FreePortFlags(ctx, runtime)));
    const std::string start = cluster.ReadUntil("Ctrl-C");
    ASSERT_THAT(start, HasSubstr("serve only this machine"));
    EXPECT_THAT(start, HasSubstr(fmt::format("version {}", kVersion)));
    EXPECT_TRUE(std::filesystem::exists(home_ / "d/config/topics.json"));
    const Endpoint console = Endpoint::Parse(Captured(start, "http://([^/]+)/")).value();
    const std::string bearer = "Bearer " + Captured(start, R"(shown only now: (\S+))");
    EXPECT_EQ(http::Get(ctx, runtime, console, "/api/v1/topics").value().status, 401);
    EXPECT_EQ(http::Get(ctx, runtime, console, "/api/v1/topics", {{"Authorization", bearer}})
                  .value()
                  .status,
              200);
  });
}

// CONSOLE-19. A port that a server has on all addresses can't be taken on another one.
TEST_F(Daemons, MqstandaloneListensOnItsBindAddressOnly) {
  const auto world = real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn}).value();
  world->Run([&](Context& ctx, runtime::Runtime& runtime) {
    Command cluster(home_, "mqstandalone --demo 0 --no-console --bind-address 127.0.0.1 " +
                               FreePortFlags(ctx, runtime));
    const std::string start = cluster.ReadUntil("Ctrl-C");
    ASSERT_THAT(start, AllOf(HasSubstr("Ctrl-C"), Not(HasSubstr("all addresses"))));
    for (const std::string server : {"NameServer", "Broker"}) {
      Endpoint at = Endpoint::Parse(Captured(start, server + R"( +(\S+))")).value();
      EXPECT_FALSE(runtime.network().Listen(ctx, at).has_value()) << server;
      at.ip = IpAddress::V4(127, 0, 0, 2);
      EXPECT_TRUE(runtime.network().Listen(ctx, at).has_value()) << server;
    }
  });
}

// CONFIG-14, CONFIG-15, METRICS-16, METRICS-17.
TEST_F(Daemons, ARunningOneMeasuresItsProcessAndItsRequestsAndChangesItsLog) {
  Write("n.conf",
        "bindAddress=127.0.0.1\nlistenPort=0\nmetricsExporterType=PROM\nmetricsPromExporterPort=0");
  Command server(home_, "mqnamesrv -c n.conf");
  const std::string start = server.ReadUntil("boot success");
  EXPECT_THAT(start, ContainsRegex(fmt::format("boot success.*version {}", kVersion)));
  const std::string address = Captured(start, R"(address (\S+))");
  const Endpoint exporter = Endpoint::Parse(Captured(start, R"(http://(\S+)/metrics)")).value();

  std::string page;
  const auto world = real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn}).value();
  world->Run([&](Context& main, runtime::Runtime& runtime) {
    Context ctx = main.WithTimeout(seconds(30));
    remoting::Client client(runtime, nullptr);
    const auto read = wire::MakeRequest(wire::RequestCode::kGetNamesrvConfig);
    EXPECT_TRUE(client.Call(ctx, address, read).has_value());
    page = http::Get(ctx, runtime, exporter, "/metrics").value().body;
    auto update = wire::MakeRequest(wire::RequestCode::kUpdateNamesrvConfig);
    update.body = Bytes::Copy("logFormat=JSON");
    EXPECT_TRUE(client.Call(ctx, address, update).has_value());
    client.Close(ctx);
  });
  const auto value = [&](const std::string& name) {
    return std::stod(Captured(page, "\n" + name + R"(\{[^}]*\} (\S+))"));
  };
  for (const char* name :
       {"rocketmq_rpc_latency_milliseconds_sum", "process_cpu_seconds_total",
        "process_resident_memory_bytes", "process_open_fds", "process_threads"}) {
    EXPECT_GT(value(name), 0) << name;
  }
  EXPECT_GT(value("process_virtual_memory_bytes"), value("process_resident_memory_bytes"));
  EXPECT_GT(value("process_max_fds"), value("process_open_fds"));
  EXPECT_NEAR(value("process_start_time_seconds"), value("rocketmq_start_time_seconds"), 60);
  EXPECT_THAT(server.ReadUntil("UPDATE_NAMESRV_CONFIG"), HasSubstr(R"({"time":)"));
}

}  // namespace
}  // namespace rmq::apps
