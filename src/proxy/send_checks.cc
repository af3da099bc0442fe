#include "proxy/send_checks.h"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>

#include "http2/grpc.h"
#include "proxy/lite_subscriptions.h"
#include "wire/java_hash.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::proxy {
namespace {

constexpr size_t kLongestMessageId = 255;
constexpr size_t kLongestProperties = INT16_MAX;  // Their length is stored in two bytes.

bool HasControlCharacter(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

// An empty one is none.
Outcome<void> CheckWord(std::string_view text, v2::Code code, std::string_view what) {
  if (text.empty() || (!wire::IsBlank(text) && !HasControlCharacter(text))) return {};
  return Refuse(code, fmt::format("{} is blank, or has a control character", what));
}

void AddProperty(std::string& to, std::string_view name, std::string_view value) {
  if (!value.empty()) wire::AppendProperty(to, name, value);
}

Outcome<void> AddUserProperties(const v2::Message& message, const ProxyConfig& config,
                                std::string& to) {
  if (message.user_properties_size() > config.max_property_count) {
    return Refuse(v2::MESSAGE_PROPERTIES_TOO_LARGE,
                  fmt::format("a message has at most {} properties", config.max_property_count));
  }
  const v2::SystemProperties& system = message.system_properties();
  size_t size = system.tag().size();
  for (const v2::UserProperty& property : message.user_properties()) {
    const std::string& name = property.key();
    if (wire::IsReservedProperty(name) || name == wire::kPropertyShardingKey ||
        name == wire::kPropertyPriority || name == wire::kPropertyLiteTopic) {
      return Refuse(v2::ILLEGAL_MESSAGE_PROPERTY_KEY, "the system uses the property " + name);
    }
    if (name.empty() || HasControlCharacter(name) || HasControlCharacter(property.value())) {
      return Refuse(v2::ILLEGAL_MESSAGE_PROPERTY_KEY,
                    "a property has no name, or has a control character");
    }
    size += name.size() + property.value().size();
    AddProperty(to, name, property.value());
  }
  RMQ_TRY(CheckWord(system.tag(), v2::ILLEGAL_MESSAGE_TAG, "the tag"));
  if (system.tag().contains('|')) return Refuse(v2::ILLEGAL_MESSAGE_TAG, "the tag has a '|'");
  AddProperty(to, wire::kPropertyTags, system.tag());
  std::string keys;
  for (const std::string& key : system.keys()) {
    RMQ_TRY(CheckWord(key, v2::ILLEGAL_MESSAGE_KEY, "a key"));
    if (!keys.empty() && !key.empty()) keys += wire::kKeySeparator;
    keys += key;
    size += key.size();
  }
  AddProperty(to, wire::kPropertyKeys, keys);
  if (size <= static_cast<size_t>(config.max_property_bytes)) return {};
  return Refuse(v2::MESSAGE_PROPERTIES_TOO_LARGE,
                fmt::format("properties, tag and keys have {} bytes, and the limit is {}", size,
                            config.max_property_bytes));
}

Outcome<void> AddTransaction(const v2::Message& message, const ProxyConfig& config,
                             CheckedMessage& to) {
  const v2::SystemProperties& system = message.system_properties();
  to.type = v2::TRANSACTION;
  to.sys_flag = wire::WithTransactionType(to.sys_flag, wire::TransactionType::kPrepared);
  AddProperty(to.properties, wire::kPropertyTransactionPrepared, "true");
  AddProperty(to.properties, wire::kPropertyProducerGroup, message.topic().name());
  if (!system.has_orphaned_transaction_recovery_duration()) return {};
  const int64_t immunity = system.orphaned_transaction_recovery_duration().seconds();
  if (immunity > config.max_transaction_recovery_seconds) {
    return Refuse(v2::BAD_REQUEST, fmt::format("a transaction is checked after {} s at the latest",
                                               config.max_transaction_recovery_seconds));
  }
  AddProperty(to.properties, wire::kPropertyCheckImmunityTimeInSeconds, fmt::to_string(immunity));
  return {};
}

Outcome<void> AddLiteTopic(const v2::Message& message, const ProxyConfig& config,
                           CheckedMessage& to) {
  const v2::SystemProperties& system = message.system_properties();
  if (system.has_priority() || !system.message_group().empty() || system.has_delivery_timestamp() ||
      system.message_type() == v2::TRANSACTION) {
    return Refuse(v2::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
                  "a message of a lite topic has no message group, priority, delay or transaction");
  }
  RMQ_TRY(CheckLiteTopic(config, message.topic().name(), system.lite_topic()));
  to.type = v2::LITE;
  to.message_group = system.lite_topic();
  AddProperty(to.properties, wire::kPropertyLiteTopic, system.lite_topic());
  return {};
}

// The type follows from the fields; of two the later one here counts, as in BROKER-19.
Outcome<void> AddType(const v2::Message& message, const ProxyConfig& config, WallTime now,
                      CheckedMessage& to) {
  const v2::SystemProperties& system = message.system_properties();
  if (!system.lite_topic().empty()) return AddLiteTopic(message, config, to);
  if (system.has_priority()) {
    if (system.priority() < 0) return Refuse(v2::BAD_REQUEST, "the priority is negative");
    to.type = v2::PRIORITY;
    AddProperty(to.properties, wire::kPropertyPriority, fmt::to_string(system.priority()));
  }
  if (!system.message_group().empty()) {
    RMQ_TRY(CheckWord(system.message_group(), v2::ILLEGAL_MESSAGE_GROUP, "the message group"));
    if (std::ssize(system.message_group()) >= config.max_message_group_bytes) {
      return Refuse(v2::ILLEGAL_MESSAGE_GROUP, fmt::format("a message group has less than {} bytes",
                                                           config.max_message_group_bytes));
    }
    to.type = v2::FIFO;
    to.message_group = system.message_group();
    AddProperty(to.properties, wire::kPropertyShardingKey, to.message_group);
  }
  if (system.has_delivery_timestamp()) {
    const WallTime at = TimeOf(system.delivery_timestamp());
    if (at.ms - now.ms > config.max_delay_ms) {
      return Refuse(v2::ILLEGAL_DELIVERY_TIME,
                    fmt::format("a message is delayed by {} ms at most", config.max_delay_ms));
    }
    to.type = v2::DELAY;
    AddProperty(to.properties, wire::kPropertyTimerDeliverMs,
                fmt::to_string(std::max<int64_t>(at.ms, 1)));
  }
  if (system.message_type() != v2::TRANSACTION) return {};
  if (to.type != v2::DELAY) return AddTransaction(message, config, to);
  return Refuse(v2::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "a transaction can't be delayed");
}

// Remoting consumers read zlib, which some clients mark GZIP. They can't read gzip.
Outcome<void> AddBody(const v2::Message& message, const ProxyConfig& config, CheckedMessage& to) {
  const auto max_size = static_cast<size_t>(config.max_body_bytes);
  std::optional<std::string> unpacked;
  std::string_view body = message.body();
  if (message.system_properties().body_encoding() == v2::GZIP &&
      body.starts_with(http2::kGzipStart)) {
    unpacked = http2::Gunzip(body, max_size);
    if (!unpacked.has_value()) {
      return Refuse(v2::MESSAGE_CORRUPTED, "the body is marked GZIP, and can't be unpacked");
    }
    body = *unpacked;
  } else if (message.system_properties().body_encoding() == v2::GZIP) {
    to.sys_flag = wire::WithCompression(to.sys_flag, wire::CompressionType::kZlib);
  }
  if (body.empty() && config.refuse_empty_bodies) {
    return Refuse(v2::MESSAGE_BODY_EMPTY, "the body is empty");
  }
  if (body.size() > max_size) {
    return Refuse(v2::MESSAGE_BODY_TOO_LARGE, fmt::format("a body has {} bytes at most", max_size));
  }
  to.body = Bytes::Copy(body);
  return {};
}

// Calls `visit(number, bytes)` for each field, up to the first that is not a string or a message.
template <typename Visit>
void VisitStrings(std::string_view encoded, Visit visit) {
  constexpr uint32_t kLengthDelimited = 2;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(encoded.data()),
                                               static_cast<int>(encoded.size()));
  for (uint32_t tag = input.ReadTag(); (tag & 7) == kLengthDelimited; tag = input.ReadTag()) {
    int size = 0;
    if (!input.ReadVarintSizeAsInt(&size)) return;
    const auto at = static_cast<size_t>(input.CurrentPosition());
    if (!input.Skip(size)) return;
    visit(static_cast<int>(tag >> 3), encoded.substr(at, static_cast<size_t>(size)));
  }
}

}  // namespace

