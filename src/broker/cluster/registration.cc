#include "broker/cluster/registration.h"

#include <fmt/format.h>

#include <algorithm>

#include "access/server_signature.h"
#include "base/marks.h"
#include "broker/cluster/peers.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/namesrv_headers.h"
#include "wire/register_broker_body.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

// How soon a failed registration is tried again.
constexpr seconds kRetryAfterFailure{1};
constexpr seconds kFarewellTimeout{3};
constexpr seconds kQuestionPeriod{5};
constexpr seconds kQuestionTimeout{3};
// BROKER-102: a question waits behind a registration, which is given time to travel at 100 kB/s.
constexpr size_t kSlowestBytesPerMillisecond = 100;
// BROKER-90: three questions in a row have failed by then.
constexpr milliseconds kSilenceOfReplicatedBroker{15'000};
// DLEDGER-16: as long as requests wait for a new leader (HA-82).
constexpr seconds kSuccessorTimeout{3};
constexpr milliseconds kSuccessorPollInterval{50};
// Apache's broker looks names up every 2 min.
constexpr seconds kLookUpPeriod{120};
constexpr seconds kLookUpTimeout{5};
// NS-41. With up to this many topics, each change registers them all.
constexpr size_t kMostTopicsAlwaysRegistered = 256;
// Of what a frame can hold; a longer text is compressed (BROKER-64).
constexpr size_t kMaxPlainBody = wire::kMaxFrameSize / 2;

Result<std::set<std::string>> ResolveNameServers(Context& ctx, runtime::Network& network,
                                                 const std::string& address) {
  RMQ_TRY(const HostPort at, HostPort::Parse(address));
  Context timed = ctx.WithTimeout(kLookUpTimeout);
  RMQ_TRY(const auto found, network.Resolve(timed, at.host));
  std::set<std::string> addresses;
  for (const IpAddress& ip : found) addresses.insert(Endpoint{ip, at.port}.ToString());
  return addresses;
}

}  // namespace

NameServerLink::NameServerLink(runtime::Runtime& runtime, const access::Credentials& inner_user)
    : client_(runtime, this) {
  client_.SignWith(access::ServerSignerFor(inner_user));
}

Registration::Registration(const LocalBroker& self, Topics& topics, Announcements& announcements,
                           const Replication& replication, FilterServers& filter_servers,
                           NameServerLink& link)
    : self_(self),
      topics_(topics),
      announcements_(announcements),
      replication_(replication),
      filter_servers_(filter_servers),
      client_(link.client()),
      link_(link) {}

void Registration::Start(runtime::Gate& gate) {
  if (SplitAddresses(self_.config.namesrv_addr).empty()) {
    RMQ_LOG(
        self_.runtime.log(), kWarn, "broker",
        "no NameServer is named (namesrvAddr, -n, NAMESRV_ADDR): clients do not find this broker");
  }
  self_.runtime.executor().Spawn(gate, "registration",
                                 [this, &gate](Context& ctx) { FollowConfiguration(ctx, gate); });
  self_.runtime.executor().Spawn(gate, "name server link",
                                 [this](Context& ctx) { NotifyWhenLost(ctx); });
}

// namesrvAddr may change while the broker runs, and so may what a name stands for.
void Registration::FollowConfiguration(Context& ctx, runtime::Gate& gate) {
  bool told = false;
  while (ctx.Check().has_value()) {
    const std::set<std::string> before = wanted_;
    const Result<void> looked_up = LookUpWanted(ctx);
    if (!looked_up.has_value() && !told) {
      RMQ_LOG(self_.runtime.log(), kWarn, "broker", "namesrvAddr: {}",
              looked_up.error().ToString());
    }
    told = !looked_up.has_value();
    for (const std::string& address : wanted_) {
      if (!name_servers_.insert(address).second) continue;
      self_.runtime.executor().Spawn(gate, "registration", [this, address](Context& own) {
        AwaitSuccessor(own, address);
        KeepRegistered(own, address);
        if (!own.Check().has_value()) return;
        if (leaves_routes()) {  // The address stays in name_servers_, so it gets no new fiber.
          Unregister(own, address);
          announcements_.Silent(address);
          return;
        }
        RMQ_REACHED("broker: a NameServer is no longer wanted");
        Unregister(own, address);
        announcements_.Silent(address);
        name_servers_.erase(address);
        topics_.changed().NotifyAll();  // It may be wanted again.
      });
    }
    if (wanted_ != before) topics_.changed().NotifyAll();  // Some may have to leave.
    const nanoseconds pause = looked_up.has_value() ? kLookUpPeriod : kRetryAfterFailure;
    Context until =
        ctx.WithDeadline(self_.config.look_name_servers_up ? ctx.Now() + pause : kNever);
    static_cast<void>(topics_.changed().Wait(until));
  }
}

