#include "runtime/preamble.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>

#include "base/bytes.h"
#include "base/text.h"

namespace rmq::runtime {
namespace {

// Version 1 is a line: "PROXY TCP4 192.0.2.1 192.0.2.2 40000 8081\r\n".
constexpr std::string_view kLineSignature = "PROXY ";
// Version 2 has the signature, a byte for version and command, a byte for family and transport, and
// the length of the rest in two bytes. The rest has both addresses, both ports, and extensions.
constexpr std::string_view kBinarySignature{"\r\n\r\n\0\r\nQUIT\n", 12};
constexpr size_t kBinaryHeaderSize = 16;
constexpr char kLocalCommand = 0x20;
constexpr char kProxyCommand = 0x21;
constexpr char kTcpOverIpv4 = 0x11;
constexpr char kTcpOverIpv6 = 0x21;
constexpr size_t kLongestPreamble = 4096;

std::unexpected<Error> BadPreamble(std::string_view what) {
  return Fail(ErrorCode::kCorruption, std::string("its PROXY preamble ").append(what));
}

// A balancer that listens for both families names an IPv4 client as ::ffff:192.0.2.1.
Endpoint InItsOwnFamily(Endpoint endpoint) {
  constexpr std::array<uint8_t, 12> kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  const std::array<uint8_t, 16> bytes = endpoint.ip.bytes;
  if (endpoint.ip.v6 && std::equal(kMapped.begin(), kMapped.end(), bytes.begin())) {
    endpoint.ip = IpAddress::V4(bytes[12], bytes[13], bytes[14], bytes[15]);
  }
  return endpoint;
}

Result<std::optional<ClientConnection>> ParsePreambleLine(std::string_view line) {
  if (!line.ends_with("\r\n")) return BadPreamble("does not end with CR LF");
  line.remove_prefix(kLineSignature.size());
  line.remove_suffix(2);
  const std::string_view protocol = TakePart(line, ' ');
  if (protocol == "UNKNOWN") return std::nullopt;
  if (protocol != "TCP4" && protocol != "TCP6") return BadPreamble("has an unknown protocol");
  const auto endpoint_of = [](std::string_view ip, std::string_view port) {
    const std::string host = ip.contains(':') ? "[" + std::string(ip) + "]" : std::string(ip);
    return Endpoint::Parse(host + ":" + std::string(port));
  };
  const std::string_view client_ip = TakePart(line, ' ');
  const std::string_view dialed_ip = TakePart(line, ' ');
  const Result<Endpoint> client = endpoint_of(client_ip, TakePart(line, ' '));
  const Result<Endpoint> dialed = endpoint_of(dialed_ip, line);
  if (!client.has_value() || !dialed.has_value()) return BadPreamble("has a bad address or port");
  return ClientConnection{InItsOwnFamily(*client), InItsOwnFamily(*dialed)};
}

Result<std::optional<ClientConnection>> ParseBinaryPreamble(std::string_view preamble) {
  const char command = preamble[kBinarySignature.size()];
  const char family = preamble[kBinarySignature.size() + 1];
  if (command == kLocalCommand) return std::nullopt;
  if (command != kProxyCommand) return BadPreamble("has an unknown version or command");
  if (family != kTcpOverIpv4 && family != kTcpOverIpv6) return std::nullopt;
  const IpAddress blank{.v6 = family == kTcpOverIpv6};
  const size_t ip_size = blank.size();
  const Slice rest = AsBytes(preamble.substr(kBinaryHeaderSize));
  if (rest.size() < 2 * (ip_size + sizeof(uint16_t))) return BadPreamble("lacks its addresses");
  const auto endpoint_at = [&](size_t index) {
    Endpoint endpoint{
        blank, LoadBigEndian<uint16_t>(rest.data() + 2 * ip_size + index * sizeof(uint16_t))};
    std::memcpy(endpoint.ip.bytes.data(), rest.data() + index * ip_size, ip_size);
    return InItsOwnFamily(endpoint);
  };
  return ClientConnection{endpoint_at(0), endpoint_at(1)};
}

}  // namespace

Result<std::optional<size_t>> MeasurePreamble(std::string_view received) {
  size_t size = 0;  // or the least that it can be
  if (received.starts_with(kLineSignature)) {
    size = std::min(received.find('\n'), received.size()) + 1;
  } else if (received.starts_with(kBinarySignature)) {
    size = kBinaryHeaderSize;
    if (received.size() >= size) {
      size += LoadBigEndian<uint16_t>(AsBytes(received).data() + size - sizeof(uint16_t));
    }
  } else if (kLineSignature.starts_with(received) || kBinarySignature.starts_with(received)) {
    size = received.size() + 1;
  }
  if (size > kLongestPreamble) return BadPreamble("has more than 4 KiB");
  return size <= received.size() ? std::optional(size) : std::nullopt;
}

Result<std::optional<ClientConnection>> ParsePreamble(std::string_view preamble) {
  return preamble.starts_with(kLineSignature) ? ParsePreambleLine(preamble)
                                              : ParseBinaryPreamble(preamble);
}

}  // namespace rmq::runtime
