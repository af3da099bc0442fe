// Credentials keep the EndpointContext of one side, and make a new one when its files change
// (TLS-8). OpenSSL's work is offloaded. One executor.
#pragma once

#include <optional>
#include <string>

#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "tls/settings.h"

namespace rmq::tls {

class Credentials {
 public:
  Credentials(runtime::Runtime& runtime, EndpointSettings settings)
      : runtime_(runtime), settings_(std::move(settings)) {}

  // Makes the context at the first call. kInvalidArgument names the keys and the files that can't
  // be used; the next call tries again.
  Result<EndpointContext> Get(Context& ctx);
  // Takes changed files, once there is a context. Files that can't be used leave the old context in
  // place, with one warning.
  void Refresh(Context& ctx);

  // Empty before the first successful Get.
  [[nodiscard]] const std::optional<EndpointContext>& context() const { return context_; }
  [[nodiscard]] bool has_files() const;
  // For the log: the file and the subject of its certificate, or that it is self-made.
  [[nodiscard]] std::string Describe() const;

 private:
  struct Texts {
    Identity identity;
    std::string authorities;
    bool operator==(const Texts&) const = default;
  };

  Result<Texts> ReadFiles(Context& ctx);
  Result<void> Use(Context& ctx, Texts texts);

  runtime::Runtime& runtime_;
  const EndpointSettings settings_;
  runtime::Mutex loading_;
  Texts texts_;  // of context_
  std::optional<EndpointContext> context_;
  std::string last_fault_;
};

}  // namespace rmq::tls
