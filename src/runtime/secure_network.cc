#include "runtime/secure_network.h"

#include "runtime/dial.h"

namespace rmq::runtime {

SecureNetwork* SecureNetwork::Of(Network& network) {
  return dynamic_cast<SecureNetwork*>(&network);
}

Result<std::unique_ptr<Listener>> ListenFor(Context& ctx, Network& network, Protocol protocol,
                                            Endpoint at) {
  SecureNetwork* secure = SecureNetwork::Of(network);
  return secure == nullptr ? network.Listen(ctx, at) : secure->ListenFor(ctx, protocol, at);
}

Result<std::unique_ptr<Stream>> DialFor(Context& ctx, Network& network, Protocol protocol,
                                        std::string_view address) {
  if (SecureNetwork* secure = SecureNetwork::Of(network)) {
    return secure->DialFor(ctx, protocol, address);
  }
  if (protocol == Protocol::kHttp) {
    return Fail(ErrorCode::kInvalidArgument, "this process has no TLS");
  }
  return Dial(ctx, network, address);
}

std::string_view HttpScheme(Network& network) {
  const SecureNetwork* secure = SecureNetwork::Of(network);
  return secure != nullptr && secure->Enforces(Protocol::kHttp) ? "https" : "http";
}

}  // namespace rmq::runtime
