#include "real/real_network.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "real/descriptor.h"
#include "real/event_loop.h"
#include "real/io_vectors.h"
#include "real/local_address.h"
#include "real/system_error.h"

namespace rmq::real {
namespace {

using runtime::Listener;
using runtime::Stream;

constexpr int kBacklog = 4096;  // The system lowers it to net.core.somaxconn.

// --- addresses ---

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = sizeof(sockaddr_storage);
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
};

SocketAddress ToSocketAddress(const Endpoint& endpoint) {
  SocketAddress address;
  if (endpoint.ip.v6) {
    sockaddr_in6 in{};
    in.sin6_family = AF_INET6;
    in.sin6_port = htons(endpoint.port);
    std::memcpy(&in.sin6_addr, endpoint.ip.bytes.data(), 16);
    std::memcpy(&address.storage, &in, sizeof in);
    address.size = sizeof in;
  } else {
    sockaddr_in in{};
    in.sin_family = AF_INET;
    in.sin_port = htons(endpoint.port);
    std::memcpy(&in.sin_addr, endpoint.ip.bytes.data(), 4);
    std::memcpy(&address.storage, &in, sizeof in);
    address.size = sizeof in;
  }
  return address;
}

// A v4 peer of a v6 socket is shown as what it is.
Endpoint ToEndpoint(const sockaddr* address) {
  Endpoint endpoint;
  if (address->sa_family == AF_INET) {
    sockaddr_in in{};
    std::memcpy(&in, address, sizeof in);
    std::memcpy(endpoint.ip.bytes.data(), &in.sin_addr, 4);
    endpoint.port = ntohs(in.sin_port);
  } else if (address->sa_family == AF_INET6) {
    sockaddr_in6 in{};
    std::memcpy(&in, address, sizeof in);
    const auto* bytes = reinterpret_cast<const uint8_t*>(&in.sin6_addr);
    endpoint.ip.v6 = !IN6_IS_ADDR_V4MAPPED(&in.sin6_addr);
    if (endpoint.ip.v6) {
      std::copy_n(bytes, 16, endpoint.ip.bytes.begin());
    } else {
      std::copy_n(bytes + 12, 4, endpoint.ip.bytes.begin());
    }
    endpoint.port = ntohs(in.sin6_port);
  }
  return endpoint;
}

Endpoint LocalEndpoint(int fd) {
  SocketAddress address;
  if (::getsockname(fd, address.get(), &address.size) != 0) return {};
  return ToEndpoint(address.get());
}

// --- sockets ---

void SetOption(int fd, int level, int option, int value) {
  (void)::setsockopt(fd, level, option, &value, sizeof value);
}

// Whether closing resets the connection from now on, also at the death of the process.
void ResetOnClose(int fd, bool resets = true) {
  const linger now{.l_onoff = resets ? 1 : 0, .l_linger = 0};
  (void)::setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
}

Result<Descriptor> OpenSocket(EventLoop& loop, const Endpoint& endpoint, std::string_view verb) {
  const int family = endpoint.ip.v6 ? AF_INET6 : AF_INET;
  const int fd = ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return Fail(SystemError(errno, fmt::format("{} {}", verb, endpoint.ToString())));
  return Descriptor::Watch(loop, fd);
}

// How a connect in progress stands: 0, EINPROGRESS, or why it failed.
int ConnectError(int fd) {
  int failed = 0;
  socklen_t size = sizeof failed;
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &size) != 0) return errno;
  if (failed != 0) return failed;
  SocketAddress peer;
  if (::getpeername(fd, peer.get(), &peer.size) == 0) return 0;
  return errno == ENOTCONN ? EINPROGRESS : errno;
}

Result<void> Await(Context& ctx, Descriptor& descriptor, Descriptor::Direction direction) {
  runtime::Waiter waiter(ctx);
  descriptor.When(direction, [&waiter] { waiter.Wake(); });
  Result<void> waited = waiter.Wait();
  if (!waited.has_value()) descriptor.When(direction, nullptr);  // `waiter` is about to die.
  return waited;
}

// --- Stream ---

