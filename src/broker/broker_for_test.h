// What the tests of this folder share: a broker on a machine of its own, a client that asks it, and
// requests in a few words.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "remoting/client.h"
#include "remoting/connection.h"
#include "sim/sim_test.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/message.h"
#include "wire/pull_headers.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"

namespace rmq::broker {

using KeyValues = std::vector<std::pair<std::string, std::string>>;

inline constexpr std::string_view kTopicsFile = "/store/config/topics.json";
inline constexpr std::string_view kTablesFile = "/store/config/tables";

// One broker, run by the function that the real daemon runs. Small files, port 10911, /store,
// and ASYNC_FLUSH, under which a test can lose the end of the log.
class TestBroker {
 public:
  explicit TestBroker(sim::Simulation& sim, const std::string& name = "broker-a");
  ~TestBroker();  // kills it

  // Starts it with these keys over the small defaults; `keys` replaces those of the last start.
  void Start(KeyValues keys);
  void Start() { Start(keys_); }
  // The same, and waits until it serves. False: it ended, see `error`.
  bool StartAndWait(Context& ctx, KeyValues keys);
  bool StartAndWait(Context& ctx) { return StartAndWait(ctx, keys_); }
  // As SIGTERM, and waits for its end. False: it ended with an error.
  bool StopAndWait(Context& ctx);
  void Kill();
  void PowerCut();

  std::string address() const;
  sim::Machine& machine() { return *machine_; }
  sim::Disk& disk() { return machine_->disk(); }
  sim::Process& process() { return *process_; }
  bool serving() const { return serving_; }
  // The address that it said at its start.
  const std::string& announced() const { return announced_; }
  const std::optional<Error>& error() const { return error_; }
  // The file /broker.conf, which it reads from the next start on.
  void WriteConfigFile(std::string_view text);
  // From the next start on, flushDiskType is set only by a test's keys or its file.
  void UseDefaultFlushMode() { uses_default_flush_mode_ = true; }

 private:
  sim::Simulation& sim_;
  sim::Machine* machine_;
  sim::Process* process_ = nullptr;
  const std::string name_;
  std::string config_file_;
  KeyValues keys_;
  bool uses_default_flush_mode_ = false;
  int life_ = 0;
  bool serving_ = false;
  std::string announced_;
  std::optional<Error> error_;
};

using sim::TheWarnings;
using sim::WithWarnings;

// One client: one connection to each broker, and what brokers ask of it.
class TestClient : public remoting::RequestHandler {
 public:
  TestClient(Context& ctx, sim::Simulation& sim) : ctx_(ctx), client_(sim.runtime(), this) {}
  ~TestClient() override { client_.Close(ctx_); }

  // Fails the test, and answers with code -1, if there is no answer within 40 s.
  wire::RemotingCommand Ask(const TestBroker& broker, wire::RemotingCommand request);
  wire::ResponseCode CodeOf(const TestBroker& broker, wire::RemotingCommand request) {
    return Ask(broker, std::move(request)).response_code();
  }
  std::string TextOf(const TestBroker& broker, wire::RemotingCommand request) {
    return std::string(Ask(broker, std::move(request)).body.text());
  }
  void AskAsync(const TestBroker& broker, wire::RemotingCommand request,
                std::optional<wire::RemotingCommand>& answer);
  void Disconnect(const TestBroker& broker) { client_.Disconnect(broker.address()); }
  remoting::Client& client() { return client_; }

  // What brokers have asked; answered with success and the request's own body.
  const std::vector<wire::RemotingCommand>& asked() const { return asked_; }
  size_t asked(wire::RequestCode code) const;
  bool answers = true;

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override;
  void ConnectionClosed(remoting::Connection&) override {}
  uint32_t MaxFrameSize() const override { return INT32_MAX; }

