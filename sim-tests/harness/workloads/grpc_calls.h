// What the workloads' gRPC clients have in common.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>

#include "base/hash.h"
#include "client/message.h"
#include "proxy/client_for_test.h"
#include "runtime/secure_network.h"

namespace rmq::simtest {

namespace v2 = proxy::v2;

inline constexpr seconds kGrpcCallTimeout{3};

inline Result<void> IsOk(const Result<v2::Code>& code) {
  if (!code.has_value()) return Fail(code.error());
  if (*code == v2::OK) return {};
  return Fail(ErrorCode::kRejected, v2::Code_Name(*code));
}

inline bool HasTls(runtime::Runtime& runtime) {
  return runtime::SecureNetwork::Of(runtime.network()) != nullptr;
}

// Without its flag, for which gRPC has no field.
inline v2::Message ToGrpc(const client::Message& message) {
  const std::string_view body = message.body.text();
  v2::Message made =
      proxy::MakeTestMessage(message.topic, fmt::format("{:032X}", StableHash(body)), body);
  v2::SystemProperties& system = *made.mutable_system_properties();
  if (!message.tags.empty()) system.set_tag(message.tags);
  for (const std::string& key : message.keys) system.add_keys(key);
  if (!message.sharding_key.empty()) system.set_message_group(message.sharding_key);
  if (message.deliver_time.has_value()) {
    proxy::SetTime(*system.mutable_delivery_timestamp(), *message.deliver_time);
  }
  for (const auto& [name, value] : message.properties) {
    if (name == wire::kPropertyCheckImmunityTimeInSeconds) {
      system.mutable_orphaned_transaction_recovery_duration()->set_seconds(
          std::stoi(std::string(value)));
      continue;
    }
    v2::UserProperty& property = *made.add_user_properties();
    property.set_key(std::string(name));
    property.set_value(std::string(value));
  }
  return made;
}

// What CheckSameMessage compares, and the number of earlier attempts.
inline client::MessageExt FromGrpc(const v2::Message& message) {
  const v2::SystemProperties& system = message.system_properties();
  client::MessageExt made;
  made.body = Bytes::Copy(message.body());
  made.reconsume_times = system.delivery_attempt() - 1;
  made.properties.Set(wire::kPropertyTags, system.tag());
  made.properties.Set(wire::kPropertyKeys, fmt::format("{}", fmt::join(system.keys(), " ")));
  made.properties.Set(wire::kPropertyShardingKey, system.message_group());
  for (const v2::UserProperty& property : message.user_properties()) {
    made.properties.Set(property.key(), property.value());
  }
  return made;
}

}  // namespace rmq::simtest
