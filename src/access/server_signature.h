// How a server signs its requests to other servers (ACCESS-50).
//
// Apache's signature covers neither the request code nor the names of the fields, so the receiver
// of a request could turn it into another one. A server therefore adds a binding: a field that
// sorts first, and has the code and a hash of the names and sizes of the other fields. Apache's
// servers and earlier releases take it for an ordinary signed field.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "access/signature.h"

namespace rmq::access {

using wire::kBindingField;
// The signed text of a server's request begins with this.
inline constexpr std::string_view kBindingPrefix = "rocketmq-server-request:";

// The value that kBindingField must have in `request`.
std::string BindingOf(const wire::RemotingCommand& request);
std::string BindingOf(int32_t code, std::vector<wire::ExtFields::Field> fields);
// Adds binding and signature to a request whose other fields are final.
void SignAsServer(SigningKey& key, wire::RemotingCommand& request);
// As SignerFor, with a binding.
Signer ServerSignerFor(const Credentials& inner_user);

// Whether servers sign such a text. Its signature must not count as the proof of a client.
bool IsSignedByServers(std::string_view text);

}  // namespace rmq::access
