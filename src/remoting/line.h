// A Line is the lower half of a Connection: commands to bytes and back, and the stream they go
// over. It knows nothing of calls and answers.
//
// StreamLine does the work on its own executor. NetworkExecutors makes a Line that has it done on
// another one. Both are used from their owner's executor alone, and are held by a shared_ptr.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "wire/remoting_command.h"
#include "wire/request_run.h"

namespace rmq::remoting {

// Of the body on the wire, where `more` follows command.body.
inline size_t BodySize(const wire::RemotingCommand& command, const std::vector<Bytes>& more) {
  size_t size = command.body.size();
  for (const Bytes& part : more) size += part.size();
  return size;
}

class Line {
 public:
  // Is called from the run queue, and not after Close. It may call the line, but not destroy it.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void Received(wire::RemotingCommand&& command, size_t frame_size) = 0;
    // CONN-21: whether it wants sends and acks in runs. Others still come as commands.
    [[nodiscard]] virtual bool TakesRuns() const = 0;
    // ACCESS-45: what verifies the requests of its runs. It may be null, and it may change.
    [[nodiscard]] virtual const wire::SignatureCheckPtr& signature_check() const = 0;
    virtual void ReceivedRun(wire::AnyRun run, size_t size) = 0;
    // Follows the last Received of a turn.
    virtual void TurnEnded() = 0;
    // outbound_bytes() may have fallen.
    virtual void Written() = 0;
    // The owner has to Close the line. kClosed: the peer has ended the stream; kCorruption: it has
    // sent what is no frame; kDeadlineExceeded: nothing came or went for the idle time.
    virtual void Ended(const Error& why) = 0;
    virtual uint32_t MaxFrameSize() const = 0;
    // ACCESS-18: the frames of a stranger have a limit of their own, and are not charged.
    [[nodiscard]] virtual bool IsStranger() const = 0;
    // CONN-29: the owner has to Close the line, because a frame is late or has found no memory.
    virtual void Evicted(const Error& why) = 0;
  };

  virtual ~Line() = default;

  // `body` follows command.body on the wire. REQUIRES: the command fits a frame.
  virtual void Send(wire::RemotingCommand&& command, std::vector<Bytes>&& body) = 0;
  // A text to append whole frames to. Appended follows at once, with their size.
  virtual std::string& Tail() = 0;
  virtual void Appended(size_t size) = 0;
  // A paused line delivers nothing, and soon stops reading.
  virtual void SetPaused(bool paused) = 0;
  // Writes what is queued, then ends the stream.
  virtual void EndAfterWrites() = 0;
  // Drops the stream and what is queued.
  virtual void Close() = 0;

  // What waits to be written. On another executor it is an estimate.
  virtual size_t outbound_bytes() const = 0;
  // What is held of a frame that is not whole yet. On another executor it is unknown, and 0.
  virtual size_t inbound_bytes() const { return 0; }
  virtual Tick last_received() const = 0;
};

}  // namespace rmq::remoting
