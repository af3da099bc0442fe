#include "broker/tables/lite_subscriptions.h"

#include <utility>

namespace rmq::broker {

const LiteSubscriptions::Names& LiteSubscriptions::TopicsOf(std::string_view group,
                                                            std::string_view client_id) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return none_;
  const auto topics = found->second.topics.find(client_id);
  return topics == found->second.topics.end() ? none_ : topics->second;
}

const LiteSubscriptions::Names& LiteSubscriptions::ClientsOf(std::string_view group,
                                                             std::string_view lite_topic) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return none_;
  const auto clients = found->second.clients.find(lite_topic);
  return clients == found->second.clients.end() ? none_ : clients->second;
}

void LiteSubscriptions::Remove(Group& group, const std::string& client_id,
                               const std::string& lite_topic) {
  const auto topics = group.topics.find(client_id);
  if (topics == group.topics.end() || topics->second.erase(lite_topic) == 0) return;
  if (topics->second.empty()) group.topics.erase(topics);
  const auto clients = group.clients.find(lite_topic);
  clients->second.erase(client_id);
  if (clients->second.empty()) group.clients.erase(clients);
  --count_;
}

void LiteSubscriptions::ApplyChange(LiteSubscriber change, const RecordInfo& /*record*/) {
  Group& group = groups_[change.group];
  if (change.leaves) {
    const Names& all = TopicsOf(change.group, change.client_id);
    change.remove.assign(all.begin(), all.end());
  }
  for (const std::string& lite_topic : change.remove) Remove(group, change.client_id, lite_topic);
  for (const std::string& lite_topic : change.add) {
    if (change.displaces) {
      for (const std::string& other : Names(ClientsOf(change.group, lite_topic))) {
        Remove(group, other, lite_topic);
      }
    }
    if (!group.topics[change.client_id].insert(lite_topic).second) continue;
    group.clients[lite_topic].insert(change.client_id);
    ++count_;
    if (added_) added_(change.group, lite_topic);
  }
  if (group.topics.empty()) groups_.erase(change.group);
  MarkChanged();
}

Result<LiteSubscribers> LiteSubscriptions::CopyState(Context& ctx) const {
  LiteSubscribers state;
  RMQ_TRY(ForEachInSteps(ctx, groups_, [&](const std::string& name, const Group& group) {
    for (const auto& [client_id, topics] : group.topics) {
      state.clients.push_back(
          {.group = name, .client_id = client_id, .add = {topics.begin(), topics.end()}});
      ctx.Spend(std::ssize(topics));
    }
  }));
  return state;
}

void LiteSubscriptions::ReplaceState(LiteSubscribers state) {
  groups_.clear();
  count_ = 0;
  for (LiteSubscriber& client : state.clients) ApplyChange(std::move(client), {});
}

}  // namespace rmq::broker
