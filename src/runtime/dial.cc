#include "runtime/dial.h"

#include <vector>

namespace rmq::runtime {

Result<std::unique_ptr<Stream>> Dial(Context& ctx, Network& network, std::string_view address) {
  RMQ_TRY(const HostPort host, HostPort::Parse(address));
  RMQ_TRY(const std::vector<IpAddress> ips, network.Resolve(ctx, host.host));
  Result<std::unique_ptr<Stream>> stream = Fail(ErrorCode::kNotFound, host.host);
  for (size_t i = 0; i < ips.size() && !stream.has_value(); ++i) {
    const auto untried = static_cast<int64_t>(ips.size() - i);
    Context share = ctx.WithTimeout((ctx.deadline() - ctx.Now()) / untried);
    stream = network.Connect(share, {.ip = ips[i], .port = host.port});
  }
  return stream;
}

}  // namespace rmq::runtime
