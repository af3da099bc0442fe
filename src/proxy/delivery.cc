#include "proxy/delivery.h"

#include <algorithm>
#include <optional>

#include "base/parse_integer.h"
#include "base/text.h"
#include "tls/digest.h"
#include "wire/compression.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::proxy {
namespace {

// A few kilobytes may claim to be gigabytes.
constexpr size_t kMostUnpackedBytes = 64 << 20;

// A body that can't be unpacked stays as it is, marked GZIP: withholding the message would stop an
// orderly group for good.
void FillBody(const wire::StoredMessage& stored, v2::Message& to) {
  v2::SystemProperties& system = *to.mutable_system_properties();
  const bool is_packed = (stored.sys_flag & wire::kCompressedFlag) != 0;
  const auto type = wire::CompressionTypeOf(stored.sys_flag);
  Result<std::string> plain = Fail(ErrorCode::kCorruption);
  if (is_packed && type.has_value())
    plain = wire::Decompress(*type, stored.body, kMostUnpackedBytes);
  system.set_body_encoding(is_packed && !plain.has_value() ? v2::GZIP : v2::IDENTITY);
  if (plain.has_value()) {
    to.set_body(*std::move(plain));
  } else {
    to.mutable_body()->assign(AsText(stored.body));
  }
  system.mutable_body_digest()->set_type(v2::MD5);
  system.mutable_body_digest()->set_checksum(tls::Md5Hex(AsBytes(to.body())));
}

// False: the property has no field of its own.
bool FillField(std::string_view name, std::string_view value, v2::SystemProperties& system) {
  if (name == wire::kPropertyUniqKey) {
    system.set_message_id(ValidUtf8(value));
  } else if (name == wire::kPropertyTags) {
    system.set_tag(ValidUtf8(value));
  } else if (name == wire::kPropertyKeys) {
    while (!value.empty()) {
      const std::string_view key = TakePart(value, wire::kKeySeparator);
      if (!key.empty()) system.add_keys(ValidUtf8(key));
    }
  } else if (name == wire::kPropertyBornHost) {
    system.set_born_host(ValidUtf8(value));
  } else if (name == wire::kPropertyShardingKey) {
    system.set_message_group(ValidUtf8(value));
  } else if (name == wire::kPropertyLiteTopic) {
    system.set_lite_topic(ValidUtf8(value));
  } else if (name == wire::kPropertyTraceContext) {
    system.set_trace_context(ValidUtf8(value));
  } else if (name == wire::kPropertyTimerDeliverMs) {
    SetTime(*system.mutable_delivery_timestamp(), {ParseLeadingInteger(value).value_or(0)});
  } else if (name == wire::kPropertyPriority) {
    system.set_priority(ParseLeadingInteger<int32_t>(value).value_or(0));
  } else {
    return false;
  }
  return true;
}

// What brokers add to a message, beside the reserved names.
bool IsBrokersProperty(std::string_view name) {
  return name == wire::kPropertyTransactionId || name == wire::kPropertyCrc32 ||
         name == wire::kPropertyCluster || name == wire::kPropertyPopCk ||
         name == wire::kPropertyInnerMultiDispatch || name == wire::kPropertyInnerMultiQueueOffset;
}

}  // namespace

void FillMessage(const wire::StoredMessage& stored, std::string_view topic, v2::Message& to) {
  to.mutable_topic()->mutable_name()->assign(topic);
  FillBody(stored, to);
  v2::SystemProperties& system = *to.mutable_system_properties();
  bool in_transaction = wire::TransactionTypeOf(stored.sys_flag) != wire::TransactionType::kNone;
  bool was_delayed = false;
  std::string_view first_topic;
  for (const auto [name, value] : wire::PropertiesView(stored.properties)) {
    if (FillField(name, value, system)) continue;
    in_transaction |= name == wire::kPropertyTransactionPrepared && IsTrue(value);
    was_delayed |= name == wire::kPropertyDelayTimeLevel || name == wire::kPropertyTimerDelaySec ||
                   name == wire::kPropertyTimerDelayMs;
    if (name == wire::kPropertyRetryTopic || name == wire::kPropertyDlqOriginTopic) {
      first_topic = value;
    }
    if (wire::IsReservedProperty(name) || IsBrokersProperty(name)) continue;
    v2::UserProperty& property = *to.add_user_properties();
    property.set_key(ValidUtf8(name));
    property.set_value(ValidUtf8(value));
  }
  system.set_message_type(in_transaction                                   ? v2::TRANSACTION
                          : was_delayed || system.has_delivery_timestamp() ? v2::DELAY
                          : system.has_message_group()                     ? v2::FIFO
                          : system.has_lite_topic()                        ? v2::LITE
                          : system.has_priority()                          ? v2::PRIORITY
                                                                           : v2::NORMAL);
  if (!system.has_message_id()) {
    system.set_message_id(
        wire::OffsetMessageId{stored.store_host, stored.physical_offset}.ToString());
  }
  if (!system.has_born_host()) system.set_born_host(stored.born_host.ip.ToString());
  SetTime(*system.mutable_born_timestamp(), stored.born_time);
  SetTime(*system.mutable_store_timestamp(), stored.store_time);
  system.set_store_host(stored.store_host.ToString());
  system.set_queue_id(stored.queue_id);
  system.set_queue_offset(stored.queue_offset.value);
  system.set_delivery_attempt(std::clamp(stored.reconsume_times, 0, INT32_MAX - 1) + 1);
  if (wire::IsDlqTopic(topic) && !first_topic.empty()) {
    system.mutable_dead_letter_queue()->set_topic(ValidUtf8(first_topic));
    system.mutable_dead_letter_queue()->set_message_id(system.message_id());
  }
}

}  // namespace rmq::proxy