Outcome<CheckedMessage> CheckMessage(const v2::Message& message, const ProxyConfig& config,
                                     WallTime now, std::string_view peer) {
  const v2::SystemProperties& system = message.system_properties();
  CheckedMessage checked{
      .id = system.message_id(),
      .born_time = system.born_timestamp().seconds() > 0 ? TimeOf(system.born_timestamp()) : now};
  RMQ_TRY(AddBody(message, config, checked));
  RMQ_TRY(AddUserProperties(message, config, checked.properties));
  if (checked.id.empty() || checked.id.size() > kLongestMessageId) {
    return Refuse(v2::ILLEGAL_MESSAGE_ID, "the message id is empty or too long");
  }
  RMQ_TRY(CheckWord(checked.id, v2::ILLEGAL_MESSAGE_ID, "the message id"));
  AddProperty(checked.properties, wire::kPropertyUniqKey, checked.id);
  RMQ_TRY(AddType(message, config, now, checked));
  if (HasControlCharacter(system.born_host()) || HasControlCharacter(system.trace_context())) {
    return Refuse(v2::BAD_REQUEST, "the born host or the trace context has a control character");
  }
  AddProperty(checked.properties, wire::kPropertyBornHost,
              system.born_host().empty() ? peer : system.born_host());
  AddProperty(checked.properties, wire::kPropertyTraceContext, system.trace_context());
  if (checked.properties.size() <= kLongestProperties) return checked;
  return Refuse(v2::MESSAGE_PROPERTIES_TOO_LARGE, "the properties have more than 32 KiB in all");
}

