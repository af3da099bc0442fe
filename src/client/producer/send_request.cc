#include "client/producer/send_request.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "wire/message.h"
#include "wire/message_batch.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::client {
namespace {

// Of a message that comes again for the first time: 10 s. Each time one more.
constexpr int32_t kFirstRetryDelayLevel = 3;

// Above this, compressing takes so long that it must not hold up the other fibers.
constexpr size_t kOffloadAbove = 64 * 1024;

constexpr size_t kUsualProperties = 96;  // bytes of one message

std::unexpected<Error> Invalid(std::string what) {
  return Fail(ErrorCode::kInvalidArgument, std::move(what));
}

bool HasSeparator(std::string_view text) {
  return text.find(wire::kNameValueSeparator) != std::string_view::npos ||
         text.find(wire::kPropertySeparator) != std::string_view::npos;
}

Result<void> CheckWords(const Message& message) {
  if (HasSeparator(message.tags)) return Invalid("the tags contain a control character");
  if (HasSeparator(message.sharding_key)) {
    return Invalid("the sharding key contains a control character");
  }
  for (const std::string& key : message.keys) {
    if (HasSeparator(key) || key.find(wire::kKeySeparator) != std::string::npos) {
      return Invalid(fmt::format("the key '{}' contains a blank or a control character", key));
    }
  }
  for (const auto& property : message.properties) {
    RMQ_TRY(wire::CheckUserProperty(property.name, property.value));
  }
  return {};
}

std::string Joined(const std::vector<std::string>& keys) {
  std::string joined;
  for (const std::string& key : keys) {
    if (!joined.empty()) joined += wire::kKeySeparator;
    joined += key;
  }
  return joined;
}

void AppendIfAny(std::string& text, std::string_view name, std::string_view value) {
  if (!value.empty()) wire::AppendProperty(text, name, value);
}

// REQUIRES: `text` is empty, or ends with a whole pair.
void AppendPropertiesOf(const Message& message, std::string_view uniq_id, std::string& text) {
  for (const auto& [name, value] : message.properties) wire::AppendProperty(text, name, value);
  if (!message.keys.empty()) AppendIfAny(text, wire::kPropertyKeys, Joined(message.keys));
  AppendIfAny(text, wire::kPropertyTags, message.tags);
  AppendIfAny(text, wire::kPropertyShardingKey, message.sharding_key);
  wire::AppendProperty(text, wire::kPropertyUniqKey, uniq_id);
  wire::AppendProperty(text, wire::kPropertyWaitStoreMsgOk,
                       message.wait_store_ok ? "true" : "false");
  if (message.delay_level > 0) {
    wire::AppendProperty(text, wire::kPropertyDelayTimeLevel, fmt::to_string(message.delay_level));
  }
  if (message.deliver_time.has_value()) {
    wire::AppendProperty(text, wire::kPropertyTimerDeliverMs,
                         fmt::to_string(message.deliver_time->ms));
  }
  if (message.delay > milliseconds(0)) {
    wire::AppendProperty(text, wire::kPropertyTimerDelayMs, fmt::to_string(message.delay.count()));
  }
}

Result<void> CheckProperties(std::string_view properties) {
  if (properties.size() <= wire::kMaxPropertiesSize) return {};
  return Invalid(fmt::format("the properties take {} bytes, more than {}", properties.size(),
                             wire::kMaxPropertiesSize));
}

wire::SendMessageRequestHeader HeaderFor(runtime::Runtime& runtime, const ProducerOptions& options,
                                         const std::string& topic) {
  wire::SendMessageRequestHeader header;
  header.producer_group = options.group;
  header.topic = topic;
  header.default_topic = wire::kAutoCreateTopicKeyTopic;
  header.default_topic_queue_nums = options.default_topic_queue_nums;
  header.born_timestamp = runtime.clock().WallNow().ms;
  return header;
}

// CLIENT-24. A body that compressing does not make smaller goes as it is.
Result<void> CompressBody(Context& ctx, const ProducerOptions& options, SendRequest& request) {
  if (request.body.size() <= options.compress_above) return {};
  Result<std::string> small = std::string();
  const auto compress = [&] {
    small = wire::Compress(options.compression, request.body.view(), options.compression_level);
  };
  if (request.body.size() > kOffloadAbove) {
    ctx.executor().Offload(ctx, compress);
  } else {
    compress();
  }
  if (!small.has_value()) return Fail(std::move(small).error());
  RMQ_SOMETIMES("client: a body does not get smaller", small->size() >= request.body.size());
  if (small->size() >= request.body.size()) return {};
  request.body = Bytes::Copy(*small);
  request.header.sys_flag = wire::WithCompression(request.header.sys_flag, options.compression);
  return {};
}

// All but the topic.
Result<void> CheckContent(const Message& message, const ProducerOptions& options) {
  if (message.body.empty()) return Invalid("the message body length is zero");
  if (message.body.size() > options.max_message_size) {
    return Invalid(
        fmt::format("the message body size over max value, MAX: {}", options.max_message_size));
  }
  if (message.delay > milliseconds(0) && (message.delay_level > 0 || message.deliver_time)) {
    return Invalid("a message with a delay has a delay level or a time of delivery, too");
  }
  return CheckWords(message);
}

Result<void> CheckBatch(std::span<const Message> messages, const ProducerOptions& options) {
  if (messages.empty()) return Invalid("the batch is empty");
  const Message& first = messages.front();
  for (const Message& message : messages) {
    const bool topic_checked = &message != &first && message.topic == first.topic;
    RMQ_TRY(topic_checked ? CheckContent(message, options) : CheckMessage(message, options));
    if (message.topic != first.topic) {
      return Invalid("The topic of the messages in one batch should be the same");
    }
    if (message.wait_store_ok != first.wait_store_ok) {
      return Invalid("The waitStoreMsgOK of the messages in one batch should the same");
    }
    if (IsDelayed(message)) {
      return Invalid("TimeDelayLevel is not supported for batching");
    }
  }
  if (wire::IsRetryTopic(first.topic)) return Invalid("Retry Group is not supported for batching");
  return {};
}

}  // namespace

