#include "access/server_signature.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <vector>

#include "wire/base64.h"

namespace rmq::access {

std::string BindingOf(const wire::RemotingCommand& request) {
  return BindingOf(request.code, {request.ext_fields.begin(), request.ext_fields.end()});
}

std::string BindingOf(int32_t code, std::vector<wire::ExtFields::Field> fields) {
  std::ranges::sort(fields, {}, &wire::ExtFields::Field::key);
  fmt::memory_buffer layout;
  for (const auto& [key, value] : fields) {
    if (key == kBindingField || key == kSignatureField || key == kProxiedField) continue;
    fmt::format_to(std::back_inserter(layout), "{}:{}{},", key.size(), key, value.size());
  }
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256_CTX state;
  SHA256_Init(&state);
  SHA256_Update(&state, layout.data(), layout.size());
  SHA256_Final(hash.data(), &state);
  return fmt::format(
      "{}{}:{}", kBindingPrefix, code,
      wire::ToBase64(std::string_view(reinterpret_cast<const char*>(hash.data()), hash.size())));
}

void SignAsServer(SigningKey& key, wire::RemotingCommand& request) {
  // A request that is passed on has fields of a client, and none may come before the binding.
  std::vector<std::string> in_front;
  for (const wire::ExtFields::Field field : request.ext_fields) {
    if (field.key < kBindingField) in_front.emplace_back(field.key);
  }
  for (const std::string& name : in_front) request.ext_fields.Remove(name);
  request.ext_fields.Set(kBindingField, BindingOf(request));
  request.ext_fields.Set(kSignatureField, key.Sign(request));
}

Signer ServerSignerFor(const Credentials& inner_user) {
  if (inner_user.empty()) return nullptr;
  return [name = inner_user.name,
          key = std::make_shared<SigningKey>(inner_user.secret)](wire::RemotingCommand& request) {
    request.ext_fields.Set(kUserField, name);
    SignAsServer(*key, request);
  };
}

// The second is the beginning of Proxied::SignedText. Its whole form is checked, because the signed
// text of a client begins with the name of its user.
bool IsSignedByServers(std::string_view text) {
  constexpr std::string_view kProxied = "proxied ";
  return text.starts_with(kBindingPrefix) ||
         (text.starts_with(kProxied) && std::ranges::count(text, ' ') == 2);
}

}  // namespace rmq::access
