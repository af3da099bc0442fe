// SendBatcher gathers the messages of SendAsync into batches, one open batch for each topic
// (CLIENT-82). It sends nothing: the Producer gives each batch a fiber. One executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/message.h"
#include "client/producer/producer_options.h"
#include "client/producer/send_result.h"
#include "runtime/mutex.h"

namespace rmq::client {

class SendBatcher {
 public:
  struct Batch {
    std::vector<Message> messages;
    std::vector<SendCallback> callbacks;  // one for each message
    size_t bytes = 0;
    bool open = true;
    runtime::Condition closed;
  };

  // `options` outlive it.
  explicit SendBatcher(const ProducerOptions& options) : options_(options) {}

  // Whether a broker treats `message` in a batch as it would alone.
  bool Takes(const Message& message) const;
  // Returns the batch if `message` is its first; else null. REQUIRES: Takes(message).
  std::shared_ptr<Batch> Add(Message&& message, SendCallback&& done);
  // Waits until `batch` is full, batch_max_delay is over or `ctx` ends. It takes no more then.
  void WaitUntilDue(Context& ctx, Batch& batch);
  // Makes all open batches due.
  void CloseAll();

 private:
  void Close(Batch& batch);

  const ProducerOptions& options_;
  std::map<std::string, std::shared_ptr<Batch>, std::less<>> open_;  // by topic
  size_t last_count_ = 0;  // of the batch that was closed last: the next is likely to have as many
};

// Cuts the result of a batch into those of its messages, in their order.
class BatchResults {
 public:
  explicit BatchResults(const SendResult& whole)
      : whole_(whole), ids_(whole.msg_id), places_(whole.offset_msg_id) {}
  SendResult Next();

 private:
  const SendResult& whole_;
  std::string_view ids_;
  std::string_view places_;
  int64_t number_ = 0;
};

}  // namespace rmq::client
