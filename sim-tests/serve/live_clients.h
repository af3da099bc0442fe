// LiveClients are real clients on real sockets. It keeps a run at the wall clock's pace, records
// each input, and stops the run when its command ends, at a signal, or at a limit. SERVE-4,
// SERVE-17.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "serve/clients.h"
#include "serve/ports.h"
#include "serve/recording_file.h"
#include "serve/user_command.h"

namespace rmq::simtest {

struct ServeLimits {
  uint64_t memory_bytes = uint64_t{2048} << 20;
  uint64_t recording_bytes = uint64_t{1024} << 20;
};

class LiveClients final : public Clients {
 public:
  using Clock = std::chrono::steady_clock;
  struct Parts {
    std::vector<ListeningPort> ports;
    RecordingWriter& recording;
    UserCommand& command;
    ServeLimits limits;
    Clock::time_point start_up_ends;  // the real time of Tick{} + kStartUp
    std::function<void(std::string_view certificate)> ready;
  };
  explicit LiveClients(Parts parts) : parts_(std::move(parts)), origin_(Tick{} + kStartUp) {}

  std::optional<Tick> AwaitInput(sim::Simulation& sim, Tick next_event) override;
  Input TakeInput(sim::Simulation& sim) override;
  void Ready(std::string_view certificate) override { parts_.ready(certificate); }
  void Write(uint32_t connection, std::string_view bytes) override;
  void Close(uint32_t connection, bool reset) override;
  void Hold(uint32_t connection, bool held) override;
  void KillApplication() override { parts_.command.KillApplication(); }
  void GetAhead(nanoseconds duration) override;

  // Why a limit has ended the run; empty if none has.
  [[nodiscard]] const std::string& reached_limit() const { return reached_limit_; }
  // How far the simulation was behind the wall clock at worst.
  [[nodiscard]] nanoseconds longest_lag() const { return longest_lag_; }
  [[nodiscard]] uint32_t connection_count() const { return last_number_; }

 private:
  struct Socket {
    OwnedDescriptor descriptor;
    std::string unwritten;
    bool is_held = false;
    bool has_ended = false;  // what the client sends
    bool closes = false;     // once all is written
  };

  // The simulated time that it should be now.
  [[nodiscard]] Tick WallClock() const { return origin_ + (Clock::now() - parts_.start_up_ends); }
  void Poll(nanoseconds timeout);
  void Accept(const ListeningPort& port);
  void Read(uint32_t number, Socket& socket);
  void Flush(uint32_t number);
  void Reset(uint32_t number);
  void CheckLimits();

  Parts parts_;
  Tick origin_;
  std::map<uint32_t, Socket> sockets_;
  uint32_t last_number_ = 0;
  std::deque<Input> inputs_;  // at most one read of each socket
  Tick inputs_came_at_;
  std::vector<char> read_buffer_;
  Clock::time_point polled_at_;
  Clock::time_point limits_checked_at_;
  Clock::time_point stops_at_ = Clock::time_point::max();
  std::string reached_limit_;
  nanoseconds longest_lag_{0};
  bool catches_up_ = true;  // with the start-up or with GetAhead, which is no lag
};

}  // namespace rmq::simtest
