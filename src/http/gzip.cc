#include "http/gzip.h"

#include <zlib.h>

namespace rmq::http {

Result<std::string> Gzip(std::string_view text, GzipFor aim) {
  constexpr int kGzipWindow = MAX_WBITS + 16;
  const int level = aim == GzipFor::kSpeed ? Z_BEST_SPEED : Z_BEST_COMPRESSION;
  z_stream stream{};
  if (deflateInit2(&stream, level, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY) != Z_OK) {
    return Fail(ErrorCode::kResourceExhausted, "gzip: no memory");
  }
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));  // It only reads.
  stream.avail_in = static_cast<uInt>(text.size());
  constexpr uInt kPiece = 64 << 10;
  std::string packed;
  do {
    packed.resize(stream.total_out + kPiece);
    stream.next_out = reinterpret_cast<Bytef*>(packed.data() + stream.total_out);
    stream.avail_out = kPiece;
  } while (deflate(&stream, Z_FINISH) == Z_OK);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

}  // namespace rmq::http
