// Asking one of our servers for an inspection (wire/inspection.h).
#pragma once

#include <optional>

#include "client/admin/admin_call.h"
#include "wire/inspection.h"

namespace rmq::console {

// Empty: the server is Apache's, and has answered `request` as if it had no such field. Fails as
// client::AskServer does.
template <typename Body>
Result<std::optional<Body>> Inspect(Context& ctx, client::ClientInstance& client,
                                    const std::string& address, std::string_view what,
                                    wire::RemotingCommand request) {
  request.ext_fields.Set(wire::kInspectField, what);
  RMQ_TRY(const auto answer, client::AskServer(ctx, client, address, std::move(request), what));
  if (!answer.ext_fields.Find(wire::kInspectField).has_value()) return std::nullopt;
  RMQ_TRY(Body body, wire::FromJson<Body>(answer.body));
  return body;
}

}  // namespace rmq::console
