// A SendRun has the sends that follow each other in one read of a connection. It owns the bytes
// that their views point to, in two blocks for all of them. No I/O. One executor at a time. Rule
// CONN-21.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "wire/send_frame.h"

namespace rmq::wire {

class SendRun {
 public:
  // The run of one send that has been decoded as a command. Fails as DecodeSendMessageHeader.
  static Result<SendRun> Of(const RemotingCommand& request);

  // Adds the send of `first_frame`, unless that is empty, and copies of the sends at the front of
  // `received`. It stops at the first frame that is cut, or is left to DecodeFrame. What it has
  // added is gone from its arguments. Returns false if it has stopped at a frame that looks like a
  // send. REQUIRES: the run is empty; `first_frame` is empty or one whole frame.
  bool Fill(Bytes& first_frame, Slice& received, uint32_t max_frame_size);

  std::vector<Send>& sends() { return sends_; }
  [[nodiscard]] const std::vector<Send>& sends() const { return sends_; }
  // Of the frames that were added.
  [[nodiscard]] size_t size_bytes() const { return size_bytes_; }

  // A share of a send's frame or body.
  [[nodiscard]] Bytes Share(Slice part) const;

 private:
  bool Add(SendFrameDecoder& decoder, Slice frame);

  std::vector<Send> sends_;
  Bytes first_;   // the first frame, or the body of Of
  Bytes others_;  // the other frames, and then the values without their escapes
  std::unique_ptr<RemotingCommand> command_;  // of Of
  size_t size_bytes_ = 0;
};

}  // namespace rmq::wire
