// What the handlers of gRPC calls share: the limit on calls under way, their deadlines, their
// fibers, and the form of a response. One executor.
#pragma once

#include <google/protobuf/arena.h>

#include <array>
#include <atomic>
#include <optional>

#include "http2/session.h"
#include "proxy/protocol.h"
#include "runtime/gate.h"

namespace rmq::proxy {

// Counts the calls that a worker has begun to serve and has not answered.
class CallsUnderWay {
 public:
  // `of_all_workers` is the count that the limit applies to (PROXY-23). It outlives this object.
  CallsUnderWay(runtime::Executor& executor, std::atomic<size_t>& of_all_workers)
      : executor_(executor), of_all_workers_(of_all_workers) {}

  // Counts `call` until End, and returns the deadline of its work, which is a little before the
  // client's. Empty: too many calls are under way, or this object is closed.
  std::optional<Tick> Begin(const http2::Call& call);
  void End();
  // Runs `body` in a fiber with that deadline. REQUIRES: Begin has just returned `deadline`.
  void Spawn(Tick deadline, UniqueFunction<void(Context&)> body);

  [[nodiscard]] bool is_idle() const { return count_ == 0; }
  // Waits for the fibers. REQUIRES: the Brokers are closed, for the fibers wait for them.
  void Close(Context& ctx) { gate_.Close(ctx); }

 private:
  runtime::Executor& executor_;
  std::atomic<size_t>& of_all_workers_;
  size_t count_ = 0;
  runtime::Gate gate_;
};

// A protobuf message whose parts lie in this object while they fit into `kBytes`. Only the text of
// a long string is allocated.
template <typename Message, size_t kBytes>
class InPlace {
 public:
  InPlace()
      : arena_(block_.data(), block_.size()),
        message_(google::protobuf::Arena::CreateMessage<Message>(&arena_)) {}

  Message& operator*() { return *message_; }
  Message* operator->() { return message_; }

 private:
  alignas(std::max_align_t) std::array<char, kBytes> block_;
  google::protobuf::Arena arena_;
  Message* message_;
};

// Ends `call` with `response`. Its status is `outcome`, unless that is a success and the response
// has a status already.
template <typename Response>
void AnswerWith(http2::Call& call, Response& response, const Outcome<void>& outcome) {
  if (!outcome.has_value() || !response.has_status())
    SetStatus(*response.mutable_status(), outcome);
  call.set_answer_code(response.status().code());
  call.Write(Framed(response));
  call.Finish();
}

}  // namespace rmq::proxy
