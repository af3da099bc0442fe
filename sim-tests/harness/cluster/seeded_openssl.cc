#include "harness/cluster/seeded_openssl.h"

#include <openssl/conf.h>
#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/params.h>
#include <openssl/provider.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include "base/assert.h"

namespace rmq::simtest {
namespace {

constexpr const char* kSeeded = "seeded";  // the name of the provider and of its generator

// The generator has no state of its own, so a run does not depend on the runs before it.
thread_local sim::Draws* openssl_draws = nullptr;

int GenerateFromDraws(void* /*generator*/, unsigned char* out, size_t size, unsigned /*strength*/,
                      int /*resists_prediction*/, const unsigned char* /*input*/,
                      size_t /*input_size*/) {
  openssl_draws->Fill("tls: random bytes", sim::kNoObject,
                      std::as_writable_bytes(std::span(out, size)));
  return 1;
}

int GetGeneratorLimits(void* /*generator*/, OSSL_PARAM* wanted) {
  OSSL_PARAM* const limit = OSSL_PARAM_locate(wanted, OSSL_RAND_PARAM_MAX_REQUEST);
  return limit == nullptr ? 1 : OSSL_PARAM_set_size_t(limit, 1 << 16);
}

template <typename Function>
OSSL_DISPATCH Dispatch(int id, Function* function) {
  return {id, reinterpret_cast<void (*)()>(function)};
}

const OSSL_ALGORITHM* SeededAlgorithms(void* /*provider*/, int operation, int* no_cache) {
  const auto succeed = +[](void*) { return 1; };
  static const OSSL_DISPATCH kGenerator[] = {
      Dispatch(
          OSSL_FUNC_RAND_NEWCTX,
          +[](void* provider, void*, const OSSL_DISPATCH*) { return provider; }),
      Dispatch(
          OSSL_FUNC_RAND_FREECTX, +[](void*) {}),
      Dispatch(
          OSSL_FUNC_RAND_INSTANTIATE,
          +[](void*, unsigned, int, const unsigned char*, size_t, const OSSL_PARAM*) { return 1; }),
      Dispatch(OSSL_FUNC_RAND_UNINSTANTIATE, succeed),
      Dispatch(OSSL_FUNC_RAND_ENABLE_LOCKING, succeed),
      Dispatch(OSSL_FUNC_RAND_GENERATE, GenerateFromDraws),
      Dispatch(OSSL_FUNC_RAND_GET_CTX_PARAMS, GetGeneratorLimits),
      {}};
  static const OSSL_ALGORITHM kAlgorithms[] = {{kSeeded, "", kGenerator, nullptr}, {}};
  *no_cache = 0;
  return operation == OSSL_OP_RAND ? kAlgorithms : nullptr;
}

int StartSeededProvider(const OSSL_CORE_HANDLE* /*core*/, const OSSL_DISPATCH* /*of_core*/,
                        const OSSL_DISPATCH** functions, void** provider) {
  static OSSL_DISPATCH table[] = {Dispatch(OSSL_FUNC_PROVIDER_QUERY_OPERATION, SeededAlgorithms),
                                  {}};
  *functions = table;
  *provider = table;  // Any pointer but null will do.
  return 1;
}

// It is never freed: an algorithm that was fetched in a run may be kept beyond it.
OSSL_LIB_CTX* SeededLibrary() {
  static OSSL_LIB_CTX* const library = [] {
    OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);
    OSSL_LIB_CTX* const made = OSSL_LIB_CTX_new();
    const bool is_ready = made != nullptr &&
                          OSSL_PROVIDER_add_builtin(made, kSeeded, StartSeededProvider) == 1 &&
                          OSSL_PROVIDER_load(made, kSeeded) != nullptr &&
                          OSSL_PROVIDER_load(made, "default") != nullptr &&
                          RAND_set_DRBG_type(made, kSeeded, nullptr, nullptr, nullptr) == 1;
    RMQ_ASSERT(is_ready);
    return made;
  }();
  return library;
}

}  // namespace

SeededOpenSsl::SeededOpenSsl(sim::Draws& draws)
    : former_library_(OSSL_LIB_CTX_set0_default(SeededLibrary())) {
  RMQ_ASSERT(openssl_draws == nullptr);
  openssl_draws = &draws;
  CONF_modules_finish();  // openssl.cnf may choose other curves on each machine.
}

SeededOpenSsl::~SeededOpenSsl() {
  openssl_draws = nullptr;
  OSSL_LIB_CTX_set0_default(former_library_);
}

}  // namespace rmq::simtest
