#include "namesrv/name_server_handler.h"

#include <fmt/format.h>

#include <algorithm>

#include "access/response_proof.h"
#include "access/server_signature.h"
#include "base/marks.h"
#include "base/text.h"
#include "metrics/requests.h"
#include "runtime/log_event.h"
#include "wire/checksum.h"
#include "wire/inspection.h"
#include "wire/json_bean.h"
#include "wire/namesrv_headers.h"
#include "wire/register_broker_body.h"
#include "wire/route_data.h"

namespace rmq::namesrv {

using remoting::Access;
using remoting::Answer;
using remoting::On;
using wire::DataVersion;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

namespace {

constexpr std::string_view kZoneName = "__ZONE_NAME";
constexpr std::string_view kZoneMode = "__ZONE_MODE";
// Users find the answer by searching for this text.
constexpr std::string_view kFaq =
    "\nSee https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.";
constexpr milliseconds kNotifyTimeout{300};
// Each waits for the disk or for a broker in a fiber of its own.
constexpr size_t kMaxSlowRequests = 1000;
constexpr seconds kBrokersCheckTimeout{3};

}  // namespace

NameServerHandler::NameServerHandler(runtime::Runtime& runtime, NameServerConfig& config,
                                     config::Settings& settings)
    : runtime_(runtime),
      config_(config),
      settings_(settings),
      started_at_(runtime.clock().Now()),
      vanished_(config.vanished_reserved_hours),
      routes_(config.routes,
              [this](wire::VanishedGroup group) {
                vanished_.Add(std::move(group), runtime_.clock().Now());
              }),
      fifo_file_(runtime, config.kv_config_path),
      kv_(runtime.files(), config.kv_config_path),
      client_(runtime, nullptr),
      guard_(runtime, config, routes_, client_),
      changes_(runtime),
      dispatcher_(runtime, gate_, Guarded(Requests()),
                  {.who = "name server",
                   .max_in_fibers = kMaxSlowRequests,
                   .refuse = [this](const Request& request) { return RefusalOf(request); },
                   .changes = {.journal = &changes_, .server = "NameServer"}}) {
  client_.SignWith(access::ServerSignerFor(config.access.inner_user));
}

Result<void> NameServerHandler::Load(Context& ctx) {
  const Result<void> loaded = kv_.Load(ctx, runtime_.log());
  if (!loaded.has_value()) return Fail(WithContext(loaded.error(), "kvConfigPath"));
  FifoTopics::Table stored = fifo_file_.Load(ctx);
  for (const auto& [name, group] : stored.groups) {
    vanished_.Add({.cluster = group.cluster, .name = name, .address = group.address}, ctx.Now());
  }
  fifo_topics_.Restore(std::move(stored));
  guard_.Start(gate_);
  return {};
}

void NameServerHandler::Close(Context& ctx) {
  gate_.Close(ctx);
  client_.Close(ctx);
}

// What a NameServer answers. Rules: spec/wire/name-server.md.
std::vector<NameServerHandler::Row> NameServerHandler::Requests() {
  using enum Rule;
  using Code = RequestCode;
  using Self = NameServerHandler;
  const auto list = [](auto make) {
    return remoting::QuickHandler(
        [make](Request& request) -> Answer { return request.OkWithJson(make()); });
  };
  // NS-25.
  const auto list_if = [](const bool& enabled, auto make) {
    return remoting::QuickHandler([&enabled, make](Request& request) -> Answer {
      if (!enabled) return request.Refuse(ResponseCode::kSystemError, "disable");
      return request.OkWithJson(make());
    });
  };
  return {
      {Code::kRegisterBroker, kServer, On(*this, &Self::RegisterBroker)},
      {Code::kUnregisterBroker, kServer, On(*this, &Self::UnregisterBroker)},
      {Code::kBrokerHeartbeat, kServer, On(*this, &Self::BrokerHeartbeat)},
      {Code::kQueryDataVersion, kServer, On(*this, &Self::QueryDataVersion)},
      {Code::kGetBrokerMemberGroup, kLookup, On(*this, &Self::BrokerMemberGroup)},
      {Code::kGetBrokerClusterInfo, kLookup, On(*this, &Self::ListClusters)},
      {wire::kForgetBrokerGroup, kUpdateCluster, On(*this, &Self::ForgetGroup), {Access::kDelete}},

      {Code::kGetRouteInfoByTopic,
       kLookup,
       On(*this, &Self::RouteOfTopic),
       {Access::kRead, "topic"}},
      {Code::kRegisterTopicInNamesrv,
       kUpdateCluster,
       On(*this, &Self::RegisterTopic),
       {Access::kChange, "topic"}},
      {Code::kDeleteTopicInNamesrv,
       kDeleteTopic,
       On(*this, &Self::DeleteTopic),
       {Access::kDelete, "topic"}},
      {Code::kWipeWritePermOfBroker,
       kUpdateCluster,
       On(*this, &Self::WipeWritePermission),
       {Access::kChange}},
      {Code::kAddWritePermOfBroker,
       kUpdateCluster,
       On(*this, &Self::AddWritePermission),
       {Access::kChange}},
      {Code::kGetTopicsByCluster, kLookup, On(*this, &Self::TopicsOfCluster)},
      {Code::kGetSystemTopicListFromNs, kLookup, list([this] { return routes_.SystemTopics(); })},
      {Code::kGetAllTopicListFromNameServer, kLookup,
       list_if(config_.enable_all_topic_list, [this] { return routes_.AllTopics(); })},
      {Code::kGetUnitTopicList, kLookup,
       list_if(config_.enable_topic_list, [this] { return routes_.UnitTopics(); })},
      {Code::kGetHasUnitSubTopicList, kLookup,
       list_if(config_.enable_topic_list, [this] { return routes_.UnitSubTopics(); })},
      {Code::kGetHasUnitSubUnunitTopicList, kLookup,
       list_if(config_.enable_topic_list, [this] { return routes_.UnitSubButNotUnitTopics(); })},

      {Code::kGetKvConfig, kLookup, On(*this, &Self::GetKv)},
      {Code::kGetKvListByNamespace, kLookup, On(*this, &Self::KvOfNamespace)},
      {Code::kPutKvConfig, kPutKey, On(*this, &Self::PutKv), {Access::kChange}},
      {Code::kDeleteKvConfig, kDeleteKey, On(*this, &Self::DeleteKv), {Access::kDelete}},
      {Code::kListChanges, kGetCluster, On(changes_, &remoting::ChangeJournal::List)},
      {Code::kGetNamesrvConfig, kGetCluster, On(*this, &Self::ReadConfig)},
      {Code::kUpdateNamesrvConfig,
       kUpdateCluster,
       On(*this, &Self::UpdateConfig),
       {Access::kChange}},
  };
}

std::vector<remoting::RequestEntry> NameServerHandler::Guarded(std::vector<Row> rows) {
  std::vector<remoting::RequestEntry> entries;
  for (Row& row : rows) {
    rules_.emplace(row.entry.code, row.rule);
    remoting::Handler& handler = entries.emplace_back(std::move(row.entry)).handler;
    handler = BehindBrokersCheck(row.rule, handler);
  }
  return entries;
}

remoting::Handler NameServerHandler::BehindBrokersCheck(Rule rule,
                                                        const remoting::Handler& handler) {
  if (const auto* slow = std::get_if<remoting::SlowHandler>(&handler)) {
    return remoting::SlowHandler(
        [this, rule, serve = *slow](Context& ctx, Request& request) -> Answer {
          if (!guard_.NeedsBrokers(rule, request)) return serve(ctx, request);
          Context timed = ctx.WithTimeout(kBrokersCheckTimeout);
          if (auto refusal = guard_.CheckAtBrokers(timed, rule, request)) return refusal;
          return serve(ctx, request);
        });
  }
  return remoting::QuickHandler(
      [this, rule, serve = std::get<remoting::QuickHandler>(handler)](Request& request) -> Answer {
        if (!guard_.NeedsBrokers(rule, request)) return serve(request);
        return dispatcher_.InFiber(std::move(request), kBrokersCheckTimeout,
                                   [this, rule, &serve](Context& ctx, Request& moved) -> Answer {
                                     if (auto refusal = guard_.CheckAtBrokers(ctx, rule, moved))
                                       return refusal;
                                     return serve(moved);
                                   });
      });
}

// A request without a rule has no handler either. Probes are among those (CONN-16).
NameServerGuard::Refusal NameServerHandler::RefusalOf(const Request& request) {
  const auto rule = rules_.find(request.code());
  return rule == rules_.end() ? std::nullopt : guard_.RefusalOf(rule->second, request);
}

// --- brokers ---

Answer NameServerHandler::RegisterBroker(Request& request) {
  Result<Registration> registration = ReadRegistration(request);
  RMQ_SOMETIMES("namesrv: a registration can't be read", !registration.has_value());
  if (!registration.has_value()) return Fail(registration.error());
  if (registration->changes_since.has_value() && !routes_.CanTakeChanges(*registration)) {
    return request.Refuse(ResponseCode::kQueryNotFound, "register all topics");
  }
  registration->proves_responses = guard_.SenderProvesResponses(request.command());
  const BrokerAddress broker = registration->broker;
  const std::string name = registration->broker_name;
  const int64_t id = registration->broker_id;
  const bool is_new = routes_.FindDataVersion(broker) == nullptr;
  WatchForDuplicate(request, name, id, broker.address);
  const std::set<std::string> fifo_topics = fifo_topics_.TopicsAfter(*registration);

  Result<Registered> registered =
      routes_.Register(*std::move(registration), runtime_.clock().Now());
  if (!registered.has_value()) {
    RMQ_REACHED("namesrv: a registration is refused");
    RMQ_LOG(runtime_.log(), kWarn, "namesrv", "refused {}", registered.error().message());
    return request.Refuse(ResponseCode::kSystemError, "register broker failed");
  }
  if (routes_.HasGroup(name)) vanished_.Remove(name);
  if (routes_.MasterOf(name) == broker.address) {
    fifo_topics_.Note(name, broker, fifo_topics);
    UpdateFifoTopics();
  }
  if (is_new) {
    RMQ_REACHED("namesrv: a broker is new");
    RMQ_LOG(runtime_.log(), kInfo, "namesrv", "broker {} id {} at {} of {} registered", name, id,
            broker.address, broker.cluster);
  }
  if (!registered->displaced_master.empty()) {
    WarnOfDisplacedMaster(name, broker.address, registered->displaced_master);
  }
  if (registered->min_id_change.has_value()) Tell({*registered->min_id_change});

  wire::RemotingCommand response = request.OkWith(wire::RegisterBrokerResponseHeader{
      .ha_server_addr = registered->ha_address, .master_addr = registered->master_address});
  if (request.command().language == wire::LanguageCode::kCpp) {
    response.ext_fields.Set(wire::kTakesChangesField, true);
  }
  // NS-19.
  const auto* order_topics = kv_.FindNamespace(kOrderTopics);
  if (config_.return_order_topic_config_to_broker && order_topics != nullptr) {
    response.body = Bytes::Copy(wire::ToJson(wire::KVTable{.table = *order_topics}));
    access::AddProof(config_.access, request.command(), response);
  }
  return response;
}

// NS-40.
void NameServerHandler::WatchForDuplicate(const Request& request, const std::string& name,
                                          int64_t id, const std::string& address) {
  if (name.empty()) return;
  const auto other = duplicates_.Note({.scope = name,
                                       .id = fmt::to_string(id),
                                       .address = address,
                                       .incarnation = request.connection()->id()},
                                      runtime_.clock().Now());
  if (!other.has_value()) return;
  RMQ_LOG_EVENT(runtime_.log(), kWarn, "namesrv", "cluster.duplicate-identity",
                "the brokers at {} and {} both keep registering as {} with brokerId {}. Stop one "
                "of them, and check its brokerName, brokerId and brokerRole",
                *other, address, name, id);
}

// NS-27. Two masters of one name displace each other with each registration.
void NameServerHandler::WarnOfDisplacedMaster(const std::string& name, std::string_view by,
                                              std::string_view master) {
  constexpr size_t kMostNames = 100;
  const Tick now = runtime_.clock().Now();
  std::erase_if(displacement_warned_at_,
                [&](const auto& warned) { return now - warned.second >= minutes(1); });
  if (displacement_warned_at_.size() >= kMostNames) return;
  if (!displacement_warned_at_.try_emplace(name, now).second) return;
  RMQ_LOG(runtime_.log(), kWarn, "namesrv",
          "broker {}: {} has displaced the master {}, which is still registered. If both run, each "
          "acknowledges messages that the other lacks: check brokerName, brokerRole and "
          "enableDLegerCommitLog",
          name, by, master);
}

Result<Registration> NameServerHandler::ReadRegistration(const Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RegisterBrokerRequestHeader>());
  // NS-3: 0 means that the broker did not count.
  if (header.body_crc32 != 0 && static_cast<uint32_t>(header.body_crc32) !=
                                    wire::MessageBodyCrc(request.command().body.view())) {
    RMQ_REACHED("namesrv: a registration was damaged on its way");
    return Fail(ErrorCode::kCorruption, "crc32 not match");
  }
  Registration registration{
      .broker = {.cluster = header.cluster_name, .address = header.broker_addr},
      .broker_name = header.broker_name,
      .broker_id = header.broker_id,
      .ha_address = header.ha_server_addr,
      .zone_name = {},
      .enable_acting_master = header.enable_acting_master,
      .topics = {},
      // NS-30: a part of an Apache broker's table looks like a whole one.
      .has_all_topics = request.command().language == wire::LanguageCode::kCpp,
      .filter_servers = {},
      .connection_id = request.connection()->id()};
  if (header.heartbeat_timeout_millis.has_value()) {
    registration.heartbeat_timeout = milliseconds(
        std::clamp<int64_t>(*header.heartbeat_timeout_millis, 0, milliseconds(hours(24)).count()));
  }
  if (const auto since = request.command().ext_fields.Find(wire::kChangesSinceField)) {
    RMQ_TRY(registration.changes_since, wire::FromJson<wire::DataVersion>(*since));
    registration.has_all_topics = false;
  }
  if (const auto zone = request.command().ext_fields.Find(kZoneName))
    registration.zone_name = *zone;

