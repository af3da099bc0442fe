#include "tls/endpoint_context.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "base/endpoint.h"

namespace rmq::tls {
namespace {

template <typename T, auto kFree>
using Owned = std::unique_ptr<T, std::integral_constant<decltype(kFree), kFree>>;
using OwnedBio = Owned<BIO, BIO_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using OwnedCertificate = Owned<X509, X509_free>;

constexpr std::array<unsigned char, 3> kH2 = {2, 'h', '2'};
constexpr int kValidDays = 3650;

// In the order of preference: the cheapest come first.
constexpr std::array<std::string_view, 9> kCiphers = {
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"};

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

bool AddHostName(X509* certificate, std::string_view name) {
  const std::string text =
      fmt::format("{}:{}", IpAddress::Parse(name).has_value() ? "IP" : "DNS", name);
  const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, text.c_str()));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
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
         X509_set_issuer_name(certificate, subject) == 1 && AddHostName(certificate, name) &&
         X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0;
}

// A client of the library may still close its connections while the program exits.
void StartOpenSsl() {
  OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

// At least one. A text that is cut off within a certificate is refused.
Result<std::vector<OwnedCertificate>> ReadCertificates(const std::string& text,
                                                       std::string_view what) {
  std::vector<OwnedCertificate> certificates;
  std::string no_password;
  const OwnedBio bio = Reading(text);
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, GivePassword, &no_password)) {
    certificates.emplace_back(next);
  }
  if (certificates.empty() || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return Refused(fmt::format("read {} as PEM", what));
  }
  ERR_clear_error();  // The end of the text.
  return certificates;
}

Result<WallTime> WallTimeOf(const ASN1_TIME* time) {
  const Owned<ASN1_TIME, ASN1_TIME_free> epoch(ASN1_TIME_set(nullptr, 0));
  int day_count = 0;
  int second_count = 0;
  if (epoch == nullptr || ASN1_TIME_diff(&day_count, &second_count, epoch.get(), time) != 1) {
    return Refused("read the dates of a certificate");
  }
  // In seconds: the year 9999, which stands for "never", is beyond 64 bits of nanoseconds.
  return WallTime{(hours(24) * day_count + seconds(second_count)) / seconds(1) * 1000};
}

// TLS-15. The legacy provider goes into a library context of its own, so that no connection can use
// its ciphers.
Result<OwnedKey> DecryptWithLegacyCiphers(const X509_SIG& encrypted, const std::string& password) {
  using OwnedProvider = Owned<OSSL_PROVIDER, OSSL_PROVIDER_unload>;
  const Owned<OSSL_LIB_CTX, OSSL_LIB_CTX_free> library(OSSL_LIB_CTX_new());
  if (library == nullptr) return Refused("decrypt the key");
  const OwnedProvider standard(OSSL_PROVIDER_load(library.get(), "default"));
  const OwnedProvider legacy(OSSL_PROVIDER_load(library.get(), "legacy"));
  ERR_clear_error();
  const Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> plain(PKCS8_decrypt_ex(
      &encrypted, password.data(), static_cast<int>(password.size()), library.get(), nullptr));
  OwnedKey key(plain == nullptr ? nullptr : EVP_PKCS82PKEY(plain.get()));
  if (key != nullptr) return key;
  ERR_clear_error();
  if (legacy != nullptr) {
    return Fail(ErrorCode::kInvalidArgument,
                password.empty() ? "the key is encrypted, and its password is not set"
                                 : "the password does not decrypt the key");
  }
  return Fail(ErrorCode::kInvalidArgument,
              "the password does not decrypt the key, or its cipher needs OpenSSL's legacy "
              "provider. Convert such a key on a machine that has it: openssl pkcs8 -topk8 "
              "-provider legacy -provider default -in OLD.key -out NEW.key");
}

Result<OwnedKey> ReadKey(const Identity& identity) {
  std::string password = identity.key_password;
  OwnedKey key(
      PEM_read_bio_PrivateKey(Reading(identity.key).get(), nullptr, GivePassword, &password));
  if (key != nullptr) return key;
  const Owned<X509_SIG, X509_SIG_free> encrypted(
      PEM_read_bio_PKCS8(Reading(identity.key).get(), nullptr, GivePassword, &password));
  if (encrypted == nullptr) return Refused("read the key as PEM, with the password if it has one");
  return DecryptWithLegacyCiphers(*encrypted, password);
}

