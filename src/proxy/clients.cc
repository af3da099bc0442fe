#include "proxy/clients.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/language_code.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostClients = 100'000;
constexpr size_t kLongestClientId = 255;
constexpr size_t kLongestUserOfAClient = 1024;
constexpr size_t kMostTextBytes = 128 << 20;
constexpr size_t kMostTextBytesOfAClient = 1 << 20;
constexpr size_t kBytesOfAnEntry = 128;
constexpr minutes kLongestSilence{2};

size_t BytesOfSubscription(const std::string& topic, const v2::FilterExpression& filter) {
  return kBytesOfAnEntry + topic.size() + filter.expression().size();
}

}  // namespace

ClientPtr Clients::Enter(const http2::Call& call, std::string_view user) {
  std::string_view id = call.Header(kClientIdHeader).substr(0, kLongestClientId);
  const std::string address = id.empty() ? call.peer().ToString() : std::string();
  if (id.empty()) id = address;
  // A client chooses its id. No header has a line break.
  const std::string with_user =
      user.empty() ? std::string()
                   : fmt::format("{}\n{}", id, user.substr(0, kLongestUserOfAClient));
  const std::string_view key = user.empty() ? id : with_user;
  const auto known = by_key_.find(key);
  ClientPtr client = known == by_key_.end() ? std::make_shared<Client>() : known->second;
  client->last_call = clock_.Now();
  if (client->sessions.contains(call.session_id())) return client;
  const bool has_room = by_session_.size() < kMostClients;
  if (known == by_key_.end()) {
    client->id = id;
    client->key = key;
    client->number = ++last_number_;
    client->language = wire::LanguageCodeFromName(call.Header(kLanguageHeader));
    client->gone = !has_room;
    if (has_room) by_key_.emplace(key, client);
  }
  if (has_room) {
    client->sessions.insert(call.session_id());
    by_session_.emplace(call.session_id(), key);
  }
  return client;
}

void Clients::Remove(const ClientPtr& client) {
  if (std::exchange(client->gone, true)) return;
  leaving_(*client);
  charged_bytes_ -= client->charged_bytes;
  for (const uint64_t session : client->sessions) by_session_.erase({session, client->key});
  client->telemetry = nullptr;
  by_key_.erase(client->key);
}

std::vector<ClientPtr> Clients::OfSession(uint64_t session) const {
  std::vector<ClientPtr> clients;
  for (auto entry = by_session_.lower_bound({session, {}});
       entry != by_session_.end() && entry->first == session; ++entry) {
    clients.push_back(by_key_.at(entry->second));
  }
  return clients;
}

void Clients::SessionEnded(uint64_t session) {
  for (const ClientPtr& client : OfSession(session)) {
    by_session_.erase({session, client->key});
    client->sessions.erase(session);
    if (client->sessions.empty()) Remove(client);
  }
}

void Clients::RemoveSilent() {
  std::vector<ClientPtr> silent;
  for (const auto& [key, client] : by_key_) {
    const bool is_silent = clock_.Now() - client->last_call > kLongestSilence;
    if (is_silent && !client->has_telemetry()) silent.push_back(client);
  }
  for (const ClientPtr& client : silent) Remove(client);
}

bool Clients::Charge(Client& client, size_t bytes) {
  if (client.gone || charged_bytes_ + bytes > kMostTextBytes ||
      client.charged_bytes + bytes > kMostTextBytesOfAClient) {
    return false;
  }
  charged_bytes_ += bytes;
  client.charged_bytes += bytes;
  client.heartbeat_due = Tick();
  return true;
}

void Clients::NotePublishing(Client& client, const std::string& topic) {
  if (client.published_topics.contains(topic)) return;
  if (Charge(client, kBytesOfAnEntry + topic.size())) client.published_topics.insert(topic);
}

void Clients::ForgetPublishing(Client& client) {
  for (const std::string& topic : std::exchange(client.published_topics, {})) {
    charged_bytes_ -= kBytesOfAnEntry + topic.size();
    client.charged_bytes -= kBytesOfAnEntry + topic.size();
  }
  client.heartbeat_due = Tick();
}

void Clients::Forget(Client& client, const std::string& topic) {
  const auto old = client.subscriptions.extract(topic);
  if (old.empty() || client.gone) return;
  const size_t bytes = BytesOfSubscription(old.key(), old.mapped());
  charged_bytes_ -= bytes;
  client.charged_bytes -= bytes;
  client.heartbeat_due = Tick();
}

void Clients::NoteSubscription(Client& client, const std::string& group, const std::string& topic,
                               const v2::FilterExpression& filter) {
  if (client.group.empty()) client.group = group;
  if (client.group != group) return;  // A client is a member of one group.
  const auto known = client.subscriptions.find(topic);
  if (known != client.subscriptions.end() && known->second.type() == filter.type() &&
      known->second.expression() == filter.expression()) {
    return;
  }
  Forget(client, topic);
  if (!Charge(client, BytesOfSubscription(topic, filter))) return;
  v2::FilterExpression& kept = client.subscriptions[topic];
  kept.set_type(filter.type());
  kept.set_expression(filter.expression());
  client.subscriptions_version = clock_.WallNow().ms;
}

void Clients::NoteSubscriptions(Client& client, const v2::Subscription& settings) {
  std::set<std::string> dropped;
  for (const auto& [topic, filter] : client.subscriptions) dropped.insert(topic);
  for (const v2::SubscriptionEntry& entry : settings.subscriptions()) {
    if (!CheckTopic(entry.topic()).has_value()) continue;
    dropped.erase(entry.topic().name());
    NoteSubscription(client, settings.group().name(), entry.topic().name(), entry.expression());
  }
  for (const std::string& topic : dropped) Forget(client, topic);
}

}  // namespace rmq::proxy