  if (request.command().version < wire::kVersion3_0_11) {
    if (!request.command().body.empty()) {
      RMQ_TRY(auto topics, request.DecodeJson<wire::TopicConfigSerializeWrapper>());
      registration.topics.data_version = topics.data_version;
      registration.topics.topic_config_table = std::move(topics.topic_config_table);
    }
    return registration;
  }
  wire::RegisterBrokerBody body;
  if (!request.command().body.empty()) {
    RMQ_TRY(body, wire::DecodeRegisterBrokerBody(request.command().body.view(), header.compressed,
                                                 request.command().version));
  }
  registration.topics = std::move(body.topic_config_serialize_wrapper);
  registration.filter_servers = std::move(body.filter_server_list);
  return registration;
}

Answer NameServerHandler::UnregisterBroker(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UnRegisterBrokerRequestHeader>());
  const BrokerAddress broker{.cluster = header.cluster_name, .address = header.broker_addr};
  RMQ_SOMETIMES("namesrv: a farewell comes too late",
                !routes_.DecideUnregister(broker, request.connection()->id()).has_value());
  if (const auto removal = routes_.DecideUnregister(broker, request.connection()->id())) {
    RMQ_REACHED("namesrv: a broker says goodbye");
    Remove({*removal}, "said goodbye");
  }
  return request.Ok();
}

