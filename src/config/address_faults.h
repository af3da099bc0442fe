// What may be wrong with the addresses in a daemon's settings, for ConfigRule::fault.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/endpoint.h"

namespace rmq::config {

// One that ends in a number is an address with a mistake in it. One that ends in a dot is complete.
inline bool IsHostName(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::string_view kOthers = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_.";
  const std::string_view last = text.substr(text.rfind('.') + 1);
  return last.find_first_not_of(kDigits) != last.npos && std::ranges::all_of(text, [&](char c) {
           return kOthers.find(c) != kOthers.npos || kDigits.find(c) != kDigits.npos;
         });
}

inline std::string FaultOfAddress(std::string_view text) {
  const auto ip = IpAddress::Parse(text);
  return ip.has_value() ? "" : "not an IP address";
}

inline std::string FaultOfAnnouncedAddress(std::string_view text) {
  if (text.empty() || IsHostName(text)) return "";
  const auto ip = IpAddress::Parse(text);
  if (!ip.has_value()) return "neither an IP address nor the name of a host";
  if (ip->bytes != IpAddress::Any().bytes) return "";
  return "clients can't connect to that; write an address or a name of this machine";
}

inline bool IsHostAndPort(std::string_view text) {
  const auto parts = HostPort::Parse(text);
  return parts.has_value() &&
         (IsHostName(parts->host) || IpAddress::Parse(parts->host).has_value());
}

}  // namespace rmq::config
