#include "proxy/registrar.h"

#include <algorithm>

#include "base/marks.h"
#include "proxy/delivery.h"
#include "proxy/transaction_id.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/lite_headers.h"

namespace rmq::proxy {
namespace {

constexpr milliseconds kRegistrarRound{250};
constexpr seconds kHeartbeatInterval{30};
constexpr seconds kHeartbeatRetry{3};
constexpr seconds kHeartbeatTimeout{10};
constexpr size_t kMostHeartbeatsInARound = 1000;
// Clients may name topics that don't exist. Those must not delay the routes that are in use.
constexpr int kMostLookupsInARound = 8;
constexpr size_t kMostUnknownTopics = 10'000;
constexpr size_t kMostOfferedBytes = 64 << 20;
constexpr seconds kOfferTimeout{10};

}  // namespace

void Registrar::Link::SendToMembers(const Client& client, const wire::RemotingCommand& request) {
  const auto members = owner_.brokers_.routes().brokers().find(broker_);
  if (members == owner_.brokers_.routes().brokers().end()) return;
  for (const auto& [id, address] : members->second) {
    delegate_.Call(address, client.principal, request, kHeartbeatTimeout,
                   [this](Result<wire::RemotingCommand> answer) {
                     if (IsPassingFailure(answer)) owner_.RegisterAgain();
                   });
  }
}

void Registrar::Link::HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                                    wire::RemotingCommand request) {
  if (request.request_code() == wire::RequestCode::kCheckTransactionState) {
    owner_.AskProducer(broker_, request);
  }
  if (request.request_code() == wire::RequestCode::kNotifyUnsubscribeLite) {
    owner_.TellDisplaced(request);
  }
  if (request.IsOneway()) return;
  if (request.request_code() == wire::RequestCode::kGetConsumerRunningInfo) {
    return owner_.status_.Ask(connection, std::move(request));
  }
  connection->Reply(request,
                    wire::MakeResponse(request, wire::ResponseCode::kRequestCodeNotSupported,
                                       "this client speaks gRPC"));
}

Registrar::Link& Registrar::LinkTo(const std::string& broker) {
  std::unique_ptr<Link>& link = links_[broker];
  if (link == nullptr) link = std::make_unique<Link>(*this, broker);
  return *link;
}

// --- heartbeats ---

void Registrar::Run(Context& ctx) {
  Tick next_sweep = ctx.Now() + kHeartbeatInterval;
  while (ctx.SleepFor(kRegistrarRound).has_value()) {
    if (ctx.Now() >= next_sweep) {
      clients_.RemoveSilent();
      next_sweep = ctx.Now() + kHeartbeatInterval;
    }
    const bool all_are_due = ctx.Now() >= all_due_;
    if (all_are_due) all_due_ = kNever;
    std::vector<Client*> due;
    for (const auto& [id, client] : clients_.all()) {
      if (all_are_due || client->had_telemetry != client->has_telemetry()) {
        client->heartbeat_due = std::min(client->heartbeat_due, ctx.Now());
      }
      if (client->heartbeat_due <= ctx.Now()) due.push_back(client.get());
    }
    std::ranges::stable_sort(due, {}, &Client::heartbeat_due);
    due.resize(std::min(due.size(), kMostHeartbeatsInARound));
    for (Client* client : due) Register(*client);
    LookUpTopics();
  }
}

// The topics take turns.
void Registrar::LookUpTopics() {
  for (int i = 0; i < kMostLookupsInARound && !unknown_topics_.empty(); ++i) {
    auto next = unknown_topics_.upper_bound(last_looked_up_);
    if (next == unknown_topics_.end()) next = unknown_topics_.begin();
    last_looked_up_ = std::move(unknown_topics_.extract(next).value());
    brokers_.routes().RefreshSoon(last_looked_up_);
  }
}

// A broker may have lost its clients.
void Registrar::RegisterAgain() {
  all_due_ = std::min(all_due_, runtime_.executor().Now() + kHeartbeatRetry);
}

void Registrar::Register(Client& client) {
  if (closed_) return;
  client.heartbeat_due = runtime_.executor().Now() + kHeartbeatInterval;
  wire::HeartbeatData heartbeat{.client_id = ValidUtf8(client.id)};
  const auto add_brokers = [&](const std::string& topic) {
    if (const client::RoutePtr route = brokers_.routes().Find(topic)) {
      for (const auto& [name, addresses] : route->brokers()) client.registered_brokers.insert(name);
    } else {
      if (unknown_topics_.size() < kMostUnknownTopics) unknown_topics_.insert(topic);
      client.heartbeat_due = runtime_.executor().Now() + kHeartbeatRetry;
    }
  };
  // A broker counts each check that it sends, and gives the transaction up after the last. So it
  // must not know a producer that no check can reach.
  client.had_telemetry = client.has_telemetry();
  const std::set<std::string> before =
      std::exchange(client.registered_topics,
                    client.had_telemetry ? client.published_topics : std::set<std::string>());
  for (const std::string& topic : before) {
    if (!client.registered_topics.contains(topic)) Leave(client, {.producer_group = topic});
  }
  for (const std::string& topic : client.registered_topics) {
    heartbeat.producer_data_set.push_back({.group_name = topic});
    add_brokers(topic);
  }
  if (!client.group.empty()) {
    wire::ConsumerData& consumer = heartbeat.consumer_data_set.emplace_back();
    consumer.consume_type = wire::ConsumeType::kPop;
    consumer.group_name = client.group;
    consumer.subscription_data_set = SubscriptionsOf(client);
    for (const auto& [topic, subscription] : client.subscriptions) add_brokers(topic);
  }
  if (client.registered_brokers.empty()) return;
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
  request.language = client.language;
  request.body = Bytes::Copy(wire::ToJson(heartbeat));
  for (const std::string& broker : client.registered_brokers)
    LinkTo(broker).SendToMembers(client, request);
}