Answer NameServerHandler::BrokerHeartbeat(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::BrokerHeartbeatRequestHeader>());
  routes_.Heartbeat({.cluster = header.cluster_name, .address = header.broker_addr},
                    request.connection()->id(), runtime_.clock().Now());
  return request.Ok();
}

Answer NameServerHandler::QueryDataVersion(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryDataVersionRequestHeader>());
  const auto theirs = request.DecodeJson<DataVersion>();
  if (!theirs.has_value()) return Fail(theirs.error());
  const BrokerAddress broker{.cluster = header.cluster_name, .address = header.broker_addr};
  routes_.Heartbeat(broker, request.connection()->id(), runtime_.clock().Now());
  WatchForDuplicate(request, header.broker_name, header.broker_id, header.broker_addr);
  const DataVersion* ours = routes_.FindDataVersion(broker);
  const bool changed = ours == nullptr || *ours != *theirs || routes_.IsDisplaced(broker);
  wire::RemotingCommand response =
      request.OkWith(wire::QueryDataVersionResponseHeader{.changed = changed});
  if (ours != nullptr) response.body = Bytes::Copy(wire::ToJson(*ours));
  return response;
}

Answer NameServerHandler::BrokerMemberGroup(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetBrokerMemberGroupRequestHeader>());
  const wire::BrokerMemberGroup group = routes_.Members(header.cluster_name, header.broker_name);
  wire::RemotingCommand response =
      request.OkWithJson(wire::GetBrokerMemberGroupResponseBody{.broker_member_group = group});
  // HA-23: a promoted slave takes a later term.
  int64_t term = 0;
  for (const auto& [id, address] : group.broker_addrs) {
    const DataVersion* version = routes_.FindDataVersion({header.cluster_name, address});
    if (version != nullptr) term = std::max(term, version->state_version);
  }
  if (term > 0) response.ext_fields.Set("stateVersion", fmt::to_string(term));
  access::AddProof(config_.access, request.command(), response);
  return response;
}

