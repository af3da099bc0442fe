#include "proxy/clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <vector>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "wire/language_code.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostClients = 100'000;
constexpr size_t kLongestClientId = 255;
constexpr size_t kLongestClientVersion = 32;
constexpr size_t kLongestUserOfAClient = 1024;
constexpr size_t kMostTextBytes = 128 << 20;
constexpr size_t kMostTextBytesOfAClient = 1 << 20;
constexpr size_t kBytesOfAnEntry = 128;
constexpr minutes kLongestSilence{2};

size_t BytesOfSubscription(const std::string& topic, const v2::FilterExpression& filter) {
  return kBytesOfAnEntry + topic.size() + filter.expression().size();
}

// What the subscriptions and the published topics of `client` are charged with.
size_t RecountBytesOf(const Client& client) {
  size_t bytes = 0;
  for (const auto& [topic, subscription] : client.subscriptions) {
    bytes += BytesOfSubscription(topic, subscription.filter);
  }
  for (const std::string& topic : client.published_topics) bytes += kBytesOfAnEntry + topic.size();
  return bytes;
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
  if (known != by_key_.end()) return client;
  client->number = ++last_number_;
  client->id = id;
  client->key = key;
  client->language = wire::LanguageCodeFromName(call.Header(kLanguageHeader));
  client->version = call.Header(kClientVersionHeader).substr(0, kLongestClientVersion);
  client->entered_at = clock_.WallNow();
  client->gone = by_key_.size() >= kMostClients;
  if (client->gone) return client;
  by_key_.emplace(key, client);
  if (!address.empty()) {
    client->only_session = call.session_id();
    without_id_.emplace(call.session_id(), key);
  }
  return client;
}

void Clients::Remove(const ClientPtr& client) {
  if (std::exchange(client->gone, true)) return;
  leaving_(*client);
  RMQ_SIM_ASSERT(charged_bytes_ >= client->charged_bytes);
  charged_bytes_ -= client->charged_bytes;
  without_id_.erase({client->only_session, client->key});
  client->telemetry = nullptr;
  by_key_.erase(client->key);
}

ClientPtr Clients::FindMember(std::string_view group, std::string_view id) const {
  for (auto entry = by_key_.lower_bound(id); entry != by_key_.end() && entry->first.starts_with(id);
       ++entry) {
    if (entry->second->id == id && entry->second->group == group) return entry->second;
  }
  return nullptr;
}

void Clients::SessionEnded(uint64_t session) {
  for (auto entry = without_id_.lower_bound({session, {}});
       entry != without_id_.end() && entry->first == session;) {
    const ClientPtr client = by_key_.at((entry++)->second);
    Remove(client);
  }
}

void Clients::RemoveSilent() {
  RMQ_SIM_ASSERT(std::transform_reduce(by_key_.begin(), by_key_.end(), size_t{0}, std::plus(),
                                       [](const auto& entry) {
                                         return entry.second->charged_bytes;
                                       }) == charged_bytes_);
  std::vector<ClientPtr> silent;
  for (const auto& [key, client] : by_key_) {
    RMQ_ASSERT(!client->gone);
    RMQ_SIM_ASSERT(client->charged_bytes == RecountBytesOf(*client));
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
  const size_t bytes = BytesOfSubscription(old.key(), old.mapped().filter);
  RMQ_ASSERT(client.charged_bytes >= bytes);
  charged_bytes_ -= bytes;
  client.charged_bytes -= bytes;
  client.heartbeat_due = Tick();
}

void Clients::NoteSubscription(Client& client, const std::string& group, const std::string& topic,
                               const v2::FilterExpression& filter) {
  if (client.group.empty()) client.group = group;
  if (client.group != group) return;  // A client is a member of one group.
  const auto known = client.subscriptions.find(topic);
  if (known != client.subscriptions.end() && known->second.filter.type() == filter.type() &&
      known->second.filter.expression() == filter.expression()) {
    return;
  }
  Forget(client, topic);
  if (!Charge(client, BytesOfSubscription(topic, filter))) return;
  Client::Subscription& kept = client.subscriptions[topic];
  kept.filter.set_type(filter.type());
  kept.filter.set_expression(filter.expression());
  kept.last_poll = client.poll_count;
  client.subscriptions_version = clock_.WallNow().ms;
}

void Clients::NotePoll(Client& client, const std::string& group, const std::string& topic,
                       const v2::FilterExpression& filter) {
  NoteSubscription(client, group, topic, filter);
  ++client.poll_count;
  const auto polled = client.subscriptions.find(topic);
  if (polled != client.subscriptions.end()) polled->second.last_poll = client.poll_count;
}

void Clients::Announce(Client& client) {
  if (!client.gone && !client.group.empty() && client.heartbeat_due == Tick() && subscribed_)
    subscribed_(client);
}

void Clients::NoteSubscriptions(Client& client, const v2::Subscription& settings) {
  std::set<std::string> dropped;
  for (const auto& [topic, kept] : client.subscriptions) dropped.insert(topic);
  for (const v2::SubscriptionEntry& entry : settings.subscriptions()) {
    if (!CheckTopic(entry.topic()).has_value()) continue;
    dropped.erase(entry.topic().name());
    NoteSubscription(client, settings.group().name(), entry.topic().name(), entry.expression());
  }
  for (const std::string& topic : dropped) Forget(client, topic);
}

}  // namespace rmq::proxy
