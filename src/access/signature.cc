#include "access/signature.h"

#include <fmt/format.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/assert.h"
#include "base/text.h"
#include "base/trim.h"
#include "wire/base64.h"

namespace rmq::access {
namespace {

constexpr size_t kSha1Size = 20;
// Clients up to 4.9.3 add this field after signing.
constexpr std::string_view kUniqueKeyQueryField = "_UNIQUE_KEY_QUERY";

const unsigned char* Unsigned(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

bool SameSignature(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

std::string UpperHexOf(std::string_view bytes) {
  std::string hex;
  for (const char byte : bytes) hex += fmt::format("{:02X}", static_cast<uint8_t>(byte));
  return hex;
}

void SigningKey::Free::operator()(EVP_MAC_CTX* mac) const {
  EVP_MAC_CTX_free(mac);
}

SigningKey::SigningKey(std::string_view secret) {
  EVP_MAC* const hmac = EVP_MAC_fetch(nullptr, OSSL_MAC_NAME_HMAC, nullptr);
  RMQ_ASSERT(hmac != nullptr);
  mac_.reset(EVP_MAC_CTX_new(hmac));
  EVP_MAC_free(hmac);
  std::string digest = OSSL_DIGEST_NAME_SHA1;
  const std::array parameters = {
      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_end()};
  const bool is_keyed = mac_ != nullptr && EVP_MAC_init(mac_.get(), Unsigned(secret), secret.size(),
                                                        parameters.data()) == 1;
  RMQ_ASSERT(is_keyed);
}

std::string SigningKey::Digest(std::string_view first, std::string_view second) {
  std::string digest(kSha1Size, '\0');
  size_t size = 0;
  const bool is_done = EVP_MAC_init(mac_.get(), nullptr, 0, nullptr) == 1 &&
                       EVP_MAC_update(mac_.get(), Unsigned(first), first.size()) == 1 &&
                       EVP_MAC_update(mac_.get(), Unsigned(second), second.size()) == 1 &&
                       EVP_MAC_final(mac_.get(), reinterpret_cast<unsigned char*>(digest.data()),
                                     &size, digest.size()) == 1;
  RMQ_ASSERT(is_done && size == kSha1Size);
  return digest;
}

std::string SignedValuesOf(const wire::RemotingCommand& request) {
  std::vector<wire::ExtFields::Field> fields;
  fields.reserve(request.ext_fields.size());
  for (const wire::ExtFields::Field field : request.ext_fields) {
    const bool is_late = field.key == kProxiedField || (field.key == kUniqueKeyQueryField &&
                                                        request.version <= wire::kVersion4_9_3);
    if (field.key != kSignatureField && !is_late) fields.push_back(field);
  }
  std::ranges::sort(fields, {}, &wire::ExtFields::Field::key);
  std::string values;
  for (const wire::ExtFields::Field& field : fields) values += field.value;
  return values;
}

std::string SigningKey::Sign(const wire::RemotingCommand& request) {
  return wire::ToBase64(Digest(SignedValuesOf(request), request.body.text()));
}

bool SigningKey::HasSigned(const wire::RemotingCommand& request) {
  return SameSignature(Sign(request), request.ext_fields.Find(kSignatureField).value_or(""));
}

std::string SigningKey::SignText(std::string_view text) {
  return UpperHexOf(Digest(text, {}));
}

bool SigningKey::HasSignedText(std::string_view text, std::string_view hex) {
  std::string upper(hex);
  for (char& digit : upper) {
    if (digit >= 'a' && digit <= 'f') digit = static_cast<char>(digit - 'a' + 'A');
  }
  return SameSignature(SignText(text), upper);
}

Signer SignerFor(const Credentials& credentials) {
  if (credentials.empty()) return nullptr;
  return [name = credentials.name,
          key = std::make_shared<SigningKey>(credentials.secret)](wire::RemotingCommand& request) {
    request.ext_fields.Set(kUserField, name);
    request.ext_fields.Set(kSignatureField, key->Sign(request));
  };
}

// "MQv2-HMAC-SHA1 Credential=name/region/service, SignedHeaders=x-mq-date-time, Signature=hex"
std::optional<GrpcAuthorization> ParseGrpcAuthorization(std::string_view header) {
  TakePart(header, ' ');
  GrpcAuthorization found;
  while (!header.empty()) {
    std::string_view value = Trim(TakePart(header, ','), " \t");
    const std::string_view key = TakePart(value, '=');
    if (key == "Credential") found.user = TakePart(value, '/');
    if (key == "Signature") found.signature = value;
  }
  if (found.user.empty() || found.signature.empty()) return std::nullopt;
  return found;
}

}  // namespace rmq::access
