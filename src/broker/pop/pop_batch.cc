#include "broker/pop/pop_batch.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

constexpr int32_t kDefaultPopBytes = 1 << 20;
// With a last message of maxMessageSize the answer still fits into a frame.
constexpr int32_t kMostPopBytes = 8 << 20;

// POP-6.
Bytes DeliveredCopy(const wire::StoredMessage& message, std::string_view topic, const Lease& lease,
                    const wire::ReceiptHandle& handle) {
  wire::Properties properties = wire::Properties::Parse(message.properties);
  properties.Remove(wire::kPropertyCrc32);
  properties.Remove(wire::kPropertyPopCk);
  if (handle.retry == wire::PopSource::kTopic) properties.Remove(wire::kPropertyFirstPopTime);
  const std::string plain = properties.ToString();
  properties.Set(wire::kPropertyPopCk, handle.ToString());
  if (!properties.Find(wire::kPropertyFirstPopTime).has_value()) {
    properties.Set(wire::kPropertyFirstPopTime, fmt::to_string(lease.first_pop_time));
  }
  std::string text = properties.ToString();
  // The client makes a handle from the answer's header then.
  if (text.size() > wire::kMaxPropertiesSize) text = plain.substr(0, wire::kMaxPropertiesSize);
  const int64_t times = int64_t{std::max(message.reconsume_times, 0)} + lease.deliveries - 1;
  wire::MessageToStore copy = wire::CopyOf(message);
  copy.topic = topic;
  copy.properties = text;
  copy.queue_id = handle.queue_id;
  copy.queue_offset = QueueOffset{lease.offset};
  copy.reconsume_times = static_cast<int32_t>(std::min<int64_t>(times, INT32_MAX));
  return Bytes::Make(wire::StoredMessageSize(copy),
                     [&](std::span<std::byte> out) { wire::EncodeStoredMessage(copy, out); });
}

}  // namespace

PopBatch::PopBatch(const wire::PopMessageRequestHeader& request, std::string_view broker_name,
                   int64_t pop_time)
    : request_(request),
      broker_name_(broker_name),
      pop_time_(pop_time),
      max_bytes_(std::clamp(request.max_bytes.value_or(kDefaultPopBytes), 1, kMostPopBytes)) {}

int32_t PopBatch::room() const {
  if (full_ || size_bytes_ >= max_bytes_) return 0;
  return request_.max_msg_nums - static_cast<int32_t>(items_.size());
}

bool PopBatch::MakeRoomFor(size_t size) {
  full_ |= !items_.empty() && static_cast<int64_t>(size) > room_bytes();
  return room() > 0;
}

void PopBatch::Add(const PopTarget& from, const Bytes& record, const wire::StoredMessage& message,
                   const Lease& lease, bool is_repeated) {
  RMQ_ASSERT(room() > 0);
  RMQ_ASSERT(lease.pop_time >= pop_time_);
  RMQ_SIM_ASSERT(lease.attempts() > 0);
  if (items_.empty()) {
    items_.reserve(static_cast<size_t>(room()));
    messages_.reserve(items_.capacity());
  }
  items_.push_back(
      {from.source, from.queue_id_in_handle(), lease.offset, lease.pop_time, is_repeated});
  if (from.is_light() && from.topic != request_.topic) {
    items_.back().lite_topic = wire::LiteTopicOfQueue(from.topic);
    items_.back().reconsume_times = static_cast<int32_t>(lease.deliveries) - 1;
  }
  size_bytes_ += std::ssize(record.view());
  if (message.has_record_checksum) size_bytes_ -= int64_t{wire::kRecordChecksumSize};
  // A consumer that sends a popped message on leaves its handle in it.
  if (!from.has_retries() && !from.is_light() && lease.deliveries == 1 &&
      lease.pop_time == pop_time_ && !message.properties.contains(wire::kPropertyPopCk)) {
    messages_.push_back(record);
    return;
  }
  messages_.push_back(DeliveredCopy(message, request_.topic, lease,
                                    {.start_offset = lease.offset,
                                     .pop_time = lease.pop_time,
                                     .invisible_time = request_.invisible_time,
                                     .revive_qid = revive_qid(),
                                     .retry = from.source,
                                     .broker_name = std::string(broker_name_),
                                     .queue_id = from.queue_id_in_handle(),
                                     .offset = lease.offset}));
}

wire::PopMessageResponseHeader PopBatch::Header(int64_t rest_count) const {
  wire::PopMessageResponseHeader header{.pop_time = pop_time_,
                                        .invisible_time = request_.invisible_time,
                                        .revive_qid = revive_qid(),
                                        .rest_num = rest_count};
  // LITE-6: the offsets of lite topics are in the properties.
  if (!items_.empty() && !items_.front().lite_topic.empty()) {
    for (const Item& item : items_) {
      header.order_count_info += fmt::format("{};", item.reconsume_times);
    }
    header.order_count_info.pop_back();
    return header;
  }
  // Java's client takes the nth offset of a queue for its nth message.
  std::map<std::pair<int, int32_t>, std::vector<int64_t>> offsets;
  for (const Item& item : items_) {
    offsets[{static_cast<int>(item.source), item.queue_id}].push_back(item.offset);
  }
  for (const auto& [queue, of_queue] : offsets) {
    const std::string_view separator = header.start_offset_info.empty() ? "" : ";";
    header.start_offset_info +=
        fmt::format("{}{} {} {}", separator, queue.first, queue.second, std::ranges::min(of_queue));
    header.msg_offset_info +=
        fmt::format("{}{} {} {}", separator, queue.first, queue.second, fmt::join(of_queue, ","));
  }
  return header;
}

}  // namespace rmq::broker
