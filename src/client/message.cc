#include "client/message.h"

#include "base/parse_integer.h"
#include "wire/compression.h"
#include "wire/message.h"
#include "wire/message_batch.h"
#include "wire/message_id.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"

namespace rmq::client {
namespace {

// A few kilobytes may claim to be terabytes.
constexpr size_t kMaxPlainBody = 256 << 20;

// A body that can't be decompressed is handed over as it is: withholding the message would lose it,
// and failing would stop its queue for ever (CLIENT-35).
void TakeBody(Bytes stored, MessageExt& message) {
  const auto type = wire::CompressionTypeOf(message.sys_flag);
  if ((message.sys_flag & wire::kCompressedFlag) != 0 && type.has_value()) {
    const auto plain = wire::Decompress(*type, stored.view(), kMaxPlainBody);
    if (plain.has_value()) {
      message.body = Bytes::Copy(*plain);
      message.sys_flag = wire::WithoutCompression(message.sys_flag);
      return;
    }
  }
  message.body = std::move(stored);
}

void NameIt(MessageExt& message) {
  message.msg_id = message.properties.Find(wire::kPropertyUniqKey).value_or(message.offset_msg_id);
}

MessagePtr MakeMessage(const wire::StoredMessage& stored, const Bytes& records,
                       std::string_view broker_name) {
  auto message = std::make_shared<MessageExt>();
  message->topic = stored.topic;
  message->queue = {.topic = message->topic,
                    .broker_name = std::string(broker_name),
                    .queue_id = stored.queue_id};
  message->properties = wire::Properties::Parse(stored.properties);
  message->offset_msg_id =
      wire::OffsetMessageId{stored.store_host, stored.physical_offset}.ToString();
  message->queue_offset = stored.queue_offset;
  message->commit_log_offset = stored.physical_offset;
  message->prepared_transaction_offset = stored.prepared_transaction_offset;
  message->flag = stored.flag;
  message->sys_flag = stored.sys_flag;
  message->reconsume_times = stored.reconsume_times;
  message->store_size = stored.total_size;
  message->born_time = stored.born_time;
  message->store_time = stored.store_time;
  message->born_host = stored.born_host;
  message->store_host = stored.store_host;
  TakeBody(
      records.Sub(static_cast<size_t>(stored.body.data() - records.data()), stored.body.size()),
      *message);
  NameIt(*message);
  return message;
}

int64_t InnerBase(const MessageExt& batch) {
  const std::string_view text = batch.properties.Find(wire::kPropertyInnerBase).value_or("");
  return ParseLeadingInteger(text).value_or(batch.queue_offset.value);
}

// One stored message that carries many: each becomes a message of its own, with offsets that go up
// by one.
Result<void> Unwrap(const MessageExt& batch, std::vector<MessagePtr>& to) {
  wire::BatchReader reader(batch.body.view());
  const int64_t base = InnerBase(batch);
  for (int64_t number = 0;; ++number) {
    RMQ_TRY(const auto record, reader.Next());
    if (!record.has_value()) return {};
    auto message = std::make_shared<MessageExt>(batch);
    message->flag = record->flag;
    message->sys_flag &= ~(wire::kInnerBatchFlag | wire::kNeedUnwrapFlag);
    message->body = Bytes::Copy(record->body);
    message->properties = wire::Properties::Parse(record->properties);
    message->queue_offset = QueueOffset{base + number};
    NameIt(*message);
    to.push_back(std::move(message));
  }
}

bool IsWrapped(const MessageExt& message) {
  constexpr int32_t kBoth = wire::kInnerBatchFlag | wire::kNeedUnwrapFlag;
  return (message.sys_flag & kBoth) == kBoth && (message.sys_flag & wire::kCompressedFlag) == 0;
}

}  // namespace

Result<std::vector<MessagePtr>> DecodeMessages(const Bytes& records, std::string_view broker_name) {
  std::vector<MessagePtr> messages;
  for (Slice rest = records.view(); !rest.empty();) {
    RMQ_TRY(const wire::StoredMessage stored, wire::DecodeStoredMessage(rest));
    rest = rest.subspan(stored.total_size);
    MessagePtr message = MakeMessage(stored, records, broker_name);
    if (IsWrapped(*message)) {
      RMQ_TRY(Unwrap(*message, messages));
    } else {
      messages.push_back(std::move(message));
    }
  }
  return messages;
}

MessagePtr DecodeReply(const wire::ReplyMessageRequestHeader& header, Slice body) {
  auto reply = std::make_shared<MessageExt>();
  reply->topic = header.topic;
  reply->properties = wire::Properties::Parse(header.properties);
  reply->flag = header.flag;
  reply->sys_flag = header.sys_flag;
  reply->born_time = WallTime{header.born_timestamp};
  reply->store_time = WallTime{header.store_timestamp};
  TakeBody(Bytes::Copy(body), *reply);
  NameIt(*reply);
  return reply;
}

void RestoreTopic(const std::string& group, MessageExt& message) {
  if (!wire::IsRetryTopic(message.topic) || message.topic != wire::RetryTopic(group)) return;
  const auto original = message.properties.Find(wire::kPropertyRetryTopic);
  if (original.has_value()) message.topic = *original;
}

}  // namespace rmq::client