wire::RemotingCommand SendRequest::For(const MessageQueue& queue) const {
  wire::SendMessageRequestHeader addressed = header;
  addressed.queue_id = queue.queue_id;
  addressed.broker_name = queue.broker_name;
  wire::RemotingCommand command = wire::MakeRequest(code);
  wire::EncodeSendMessageHeader(addressed, command.ext_fields);
  command.body = body;
  return command;
}

bool IsDelayed(const Message& message) {
  return message.delay_level > 0 || message.deliver_time.has_value() ||
         message.delay > milliseconds(0);
}

Result<void> CheckMessage(const Message& message, const ProducerOptions& options) {
  RMQ_TRY(wire::ValidateTopic(message.topic));
  if (wire::IsSendForbidden(message.topic)) {
    return Invalid(fmt::format("Sending message to topic [{}] is forbidden.", message.topic));
  }
  return CheckContent(message, options);
}

Result<SendRequest> MakeSendRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                    const ProducerOptions& options, const Message& message) {
  RMQ_TRY(SendRequest request, MakeUncompressedRequest(runtime, ids, options, message));
  RMQ_TRY(CompressBody(ctx, options, request));
  return request;
}

Result<SendRequest> MakeUncompressedRequest(runtime::Runtime& runtime, UniqIdSource& ids,
                                            const ProducerOptions& options,
                                            const Message& message) {
  RMQ_TRY(CheckMessage(message, options));
  SendRequest request;
  request.header = HeaderFor(runtime, options, message.topic);
  request.header.flag = message.flag;
  request.msg_id = ids.Next();
  request.header.properties.reserve(kUsualProperties);
  AppendPropertiesOf(message, request.msg_id, request.header.properties);
  RMQ_TRY(CheckProperties(request.header.properties));
  request.body = message.body;
  return request;
}

Result<SendRequest> MakeHalfRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                    const ProducerOptions& options, const Message& message) {
  if (IsDelayed(message)) return Invalid("a message of a transaction can't have a delay");
  RMQ_TRY(SendRequest request, MakeSendRequest(ctx, runtime, ids, options, message));
  wire::AppendProperty(request.header.properties, wire::kPropertyTransactionPrepared, "true");
  wire::AppendProperty(request.header.properties, wire::kPropertyProducerGroup, options.group);
  RMQ_TRY(CheckProperties(request.header.properties));
  request.header.sys_flag =
      wire::WithTransactionType(request.header.sys_flag, wire::TransactionType::kPrepared);
  return request;
}

Result<void> AskForReply(SendRequest& request, std::string_view client_id, milliseconds timeout) {
  std::string& properties = request.header.properties;
  wire::AppendProperty(properties, wire::kPropertyCorrelationId, request.msg_id);
  wire::AppendProperty(properties, wire::kPropertyReplyToClient, client_id);
  wire::AppendProperty(properties, wire::kPropertyTtl, fmt::to_string(timeout.count()));
  request.wants_reply = true;
  return CheckProperties(properties);
}