void Registrar::Leave(const Client& client, wire::UnregisterClientRequestHeader header) {
  header.client_id = ValidUtf8(client.id);
  const auto request = wire::MakeRequest(wire::RequestCode::kUnregisterClient, header);
  for (const std::string& broker : client.registered_brokers)
    LinkTo(broker).SendToMembers(client, request);
}

void Registrar::Unregister(Client& client) {
  if (closed_) return;  // The brokers have dropped all clients with the connections.
  if (!client.group.empty()) Leave(client, {.consumer_group = client.group});
  for (const std::string& topic : client.registered_topics) {
    Leave(client, {.producer_group = topic});
  }
}

// LITE-5. The broker tells it again when the client repeats its set.
void Registrar::TellDisplaced(const wire::RemotingCommand& notice) {
  const auto header = wire::DecodeHeader<wire::NotifyUnsubscribeLiteRequestHeader>(notice);
  if (!header.has_value()) return;
  const ClientPtr client = clients_.FindMember(header->consumer_group, header->client_id);
  if (client == nullptr || !client->has_telemetry() || !client->telemetry->has_room()) return;
  v2::TelemetryCommand command;
  SetStatus(*command.mutable_status(), {});
  command.mutable_notify_unsubscribe_lite_command()->set_lite_topic(ValidUtf8(header->lite_topic));
  client->telemetry->Write(Framed(command));
}

// --- transactions ---

// The broker asks again if no producer answers.
void Registrar::AskProducer(const std::string& broker, const wire::RemotingCommand& check) {
  const auto header = wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(check);
  const auto half = wire::DecodeStoredMessage(check.body.view());
  if (!header.has_value() || !half.has_value()) return;
  const std::string topic(half->topic);
  std::vector<http2::CallPtr> producers;
  for (const auto& [id, client] : clients_.all()) {
    if (client->has_telemetry() && client->telemetry->has_room() &&
        client->published_topics.contains(topic)) {
      producers.push_back(client->telemetry);
    }
  }
  if (producers.empty()) return;
  RMQ_REACHED("proxy: a producer is asked about a transaction");
  v2::TelemetryCommand command;
  SetStatus(*command.mutable_status(), {});
  auto& recover = *command.mutable_recover_orphaned_transaction_command();
  FillMessage(*half, topic, *recover.mutable_message());
  recover.set_transaction_id(
      TransactionId{broker, header->tran_state_table_offset, header->commit_log_offset}.ToString());
  std::swap(producers[checks_++ % producers.size()], producers.back());
  if (!gatekeeper_.is_on()) return producers.back()->Write(Framed(command));
  OfferCheck(std::make_unique<TransactionCheck>(broker, topic, Framed(command),
                                                std::move(producers),
                                                runtime_.executor().Now() + kOfferTimeout));
}

// The clients of a proxy share its connection, so the broker's choice of a producer is lost. The
// broker is asked about the stream that is to get the message.
void Registrar::OfferCheck(std::unique_ptr<TransactionCheck> check) {
  const TransactionCheck& offered = *check;
  const size_t bytes = offered.framed.size() + offered.streams.size() * sizeof(http2::CallPtr);
  if (closed_ || offered.streams.empty() || offered_bytes_ + bytes > kMostOfferedBytes ||
      runtime_.executor().Now() >= offered.deadline) {
    return;
  }
  offered_bytes_ += bytes;
  gatekeeper_.CheckProducer(offered.broker, *offered.streams.back(), offered.topic,
                            offered.deadline,
                            [this, bytes, check = std::move(check)](bool allowed) mutable {
                              offered_bytes_ -= bytes;
                              http2::Call& stream = *check->streams.back();
                              if (allowed && !stream.finished() && stream.has_room())
                                return stream.Write(std::move(check->framed));
                              check->streams.pop_back();
                              OfferCheck(std::move(check));
                            });
}

void Registrar::Close(Context& ctx) {
  closed_ = true;
  for (const auto& [broker, link] : links_) link->Close(ctx);
  status_.Close();
}

}  // namespace rmq::proxy
