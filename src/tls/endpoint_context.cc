#include "tls/endpoint_context.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace rmq::tls {
namespace {

template <typename T, auto kFree>
using Owned = std::unique_ptr<T, std::integral_constant<decltype(kFree), kFree>>;
using OwnedBio = Owned<BIO, BIO_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using OwnedCertificate = Owned<X509, X509_free>;

constexpr std::array<unsigned char, 3> kH2 = {2, 'h', '2'};
constexpr int kValidDays = 3650;

std::unexpected<Error> Refused(std::string_view what) {
  return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", what, TakeOpenSslError()));
}

OwnedBio Reading(const std::string& text) {
  return OwnedBio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// What `write(BIO*)` has written.
template <typename Write>
std::string Written(Write write) {
  const OwnedBio bio(BIO_new(BIO_s_mem()));
  if (bio == nullptr) return {};
  write(bio.get());
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

// Without a callback OpenSSL would ask the terminal.
int GivePassword(char* into, int size, int /*writing*/, void* password) {
  const std::string& text = *static_cast<const std::string*>(password);
  const size_t count = std::min(text.size(), static_cast<size_t>(size));
  std::memcpy(into, text.data(), count);
  return static_cast<int>(count);
}

int SelectH2(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* chosen_size,
             const unsigned char* offered, unsigned int size, void* /*argument*/) {
  for (unsigned int at = 0; at + kH2.size() <= size; at += 1U + offered[at]) {
    if (std::memcmp(offered + at, kH2.data(), kH2.size()) != 0) continue;
    *chosen = offered + at + 1;
    *chosen_size = kH2[0];
    return SSL_TLSEXT_ERR_OK;
  }
  return SSL_TLSEXT_ERR_NOACK;
}

bool Sign(X509* certificate, EVP_PKEY* key, std::string_view name, WallTime now) {
  time_t at = now.ms / 1000;
  X509_NAME* subject = X509_get_subject_name(certificate);
  return X509_set_version(certificate, X509_VERSION_3) == 1 &&
         ASN1_INTEGER_set_int64(X509_get_serialNumber(certificate), now.ms) == 1 &&
         X509_time_adj_ex(X509_getm_notBefore(certificate), -1, 0, &at) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), kValidDays, 0, &at) != nullptr &&
         X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.data()),
                                    static_cast<int>(name.size()), -1, 0) == 1 &&
         X509_set_issuer_name(certificate, subject) == 1 &&
         X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0;
}

}  // namespace

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

Result<Identity> MakeIdentity(std::string_view name, WallTime now) {
  const OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const OwnedCertificate certificate(X509_new());
  if (key == nullptr || certificate == nullptr || !Sign(certificate.get(), key.get(), name, now)) {
    return Refused("make a certificate");
  }
  return Identity{
      .certificates = Written([&](BIO* to) { PEM_write_bio_X509(to, certificate.get()); }),
      .key = Written([&](BIO* to) {
        PEM_write_bio_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
      })};
}

Result<EndpointContext> EndpointContext::Make() {
  EndpointContext made;
  made.context_.reset(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX* context = made.native();
  if (context == nullptr || SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
      SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1) {
    return Refused("set up TLS");
  }
  // The protocols inside tell by themselves whether a message was cut off.
  SSL_CTX_set_options(context,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);  // An idle connection keeps no buffer.
  SSL_CTX_set_read_ahead(context, 1);
  return made;
}

Result<EndpointContext> EndpointContext::ForServer(const Identity& identity) {
  RMQ_TRY(EndpointContext made, Make());
  SSL_CTX* context = made.native();
  std::string password = identity.key_password;
  const OwnedBio chain = Reading(identity.certificates);
  const auto next = [&] {
    return OwnedCertificate(PEM_read_bio_X509(chain.get(), nullptr, GivePassword, &password));
  };
  const OwnedCertificate own = next();
  if (own == nullptr || SSL_CTX_use_certificate(context, own.get()) != 1) {
    return Refused("read the certificate");
  }
  while (const OwnedCertificate issuer = next()) {
    if (SSL_CTX_add1_chain_cert(context, issuer.get()) != 1) return Refused("read the chain");
  }
  ERR_clear_error();  // The end of the text.
  const OwnedKey key(
      PEM_read_bio_PrivateKey(Reading(identity.key).get(), nullptr, GivePassword, &password));
  if (key == nullptr) return Refused("read the key");
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1) {
    return Refused("the key is not that of the certificate");
  }
  SSL_CTX_set_alpn_select_cb(context, SelectH2, nullptr);
  made.description_ = Written([&](BIO* to) {
    X509_NAME_print_ex(to, X509_get_subject_name(own.get()), 0, XN_FLAG_RFC2253);
    BIO_puts(to, ", valid until ");
    ASN1_TIME_print_ex(to, X509_get0_notAfter(own.get()), ASN1_DTFLGS_ISO8601);
  });
  return made;
}

Result<EndpointContext> EndpointContext::ForTrustingClient() {
  RMQ_TRY(EndpointContext made, Make());
  if (SSL_CTX_set_alpn_protos(made.native(), kH2.data(), kH2.size()) != 0) {
    return Refused("offer h2");
  }
  return made;
}

}  // namespace rmq::tls
