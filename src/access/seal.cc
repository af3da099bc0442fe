#include "access/seal.h"

#include <openssl/evp.h>

#include <memory>

#include "base/assert.h"
#include "wire/base64.h"

namespace rmq::access {
namespace {

constexpr size_t kNonceSize = SealNonce().size();
constexpr size_t kTagSize = 16;
constexpr std::string_view kKeyPurpose = "rocketmq-cpp: sealed passwords, version 1";

const unsigned char* In(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

// Encrypts or decrypts `text` in place, and writes or checks `tag`.
bool Cipher(bool encrypts, std::string_view secret, std::string_view user, std::string_view nonce,
            std::string& text, std::string& tag) {
  std::array<unsigned char, 32> key{};
  if (EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, In(secret), secret.size(),
                In(kKeyPurpose), kKeyPurpose.size(), key.data(), key.size(), nullptr) == nullptr) {
    return false;
  }
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owned(EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const gcm = owned.get();
  auto* const bytes = reinterpret_cast<unsigned char*>(text.data());
  int size = 0;
  return gcm != nullptr &&
         EVP_CipherInit_ex(gcm, EVP_aes_256_gcm(), nullptr, key.data(), In(nonce),
                           encrypts ? 1 : 0) == 1 &&
         EVP_CipherUpdate(gcm, nullptr, &size, In(user), static_cast<int>(user.size())) == 1 &&
         EVP_CipherUpdate(gcm, bytes, &size, bytes, static_cast<int>(text.size())) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_SET_TAG, kTagSize, tag.data()) == 1) &&
         EVP_CipherFinal_ex(gcm, bytes + size, &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_GET_TAG, kTagSize, tag.data()) == 1);
}

}  // namespace

std::string Seal(std::string_view sealing_secret, const Credentials& user, const SealNonce& nonce) {
  const std::string nonce_text(reinterpret_cast<const char*>(nonce.data()), nonce.size());
  std::string text = user.secret;
  std::string tag(kTagSize, '\0');
  const bool is_sealed =
      Cipher(/*encrypts=*/true, sealing_secret, user.name, nonce_text, text, tag);
  RMQ_ASSERT(is_sealed);
  return wire::ToBase64(nonce_text + tag + text);
}

std::optional<std::string> Unseal(std::string_view sealing_secret, std::string_view user,
                                  std::string_view sealed) {
  const std::optional<std::string> bytes = wire::FromBase64(sealed);
  if (!bytes.has_value() || bytes->size() < kNonceSize + kTagSize) return std::nullopt;
  std::string tag = bytes->substr(kNonceSize, kTagSize);
  std::string text = bytes->substr(kNonceSize + kTagSize);
  if (!Cipher(/*encrypts=*/false, sealing_secret, user, bytes->substr(0, kNonceSize), text, tag)) {
    return std::nullopt;
  }
  return text;
}

}  // namespace rmq::access