// NS-32.
Answer NameServerHandler::ListClusters(Request& request) {
  if (request.command().ext_fields.Find(wire::kInspectField) != wire::kInspectVanished) {
    return request.OkWithJson(routes_.Clusters());
  }
  wire::RemotingCommand response = request.OkWithJson(wire::ClusterView{
      .registered = routes_.Clusters(), .vanished = vanished_.List(runtime_.clock().Now())});
  response.ext_fields.Set(wire::kInspectField, wire::kInspectVanished);
  return response;
}

// NS-33.
Answer NameServerHandler::ForgetGroup(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ForgetBrokerGroupRequestHeader>());
  if (routes_.HasGroup(header.broker_name)) {
    return request.Refuse(
        ResponseCode::kSystemError,
        fmt::format("{} is registered. Stop all its members first", header.broker_name));
  }
  if (vanished_.Forget(header.cluster, header.broker_name, runtime_.clock().Now())) {
    RMQ_LOG(runtime_.log(), kInfo, "namesrv", "forgot the vanished broker {} of {}",
            header.broker_name, header.cluster);
    UpdateFifoTopics();
  }
  return request.Ok();
}

// NS-11, as RemoveExpired.
void NameServerHandler::ConnectionClosed(remoting::Connection& connection) {
  guard_.ConnectionClosed(connection.id());
  RMQ_SOMETIMES("namesrv: the connection of a broker ends",
                !routes_.DecideClosed(connection.id()).empty());
  Remove(routes_.DecideClosed(connection.id()), "closed its connection");
}