class RealStream final : public Stream {
 public:
  RealStream(Descriptor descriptor, Endpoint peer)
      : descriptor_(std::move(descriptor)), local_(LocalEndpoint(descriptor_->fd())), peer_(peer) {
    SetOption(descriptor_->fd(), IPPROTO_TCP, TCP_NODELAY, 1);
  }
  ~RealStream() override {
    const int fd = descriptor_.has_value() ? descriptor_->fd() : left_fd_;
    if (fd >= 0 && !write_closed_) ResetOnClose(fd);
    if (left_fd_ >= 0) ::close(left_fd_);
  }

  Result<size_t> TryRead(std::span<std::byte> into) override;
  Result<size_t> TryWrite(std::span<const Slice> from) override;
  void WhenReadable(UniqueFunction<void()> ready) override {
    descriptor_->When(Descriptor::kRead, std::move(ready));
  }
  void WhenWritable(UniqueFunction<void()> ready) override {
    descriptor_->When(Descriptor::kWrite, std::move(ready));
  }
  void CloseWrite() override;
  void Abort() override;
  void Leave() override {
    RMQ_ASSERT(!aborted_);
    left_fd_ = descriptor_->Release();
    descriptor_.reset();
  }
  Result<void> Join(runtime::Executor& executor) override {
    EventLoop& loop = static_cast<LoopExecutor&>(executor).loop();
    RMQ_TRY(Descriptor watched, Descriptor::Watch(loop, std::exchange(left_fd_, -1)));
    descriptor_.emplace(std::move(watched));
    return {};
  }
  Endpoint local() const override { return local_; }
  Endpoint peer() const override { return peer_; }

 private:
  Error Broken(int number, std::string_view verb);

  std::optional<Descriptor> descriptor_;
  int left_fd_ = -1;  // instead of it, between Leave and Join
  const Endpoint local_;
  const Endpoint peer_;
  bool aborted_ = false;
  bool write_closed_ = false;
  bool ended_ = false;   // the peer's end was read
  bool broken_ = false;  // the system has reported an error; it does so only once
};

Error RealStream::Broken(int number, std::string_view verb) {
  broken_ = true;
  return Error(ErrorCode::kConnectionReset,
               fmt::format("{} {}: {}", verb, peer_.ToString(), ::strerrorname_np(number)));
}

Result<size_t> RealStream::TryRead(std::span<std::byte> into) {
  if (aborted_) return Fail(ErrorCode::kClosed);
  for (;;) {
    const ssize_t read = ::recv(descriptor_->fd(), into.data(), into.size(), 0);
    if (read > 0) return static_cast<size_t>(read);
    if (read == 0) {
      // After a reset the system says "end": not to be taken for the peer's CloseWrite.
      if (broken_ && !ended_) return Fail(Broken(ECONNRESET, "read from"));
      ended_ = true;
      return 0;
    }
    if (errno == EAGAIN) return Fail(ErrorCode::kWouldBlock);
    if (errno != EINTR) return Fail(Broken(errno, "read from"));
  }
}

Result<size_t> RealStream::TryWrite(std::span<const Slice> from) {
  if (aborted_ || write_closed_) return Fail(ErrorCode::kClosed);
  IoVectors vectors(from);
  msghdr message{};
  message.msg_iov = vectors.get().data();
  message.msg_iovlen = vectors.get().size();
  for (;;) {
    const ssize_t written = ::sendmsg(descriptor_->fd(), &message, MSG_NOSIGNAL);
    if (written >= 0) return static_cast<size_t>(written);
    if (errno == EAGAIN) return Fail(ErrorCode::kWouldBlock);
    if (errno != EINTR) return Fail(Broken(errno, "write to"));
  }
}

void RealStream::CloseWrite() {
  if (aborted_ || write_closed_) return;
  write_closed_ = true;
  ResetOnClose(descriptor_->fd(), false);
  (void)::shutdown(descriptor_->fd(), SHUT_WR);  // This wakes who waits to write, too.
}

void RealStream::Abort() {
  if (aborted_) return;
  aborted_ = true;
  ResetOnClose(descriptor_->fd());
  descriptor_->Close();
}

// --- Listener ---

class RealListener final : public Listener {
 public:
  RealListener(Descriptor descriptor, IpAddress ip)
      : descriptor_(std::move(descriptor)), local_{ip, LocalEndpoint(descriptor_.fd()).port} {}

