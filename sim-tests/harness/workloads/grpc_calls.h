// What the workloads' gRPC clients have in common.
#pragma once

#include "proxy/client_for_test.h"
#include "runtime/secure_network.h"

namespace rmq::simtest {

namespace v2 = proxy::v2;

inline constexpr seconds kGrpcCallTimeout{3};

inline Result<void> IsOk(const Result<v2::Code>& code) {
  if (!code.has_value()) return Fail(code.error());
  if (*code == v2::OK) return {};
  return Fail(ErrorCode::kRejected, v2::Code_Name(*code));
}

inline bool HasTls(runtime::Runtime& runtime) {
  return runtime::SecureNetwork::Of(runtime.network()) != nullptr;
}

}  // namespace rmq::simtest