std::vector<uint64_t> NameServerHandler::RemoveExpired() {
  const std::vector<Removal> expired = routes_.DecideExpired(runtime_.clock().Now());
  RMQ_SOMETIMES("namesrv: a broker is silent for too long", !expired.empty());
  Remove(expired, "was silent for too long");
  UpdateFifoTopics();
  std::vector<uint64_t> connections;
  for (const Removal& removal : expired) connections.push_back(removal.connection_id);
  return connections;
}

// NS-34.
void NameServerHandler::UpdateFifoTopics() {
  const Tick now = runtime_.clock().Now();
  fifo_topics_.DeleteGroupsIf([&](const std::string& name) {
    return !routes_.HasGroup(name) && !vanished_.IsAwaited(name, now);
  });
  fifo_topics_.FollowRoutes();
  fifo_file_.StoreSoon(gate_, fifo_topics_.ToStore());
}

void NameServerHandler::Remove(const std::vector<Removal>& removals, std::string_view why) {
  // An operator may have taken the write permission just before the broker's stop.
  if (!removals.empty()) fifo_topics_.FollowRoutes();
  for (const Removal& removal : removals) {
    RMQ_LOG(runtime_.log(), kInfo, "namesrv", "broker at {} of {} {}: removed",
            removal.broker.address, removal.broker.cluster, why);
  }
  Tell(routes_.Remove(removals));
}

