// What mqadmin and the Console share in changing a broker's users. Errors as in admin.h.
#pragma once

#include <fmt/format.h>

#include <string>

#include "client/admin/admin_call.h"
#include "wire/access_bodies.h"

namespace rmq::client {

// ACCESS-41: to be asked of each broker before a former password is to be kept. kRejected: this one
// would end that password at once.
inline Result<void> CheckKeepsFormerPasswords(Context& ctx, ClientInstance& client,
                                              const std::string& broker, const std::string& user) {
  RMQ_TRY(
      const wire::RemotingCommand answer,
      AskServer(ctx, client, broker,
                wire::MakeRequest(wire::RequestCode::kAuthGetUser, wire::UserRequestHeader{user}),
                "get user " + user));
  if (answer.ext_fields.Find(wire::kKeepsFormerPasswordsField).has_value()) return {};
  return Fail(ErrorCode::kRejected, fmt::format("{} can't keep a former password", broker));
}

}  // namespace rmq::client