// A name that can't be resolved keeps the addresses known so far. Returns the last such error.
Result<void> Registration::LookUpWanted(Context& ctx) {
  const std::vector<std::string> named = SplitAddresses(self_.config.namesrv_addr);
  std::set<std::string> wanted(named.begin(), named.end());
  std::erase_if(resolved_, [&](const auto& entry) { return !wanted.contains(entry.first); });
  Result<void> outcome;
  if (self_.config.look_name_servers_up) {
    wanted.clear();
    for (const std::string& address : named) {
      auto found = ResolveNameServers(ctx, self_.runtime.network(), address);
      std::set<std::string>& known = resolved_[address];
      if (found.has_value()) {
        known = *std::move(found);
      } else {
        outcome = Fail(found.error());
      }
      wanted.insert(known.begin(), known.end());
    }
    RMQ_TRY(ctx.Check());
  }
  wanted_ = std::move(wanted);
  return outcome;
}

// A lost connection is as good a reason to register anew as a changed topic.
void Registration::NotifyWhenLost(Context& ctx) {
  while (link_.lost().Wait(ctx).has_value()) topics_.changed().NotifyAll();
}

void Registration::Tell(const std::string& name_server, const Result<void>& registered) const {
  runtime::Log& log = self_.runtime.log();
  if (registered.has_value()) {
    RMQ_LOG(log, kInfo, "broker", "NameServer {}: registered", name_server);
  } else {
    RMQ_REACHED("broker: it can't register at a NameServer");
    RMQ_LOG(log, kWarn, "broker", "NameServer {}: clients do not find this broker there: {}",
            name_server, registered.error().ToString());
  }
}

// DLEDGER-16. A registration with the follower's id would leave the routes without a master.
void Registration::AwaitSuccessor(Context& ctx, const std::string& name_server) {
  // Only the link of an earlier role session is connected already.
  if (self_.role.master() || !client_.Connected(name_server)) return;
  Context timed = ctx.WithTimeout(kSuccessorTimeout);
  const auto is_named_as_master = [&] {
    const auto route = AskForRoute(timed, client_, name_server, std::string(wire::kSelfTestTopic));
    if (!route.has_value()) return false;
    return std::ranges::any_of(route->broker_datas, [&](const wire::BrokerData& group) {
      const auto master = group.broker_addrs.find(wire::kMasterId);
      return master != group.broker_addrs.end() && master->second == self_.address();
    });
  };
  while (is_named_as_master() && timed.SleepFor(kSuccessorPollInterval).has_value()) {
    RMQ_REACHED("broker: a former leader stays in the routes");
  }
}