  Result<std::unique_ptr<Stream>> Accept(Context& ctx) override;
  Endpoint local() const override { return local_; }

 private:
  Descriptor descriptor_;
  const Endpoint local_;
};

// Connections leave a part of the descriptors to files: a broker that can't open its next log file
// stores nothing more for anybody. The system gives out the lowest number that is free.
bool IsForFiles(int fd) {
  constexpr rlim_t kMostForFiles = 1024;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return false;
  return static_cast<rlim_t>(fd) >= limit.rlim_cur - std::min(limit.rlim_cur / 4, kMostForFiles);
}

// What accept() says about the connection it would have returned, not about the listener.
bool IsOfTheConnection(int number) {
  switch (number) {
    case EINTR:
    case ECONNABORTED:
    case EPROTO:
    case ENETDOWN:
    case ENETUNREACH:
    case EHOSTDOWN:
    case EHOSTUNREACH:
    case ENOPROTOOPT:
    case EOPNOTSUPP:
    case ENONET:
    case EPERM:
      return true;
    default:
      return false;
  }
}

Result<std::unique_ptr<Stream>> RealListener::Accept(Context& ctx) {
  for (;;) {
    RMQ_TRY(ctx.Check());
    SocketAddress peer;
    const int fd =
        ::accept4(descriptor_.fd(), peer.get(), &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
      if (IsForFiles(fd)) {
        ::close(fd);
        return Fail(ErrorCode::kUnavailable,
                    fmt::format("{} descriptors are open, the rest is for files", fd));
      }
      ResetOnClose(fd);  // CONN-20
      RMQ_TRY(auto descriptor, Descriptor::Watch(EventLoop::Of(ctx), fd));
      return std::make_unique<RealStream>(std::move(descriptor), ToEndpoint(peer.get()));
    }
    if (errno == EAGAIN) {
      RMQ_TRY(Await(ctx, descriptor_, Descriptor::kRead));
    } else if (!IsOfTheConnection(errno)) {
      return Fail(SystemError(errno, fmt::format("accept on {}", local_.ToString())));
    }
  }
}

Result<std::unique_ptr<Listener>> ListenAt(Context& ctx, const Endpoint& at, IpAddress shown) {
  RMQ_TRY(auto descriptor, OpenSocket(EventLoop::Of(ctx), at, "listen on"));
  SetOption(descriptor.fd(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (at.ip.v6) SetOption(descriptor.fd(), IPPROTO_IPV6, IPV6_V6ONLY, 0);
  SocketAddress address = ToSocketAddress(at);
  if (::bind(descriptor.fd(), address.get(), address.size) != 0 ||
      ::listen(descriptor.fd(), kBacklog) != 0) {
    const int failed = errno;
    const std::string_view why =
        failed == EADDRNOTAVAIL ? ": no interface of this machine has that address" : "";
    return Fail(SystemError(failed, fmt::format("listen on {}{}", at.ToString(), why)));
  }
  return std::make_unique<RealListener>(std::move(descriptor), shown);
}

// --- names ---

Result<std::vector<IpAddress>> LookUp(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (failed != 0) {
    const bool unknown = failed == EAI_NONAME || failed == EAI_NODATA;
    return Fail(unknown ? ErrorCode::kNotFound : ErrorCode::kUnavailable,
                fmt::format("resolve {}: {}", host, ::gai_strerror(failed)));
  }
  std::vector<IpAddress> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    const IpAddress address = ToEndpoint(each->ai_addr).ip;
    if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
  }
  ::freeaddrinfo(found);
  return addresses;
}

// Whoever wanted the address tries again soon.
constexpr seconds kLateAnswersCount{10};

}  // namespace

// A fiber that waits for a look-up, and may leave it behind.
struct RealNetwork::Asker {
  runtime::Executor& executor;
  runtime::Waiter* waiter;  // for the executor's thread alone
  Result<std::vector<IpAddress>> addresses;
};

RealNetwork::~RealNetwork() {
  {
    const std::lock_guard lock(door_->mutex);
    door_->open = false;
  }
  resolvers_.Abandon();
}

