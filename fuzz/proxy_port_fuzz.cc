// Bytes at the proxy's port (PROXY-2, PROXY-20). The first byte says whether they follow the
// preface of HTTP/2, and how long the pieces are in which they are written.
#include "proxy_for_fuzz.h"
#include "runtime/dial.h"
#include "store_for_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace rmq;
  using namespace std::string_literals;
  fuzz::Input input(data, size);
  const uint8_t flags = input.Byte();
  const std::string preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s;
  const std::string bytes = ((flags & 1) != 0 ? preface : "") + input.Rest();
  const size_t piece = flags < 2 ? bytes.size() : flags / 2;
  fuzz::WithProxy([&](Context& ctx, const fuzz::FuzzedProxy& proxy) {
    const auto stream = runtime::Dial(ctx, proxy.runtime.network(), proxy.address).value();
    for (size_t at = 0; at < bytes.size(); at += piece) {
      const Slice part = AsBytes(std::string_view(bytes).substr(at, piece));
      // The proxy may close the connection.
      if (!runtime::WriteFully(ctx, *stream, part).has_value()) break;
      static_cast<void>(ctx.SleepFor(milliseconds(1)));
    }
    static_cast<void>(ctx.SleepFor(seconds(1)));
  });
  return 0;
}