size_t BytesBesideBodies(std::string_view request) {
  size_t bodies = 0;
  VisitStrings(request, [&](int outer, std::string_view message) {
    if (outer != v2::SendMessageRequest::kMessagesFieldNumber) return;
    VisitStrings(message, [&](int inner, std::string_view field) {
      if (inner == v2::Message::kBodyFieldNumber) bodies += field.size();
    });
  });
  return request.size() - bodies;
}

// The jump hash of Lamping and Veach, with the generator and the rounding of Guava's
// consistentHash: its sum overflows an int, which ends the walk.
int64_t QueueOfMessageGroup(std::string_view message_group, int64_t queue_count) {
  constexpr uint64_t kMultiplier = 2862933555777941757;
  constexpr double kTwoToThe31 = 2147483648.0;
  auto state = static_cast<uint64_t>(int64_t{wire::JavaStringHash(message_group)});
  for (int64_t queue = 0;;) {
    state = state * kMultiplier + 1;
    const auto draw = static_cast<int32_t>((state >> 33) + 1);
    const double next = static_cast<double>(queue + 1) / (draw / kTwoToThe31);
    if (next < 0 || next >= static_cast<double>(queue_count)) return queue;
    queue = static_cast<int64_t>(next);
  }
}

}  // namespace rmq::proxy
