#include "client/library/convert.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <exception>

namespace rocketmq {

std::string_view ErrorCodeName(ErrorCode code) {
  switch (code) {
    case ErrorCode::kCancelled:
      return "Cancelled";
    case ErrorCode::kDeadlineExceeded:
      return "DeadlineExceeded";
    case ErrorCode::kClosed:
      return "Closed";
    case ErrorCode::kConnectionRefused:
      return "ConnectionRefused";
    case ErrorCode::kConnectionReset:
      return "ConnectionReset";
    case ErrorCode::kNotFound:
      return "NotFound";
    case ErrorCode::kAlreadyExists:
      return "AlreadyExists";
    case ErrorCode::kInvalidArgument:
      return "InvalidArgument";
    case ErrorCode::kCorruption:
      return "Corruption";
    case ErrorCode::kResourceExhausted:
      return "ResourceExhausted";
    case ErrorCode::kUnavailable:
      return "Unavailable";
    case ErrorCode::kRejected:
      return "Rejected";
    case ErrorCode::kInternal:
      return "Internal";
  }
  return "Unknown";
}

std::string Error::ToString() const {
  std::string text(ErrorCodeName(code_));
  if (!message_.empty()) text += ": " + message_;
  return text;
}

namespace internal {

void NoValue(const Error& error) {
  std::fprintf(stderr, "rocketmq: a program uses the value of a Result that is an error: %s\n",
               error.ToString().c_str());
  std::abort();
}

namespace {

ErrorCode CodeOf(rmq::ErrorCode code) {
  switch (code) {
    case rmq::ErrorCode::kCancelled:
      return ErrorCode::kCancelled;
    case rmq::ErrorCode::kDeadlineExceeded:
      return ErrorCode::kDeadlineExceeded;
    case rmq::ErrorCode::kClosed:
      return ErrorCode::kClosed;
    case rmq::ErrorCode::kConnectionRefused:
      return ErrorCode::kConnectionRefused;
    case rmq::ErrorCode::kConnectionReset:
      return ErrorCode::kConnectionReset;
    case rmq::ErrorCode::kNotFound:
      return ErrorCode::kNotFound;
    case rmq::ErrorCode::kAlreadyExists:
      return ErrorCode::kAlreadyExists;
    case rmq::ErrorCode::kInvalidArgument:
      return ErrorCode::kInvalidArgument;
    case rmq::ErrorCode::kCorruption:
      return ErrorCode::kCorruption;
    case rmq::ErrorCode::kResourceExhausted:
      return ErrorCode::kResourceExhausted;
    case rmq::ErrorCode::kUnavailable:
      return ErrorCode::kUnavailable;
    case rmq::ErrorCode::kRejected:
      return ErrorCode::kRejected;
    case rmq::ErrorCode::kWouldBlock:
    case rmq::ErrorCode::kIoError:
    case rmq::ErrorCode::kNoSpace:
      return ErrorCode::kInternal;
  }
  return ErrorCode::kInternal;
}

Time PublicTime(rmq::WallTime time) {
  return Time(std::chrono::milliseconds(time.ms));
}

rmq::wire::CompressionType CompressionTypeOf(Compression compression) {
  switch (compression) {
    case Compression::kLz4:
      return rmq::wire::CompressionType::kLz4;
    case Compression::kZstd:
      return rmq::wire::CompressionType::kZstd;
    case Compression::kZlib:
      break;
  }
  return rmq::wire::CompressionType::kZlib;
}

}  // namespace

Error ToPublic(const rmq::Error& error) {
  return {CodeOf(error.code()), error.message()};
}

MessageQueue ToPublic(const Namespace& names, const rmq::MessageQueue& queue) {
  return {.topic = names.Remove(queue.topic),
          .broker_name = queue.broker_name,
          .queue_id = queue.queue_id};
}

std::vector<MessageQueue> ToPublic(const Namespace& names,
                                   const std::vector<rmq::MessageQueue>& queues) {
  std::vector<MessageQueue> converted;
  converted.reserve(queues.size());
  for (const rmq::MessageQueue& queue : queues) converted.push_back(ToPublic(names, queue));
  return converted;
}

MessageExt ToPublic(const Namespace& names, const rmq::client::MessageExt& message) {
  MessageExt converted{.topic = names.Remove(message.topic),
                       .body = std::string(message.body.text()),
                       .properties = {},
                       .msg_id = message.msg_id,
                       .offset_msg_id = message.offset_msg_id,
                       .queue = ToPublic(names, message.queue),
                       .queue_offset = message.queue_offset.value,
                       .flag = message.flag,
                       .reconsume_times = message.reconsume_times,
                       .born_time = PublicTime(message.born_time),
                       .store_time = PublicTime(message.store_time),
                       .born_host = message.born_host.ToString(),
                       .store_host = message.store_host.ToString()};
  for (const auto& [name, value] : message.properties) {
    converted.properties[std::string(name)] = value;
  }
  // As Java's consumers have them.
  if (message.max_offset > rmq::QueueOffset{0}) {
    converted.properties[std::string(rmq::wire::kPropertyMinOffset)] =
        std::to_string(message.min_offset.value);
    converted.properties[std::string(rmq::wire::kPropertyMaxOffset)] =
        std::to_string(message.max_offset.value);
  }
  return converted;
}

SendResult ToPublic(const Namespace& names, const rmq::client::SendResult& sent) {
  return {.status = static_cast<SendStatus>(sent.status),
          .msg_id = sent.msg_id,
          .offset_msg_id = sent.offset_msg_id,
          .queue = ToPublic(names, sent.queue),
          .queue_offset = sent.queue_offset.value,
          .recall_handle = sent.recall_handle};
}

Result<SendResult> ToPublic(const Namespace& names,
                            const rmq::Result<rmq::client::SendResult>& result) {
  return Converted<SendResult>(result, [&](const auto& sent) { return ToPublic(names, sent); });
}

rmq::MessageQueue ToCore(const Namespace& names, const MessageQueue& queue) {
  return {.topic = names.Add(queue.topic),
          .broker_name = queue.broker_name,
          .queue_id = queue.queue_id};
}

std::vector<rmq::MessageQueue> ToCore(const Namespace& names,
                                      const std::vector<MessageQueue>& queues) {
  std::vector<rmq::MessageQueue> converted;
  converted.reserve(queues.size());
  for (const MessageQueue& queue : queues) converted.push_back(ToCore(names, queue));
  return converted;
}

rmq::WallTime ToCore(Time time) {
  return {std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count()};
}

rmq::milliseconds ToCore(std::chrono::milliseconds time) {
  return std::clamp<rmq::milliseconds>(time, rmq::milliseconds(0), rmq::hours(365 * 24));
}

std::string ExceptionText() {
  try {
    throw;
  } catch (const std::exception& exception) {
    return exception.what();
  } catch (...) {
    return "of a type unknown to us";
  }
}

rmq::client::Message ToCore(const Namespace& names, const Message& message) {
  rmq::client::Message converted{.topic = names.Add(message.topic),
                                 .body = rmq::Bytes::Copy(message.body),
                                 .tags = message.tags,
                                 .keys = message.keys,
                                 .sharding_key = message.sharding_key,
                                 .delay_level = message.delay_level,
                                 .deliver_time = {},
                                 .delay = ToCore(message.delay),
                                 .wait_store_ok = message.wait_store_ok,
                                 .flag = message.flag,
                                 .properties = {}};
  if (message.deliver_time.has_value()) converted.deliver_time = ToCore(*message.deliver_time);
  for (const auto& [name, value] : message.properties) converted.properties.Set(name, value);
  return converted;
}

rmq::client::ProducerOptions ToCore(const Namespace& names, const ProducerOptions& options) {
  return {.group = names.Add(options.group),
          .send_timeout = ToCore(options.send_timeout),
          .retries = options.retries,
          .max_message_size = options.max_message_size,
          .compress_above = options.compress_above,
          .compression = CompressionTypeOf(options.compression),
          .max_async_count = options.max_async_count,
          .max_async_bytes = options.max_async_bytes,
          .close_grace = ToCore(options.close_grace),
          .auto_batch = options.auto_batch,
          .batch_max_bytes = options.batch_max_bytes,
          .batch_max_delay = ToCore(options.batch_max_delay)};
}

rmq::client::SendOptions ToCore(const Namespace& names, SendOptions options) {
  rmq::client::SendOptions converted;
  if (options.queue.has_value()) converted.queue = ToCore(names, *options.queue);
  if (options.timeout.has_value()) converted.timeout = ToCore(*options.timeout);
  if (options.selector) {
    converted.selector = [names, selector = std::move(options.selector)](
                             const std::vector<rmq::MessageQueue>& queues,
                             const rmq::client::Message&) -> rmq::Result<size_t> {
      try {
        return selector(ToPublic(names, queues));
      } catch (...) {
        return rmq::Fail(rmq::ErrorCode::kInvalidArgument,
                         "the selector threw an exception: " + ExceptionText());
      }
    };
  }
  return converted;
}

}  // namespace internal
}  // namespace rocketmq
