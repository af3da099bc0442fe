#include "harness/workloads/name_server_changes.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"
#include "namesrv/name_server_config.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr const char* kKeySpace = "changes";
// It has no effect, because needWaitForService is off.
constexpr const char* kChangedSetting = "waitSecondsForService";
constexpr int kLeastChangedSetting = 1000;
constexpr const char* kDrainedTopic = "drained";
constexpr int kMostDrainedQueues = 8;

std::string KeyName(size_t number) {
  return fmt::format("key-{}", number);
}

}  // namespace

NameServerChanges::NameServerChanges(Cluster& cluster, int server)
    : cluster_(cluster),
      server_{fmt::format("ns-{}", server), cluster.name_server_address(server)},
      wiped_broker_(cluster.broker_count() - 1) {}

Result<void> NameServerChanges::PutKey(Context& ctx, client::ClientInstance& client) {
  return ChangeKey(ctx, client, fmt::format("text {}", ++change_count_));
}

Result<void> NameServerChanges::DeleteKey(Context& ctx, client::ClientInstance& client) {
  return ChangeKey(ctx, client, std::nullopt);
}

Result<void> NameServerChanges::ChangeKey(Context& ctx, client::ClientInstance& client,
                                          const Text& text) {
  const size_t number = keys_.size() - 1;
  const std::string key = KeyName(number);
  keys_[number].insert(text);
  keys_.push_back({std::nullopt});
  RMQ_TRY(text.has_value() ? client::PutKvConfig(ctx, client, address(), kKeySpace, key, *text)
                           : client::DeleteKvConfig(ctx, client, address(), kKeySpace, key));
  keys_.pop_back();
  keys_[number] = {text};
  return CheckKey(ctx, client, number);
}

Result<void> NameServerChanges::CheckKey(Context& ctx, client::ClientInstance& client,
                                         size_t number) {
  const auto read = client::FetchKvConfig(ctx, client, kKeySpace, KeyName(number));
  if (!read.has_value() && read.error().code() != ErrorCode::kNotFound) return Fail(read.error());
  const Text shown = read.has_value() ? Text(*read) : std::nullopt;
  if (keys_[number].contains(shown)) return {};
  cluster_.oracle().Report("I14",
                           fmt::format("{} shows {} under {} after a change to {}", server_.name,
                                       shown.value_or("nothing"), KeyName(number),
                                       keys_[number].begin()->value_or("nothing")));
  return {};
}

Result<void> NameServerChanges::CheckKeys(Context& ctx, client::ClientInstance& client) {
  for (size_t number = 0; number < keys_.size(); ++number) RMQ_TRY(CheckKey(ctx, client, number));
  return {};
}

Result<void> NameServerChanges::ChangeSetting(Context& ctx, client::ClientInstance& client) {
  const std::string value = fmt::to_string(kLeastChangedSetting + ++change_count_);
  unanswered_settings_.insert(value);
  RMQ_TRY(client::UpdateNameServerConfig(ctx, client, address(), {{kChangedSetting, value}}));
  unanswered_settings_.erase(value);
  RMQ_TRY(client::TextMap settings, client::FetchNameServerConfig(ctx, client, address()));
  const std::string& shown = settings[kChangedSetting];
  if (shown == value || unanswered_settings_.contains(shown)) return {};
  std::string fault = fmt::format("{} shows {}={} after a change to {}", server_.name,
                                  kChangedSetting, shown, value);
  if (shown == fmt::to_string(namesrv::NameServerConfig("").wait_seconds_for_service)) {
    return Fail(ErrorCode::kUnavailable, fault);
  }
  cluster_.oracle().Report("I14", std::move(fault));
  return {};
}

Result<void> NameServerChanges::Wipe(Context& ctx, client::ClientInstance& client) {
  is_wiped_ = true;
  ++unanswered_wipe_count_;
  RMQ_TRY(client::WipeWritePermission(ctx, client, address(), Cluster::BrokerName(wiped_broker_)));
  --unanswered_wipe_count_;
  return {};
}

Result<void> NameServerChanges::Restore(Context& ctx, client::ClientInstance& client) {
  if (!is_wiped_) return {};
  const std::string broker = Cluster::BrokerName(wiped_broker_);
  RMQ_TRY(client::AddWritePermission(ctx, client, address(), broker));
  if (unanswered_wipe_count_ > 0) return {};
  is_wiped_ = false;
  if (!IsWritable(ctx, client, std::string(wire::kSelfTestTopic)).value_or(true)) {
    cluster_.oracle().Report(
        "I14", fmt::format("{} shows {} read-only after its write permission was given back",
                           server_.name, broker));
  }
  return {};
}

Result<void> NameServerChanges::CheckWipeLasts(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(wiped_broker_);
  const auto change_topic = [&] {
    return SetTopicVersion(ctx, client, master, kDrainedTopic,
                           1 + (++change_count_ % kMostDrainedQueues));
  };
  RMQ_TRY(change_topic());
  RMQ_TRY(Wipe(ctx, client));
  RMQ_TRY(change_topic());
  RMQ_TRY(const bool is_writable, IsWritable(ctx, client, kDrainedTopic));
  RMQ_TRY(Restore(ctx, client));
  if (!is_writable) return {};
  return Fail(ErrorCode::kUnavailable,
              fmt::format("{} shows {} writable after a wipe", server_.name, master.name));
}

Result<bool> NameServerChanges::IsWritable(Context& ctx, client::ClientInstance& client,
                                           const std::string& topic) {
  RMQ_TRY(const auto route, client::LookUpTopicRoute(ctx, client, topic));
  const std::string broker = Cluster::BrokerName(wiped_broker_);
  const auto queues = std::ranges::find(route.queue_datas, broker, &wire::QueueData::broker_name);
  if (queues != route.queue_datas.end()) return (queues->perm & wire::kPermWrite) != 0;
  return Fail(ErrorCode::kNotFound,
              fmt::format("{} does not show topic {} on {}", server_.name, topic, broker));
}

}  // namespace rmq::simtest