void Registration::KeepRegistered(Context& ctx, const std::string& name_server) {
  std::optional<bool> was_registered;  // nobody has been told yet
  std::optional<Taken> taken;
  Tick all_are_due;
  while (ctx.Check().has_value() && IsToKnow(name_server)) {
    if (ctx.Now() >= all_are_due || !client_.Connected(name_server)) taken.reset();
    const bool sends_all = !taken.has_value();
    const Result<Taken> registered = Register(ctx, name_server, std::exchange(taken, std::nullopt));
    const wire::DataVersion sent = registered.value_or(Taken()).version;
    if (registered.has_value() != was_registered)
      Tell(name_server, registered.transform([](const Taken&) {}));
    was_registered = registered.has_value();
    RMQ_SOMETIMES("broker: topics change during a registration",
                  registered.has_value() && topics_.data_version() != sent);
    if (!registered.has_value()) {
      announcements_.Silent(name_server);
      if (!ctx.SleepFor(kRetryAfterFailure).has_value()) return;
      continue;
    }
    announcements_.Heard(name_server, sent);
    // Apache bounds the period to 10 s … 60 s.
    const milliseconds period(
        std::clamp(self_.config.register_name_server_period_ms, 10'000, 60'000));
    if (registered->takes_changes && topics_.all().size() > kMostTopicsAlwaysRegistered)
      taken = *registered;
    if (sends_all) all_are_due = ctx.Now() + period;
    Context until = ctx.WithDeadline(all_are_due);
    Tick next_question = ctx.Now() + kQuestionPeriod;
    // What changed during the call, nobody heard of. What others have lost is not our business.
    while (topics_.data_version() == sent && client_.Connected(name_server) &&
           IsToKnow(name_server) && until.Check().has_value()) {
      if (ctx.Now() >= next_question) {
        TryConnection(name_server);
        next_question = ctx.Now() + kQuestionPeriod;
      }
      Context pause = until.WithDeadline(next_question);
      static_cast<void>(topics_.changed().Wait(pause));
    }
  }
}

// BROKER-102. Any answer will do; without one the connection is closed (CONN-13).
void Registration::TryConnection(const std::string& name_server) {
  const wire::QueryDataVersionRequestHeader header{.broker_name = self_.config.broker_name,
                                                   .broker_addr = self_.address(),
                                                   .cluster_name = self_.config.cluster_name,
                                                   .broker_id = self_.role.broker_id};
  wire::RemotingCommand question = wire::MakeRequest(wire::RequestCode::kQueryDataVersion, header);
  question.body = Bytes::Copy(wire::ToJson(topics_.data_version()));
  client_.CallAsync(name_server, std::move(question), kQuestionTimeout,
                    [](const Result<wire::RemotingCommand>&) {});
}

// With very many topics this takes a while, so it is done beside the executor.
Result<Registration::Encoded> Registration::Encode(Context& ctx,
                                                   wire::TopicConfigSerializeWrapper topics) const {
  Encoded encoded{
      .version = topics.data_version, .body = {}, .compressed = self_.config.compressed_register};
  wire::RegisterBrokerBody body;
  body.filter_server_list = filter_servers_.listed();
  body.topic_config_serialize_wrapper.data_version = topics.data_version;
  body.topic_config_serialize_wrapper.topic_config_table = std::move(topics.topic_config_table);
  Result<std::string> text;
  ctx.executor().Offload(ctx, [&] {
    text = wire::EncodeRegisterBrokerBody(body, encoded.compressed);
    if (!encoded.compressed && text.has_value() && text->size() > kMaxPlainBody) {
      encoded.compressed = true;
      text = wire::EncodeRegisterBrokerBody(body, encoded.compressed);
    }
    body = {};
    if (!text.has_value()) return;
    encoded.body = Bytes::Copy(*text);
    encoded.body_crc32 = static_cast<int32_t>(wire::MessageBodyCrc(encoded.body.view()));
  });
  if (!text.has_value()) return Fail(text.error());
  return encoded;
}

wire::RemotingCommand Registration::RegisterRequest(const Encoded& topics) const {
  wire::RegisterBrokerRequestHeader header;
  header.broker_name = self_.config.broker_name;
  header.broker_addr = self_.address();
  header.cluster_name = self_.config.cluster_name;
  header.broker_id = self_.role.broker_id;
  // NS-7. A DLedger follower serves no client, and its topics may be out of date.
  if (self_.role.serves_consumers) header.enable_acting_master = false;
  if (self_.config.is_replica() || replication_.has_had_replicas()) {
    header.heartbeat_timeout_millis = kSilenceOfReplicatedBroker.count();
  }
  header.compressed = topics.compressed;
  header.body_crc32 = topics.body_crc32;
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kRegisterBroker, header);
  // BROKER-91. Java's NameServers log an error for a header without it.
  request.ext_fields.Set("haServerAddr", replication_.ha_address());
  if (const std::string zone = replication_.RegisteredZone(); !zone.empty()) {
    request.ext_fields.Set("__ZONE_NAME", zone);
  }
  request.body = topics.body;
  return request;
}

