#include "serve/live_clients.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

namespace rmq::simtest {
namespace {

// Events that are this near run at once: a sleep for each would cost more than they do.
constexpr microseconds kLead{100};
// While the simulation has work, the sockets are looked at this often.
constexpr microseconds kPollInterval{200};
constexpr milliseconds kLimitCheckInterval{50};
// A client's last requests, such as one-way commits, reach the brokers within this time.
constexpr milliseconds kTimeToDrain{50};
constexpr size_t kSocketReadBytes = 256 << 10;
constexpr size_t kMostSockets = 900;  // below the usual limit of descriptors
constexpr size_t kMostUnwrittenBytes = 64 << 20;

uint64_t ResidentBytes() {
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

bool WouldBlock() {
  return errno == EAGAIN || errno == EINTR;
}

void ResetAtClose(const OwnedDescriptor& socket) {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

}  // namespace

std::optional<Tick> LiveClients::AwaitInput(sim::Simulation& sim, Tick next_event) {
  const nanoseconds lag = WallClock() - next_event;
  catches_up_ &= lag.count() > 0;
  if (!catches_up_) longest_lag_ = std::max(longest_lag_, lag);
  while (inputs_.empty()) {
    const nanoseconds early = next_event - WallClock() - kLead;
    const bool is_due = early <= nanoseconds(0);
    if (!is_due || Clock::now() >= polled_at_ + kPollInterval) {
      Poll(is_due ? nanoseconds(0) : std::min<nanoseconds>(early + kLead, kLimitCheckInterval));
    }
    inputs_came_at_ = WallClock();
    if (is_due && inputs_.empty()) return std::nullopt;
  }
  // A simulation that is behind catches up first. Else a message would be stored before it was
  // sent, and its delay would end too early.
  const Tick at = std::max(inputs_came_at_, sim.Now());
  return at < next_event ? std::optional(at) : std::nullopt;
}

Input LiveClients::TakeInput(sim::Simulation& sim) {
  Input input = std::move(inputs_.front());
  inputs_.pop_front();
  parts_.recording.Add(sim, input);
  if (input.kind == Input::Kind::kStop || input.kind == Input::Kind::kStopAtLimit) {
    parts_.ports.clear();
    sockets_.clear();
    parts_.command.End();
  }
  return input;
}

void LiveClients::Poll(nanoseconds timeout) {
  std::vector<pollfd> watched = {{parts_.command.signals(), POLLIN, 0}};
  for (const ListeningPort& port : parts_.ports) watched.push_back({port.socket.get(), POLLIN, 0});
  std::vector<uint32_t> numbers;
  for (const auto& [number, socket] : sockets_) {
    const bool reads = !socket.is_held && !socket.has_ended && !socket.closes;
    const int events = (reads ? POLLIN : 0) | (socket.unwritten.empty() ? 0 : POLLOUT);
    watched.push_back({socket.descriptor.get(), static_cast<int16_t>(events), 0});
    numbers.push_back(number);
  }
  const timespec wait{.tv_sec = 0, .tv_nsec = timeout.count()};
  ::ppoll(watched.data(), watched.size(), &wait, nullptr);
  polled_at_ = Clock::now();

  auto next = watched.begin();
  if (((next++)->revents != 0 || parts_.command.needs_care()) && parts_.command.RunShouldEnd()) {
    stops_at_ = std::min(stops_at_, polled_at_ + kTimeToDrain);
  }
  for (const ListeningPort& port : parts_.ports) {
    if ((next++)->revents != 0) Accept(port);
  }
  for (const uint32_t number : numbers) {
    const int happened = (next++)->revents;
    if ((happened & POLLIN) != 0) {
      Read(number, sockets_.at(number));
    } else if ((happened & (POLLERR | POLLHUP)) != 0) {
      Reset(number);
    }
    if ((happened & POLLOUT) != 0) Flush(number);
  }
  if (polled_at_ >= limits_checked_at_ + kLimitCheckInterval) CheckLimits();
  if (!reached_limit_.empty()) {
    inputs_.push_back({.kind = Input::Kind::kStopAtLimit});
  } else if (polled_at_ >= stops_at_) {
    inputs_.push_back({.kind = Input::Kind::kStop});
  }
}

void LiveClients::Accept(const ListeningPort& port) {
  OwnedDescriptor socket(
      ::accept4(port.socket.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  const bool has_no_descriptor = socket.get() < 0 && (errno == EMFILE || errno == ENFILE);
  if (has_no_descriptor || sockets_.size() >= kMostSockets) {
    reached_limit_ = fmt::format("clients have {} connections open", sockets_.size());
    return;
  }
  if (socket.get() < 0) return;
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  sockets_[++last_number_].descriptor = std::move(socket);
  inputs_.push_back({.kind = Input::Kind::kConnect, .connection = last_number_, .port = port.port});
}

void LiveClients::Read(uint32_t number, Socket& socket) {
  read_buffer_.resize(kSocketReadBytes);
  const ssize_t count = ::read(socket.descriptor.get(), read_buffer_.data(), read_buffer_.size());
  if (count < 0) {
    if (!WouldBlock()) Reset(number);
    return;
  }
  socket.has_ended = count == 0;
  inputs_.push_back({.kind = count == 0 ? Input::Kind::kEndOfStream : Input::Kind::kBytes,
                     .connection = number,
                     .bytes = std::string(read_buffer_.data(), static_cast<size_t>(count))});
}

void LiveClients::Write(uint32_t connection, std::string_view bytes) {
  const auto found = sockets_.find(connection);
  if (found == sockets_.end()) return;
  std::string& unwritten = found->second.unwritten;
  const bool was_blocked = !unwritten.empty();
  unwritten += bytes;
  if (unwritten.size() > kMostUnwrittenBytes) return Reset(connection);
  if (!was_blocked) Flush(connection);
}

void LiveClients::Flush(uint32_t number) {
  const auto found = sockets_.find(number);
  if (found == sockets_.end()) return;
  Socket& socket = found->second;
  const ssize_t count = ::send(socket.descriptor.get(), socket.unwritten.data(),
                               socket.unwritten.size(), MSG_NOSIGNAL);
  if (count < 0) {
    if (!WouldBlock()) Reset(number);
    return;
  }
  socket.unwritten.erase(0, static_cast<size_t>(count));
  if (socket.closes && socket.unwritten.empty()) sockets_.erase(found);
}

void LiveClients::Reset(uint32_t number) {
  Close(number, /*reset=*/true);
  inputs_.push_back({.kind = Input::Kind::kReset, .connection = number});
}

void LiveClients::Close(uint32_t connection, bool reset) {
  const auto found = sockets_.find(connection);
  if (found == sockets_.end()) return;
  found->second.closes = true;
  if (reset) ResetAtClose(found->second.descriptor);
  if (reset || found->second.unwritten.empty()) sockets_.erase(found);
}

void LiveClients::Hold(uint32_t connection, bool held) {
  const auto found = sockets_.find(connection);
  if (found != sockets_.end()) found->second.is_held = held;
}

void LiveClients::GetAhead(nanoseconds duration) {
  origin_ = origin_ + duration;
  catches_up_ = true;
}

void LiveClients::CheckLimits() {
  limits_checked_at_ = polled_at_;
  const RecordingWriter& recording = parts_.recording;
  if (recording.error() != 0) {
    reached_limit_ =
        fmt::format("the served run can't be written: {}", std::strerror(recording.error()));
  } else if (recording.size_bytes() > parts_.limits.recording_bytes) {
    reached_limit_ = fmt::format("the served run has reached {} MiB (--max-file)",
                                 parts_.limits.recording_bytes >> 20U);
  } else if (ResidentBytes() > parts_.limits.memory_bytes) {
    reached_limit_ = fmt::format("the simulation has reached {} MiB of memory (--max-memory)",
                                 parts_.limits.memory_bytes >> 20U);
  }
}

}  // namespace rmq::simtest
