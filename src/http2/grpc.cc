#include "http2/grpc.h"

#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <bit>

#include "base/bytes.h"
#include "base/parse_integer.h"

namespace rmq::http2 {

void AppendMessagePrefix(std::string& to, size_t size) {
  to += '\0';
  AppendBigEndian(to, static_cast<uint32_t>(size));
}

std::optional<std::string> Gunzip(std::string_view packed, size_t max_size) {
  constexpr int kGzipWindowBits = 16 + MAX_WBITS;
  constexpr size_t kStep = 16 << 10;
  z_stream stream{};
  int state = inflateInit2(&stream, kGzipWindowBits);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));  // It only reads.
  stream.avail_in = static_cast<uInt>(packed.size());
  std::string plain;
  while (state == Z_OK && plain.size() <= max_size) {
    const size_t at = plain.size();
    plain.resize(at + kStep);
    stream.next_out = reinterpret_cast<Bytef*>(plain.data() + at);
    stream.avail_out = kStep;
    state = inflate(&stream, Z_NO_FLUSH);
    plain.resize(plain.size() - stream.avail_out);
    // RFC 1952, 2.2: another member may follow.
    if (state == Z_STREAM_END &&
        packed.substr(packed.size() - stream.avail_in).starts_with(kGzipStart)) {
      state = inflateReset(&stream);
    }
  }
  inflateEnd(&stream);
  if (state == Z_STREAM_END || plain.size() > max_size) return plain;
  return std::nullopt;
}

size_t ClaimedSizeOfGzip(std::string_view packed) {
  if (packed.size() < sizeof(uint32_t) || !packed.starts_with(kGzipStart)) return 0;
  return std::byteswap(LoadBigEndian<uint32_t>(AsBytes(packed).last(sizeof(uint32_t)).data()));
}

std::optional<nanoseconds> ParseGrpcTimeout(std::string_view text) {
  constexpr std::string_view kUnits = "HMSmun";
  constexpr std::array<nanoseconds, kUnits.size()> kLengths = {
      hours(1), minutes(1), seconds(1), milliseconds(1), microseconds(1), nanoseconds(1)};
  constexpr nanoseconds kLongest = hours(24 * 365);
  if (text.size() < 2 || !kUnits.contains(text.back())) return std::nullopt;
  const nanoseconds unit = kLengths[kUnits.find(text.back())];
  const int64_t count = ParseInteger(text.substr(0, text.size() - 1)).value_or(-1);
  if (count < 0) return std::nullopt;
  return count >= kLongest / unit ? kLongest : count * unit;
}

std::string EscapeGrpcMessage(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return escaped;
}

}  // namespace rmq::http2