Result<std::unique_ptr<Listener>> RealNetwork::Listen(Context& ctx, Endpoint at) {
  RMQ_TRY(ctx.Check());
  if (at.ip == IpAddress::Any()) {  // CONN-15
    auto both = ListenAt(ctx, {.ip = {.v6 = true}, .port = at.port}, at.ip);
    if (both.has_value()) return both;  // Else IPv6 is switched off, or the port is taken.
  }
  return ListenAt(ctx, at, at.ip);
}

Result<std::unique_ptr<Stream>> RealNetwork::Connect(Context& ctx, Endpoint to) {
  RMQ_TRY(ctx.Check());
  RMQ_TRY(auto descriptor, OpenSocket(EventLoop::Of(ctx), to, "connect to"));
  SocketAddress address = ToSocketAddress(to);
  int failed = ::connect(descriptor.fd(), address.get(), address.size) == 0 ? 0 : errno;
  while (failed == EINPROGRESS || failed == EINTR) {
    RMQ_TRY(Await(ctx, descriptor, Descriptor::kWrite));
    failed = ConnectError(descriptor.fd());
  }
  // A socket may meet itself when it is given the very port it asks for, and nobody listens there.
  if (failed == 0 && LocalEndpoint(descriptor.fd()) == to) failed = ECONNREFUSED;
  if (failed != 0) {
    Error error = SystemError(failed, fmt::format("connect to {}", to.ToString()));
    if (failed != EADDRNOTAVAIL) return Fail(std::move(error));
    return Fail(ErrorCode::kResourceExhausted, error.message());  // No free local port.
  }
  return std::make_unique<RealStream>(std::move(descriptor), to);
}

std::optional<std::vector<IpAddress>> RealNetwork::FindLateAnswer(std::string_view host) {
  const std::lock_guard lock(door_->mutex);
  std::erase_if(door_->late, [now = std::chrono::steady_clock::now()](const auto& answer) {
    return answer.second.until <= now;
  });
  const auto found = door_->late.find(host);
  return found == door_->late.end() ? std::nullopt : std::optional(found->second.addresses);
}

Result<std::vector<IpAddress>> RealNetwork::Resolve(Context& ctx, std::string_view host) {
  RMQ_TRY(ctx.Check());
  if (const auto numeric = IpAddress::Parse(host); numeric.has_value()) return {{*numeric}};
  if (auto late = FindLateAnswer(host)) return *std::move(late);
  runtime::Waiter waiter(ctx);
  const auto asker = std::make_shared<Asker>(ctx.executor(), &waiter);
  Ask(host, asker);
  const Result<void> waited = waiter.Wait();
  asker->waiter = nullptr;
  if (!waited.has_value()) GiveUp(host, asker);
  RMQ_TRY(waited);
  return std::move(asker->addresses);
}

void RealNetwork::Ask(std::string_view host, const std::shared_ptr<Asker>& asker) {
  {
    const std::lock_guard lock(door_->mutex);
    const auto [entry, is_new] = door_->askers.try_emplace(std::string(host));
    entry->second.push_back(asker);
    if (!is_new) return;
  }
  resolvers_.Submit(
      [door = door_, host = std::string(host)] { Answer(*door, host, LookUp(host)); });
}

void RealNetwork::GiveUp(std::string_view host, const std::shared_ptr<Asker>& asker) {
  const std::lock_guard lock(door_->mutex);
  const auto entry = door_->askers.find(host);
  if (entry != door_->askers.end()) std::erase(entry->second, asker);
}

void RealNetwork::Answer(Door& door, const std::string& host,
                         const Result<std::vector<IpAddress>>& addresses) {
  const std::lock_guard lock(door.mutex);
  const auto askers = std::move(door.askers.extract(host).mapped());
  if (askers.empty() && addresses.has_value()) {
    door.late[host] = {.addresses = *addresses,
                       .until = std::chrono::steady_clock::now() + kLateAnswersCount};
  }
  if (!door.open) return;
  for (const std::shared_ptr<Asker>& asker : askers) {
    asker->executor.Post([asker, addresses] {
      if (asker->waiter == nullptr) return;
      asker->addresses = addresses;
      asker->waiter->Wake();
    });
  }
}

IpAddress RealNetwork::LocalAddress() const {
  return ChooseLocalAddress(ListAddresses());
}

}  // namespace rmq::real
