// Makes the requests of a RequestScript, and compares the responses with it.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "base/text.h"
#include "harness/cluster/broker_view.h"
#include "harness/model/lease_rule.h"
#include "harness/workloads/request_scripts.h"
#include "runtime/gate.h"
#include "wire/assignment.h"
#include "wire/message_id.h"
#include "wire/properties_text.h"

namespace rmq::simtest {
namespace {

using ScriptFields = std::map<std::string, std::string>;

constexpr milliseconds kTimeToBeHeld{100};
constexpr milliseconds kPauseOfRepeatedStep{500};

struct ScriptVerb {
  std::string_view name;
  wire::RequestCode code;
  std::string_view fields;  // in addition to kFieldsOfAllVerbs
};
constexpr std::string_view kFieldsOfAllVerbs =
    "topic=$T queueId=0 consumerGroup=$G producerGroup=$G clientId=c after=0 within=1700";
constexpr std::string_view kFieldsOfSends =
    "defaultTopic=none defaultTopicQueueNums=1 sysFlag=0 bornTimestamp=1 flag=0 body=a "
    "UNIQ_KEY=$id KEYS=$id";

const ScriptVerb& VerbNamed(std::string_view name) {
  using enum wire::RequestCode;
  // clang-format off
  static constexpr auto kVerbs = std::to_array<ScriptVerb>({
      {"set", kUpdateBrokerConfig, ""},  // The runner restores the setting.
      {"topic", kUpdateAndCreateTopic, "queues=2 readQueueNums=$queues writeQueueNums=$queues perm=6"},
      {"config", kGetTopicConfig, ""},
      {"delete", kDeleteTopicInBroker, ""},
      {"group", kUpdateAndCreateSubscriptionGroup, R"(with="brokerId":0 body={"groupName":"$consumerGroup",$with})"},
      {"ungroup", kDeleteSubscriptionGroup, "groupName=$G"},
      {"reset", kInvokeBrokerToResetOffset, "group=$G timestamp=0 isForce=true"},
      {"purge", kPurgeTopic, ""},
      {"forbid", kUpdateAndGetGroupForbidden, "group=$G readable=false"},
      {"send", kSendMessage, kFieldsOfSends},
      {"reply", kSendReplyMessage, kFieldsOfSends},
      {"recall", kRecallMessage, "recallHandle=$timer"},
      {"timers", kGetTimerCheckPoint, ""},
      {"end", kEndTransaction, "tranStateTableOffset=$half commitLogOffset=$place commitOrRollback=12 msgId=$key"},
      {"back", kConsumerSendMsgBack, "offset=$place group=$G delayLevel=0"},
      {"view", kViewMessageById, "offset=$place"},
      {"pull", kPullMessage, "queueOffset=0 maxMsgNums=32 sysFlag=4 subscription=*"},
      {"litepull", kLitePullMessage, "queueOffset=0 maxMsgNums=32 sysFlag=4 subscription=*"},
      {"commit", kUpdateConsumerOffset, "commitOffset=0"},
      {"offset", kQueryConsumerOffset, "setZeroIfNotFound=false"},
      {"beat", kHeartBeat, R"(model=CLUSTERING type=PASSIVELY tags=* version=5 short=false body={"clientID":"$clientId","withoutSub":$short,"consumerDataSet":[{"groupName":"$consumerGroup","messageModel":"$model","consumeType":"CONSUME_$type","subscriptionDataSet":[{"topic":"$topic","subString":"$tags","subVersion":$version},{"topic":"%RETRY%$G","subString":"*"}]}]})"},
      {"leave", kUnregisterClient, "clientID=$clientId"},
      {"members", kGetConsumerListByGroup, ""},
      {"check", kCheckClientConfig, R"(body={"subscriptionData":{"expressionType":"SQL92","subString":"$sql"}})"},
      {"mode", kSetMessageRequestMode, R"(mode=POP share=0 body={"consumerGroup":"$consumerGroup","topic":"$topic","mode":"$mode","popShareQueueNum":$share})"},
      {"assign", kQueryAssignment, R"(model=CLUSTERING by=AVG body={"clientId":"$clientId","consumerGroup":"$G","topic":"$topic","messageModel":"$model","strategyName":"$by"})"},
      {"pop", kPopMessage, "queueId=-1 maxMsgNums=32 invisibleTime=60000 pollTime=0 initMode=0"},
      {"ack", kAckMessage, "offset=$popped extraInfo=$handle"},
      {"acks", kBatchAckMessage, R"(source=0 body={"acks":[{"b":"$bits","c":"$G","t":"$T","pt":$popTime,"r":"$source"}]})"},
      {"change", kChangeMessageInvisibleTime, "offset=$popped extraInfo=$handle invisibleTime=0"},
      {"lite", kLiteSubscriptionCtl, R"(do=PARTIAL_ADD names="x" option=POLICY value=0 with=,"offsetOption":{"type":"$option","value":$value} body={"subscriptionSet":[{"action":"$do","clientId":"$clientId","group":"$consumerGroup","topic":"$topic","liteTopicSet":[$names]$with}]})"},
      {"litepop", kPopLiteMessage, "maxMsgNum=1 invisibleTime=60000 pollTime=0"},
      {"register", kRegisterBroker, "at=ns brokerName=$G brokerAddr=10.9.9.9:1 clusterName=$G haServerAddr= brokerId=0 compressed=false"},
  });
  // clang-format on
  const auto* const verb = std::ranges::find(kVerbs, name, &ScriptVerb::name);
  RMQ_ASSERT(verb != kVerbs.end());
  return *verb;
}

ScriptFields ParseScriptFields(std::string_view text) {
  ScriptFields fields;
  while (!text.empty()) {
    std::string_view value = TakePart(text, ' ');
    const std::string name(TakePart(value, '='));
    if (!name.empty()) fields[name] = value;
  }
  return fields;
}

// MSG-33.
std::string BatchOfCopies(int count, std::string_view body, std::string_view properties) {
  std::string batch;
  for (int i = 0; i < count; ++i) {
    AppendBigEndian(batch, static_cast<uint32_t>(22 + body.size() + properties.size()));
    batch.append(12, '\0');
    AppendBigEndian(batch, static_cast<uint32_t>(body.size()));
    batch += body;
    AppendBigEndian(batch, static_cast<uint16_t>(properties.size()));
    batch += properties;
  }
  return batch;
}

// One attempt at a script.
class ScriptRunner {
 public:
  // `serial` makes its names and ids unique in the run.
  ScriptRunner(Context& ctx, Scene& scene, client::ClientInstance& client, int broker, int& serial)
      : ctx_(ctx),
        scene_(scene),
        client_(client),
        master_(scene.cluster.broker_at(broker)),
        other_(scene.cluster.broker_at((broker + 1) % scene.cluster.broker_count())),
        serial_(serial) {
    for (const char* name : {"T", "U", "G", "H"}) {
      known_[name] = fmt::format("script-{}{}", name, ++serial_);
    }
    known_["separator"] = wire::kPropertySeparator;
  }