// NS-15. Nobody answers: who misses it learns it with its next registration.
void NameServerHandler::Tell(const std::vector<MinBrokerIdChange>& changes) {
  if (!config_.notify_min_broker_id_changed) return;
  for (const MinBrokerIdChange& change : changes) {
    for (const std::string& address : change.notify) {
      RemotingCommand request = wire::MakeRequest(
          RequestCode::kNotifyMinBrokerIdChange,
          wire::NotifyMinBrokerIdChangeRequestHeader{.min_broker_id = change.min_broker_id,
                                                     .broker_name = {},
                                                     .min_broker_addr = change.min_broker_address,
                                                     .offline_broker_addr = change.offline_address,
                                                     .ha_broker_addr = change.ha_address});
      runtime_.executor().Spawn(
          gate_, "notify min broker id",
          [this, address, request = std::move(request)](Context& ctx) mutable {
            Context quick = ctx.WithTimeout(kNotifyTimeout);
            const Result<void> sent = client_.SendOneway(quick, address, std::move(request));
            if (sent.has_value()) return;
            RMQ_LOG(runtime_.log(), kWarn, "namesrv", "can't tell {} the lowest brokerId: {}",
                    address, sent.error().ToString());
          });
    }
  }
}

// --- routes and topics ---

// NS-17.
bool NameServerHandler::serving() const {
  return !config_.need_wait_for_service ||
         runtime_.clock().Now() >= started_at_ + seconds(config_.wait_seconds_for_service);
}

// METRICS-13.
metrics::Readiness NameServerHandler::CheckReadiness() {
  if (!serving()) return {.state = "waits for brokers (needWaitForService)"};
  return {.ready = true, .state = fmt::format("knows {} brokers", routes_.broker_count())};
}

Result<void> NameServerHandler::Measure(Context&, metrics::Page& page) {
  page.Gauge("rocketmq_namesrv_brokers", "Brokers that are registered, masters and replicas.")
      .Add(static_cast<int64_t>(routes_.broker_count()));
  page.Gauge("rocketmq_namesrv_topics", "Topics that have a route.")
      .Add(static_cast<int64_t>(routes_.topic_count()));
  metrics::MeasureRequests(dispatcher_.stats(), page);
  return {};
}

// NS-16.
Answer NameServerHandler::RouteOfTopic(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetRouteInfoRequestHeader>());
  if (!serving()) {
    return request.Refuse(ResponseCode::kSystemError, "name server not ready");
  }
  std::optional<wire::TopicRouteData> route = routes_.FindRoute(header.topic);
  if (!route.has_value()) {
    RMQ_REACHED("namesrv: a route to an unknown topic is asked for");
    return request.Refuse(
        ResponseCode::kTopicNotExist,
        fmt::format("No topic route info in name server for the topic: {}{}", header.topic, kFaq));
  }
  if (config_.order_message_enable) route->order_topic_conf = kv_.Get(kOrderTopics, header.topic);
  const auto zone = request.command().ext_fields.Find(kZoneName);
  if (IsTrue(request.command().ext_fields.Find(kZoneMode)) && zone.has_value() && !zone->empty()) {
    KeepZone(*route, *zone);
  } else if (!route->order_topic_conf.has_value()) {
    route->order_topic_conf = fifo_topics_.OrderTopicConf(header.topic, *route);
  }
  wire::RemotingCommand response = request.Ok();
  response.body = Bytes::Copy(wire::TopicRouteDataToJson(
      *route, request.command().version, header.accept_standard_json_only.value_or(false)));
  return response;
}

Answer NameServerHandler::RegisterTopic(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RegisterTopicRequestHeader>());
  const auto route = request.DecodeJson<wire::TopicRouteData>();
  if (!route.has_value()) return Fail(route.error());
  if (!route->queue_datas.empty() && !routes_.RegisterTopic(header.topic, route->queue_datas)) {
    RMQ_LOG(runtime_.log(), kWarn, "namesrv", "topic {} of an unknown broker: not registered",
            header.topic);
  }
  return request.Ok();
}

