#include "proxy/health.h"

#include "health.pb.h"
#include "proxy/protocol.h"

namespace rmq::proxy {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

constexpr std::string_view kCheckPath = "/grpc.health.v1.Health/Check";
constexpr std::string_view kWatchPath = "/grpc.health.v1.Health/Watch";
constexpr size_t kLargestHealthRequest = 4096;

// The empty name stands for the whole server.
bool IsKnownService(const std::string& name) {
  return name.empty() || kServicePath == "/" + name + "/";
}

void WriteHealth(http2::Call& call, bool knows_service, bool serving) {
  HealthCheckResponse response;
  response.set_status(!knows_service ? HealthCheckResponse::SERVICE_UNKNOWN
                      : serving      ? HealthCheckResponse::SERVING
                                     : HealthCheckResponse::NOT_SERVING);
  call.Write(Framed(response));
}

}  // namespace

bool Health::Serves(const http2::Call& call) {
  return call.path() == kCheckPath || call.path() == kWatchPath;
}

void Health::MessageArrived(const http2::CallPtr& call, std::string_view message) {
  using enum http2::GrpcStatus;
  if (call->message_count() > 1) return call->Finish(kInternal, "this call takes one request");
  HealthCheckRequest request;
  if (message.size() > kLargestHealthRequest ||
      !request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return call->Finish(kInternal, "the request is malformed");
  }
  const bool knows_service = IsKnownService(request.service());
  const bool is_check = call->path() == kCheckPath;
  if (is_check && !knows_service) return call->Finish(kNotFound, "the proxy has no such service");
  WriteHealth(*call, knows_service, serving_);
  if (is_check) return call->Finish();
  if (stopped_) return call->Finish(kUnavailable, "the proxy stops");
  const uint64_t number = ++last_watcher_;
  watchers_.emplace(number, Watcher{call, knows_service});
  call->WhenOver([this, number](bool) { watchers_.erase(number); });
}

void Health::SetServing(bool serving) {
  if (stopped_ || serving == serving_) return;
  serving_ = serving;
  for (const auto& [number, watcher] : watchers_) {
    if (watcher.knows_service) WriteHealth(*watcher.call, true, serving_);
  }
}

void Health::Stop() {
  SetServing(false);
  stopped_ = true;
  for (const auto& [number, watcher] : watchers_) {
    watcher.call->Finish(http2::GrpcStatus::kUnavailable, "the proxy stops");
  }
}

}  // namespace rmq::proxy
