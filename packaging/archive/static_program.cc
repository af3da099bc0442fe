// What the static programs of the archive do differently. They take no code from the system that
// they run on: its modules were built for another glibc and another OpenSSL.
//
// The linker sends each call of NAME to __wrap_NAME, and each call of __real_NAME to NAME
// (CMakeLists.txt has the list). A function that a program does not reach is left out of it.
#include <nss.h>
#include <openssl/crypto.h>
#include <openssl/provider.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <string_view>

extern "C" {

int __real_main(int argc, char** argv);
int __real_OPENSSL_init_crypto(uint64_t options, const OPENSSL_INIT_SETTINGS* settings);
OSSL_PROVIDER* __real_OSSL_PROVIDER_load(OSSL_LIB_CTX* library, const char* name);
OSSL_provider_init_fn ossl_legacy_provider_init;

int __wrap_main(int argc, char** argv) {
  // In place of /etc/nsswitch.conf. These two services are a part of glibc.
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("passwd", "files");
  return __real_main(argc, argv);
}

// glibc loads its modules for names and for charsets with this.
void* __wrap___libc_dlopen_mode(const char* /*name*/, int /*mode*/) {
  return nullptr;
}

// glibc then starts threads with clone. By itself it does so only after ENOSYS, and Docker before
// 20.10.10 answers clone3 with EPERM.
int __wrap___clone3() {
  errno = ENOSYS;
  return -1;
}

// No openssl.cnf is read: it may name modules, and settings of another version.
int __wrap_OPENSSL_init_crypto(uint64_t options, const OPENSSL_INIT_SETTINGS* settings) {
  if ((options & OPENSSL_INIT_LOAD_CONFIG) != 0) options |= OPENSSL_INIT_NO_LOAD_CONFIG;
  return __real_OPENSSL_init_crypto(options, settings);
}

// TLS-15. The legacy provider is otherwise a module.
OSSL_PROVIDER* __wrap_OSSL_PROVIDER_load(OSSL_LIB_CTX* library, const char* name) {
  if (std::string_view(name) == "legacy" &&
      OSSL_PROVIDER_add_builtin(library, name, ossl_legacy_provider_init) != 1) {
    return nullptr;
  }
  return __real_OSSL_PROVIDER_load(library, name);
}

// The system's authorities. OpenSSL asks for these two unless SSL_CERT_FILE or SSL_CERT_DIR is set.
const char* __wrap_X509_get_default_cert_file() {
  constexpr std::array kBundles = {
      "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL, CentOS and their kin
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // the same, where that link is gone
      "/etc/ssl/ca-bundle.pem",                             // SUSE
  };
  for (const char* bundle : kBundles) {
    if (::access(bundle, R_OK) == 0) return bundle;
  }
  return "/etc/ssl/cert.pem";
}

const char* __wrap_X509_get_default_cert_dir() {
  return "/etc/ssl/certs";
}

}  // extern "C"
