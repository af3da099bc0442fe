// The one address that a daemon uses for a host name in its settings.
#pragma once

#include <algorithm>
#include <span>

#include "base/endpoint.h"

namespace rmq::config {

// The first IPv4 address, else the first. The resolver puts IPv6 first, but clients before 4.6
// can't decode it, and peers usually reach "localhost" at 127.0.0.1. REQUIRES: not empty.
inline IpAddress PreferIpv4(std::span<const IpAddress> addresses) {
  const auto v4 = std::ranges::find(addresses, false, &IpAddress::v6);
  return v4 == addresses.end() ? addresses.front() : *v4;
}

}  // namespace rmq::config