  Result<void> Run(std::string_view steps) {
    Result<void> outcome;
    const auto take = [&](Context& own, std::string_view line) {
      const Result<void> taken = Take(own, line);
      if (taken.has_value()) return;
      outcome = Fail(taken.error().code(), fmt::format("`{}`: {}", line, taken.error().ToString()));
    };
    while (!steps.empty() && outcome.has_value()) {
      const std::string_view line = TakePart(steps, '\n');
      if (line.empty()) continue;
      runtime::TaskGroup step(ctx_);
      step.Spawn("step", [&](Context& own) { take(own, line); });
      const size_t held = line.find(" held=");
      for (char i = '0'; held != std::string_view::npos && i < line[held + 6]; ++i) {
        (void)ctx_.SleepFor(kTimeToBeHeld);
        take(ctx_, TakePart(steps, '\n'));
      }
      step.Wait();
    }
    if (!former_settings_.empty()) {
      RMQ_TRY(WithRetries(
          ctx_, [&] { return UpdateBrokerConfig(ctx_, client_, master_, former_settings_); }));
    }
    // The deletion ends a transaction that the script has left open.
    if (!outcome.has_value() && known_.contains("half")) (void)Take(ctx_, "delete");
    return outcome;
  }

 private:
  Result<void> Take(Context& ctx, std::string_view line) {
    const size_t arrow = std::min(line.find(" -> "), line.size());
    std::string_view asked = line.substr(0, arrow);
    const std::string_view expected = arrow == line.size() ? "SUCCESS" : line.substr(arrow + 4);
    const ScriptVerb& verb = VerbNamed(TakePart(asked, ' '));
    ScriptFields step =
        ParseScriptFields(fmt::format("{} {} {}", kFieldsOfAllVerbs, verb.fields, asked));
    if (verb.name == "set") RMQ_TRY(SaveSetting(ctx, step["body"] = asked));
    known_["id"] = fmt::format("5C{:030X}", ++serial_);
    const Tick earliest = ctx_.Now() + milliseconds(std::stoi(step["after"]));
    const bool is_repeated = asked.contains("after=") || asked.contains("within=");
    const Tick latest = earliest + milliseconds(is_repeated ? std::stoi(step["within"]) : 0);
    const std::string address = step["at"] == "ns"      ? scene_.cluster.name_server_address(0)
                                : step["at"] == "other" ? other_.address
                                                        : master_.address;
    for (;;) {
      RMQ_TRY(const auto response, client_.Call(ctx, address, RequestOf(verb, step)));
      std::string fault = Compare(Describe(verb, step, response), expected);
      if (fault.empty() && ctx_.Now() >= earliest) return {};
      if (fault.empty()) fault = "that too early";
      if (ctx_.Now() >= latest || fault == "that too early") {
        return Fail(ErrorCode::kCorruption, fmt::format("it gets {} ({})", fault, response.remark));
      }
      RMQ_TRY(ctx.SleepFor(kPauseOfRepeatedStep));
    }
  }

