#include "proxy/census.h"

#include <algorithm>

#include "wire/language_code.h"

namespace rmq::proxy {
namespace {

// Clients choose the names of their groups. Further groups of a worker count without a name.
constexpr size_t kMostClientKinds = 1000;
constexpr size_t kLongestCountedGroup = 255;

// RocketMQProxyCallsFail in packaging/monitoring/alerts.yml has the same list.
constexpr std::string_view kFailureAnswers[] = {
    "GRPC_RESOURCE_EXHAUSTED",    "HA_NOT_AVAILABLE", "INTERNAL_SERVER_ERROR",
    "MASTER_PERSISTENCE_TIMEOUT", "PROXY_TIMEOUT",    "SERVICE_NOT_AVAILABLE",
    "SLAVE_PERSISTENCE_TIMEOUT",  "SYSTEM_BUSY",      "SYSTEM_ERROR",
    "TOO_MANY_REQUESTS"};

std::string_view TypeOfClient(const Client& client) {
  if (!client.group.empty()) return kConsumerType;
  return client.published_topics.empty() ? "other" : kProducerType;
}

}  // namespace

void Census::Add(const Census& other) {
  AddCalls(other.calls);
  for (const auto& [kind, count] : other.clients) clients[kind] += count;
  grpc_connections += other.grpc_connections;
  remoting_connections += other.remoting_connections;
}

void Census::AddCalls(const CallTimes& times) {
  for (const auto& [kind, added] : times) {
    remoting::RequestStats::Times& sum = calls[kind];
    for (size_t i = 0; i < sum.counts.size(); ++i) sum.counts[i] += added.counts[i];
    sum.sum += added.sum;
  }
}

void Census::AddClients(const Clients& table) {
  for (const auto& [key, client] : table.all()) {
    ClientKind kind{
        .type = TypeOfClient(*client),
        .group = ValidUtf8(std::string_view(client->group).substr(0, kLongestCountedGroup)),
        .language = wire::LanguageCodeName(client->language)};
    if (clients.size() >= kMostClientKinds && !clients.contains(kind)) kind.group.clear();
    ++clients[std::move(kind)];
  }
}

int64_t Census::CountCalls() const {
  int64_t count = 0;
  for (const auto& [kind, times] : calls) count += times.count();
  return count;
}

int64_t Census::CountFailedCalls() const {
  int64_t count = 0;
  for (const auto& [kind, times] : calls) {
    if (std::ranges::count(kFailureAnswers, kind.answer) > 0) count += times.count();
  }
  return count;
}

}  // namespace rmq::proxy
