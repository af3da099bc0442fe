// A SendRun has the sends that follow each other in one read of a connection. It owns the bytes
// that their views point to, in a few blocks for all of them. No I/O. One executor at a time. Rule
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

  // The size of the whole frames at the front of `received` that look like sends.
  static size_t SizeOfSendsIn(Slice received, uint32_t max_frame_size);
  // Adds sends up to the first that is left to DecodeFrame, and returns the size of their frames.
  // REQUIRES: SizeOfSendsIn counts all of `frames`.
  size_t Add(const Bytes& frames);

  std::vector<Send>& sends() { return sends_; }
  [[nodiscard]] const std::vector<Send>& sends() const { return sends_; }
  // Of the frames that were added.
  [[nodiscard]] size_t size_bytes() const { return size_bytes_; }

  // A share of a send's frame or body.
  [[nodiscard]] Bytes Share(Slice part) const;

 private:
  std::vector<Send> sends_;
  std::vector<Bytes> blocks_;
  std::unique_ptr<RemotingCommand> command_;  // of Of
  size_t size_bytes_ = 0;
};

}  // namespace rmq::wire
