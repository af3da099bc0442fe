// A tap sits on a server's side of a client's connection, above TLS. It cuts both directions into
// frames, and lets a FrameWatch see, drop, change or add them. The server does not know of it.
//
//   client ◄──► FrameWatch ◄──► server
//                           └─► the Model, which thus judges only what the server has done
//
// Bytes that are no frames pass unseen, and so does all that follows them.
#pragma once

#include <functional>
#include <memory>

#include "runtime/network.h"
#include "sim/simulation.h"
#include "wire/remoting_command.h"

namespace rmq::simtest {

// What a FrameWatch can do with its connection. No function is called after the connection's end.
class TapLink {
 public:
  using Responded = UniqueFunction<void(const wire::RemotingCommand& response)>;

  virtual ~TapLink() = default;

  // Inside FrameWatch::Requested, these two go to the server ahead of the client's request.
  virtual void ToServer(const wire::RemotingCommand& request) = 0;
  // The response goes to `responded`, which may be empty, and not to the client.
  virtual void Ask(wire::RemotingCommand request, Responded responded) = 0;
  virtual void ToClient(const wire::RemotingCommand& response) = 0;
  virtual void Later(nanoseconds delay, UniqueFunction<void()> function) = 0;
  // Resets the connection.
  virtual void Break() = 0;
  [[nodiscard]] virtual bool is_broken() const = 0;
};

class FrameWatch {
 public:
  enum class Fate : uint8_t { kPasses, kChanged, kDropped };

  virtual ~FrameWatch() = default;

  // The client's requests and the responses to them. A server's requests to a client pass unseen.
  virtual Fate Requested(wire::RemotingCommand& request) = 0;
  virtual Fate Answered(wire::RemotingCommand& response) = 0;
};

struct TapParts {
  std::function<std::unique_ptr<FrameWatch>(TapLink&)> make_watch;
  // Gets the bytes that go to the server, and those that the server writes.
  std::function<void(bool is_from_server, std::string_view bytes)> show;
};

// `accepted` belongs to `executor`, of `process`.
std::unique_ptr<runtime::Stream> TapStream(sim::Process& process, runtime::Executor& executor,
                                           std::unique_ptr<runtime::Stream> accepted,
                                           TapParts parts);

}  // namespace rmq::simtest
