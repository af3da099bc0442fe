// Each call of the gRPC service with any request (PROXY-3). The first byte chooses the call. It
// must be answered before its deadline, and not by a reset.
#include <array>

#include "proxy_for_fuzz.h"
#include "store_for_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace rmq;
  constexpr std::array kCalls = {
      "QueryRoute",     "QueryAssignment",         "Telemetry",
      "Heartbeat",      "NotifyClientTermination", "SendMessage",
      "EndTransaction", "RecallMessage",           "ReceiveMessage",
      "AckMessage",     "ChangeInvisibleDuration", "ForwardMessageToDeadLetterQueue"};
  fuzz::Input input(data, size);
  const char* call = kCalls[input.Byte() % kCalls.size()];
  const std::string request = input.Rest();
  fuzz::WithProxy([&](Context& ctx, const fuzz::FuzzedProxy& proxy) {
    const auto answer = proxy.client.CallRaw(ctx, call, request);
    fuzz::Expect(answer.has_value() || answer.error().code() == ErrorCode::kRejected,
                 "the call has no answer");
  });
  return 0;
}