Answer NameServerHandler::DeleteTopic(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteTopicFromNamesrvRequestHeader>());
  if (header.cluster_name.empty()) {
    routes_.DeleteTopic(header.topic);
  } else {
    routes_.DeleteTopic(header.topic, header.cluster_name);
  }
  fifo_topics_.DeleteTopic(header.topic, header.cluster_name);
  UpdateFifoTopics();
  return request.Ok();
}

Answer NameServerHandler::WipeWritePermission(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::WipeWritePermOfBrokerRequestHeader>());
  const int32_t topics = routes_.WipeWritePermission(header.broker_name);
  RMQ_LOG(runtime_.log(), kInfo, "namesrv", "wiped write permission of {} in {} topics",
          header.broker_name, topics);
  return request.OkWith(wire::WipeWritePermOfBrokerResponseHeader{.wipe_topic_count = topics});
}

Answer NameServerHandler::AddWritePermission(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::AddWritePermOfBrokerRequestHeader>());
  const int32_t topics = routes_.AddWritePermission(header.broker_name);
  RMQ_LOG(runtime_.log(), kInfo, "namesrv", "gave write permission of {} in {} topics",
          header.broker_name, topics);
  return request.OkWith(wire::AddWritePermOfBrokerResponseHeader{.add_topic_count = topics});
}

Answer NameServerHandler::TopicsOfCluster(Request& request) {
  if (!config_.enable_topic_list) {
    return request.Refuse(ResponseCode::kSystemError, "disable");
  }
  RMQ_TRY(const auto header, request.Decode<wire::GetTopicsByClusterRequestHeader>());
  return request.OkWithJson(routes_.TopicsOfCluster(header.cluster));
}

// --- stored texts ---

Answer NameServerHandler::GetKv(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetKVConfigRequestHeader>());
  const std::optional<std::string> value = kv_.Get(header.kv_namespace, header.key);
  if (value.has_value()) {
    wire::RemotingCommand response = request.Ok();
    response.ext_fields.Set("value", *value);  // Also an empty one.
    return response;
  }
  return request.Refuse(
      ResponseCode::kQueryNotFound,
      fmt::format("No config item, Namespace: {} Key: {}", header.kv_namespace, header.key));
}

Answer NameServerHandler::KvOfNamespace(Request& request) {
  if (request.command().ext_fields.Find(wire::kInspectField) == wire::kInspectNamespaces) {
    wire::RemotingCommand response = request.OkWithJson(kv_.Namespaces());
    response.ext_fields.Set(wire::kInspectField, wire::kInspectNamespaces);
    return response;
  }
  RMQ_TRY(const auto header, request.Decode<wire::GetKVListByNamespaceRequestHeader>());
  const auto* table = kv_.FindNamespace(header.kv_namespace);
  if (table != nullptr) return request.OkWithJson(wire::KVTable{.table = *table});
  return request.Refuse(ResponseCode::kQueryNotFound,
                        fmt::format("No config item, Namespace: {}", header.kv_namespace));
}

void NameServerHandler::NoteKv(Request& request, std::string_view name_space, std::string_view key,
                               std::optional<std::string_view> value) const {
  request.changed_values().Note(fmt::format("{} {}", name_space, key), kv_.Get(name_space, key),
                                value);
}

Answer NameServerHandler::PutKv(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::PutKVConfigRequestHeader>());
  NoteKv(request, header.kv_namespace, header.key, header.value);
  RMQ_TRY(kv_.Put(ctx, header.kv_namespace, header.key, header.value));
  return request.Ok();
}

Answer NameServerHandler::DeleteKv(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteKVConfigRequestHeader>());
  NoteKv(request, header.kv_namespace, header.key, std::nullopt);
  RMQ_TRY(kv_.Delete(ctx, header.kv_namespace, header.key));
  return request.Ok();
}

Answer NameServerHandler::ReadConfig(Request& request) {
  wire::RemotingCommand response = request.Ok();
  settings_.Show(request.command(), response);
  return response;
}

// NS-20.
Answer NameServerHandler::UpdateConfig(Context& ctx, Request& request) {
  auto [code, remark] =
      settings_.Update(ctx, request.command().body.text(), &request.changed_values());
  return request.Refuse(code, std::move(remark));
}

}  // namespace rmq::namesrv
