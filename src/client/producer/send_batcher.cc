#include "client/producer/send_batcher.h"

#include <utility>

#include "base/marks.h"
#include "base/text.h"
#include "client/producer/send_request.h"
#include "wire/name_rules.h"

namespace rmq::client {
namespace {

// About what a message takes in a batch beside its body.
constexpr size_t kBatchedOverhead = 80;

}  // namespace

bool SendBatcher::Takes(const Message& message) const {
  if (!options_.auto_batch) return false;
  // Names such as _SYS_MSG_PRIORITY_ are for the broker, which ignores them in a batch.
  for (const auto& property : message.properties) {
    if (property.name.starts_with('_')) return false;
  }
  return message.body.size() <= options_.compress_above && message.sharding_key.empty() &&
         message.wait_store_ok && !IsDelayed(message) && !wire::IsRetryTopic(message.topic);
}

std::shared_ptr<SendBatcher::Batch> SendBatcher::Add(Message&& message, SendCallback&& done) {
  std::shared_ptr<Batch> opened;
  auto place = open_.find(message.topic);
  if (place == open_.end()) {
    opened = std::make_shared<Batch>();
    opened->messages.reserve(last_count_);
    opened->callbacks.reserve(last_count_);
    place = open_.emplace(message.topic, opened).first;
  }
  Batch& batch = *place->second;
  batch.bytes += message.body.size() + kBatchedOverhead;
  batch.messages.push_back(std::move(message));
  batch.callbacks.push_back(std::move(done));
  if (batch.bytes >= options_.batch_max_bytes) {
    RMQ_REACHED("client: a batch of single sends is full");
    Close(batch);
  }
  return opened;
}

void SendBatcher::WaitUntilDue(Context& ctx, Batch& batch) {
  if (batch.open && options_.batch_max_delay > milliseconds(0)) {
    Context gathering = ctx.WithTimeout(options_.batch_max_delay);
    static_cast<void>(batch.closed.Wait(gathering));
  }
  if (batch.open) Close(batch);
}

void SendBatcher::CloseAll() {
  while (!open_.empty()) Close(*open_.begin()->second);
}

// The batch's fiber, or the caller of Add, keeps it alive.
void SendBatcher::Close(Batch& batch) {
  batch.open = false;
  last_count_ = batch.messages.size();
  batch.closed.NotifyAll();
  open_.erase(batch.messages.front().topic);
}

SendResult BatchResults::Next() {
  return {.status = whole_.status,
          .msg_id = std::string(TakePart(ids_, ',')),
          .offset_msg_id = std::string(TakePart(places_, ',')),
          .queue = whole_.queue,
          .queue_offset = whole_.queue_offset + number_++};
}

}  // namespace rmq::client
