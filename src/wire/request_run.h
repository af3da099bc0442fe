// A RequestRun has the sends, or the acks, that follow each other in one read of a connection. It
// owns the bytes that their views point to, in two blocks for all of them. No I/O. One executor at
// a time. Rule CONN-21.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "wire/request_views.h"

namespace rmq::wire {

template <typename View>
class FrameDecoder;

// Verifies the signatures of one user (ACCESS-45). It never changes, so any executor may use it.
class SignatureCheck {
 public:
  virtual ~SignatureCheck() = default;
  [[nodiscard]] virtual std::string_view user_name() const = 0;
  // `fields` are all fields of a request, and their keys differ.
  [[nodiscard]] virtual bool Accepts(RequestCode code, std::span<const ExtFields::Field> fields,
                                     Slice body) const = 0;
};
using SignatureCheckPtr = std::shared_ptr<const SignatureCheck>;

template <typename View>
class RequestRun {
 public:
  // The run of one request that has been decoded as a command. Fails as DecodeHeader.
  static Result<RequestRun> Of(const RemotingCommand& request);

  // Adds the request of `first_frame`, unless that is empty, and copies of the requests at the
  // front of `received`. It stops at the first frame that is cut, or is left to DecodeFrame. What
  // it has added is gone from its arguments. Returns false if it has stopped at a frame with the
  // code of a View. REQUIRES: the run is empty; `first_frame` is empty or one whole frame.
  // `check` may be null. Otherwise it decides which requests are verified.
  bool Fill(Bytes& first_frame, Slice& received, uint32_t max_frame_size,
            const SignatureCheckPtr& check = nullptr);

  std::vector<View>& requests() { return requests_; }
  [[nodiscard]] const std::vector<View>& requests() const { return requests_; }
  // Of the frames that were added.
  [[nodiscard]] size_t size_bytes() const { return size_bytes_; }
  // Null: no request is verified.
  [[nodiscard]] const SignatureCheck* check() const { return check_.get(); }

  // A share of a request's frame or body.
  [[nodiscard]] Bytes Share(Slice part) const;

 private:
  bool Add(FrameDecoder<View>& decoder, Slice frame);

  std::vector<View> requests_;
  Bytes first_;   // the first frame, or the body of Of
  Bytes others_;  // the other frames, and then the values without their escapes
  std::unique_ptr<RemotingCommand> command_;  // of Of
  SignatureCheckPtr check_;
  size_t size_bytes_ = 0;
};

extern template class RequestRun<Send>;
extern template class RequestRun<Ack>;
using SendRun = RequestRun<Send>;
using AckRun = RequestRun<Ack>;
using AnyRun = std::variant<SendRun, AckRun>;

}  // namespace rmq::wire
