#include "console/state.h"

#include "wire/catalog.h"
#include "wire/from_chars.h"

namespace rmq::console {
namespace {

template <typename Row>
const Row* FindByName(const std::vector<Row>& rows, std::string_view name) {
  const auto found = std::ranges::lower_bound(rows, name, {}, &Row::name);
  return found != rows.end() && found->name == name ? &*found : nullptr;
}

}  // namespace

std::optional<double> BrokerState::Number(const std::string& key) const {
  const auto found = status.find(key);
  if (found == status.end()) return std::nullopt;
  const std::string& text = found->second;
  double number = 0;
  if (wire::FromChars(text.data(), text.data() + text.size(), number).ec != std::errc{}) {
    return std::nullopt;
  }
  return number;
}

std::optional<double> GroupState::DrainSeconds() const {
  constexpr double kClearlyFaster = 1.05;
  if (lag.value_or(0) == 0 || !in_rate || !out_rate || *out_rate <= *in_rate * kClearlyFaster) {
    return std::nullopt;
  }
  return static_cast<double>(*lag) / (*out_rate - *in_rate);
}

const TopicState* State::FindTopic(std::string_view name) const {
  return FindByName(topics, name);
}

const GroupState* State::FindGroup(std::string_view name) const {
  return FindByName(groups, name);
}

const BrokerState* State::FindBroker(std::string_view address) const {
  const auto found = std::ranges::find(brokers, address, &BrokerState::address);
  return found == brokers.end() ? nullptr : &*found;
}

const BrokerState* State::FindSource(std::string_view broker_name) const {
  for (const BrokerState& broker : brokers) {
    if (broker.source && broker.name == broker_name) return &broker;
  }
  return nullptr;
}

const BrokerState* State::FindCatalogLeader(std::string_view cluster) const {
  for (const BrokerState& broker : brokers) {
    if (!broker.source || !broker.up() || !broker.master() || broker.cluster != cluster) continue;
    const auto found = broker.status.find("catalogState");
    if (found != broker.status.end() && found->second == wire::kCatalogKeeps) return &broker;
  }
  return nullptr;
}

const ControllerQuorum* State::FindQuorum(std::string_view broker_name) const {
  for (const ControllerQuorum& quorum : quorums) {
    if (quorum.broker_names.contains(broker_name)) return &quorum;
  }
  return nullptr;
}

const SitesState* State::FindSites(std::string_view broker_name) const {
  return FindByName(sites, broker_name);
}

std::vector<const BrokerState*> State::Sources() const {
  std::vector<const BrokerState*> sources;
  for (const BrokerState& broker : brokers) {
    if (broker.source) sources.push_back(&broker);
  }
  return sources;
}

wire::SurveyedQueue QueueOf(const wire::SurveyedTopic& topic, int32_t id) {
  const auto found = std::ranges::lower_bound(topic.queues, id, {}, &wire::SurveyedQueue::id);
  return found != topic.queues.end() && found->id == id ? *found : wire::SurveyedQueue{.id = id};
}

}  // namespace rmq::console
