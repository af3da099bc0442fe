// Tracer writes what a client sends and consumes to a trace topic, in the form that Apache's tools
// read. Records leave in the background, and are dropped rather than waited for. Owned by a
// ClientInstance; one executor. CLIENT-92.
#pragma once

#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "client/producer/producer.h"

namespace rmq::client {

class Tracer {
 public:
  explicit Tracer(ClientInstance& client);

  // The broker at `address` has stored `request`, and said so by `answer` after `took`.
  void Sent(const SendRequest& request, const SendResult& sent, const wire::RemotingCommand& answer,
            std::string_view address, nanoseconds took);
  // A listener of `group` is called. Returns the id of the call.
  std::string Consuming(std::string_view group, std::span<const MessagePtr> messages);
  void Consumed(std::string_view group, std::span<const MessagePtr> messages, std::string_view call,
                bool success, nanoseconds took);
  // Sends what is left, for one send's time at most.
  void Close(Context& ctx);

 private:
  struct Record {
    std::string text;
    std::string keys;  // the message's id and keys, separated by blanks
  };
  template <typename... Fields>
  void Add(std::string_view msg_id, std::string_view keys, const Fields&... fields);
  bool IsTraced(const MessageExt& message) const;
  int64_t NowMs() const;
  void Run(Context& ctx);
  void SendSome(Context& ctx);

  ClientInstance& client_;
  const std::string& topic_;
  const std::unique_ptr<Producer> producer_;
  std::deque<Record> records_;
  bool failing_ = false;
  runtime::Condition added_;
  runtime::Mutex sending_;
  runtime::Gate gate_;
};

}  // namespace rmq::client
