// A Parser makes one request or response of the bytes of a stream, in whatever pieces they come.
// No I/O. Used by Server and Client.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>

#include "http/message.h"

namespace rmq::http {

struct SizeLimits {
  size_t header_bytes = 32 << 10;  // the first line and all headers
  size_t body_bytes = 1 << 20;
};

// Why bytes are no message, with the status that tells the peer so.
struct Refusal {
  int status = 400;
  std::string reason;
};

class Parser {
 public:
  enum class Kind { kRequest, kResponse, kResponseToHead };

  struct Message {
    Request request;  // of a response, `headers` and `body` alone
    int status = 0;   // of a response
    bool is_http_1_0 = false;
    bool head_done = false;
    bool done = false;
    bool keep_alive = false;
    bool ends_with_stream = false;  // a response without a length
  };

  Parser(Kind kind, SizeLimits limits);
  ~Parser();

  // Takes from the front of `input` what it can use; the caller appends more and calls again until
  // the message is done. What is left belongs to the next message. After a refusal the stream is of
  // no use.
  std::expected<void, Refusal> Take(std::string& input);

  Message& message() { return message_; }

 private:
  class Syntax;
  template <bool kIsRequest>
  class BeastSyntax;

  std::expected<void, Refusal> TakeHead(std::string& input);

  const Kind kind_;
  const SizeLimits limits_;
  Message message_;
  size_t searched_ = 0;  // bytes of the input that hold no end of the head
  std::unique_ptr<Syntax> syntax_;
};

}  // namespace rmq::http