  Result<void> SaveSetting(Context& ctx, std::string_view line) {
    const std::string key(TakePart(line, '='));
    if (settings_.empty()) {
      RMQ_TRY(const auto all,
              Call(ctx, client_, master_, wire::MakeRequest(wire::RequestCode::kGetBrokerConfig)));
      RMQ_TRY(settings_, wire::ParseProperties(all.body.text()));
    }
    const auto former = std::ranges::find(settings_, key, &wire::ConfigProperty::key);
    if (former != settings_.end()) former_settings_ += fmt::format("{}={}\n", key, former->value);
    return {};
  }

  std::string Expand(std::string_view text, const ScriptFields& step) {
    if (text.starts_with("x*")) return std::string(std::stoul(std::string(text.substr(2))), 'x');
    std::string expanded(TakePart(text, '$'));
    while (!text.empty()) {
      const std::string_view part = TakePart(text, '$');
      const std::string name(part.begin(), std::ranges::find_if_not(part, ::isalpha));
      expanded += step.contains(name) ? Expand(step.at(name), step) : known_[name];
      expanded += part.substr(name.size());
    }
    return expanded;
  }

  wire::RemotingCommand RequestOf(const ScriptVerb& verb, const ScriptFields& step) {
    wire::RemotingCommand request = wire::MakeRequest(verb.code);
    std::string body;
    std::string properties;
    for (const auto& [name, text] : step) {
      const std::string value = Expand(text, step);
      if (name == "body") {
        body = value;
      } else if (std::islower(name.front()) != 0) {
        request.ext_fields.Set(name, value);
      } else if (!value.empty()) {
        wire::AppendProperty(properties, name, value);
      }
    }
    if (step.contains("records")) {
      body = BatchOfCopies(std::stoi(step.at("records")), body, std::exchange(properties, {}));
      request.ext_fields.Set("batch", true);
    }
    if (!properties.empty()) request.ext_fields.Set("properties", properties);
    request.body = Bytes::Copy(body);
    return request;
  }

