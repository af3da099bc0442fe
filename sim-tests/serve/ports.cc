#include "serve/ports.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <optional>

namespace rmq::simtest {
namespace {

constexpr int32_t kFirstBrokerPort = 10911;
constexpr int32_t kBrokerPortStep = 10;
constexpr int kTriesForAPair = 100;

// Port 0: any free one.
std::optional<ListeningPort> ListenAt(in_addr ip, int32_t port) {
  OwnedDescriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr = ip;
  auto* const general = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  if (::bind(socket.get(), general, size) != 0 || ::listen(socket.get(), SOMAXCONN) != 0 ||
      ::getsockname(socket.get(), general, &size) != 0) {
    return std::nullopt;
  }
  return ListeningPort{ntohs(address.sin_port), std::move(socket)};
}

// A broker also takes the port two below its own, for the clients' VIP channel.
Result<void> ListenPreferably(const std::string& address, int32_t& port, bool is_broker,
                              std::vector<ListeningPort>& all) {
  in_addr ip{};
  if (::inet_pton(AF_INET, address.c_str(), &ip) != 1) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("--listen {}: an IPv4 address, such as 0.0.0.0", address));
  }
  for (int attempt = 0; attempt < kTriesForAPair; ++attempt) {
    auto own = ListenAt(ip, attempt == 0 ? port : 0);
    auto below = own.has_value() && is_broker ? ListenAt(ip, own->port - 2) : std::nullopt;
    if (!own.has_value() || below.has_value() != is_broker) continue;
    port = own->port;
    all.push_back(*std::move(own));
    if (below.has_value()) all.push_back(*std::move(below));
    return {};
  }
  return Fail(ErrorCode::kUnavailable,
              fmt::format("can't listen on {}: {}", address, std::strerror(errno)));
}

}  // namespace

Result<std::vector<ListeningPort>> ListenAtPorts(const std::string& address, ServedSetup& setup) {
  std::vector<ListeningPort> all;
  for (int32_t* port : {&setup.name_server_port, &setup.grpc_port, &setup.proxy_remoting_port,
                        &setup.control_port}) {
    RMQ_TRY(ListenPreferably(address, *port, /*is_broker=*/false, all));
  }
  for (int node = 0; node < setup.groups * setup.members(); ++node) {
    int32_t& port = setup.broker_ports.emplace_back(kFirstBrokerPort + kBrokerPortStep * node);
    RMQ_TRY(ListenPreferably(address, port, /*is_broker=*/true, all));
  }
  return all;
}

}  // namespace rmq::simtest