Result<Registration::Taken> Registration::Register(Context& ctx, const std::string& name_server,
                                                   std::optional<Taken> before) {
  Context timed = ctx.WithTimeout(milliseconds(self_.config.register_broker_timeout_ms));
  if (auto changes = before.and_then(
          [&](const Taken& taken) { return topics_.ChangesForRegistration(taken.version); })) {
    RMQ_TRY(const Encoded encoded, Encode(timed, *std::move(changes)));
    Result<Taken> taken = Send(timed, name_server, encoded, before->version);
    if (taken.has_value() || taken.error().code() != ErrorCode::kRejected) return taken;
  }
  if (!encoded_.has_value() || encoded_->version != topics_.data_version()) {
    RMQ_TRY(wire::TopicConfigSerializeWrapper topics, topics_.ForRegistration(timed));
    RMQ_TRY(encoded_, Encode(timed, std::move(topics)));
  }
  return Send(timed, name_server, Encoded(*encoded_), std::nullopt);
}

Result<Registration::Taken> Registration::Send(Context& ctx, const std::string& name_server,
                                               const Encoded& topics,
                                               std::optional<wire::DataVersion> changes_since) {
  // Sent first, so that a long registration does not delay its answer.
  if (client_.Connected(name_server)) TryConnection(name_server);
  runtime::Gate asking;
  ctx.executor().Spawn(asking, "registration probe", [&](Context& own) {
    const milliseconds transfer(topics.body.size() / kSlowestBytesPerMillisecond);
    while (own.SleepFor(kQuestionPeriod + transfer).has_value()) TryConnection(name_server);
  });
  wire::RemotingCommand request = RegisterRequest(topics);
  if (changes_since.has_value()) {
    request.ext_fields.Set(wire::kChangesSinceField, wire::ToJson(*changes_since));
  }
  const ServerTrust::Challenge challenge = trust_.Ask(Callee::kService, name_server, request);
  auto answer = client_.Call(ctx, name_server, std::move(request));
  asking.Close(ctx);
  RMQ_TRY(const auto response, std::move(answer));
  if (response.response_code() != wire::ResponseCode::kSuccess) {
    return Fail(ErrorCode::kRejected, fmt::format("{}: {}", response.code, response.remark));
  }
  // BROKER-92.
  const auto in_order = wire::FromJson<wire::KVTable>(response.body);
  if (in_order.has_value() && !in_order->table.empty() &&
      trust_.Check(challenge, response).has_value()) {
    topics_.MarkInOrder(in_order->table);
  }
  return Taken{.version = topics.version,
               .takes_changes = response.ext_fields.Find(wire::kTakesChangesField).has_value()};
}

void Registration::Unregister(Context& ctx, const std::string& name_server) const {
  wire::UnRegisterBrokerRequestHeader header;
  header.broker_name = self_.config.broker_name;
  header.broker_addr = self_.address();
  header.cluster_name = self_.config.cluster_name;
  header.broker_id = self_.role.broker_id;
  Context timed = ctx.WithTimeout(kFarewellTimeout);
  (void)client_.Call(timed, name_server,
                     wire::MakeRequest(wire::RequestCode::kUnregisterBroker, header));
}

void Registration::UnregisterEverywhere(Context& ctx) {
  runtime::TaskGroup group(ctx);
  for (const std::string& name_server : name_servers_) {
    group.Spawn("unregister", [this, &name_server](Context& own) { Unregister(own, name_server); });
  }
  group.Wait();
}

}  // namespace rmq::broker