  // All that a step can expect of a response.
  ScriptFields Describe(const ScriptVerb& verb, const ScriptFields& step,
                        const wire::RemotingCommand& response) {
    ScriptFields seen = {
        {"code", std::string(wire::ResponseCodeName(response.code))},
        {"has", std::string(response.body.text())},
        {"displaced", scene_.model.rule<LeaseRule>().TakeDisplacedClients(known_["G"])}};
    for (const auto& [name, value] : response.ext_fields) seen[std::string(name)] = value;
    if (const auto id = wire::OffsetMessageId::Parse(TextField(response, "msgId"))) {
      seen["place"] = fmt::to_string(id->physical_offset.value);
    }
    for (Slice rest = response.body.view(); const auto record = wire::DecodeStoredMessage(rest);) {
      seen["got"] += AsText(record->body);
      seen["place"] = fmt::to_string(record->physical_offset.value);
      seen["times"] = fmt::to_string(record->reconsume_times);
      for (const auto [name, value] : wire::PropertiesView(record->properties)) {
        seen[std::string(name)] = value;
      }
      rest = rest.subspan(record->total_size);
    }
    if (verb.name.ends_with("pop")) {
      const auto popped = client::ReadPopAnswer({.topic = Expand("$topic", step)}, "b", response);
      if (popped.has_value() && !popped->empty()) {
        seen["handle"] = popped->back().handle.ToString();
        seen["popped"] = fmt::to_string(popped->back().handle.offset);
      }
    } else if (verb.name == "assign") {
      const auto body = wire::FromJson<wire::QueryAssignmentResponseBody>(response.body);
      if (!body.has_value() || !body->assignments.has_value()) return seen;
      for (const auto& [queue, mode] : *body->assignments) {
        seen["got"] += fmt::format("{}{}", mode, queue.queue_id);
      }
    }
    return seen;
  }

  // Returns the first difference, or an empty text.
  std::string Compare(ScriptFields seen, std::string_view expected) {
    if (TakePart(expected, ' ') != seen["code"]) return seen["code"];
    for (const auto& [name, text] : ParseScriptFields(expected)) {
      if (text.starts_with('$')) known_.try_emplace(text.substr(1), seen[name]);
      const std::string value = Expand(text, {});
      if (name == "has" ? seen[name].contains(value) : seen[name] == value) continue;
      return fmt::format("{}={}", name, seen[name]);
    }
    if (seen["code"] != "SUCCESS") return {};
    for (auto& [name, value] : seen) known_[name] = std::move(value);
    return {};
  }

  Context& ctx_;
  Scene& scene_;
  client::ClientInstance& client_;
  const BrokerAt master_;
  const BrokerAt other_;
  int& serial_;
  ScriptFields known_;
  std::vector<wire::ConfigProperty> settings_;  // before the script
  std::string former_settings_;                 // of those that it has changed
};

}  // namespace

void RunRequestScripts(Context& ctx, Scene& scene) {
  sim::Simulation& sim = scene.cluster.sim();
  const auto client = MakeAdminClient(scene.cluster, sim.runtime(), "scripts");
  int serial = 0;
  for (const RequestScript& script : RequestScripts()) {
    // A broker with access control refuses the calls of one without it.
    if (script.calls_other_broker && scene.cluster.options().open_broker.has_value()) continue;
    const auto broker = static_cast<int>(
        sim.draws().Draw("script: broker", sim::kNoObject, scene.cluster.broker_count()));
    const Result<void> done = ScriptRunner(ctx, scene, *client, broker, serial).Run(script.steps);
    if (done.has_value()) continue;
    scene.oracle.Report("I20",
                        fmt::format("{} fails the script of {}: {}", Cluster::BrokerName(broker),
                                    script.subject, done.error().message()));
  }
  client->Close(ctx);
}

}  // namespace rmq::simtest