 private:
  Context& ctx_;
  remoting::Client client_;
  std::vector<wire::RemotingCommand> asked_;
};

// --- requests ---

struct SendSpec {
  std::string topic = "T";
  std::string body = "hello";
  int32_t queue_id = 0;
  std::string properties;
  std::string default_topic = "TBW102";
  int32_t default_topic_queue_nums = 4;
  int32_t reconsume_times = 0;
  std::optional<int32_t> max_reconsume_times;
  bool batch = false;
};
wire::RemotingCommand SendRequest(const SendSpec& spec,
                                  wire::RequestCode code = wire::RequestCode::kSendMessageV2);

struct PullSpec {
  std::string group = "G";
  std::string topic = "T";
  int32_t queue_id = 0;
  int64_t offset = 0;
  int32_t count = 32;
  std::string subscription = "*";
  std::optional<int64_t> commit;
  std::optional<int64_t> suspend_ms;
  bool with_subscription = true;
};
wire::RemotingCommand PullRequestOf(const PullSpec& spec,
                                    wire::RequestCode code = wire::RequestCode::kPullMessage);

wire::RemotingCommand CommitRequest(std::string_view group, std::string_view topic,
                                    int32_t queue_id, int64_t offset);
wire::RemotingCommand CommittedRequest(std::string_view group, std::string_view topic,
                                       int32_t queue_id, bool zero_if_not_found = true);
wire::RemotingCommand HeartbeatRequest(const wire::HeartbeatData& heartbeat);
// One member of a clustering group that subscribes to `topic`.
wire::HeartbeatData ConsumerHeartbeat(std::string_view client_id, std::string_view group,
                                      std::string_view topic, std::string_view expression = "*",
                                      int64_t version = 1);
wire::RemotingCommand CreateTopicRequest(std::string_view topic, int32_t queues = 4,
                                         int32_t perm = 6);
// `attributes` as mqadmin's -a: "+key=value,-key".
wire::RemotingCommand CreateTopicWith(std::string_view topic, std::string_view attributes);
// A request that no typed header can make: what a hostile client may send.
wire::RemotingCommand RawRequest(wire::RequestCode code,
                                 const std::vector<std::pair<std::string, std::string>>& fields,
                                 std::string_view body = {});
// Lines of a .properties file.
wire::RemotingCommand ConfigRequest(std::string_view text);
// One property of a message, as SendSpec has them.
std::string Property(std::string_view name, std::string_view value);

// --- answers ---

// The number of a field; -999 without it.
int64_t Number(const wire::RemotingCommand& answer, std::string_view field);
// The first message that a pull has brought. Its views point into `answer`.
wire::StoredMessage FirstPulled(const wire::RemotingCommand& answer);
// The bodies of the messages that a pull has brought.
std::vector<std::string> BodiesOf(const wire::RemotingCommand& answer);

// What the first queue of a topic shows. Asked over a new connection: the last one may be older
// than the broker's life, or have been idle.
std::vector<std::string> VisibleBodies(TestClient& client, const TestBroker& broker,
                                       const std::string& topic = "T");

// Sends a message and returns its queue offset, -1 for a refusal.
int64_t Send(TestClient& client, const TestBroker& broker, const SendSpec& spec);
// The CommitLog offset of the first message in queue 0 of T. Metadata records lie in front of it.
int64_t FirstMessageAt(TestClient& client, const TestBroker& broker);
// As a consumer's first heartbeat or an operator does it.
void MakeGroup(TestClient& client, const TestBroker& broker, std::string_view group);
// The rows of GET_BROKER_RUNTIME_INFO.
std::map<std::string, std::string> RuntimeInfo(TestClient& client, const TestBroker& broker);
// The reasons for which the broker has dropped messages, with their counts.
using DropCounts = std::map<std::string, int64_t>;
DropCounts Dropped(TestClient& client, const TestBroker& broker);
// The properties of the first message that a pull brings.
std::string PulledProperties(TestClient& client, const TestBroker& broker, const PullSpec& spec);
// The JSON of one table in the snapshot on the broker's disk. Empty: there is no snapshot.
std::string SavedTable(TestBroker& broker, std::string_view table);
// Replaces it, as an editor would.
void EditSavedTable(TestBroker& broker, std::string_view table, std::string_view json);
// The committed offset, -1 without one.
int64_t Committed(TestClient& client, const TestBroker& broker, std::string_view group,
                  std::string_view topic, int32_t queue_id);

}  // namespace rmq::broker
