#include "real/local_address.h"

#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>

namespace rmq::real {
namespace {

bool IsBridge(const char* interface) {
  return ::access(fmt::format("/sys/class/net/{}/bridge", interface).c_str(), F_OK) == 0;
}

bool IsHomeNetwork(const IpAddress& ip) {
  return !ip.v6 && ip.bytes[0] == 192 && ip.bytes[1] == 168;
}

// fe80::/10. Each interface has one, and it is of no use without the name of an interface.
bool IsLinkLocalV6(const IpAddress& ip) {
  return ip.v6 && ip.bytes[0] == 0xfe && (ip.bytes[1] & 0xc0) == 0x80;
}

std::optional<IpAddress> IpOfInterface(const sockaddr* any) {
  IpAddress ip{.v6 = any->sa_family == AF_INET6};
  if (ip.v6) {
    sockaddr_in6 address{};
    std::memcpy(&address, any, sizeof address);
    std::memcpy(ip.bytes.data(), &address.sin6_addr, sizeof address.sin6_addr);
    return ip;
  }
  if (any->sa_family != AF_INET) return std::nullopt;
  sockaddr_in address{};
  std::memcpy(&address, any, sizeof address);
  std::memcpy(ip.bytes.data(), &address.sin_addr, sizeof address.sin_addr);
  return ip;
}

}  // namespace

std::vector<InterfaceAddress> ListAddresses() {
  std::vector<InterfaceAddress> addresses;
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) != 0) return addresses;
  for (const ifaddrs* each = interfaces; each != nullptr; each = each->ifa_next) {
    const bool usable = each->ifa_addr != nullptr && (each->ifa_flags & IFF_UP) != 0 &&
                        (each->ifa_flags & IFF_LOOPBACK) == 0;
    const std::optional<IpAddress> ip = usable ? IpOfInterface(each->ifa_addr) : std::nullopt;
    if (!ip.has_value()) continue;
    const bool is_tunnel = (each->ifa_flags & IFF_POINTOPOINT) != 0;
    addresses.push_back({.ip = *ip, .is_bridge_or_tunnel = is_tunnel || IsBridge(each->ifa_name)});
  }
  ::freeifaddrs(interfaces);
  return addresses;
}

IpAddress ChooseLocalAddress(std::span<const InterfaceAddress> addresses) {
  const bool has_v4 = std::ranges::any_of(addresses, [](const auto& each) { return !each.ip.v6; });
  std::optional<IpAddress> best;
  for (const InterfaceAddress& each : addresses) {
    if ((each.ip.v6 && has_v4) || IsLinkLocalV6(each.ip)) continue;
    if (!each.is_bridge_or_tunnel || !best.has_value()) best = each.ip;
    if (!each.is_bridge_or_tunnel && !IsHomeNetwork(each.ip)) break;
  }
  return best.value_or(IpAddress::Loopback());
}

}  // namespace rmq::real