// As in Java, a version is off if the list has none of its ciphers.
Result<void> SetVersionsAndCiphers(SSL_CTX* context, const Policy& policy) {
  std::string of12;
  std::string of13;
  for (const std::string_view name : kCiphers) {
    if (!policy.ciphers.empty() && std::ranges::count(policy.ciphers, name) == 0) continue;
    std::string& list = name.starts_with("TLS_ECDHE_") ? of12 : of13;
    list += fmt::format("{}{}", list.empty() ? "" : ":", OPENSSL_cipher_name(name.data()));
  }
  const bool tls12 = policy.tls12 && !of12.empty();
  const bool tls13 = policy.tls13 && !of13.empty();
  if (!tls12 && !tls13) {
    return Fail(ErrorCode::kInvalidArgument, "tls.ciphers has no cipher for tls.protocols");
  }
  if (SSL_CTX_set_min_proto_version(context, tls12 ? TLS1_2_VERSION : TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_max_proto_version(context, tls13 ? TLS1_3_VERSION : TLS1_2_VERSION) != 1 ||
      (tls12 && SSL_CTX_set_cipher_list(context, of12.c_str()) != 1) ||
      (tls13 && SSL_CTX_set_ciphersuites(context, of13.c_str()) != 1)) {
    return Refused("choose the ciphers");
  }
  return {};
}

// Returns the description of the certificate.
Result<std::string> SetIdentity(SSL_CTX* context, const Identity& identity) {
  RMQ_TRY(const auto chain, ReadCertificates(identity.certificates, "the certificate"));
  X509* own = chain.front().get();
  if (SSL_CTX_use_certificate(context, own) != 1) return Refused("use the certificate");
  for (size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, chain[i].get()) != 1) return Refused("use the chain");
  }
  RMQ_TRY(const OwnedKey key, ReadKey(identity));
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1) {
    return Refused("the key is not that of the certificate");
  }
  return Written([&](BIO* to) {
    X509_NAME_print_ex(to, X509_get_subject_name(own), 0, XN_FLAG_RFC2253);
    BIO_puts(to, ", valid until ");
    ASN1_TIME_print_ex(to, X509_get0_notAfter(own), ASN1_DTFLGS_ISO8601);
  });
}

Result<void> SetChecks(SSL_CTX* context, const Policy& policy, const std::string& authorities) {
  const bool serves = policy.role == Role::kServer;
  if (serves ? policy.client_auth == ClientAuth::kNone : !policy.checks_certificate) return {};
  const int demand =
      policy.client_auth == ClientAuth::kRequire ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | demand, nullptr);
  if (!policy.checks_certificate) {
    SSL_CTX_set_cert_verify_callback(context, [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
    return {};
  }
  if (authorities.empty() && !serves) {
    if (SSL_CTX_set_default_verify_paths(context) == 1) return {};
    return Refused("read the system's authorities");
  }
  RMQ_TRY(const auto trusted, ReadCertificates(authorities, "the trusted certificates"));
  for (const OwnedCertificate& certificate : trusted) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate.get()) != 1) {
      return Refused("trust a certificate");
    }
  }
  // As in Java, each certificate of the file is trusted, whether or not it is a root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

}  // namespace

std::vector<std::string_view> OfferedCiphers() {
  return {kCiphers.begin(), kCiphers.end()};
}

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

Result<Identity> MakeIdentity(std::string_view name, WallTime now) {
  StartOpenSsl();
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

Result<std::vector<Validity>> ReadValidities(const std::string& pem) {
  std::vector<Validity> validities;
  if (pem.empty()) return validities;
  RMQ_TRY(const auto certificates, ReadCertificates(pem, "the certificates"));
  for (const OwnedCertificate& certificate : certificates) {
    const ASN1_TIME* begin = X509_get0_notBefore(certificate.get());
    const ASN1_TIME* end = X509_get0_notAfter(certificate.get());
    Validity& validity = validities.emplace_back();
    RMQ_TRY(validity.begin, WallTimeOf(begin));
    RMQ_TRY(validity.end, WallTimeOf(end));
    validity.description = Written([&](BIO* to) {
      X509_NAME_print_ex(to, X509_get_subject_name(certificate.get()), 0, XN_FLAG_RFC2253);
      BIO_puts(to, ", valid from ");
      ASN1_TIME_print_ex(to, begin, ASN1_DTFLGS_ISO8601);
      BIO_puts(to, " until ");
      ASN1_TIME_print_ex(to, end, ASN1_DTFLGS_ISO8601);
    });
  }
  return validities;
}

Result<EndpointContext> EndpointContext::Create(const Policy& policy, const Identity& identity,
                                                const std::string& authorities) {
  StartOpenSsl();
  EndpointContext made;
  made.serves_ = policy.role == Role::kServer;
  made.checks_host_ = !made.serves_ && policy.checks_certificate && policy.checks_host;
  made.context_.reset(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX* context = made.native();
  if (context == nullptr) return Refused("set up TLS");
  RMQ_TRY(SetVersionsAndCiphers(context, policy));
  // The protocols inside tell by themselves whether a message was cut off.
  SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_RENEGOTIATION |
                                   SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);  // An idle connection keeps no buffer.
  SSL_CTX_set_read_ahead(context, 1);
  if (made.serves_ || !identity.certificates.empty()) {
    RMQ_TRY(made.description_, SetIdentity(context, identity));
  }
  RMQ_TRY(SetChecks(context, policy, authorities));
  if (policy.h2 && made.serves_) {
    SSL_CTX_set_alpn_select_cb(context, SelectH2, nullptr);
  } else if (policy.h2 && SSL_CTX_set_alpn_protos(context, kH2.data(), kH2.size()) != 0) {
    return Refused("offer h2");
  }
  return made;
}

Result<EndpointContext> EndpointContext::ForTrustingClient() {
  return Create({.checks_certificate = false, .h2 = true}, {}, "");
}

}  // namespace rmq::tls
