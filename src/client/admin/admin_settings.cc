#include "client/admin/admin_settings.h"

#include <utility>

#include "client/admin/admin_call.h"
#include "wire/properties_text.h"

namespace rmq::client {
namespace {

wire::RequestCode UpdateConfigCodeOf(ServerKind kind) {
  if (kind == ServerKind::kBroker) return wire::RequestCode::kUpdateBrokerConfig;
  if (kind == ServerKind::kNameServer) return wire::RequestCode::kUpdateNamesrvConfig;
  return wire::RequestCode::kUpdateControllerConfig;
}

}  // namespace

wire::RequestCode GetConfigCodeOf(ServerKind kind) {
  if (kind == ServerKind::kBroker) return wire::RequestCode::kGetBrokerConfig;
  if (kind == ServerKind::kNameServer) return wire::RequestCode::kGetNamesrvConfig;
  return wire::RequestCode::kGetControllerConfig;
}

Result<TextMap> FetchSettings(Context& ctx, ClientInstance& client, ServerKind kind,
                              const std::string& address) {
  RMQ_TRY(const auto answer, AskServer(ctx, client, address,
                                       wire::MakeRequest(GetConfigCodeOf(kind)), "read settings"));
  RMQ_TRY(auto properties, wire::ParseProperties(answer.body.text()));
  TextMap settings;
  for (wire::ConfigProperty& property : properties) {
    settings[std::move(property.key)] = std::move(property.value);
  }
  return settings;
}

Result<std::string> ChangeSettings(Context& ctx, ClientInstance& client, ServerKind kind,
                                   const std::string& address, const TextMap& changes) {
  wire::RemotingCommand request = wire::MakeRequest(UpdateConfigCodeOf(kind));
  request.body = Bytes::Copy(wire::PropertyLines(changes));
  RMQ_TRY(auto answer, AskServer(ctx, client, address, std::move(request), "change settings"));
  return std::move(answer.remark);
}

}  // namespace rmq::client
