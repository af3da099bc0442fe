// Traces writes what gRPC clients send, receive and acknowledge to Apache's trace topic, in the
// records of CLIENT-92 (PROXY-18). They leave in the background, and are dropped rather than waited
// for. One executor.
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "proxy/brokers.h"
#include "proxy/send_checks.h"
#include "wire/receipt_handle.h"

namespace rmq::proxy {

class Traces {
 public:
  Traces(runtime::Clock& clock, Brokers& brokers, bool on)
      : clock_(clock), brokers_(brokers), on_(on) {}

  void Sent(std::string_view topic, const CheckedMessage& message, const std::string& broker,
            std::string_view offset_id, nanoseconds took);
  void Delivered(std::string_view group, const v2::SystemProperties& message,
                 const wire::ReceiptHandle& handle);
  // `success`: it was acknowledged, not given up.
  void Consumed(std::string_view group, std::string_view message_id,
                const wire::ReceiptHandle& handle, bool success);

  // Sends them until `ctx` ends.
  void Run(Context& ctx);

 private:
  struct Record {
    std::string text;
    std::string keys;  // The trace is found by them.
  };
  template <typename... Fields>
  void Add(std::string keys, const Fields&... fields);
  void SendSome(Context& ctx);

  runtime::Clock& clock_;
  Brokers& brokers_;
  const bool on_;
  std::deque<Record> records_;
  uint64_t sends_ = 0;
};

}  // namespace rmq::proxy