Result<SendRequest> MakeReplyRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                     const ProducerOptions& options, const MessageExt& request,
                                     Message reply) {
  const auto cluster = request.properties.Find(wire::kPropertyCluster);
  if (!cluster.has_value() || !request.properties.Find(wire::kPropertyReplyToClient).has_value()) {
    return Invalid(fmt::format("message {} is no request", request.msg_id));
  }
  if (IsDelayed(reply)) return Invalid("a reply can't have a delay");
  reply.topic = fmt::format("{}_{}", *cluster, wire::kReplyTopicPostfix);
  RMQ_TRY(SendRequest made, MakeSendRequest(ctx, runtime, ids, options, reply));
  made.code = wire::RequestCode::kSendReplyMessageV2;
  wire::AppendProperty(made.header.properties, wire::kPropertyMessageType, "reply");
  for (const auto name :
       {wire::kPropertyCorrelationId, wire::kPropertyReplyToClient, wire::kPropertyTtl}) {
    AppendIfAny(made.header.properties, name, request.properties.Find(name).value_or(""));
  }
  RMQ_TRY(CheckProperties(made.header.properties));
  return made;
}

// Nothing is checked: what a broker has stored once, it stores again.
Result<SendRequest> MakeRetryRequest(Context& ctx, runtime::Runtime& runtime,
                                     const ProducerOptions& options, const MessageExt& message,
                                     const Redelivery& redelivery) {
  const bool give_up = redelivery.delay_level < 0;
  wire::Properties properties = message.properties;
  properties.Set(wire::kPropertyRetryTopic, message.topic);
  if (!properties.Find(wire::kPropertyOriginMessageId).has_value()) {
    properties.Set(wire::kPropertyOriginMessageId, message.offset_msg_id);
  }
  properties.Remove(wire::kPropertyTransactionPrepared);
  properties.Remove(wire::kPropertyDelayTimeLevel);
  if (!give_up) {
    const int32_t level = redelivery.delay_level > 0
                              ? redelivery.delay_level
                              : kFirstRetryDelayLevel + message.reconsume_times;
    properties.Set(wire::kPropertyDelayTimeLevel, fmt::to_string(level));
  }

  SendRequest request;
  request.msg_id = message.msg_id;
  request.header = HeaderFor(runtime, options, wire::RetryTopic(redelivery.group));
  request.header.born_timestamp = message.born_time.ms;
  request.header.flag = message.flag;
  request.header.properties = properties.ToString();
  request.header.reconsume_times = message.reconsume_times + 1;
  request.header.max_reconsume_times = give_up ? 0 : redelivery.max_reconsume;
  request.body = message.body;
  if ((message.sys_flag & wire::kCompressedFlag) == 0) {
    RMQ_TRY(CompressBody(ctx, options, request));
  } else {  // We could not decompress it; others may.
    request.header.sys_flag =
        message.sys_flag & (wire::kCompressedFlag | wire::kCompressionTypeMask);
  }
  return request;
}

Result<void> CheckOneShardingKey(std::span<const Message> messages) {
  for (const Message& message : messages) {
    if (message.sharding_key == messages.front().sharding_key) continue;
    return Invalid(fmt::format("a batch goes to one queue, and has the sharding keys '{}' and '{}'",
                               messages.front().sharding_key, message.sharding_key));
  }
  return {};
}

Result<SendRequest> MakeBatchRequest(runtime::Runtime& runtime, UniqIdSource& ids,
                                     const ProducerOptions& options,
                                     std::span<const Message> messages) {
  RMQ_TRY(CheckBatch(messages, options));
  SendRequest request;
  std::string properties;  // of all messages, one after the other
  properties.reserve(messages.size() * kUsualProperties);
  std::vector<size_t> ends;
  ends.reserve(messages.size());
  for (const Message& message : messages) {
    if (!request.msg_id.empty()) request.msg_id += ',';
    const size_t id_at = request.msg_id.size();
    ids.AppendNext(request.msg_id);
    AppendPropertiesOf(message, std::string_view(request.msg_id).substr(id_at), properties);
    ends.push_back(properties.size());
  }
  std::vector<wire::BatchRecord> records;
  records.reserve(messages.size());
  for (size_t i = 0, begin = 0; i < messages.size(); begin = ends[i++]) {
    records.push_back({.flag = messages[i].flag,
                       .body = messages[i].body.view(),
                       .properties = std::string_view(properties).substr(begin, ends[i] - begin)});
  }
  request.code = wire::RequestCode::kSendBatchMessage;
  request.header = HeaderFor(runtime, options, messages.front().topic);
  request.header.batch = true;
  wire::AppendProperty(request.header.properties, wire::kPropertyUniqKey, ids.Next());
  wire::AppendProperty(request.header.properties, wire::kPropertyWaitStoreMsgOk,
                       messages.front().wait_store_ok ? "true" : "false");
  RMQ_TRY(request.body, wire::EncodeBatch(records));
  if (request.body.size() > options.max_message_size) {
    return Invalid(fmt::format("the batch takes {} bytes, more than {}", request.body.size(),
                               options.max_message_size));
  }
  return request;
}

}  // namespace rmq::client
