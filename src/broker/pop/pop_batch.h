// PopBatch collects the messages of one answer to a pop, and writes Apache's header for them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "broker/pop/pop_target.h"
#include "broker/tables/pop_queue.h"
#include "wire/message.h"
#include "wire/pop_headers.h"
#include "wire/receipt_handle.h"

namespace rmq::broker {

class PopBatch {
 public:
  struct Item {
    wire::PopSource source = wire::PopSource::kTopic;
    int32_t queue_id = 0;  // as the handle has it
    int64_t offset = 0;
    int64_t pop_time = 0;
    bool is_repeated = false;  // An earlier answer to the same attempt had it, too.
    std::string lite_topic;    // of a pop of lite topics
    int32_t reconsume_times = 0;
  };

  // `request` and `broker_name` outlive it.
  PopBatch(const wire::PopMessageRequestHeader& request, std::string_view broker_name,
           int64_t pop_time);

  [[nodiscard]] int64_t pop_time() const { return pop_time_; }
  [[nodiscard]] const std::vector<Item>& items() const { return items_; }
  [[nodiscard]] int64_t size_bytes() const { return size_bytes_; }
  // How many more messages it takes.
  [[nodiscard]] int32_t room() const;
  [[nodiscard]] int64_t room_bytes() const { return max_bytes_ - size_bytes_; }
  // False: a message of this size belongs into another batch, and this one is full.
  bool MakeRoomFor(size_t size);

  // `message` is decoded from `record`; `lease` is that of this delivery.
  void Add(const PopTarget& from, const Bytes& record, const wire::StoredMessage& message,
           const Lease& lease, bool is_repeated = false);

  // Whether the pop has left messages for other members, whose pops have to be woken.
  [[nodiscard]] bool has_left_messages() const { return has_left_messages_; }
  void NoteLeftMessage() { has_left_messages_ = true; }

  // `rest_count`: messages that were never handed out.
  [[nodiscard]] wire::PopMessageResponseHeader Header(int64_t rest_count) const;
  std::vector<Bytes> TakeMessages() { return std::move(messages_); }

 private:
  [[nodiscard]] int32_t revive_qid() const {
    return request_.order.value_or(false) ? wire::kOrderlyReviveQid : 0;
  }

  const wire::PopMessageRequestHeader& request_;
  std::string_view broker_name_;
  int64_t pop_time_;
  int64_t max_bytes_;
  int64_t size_bytes_ = 0;
  bool full_ = false;
  bool has_left_messages_ = false;
  std::vector<Item> items_;
  std::vector<Bytes> messages_;
};

}  // namespace rmq::broker
