// Credentials keep the EndpointContext of one side, and make a new one when its files change
// (TLS-8). OpenSSL's work is offloaded. One executor.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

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
  // place, with one warning. So do certificates that are not valid now, while the old ones are.
  void Refresh(Context& ctx);

  // Empty before the first successful Get.
  [[nodiscard]] const std::optional<EndpointContext>& context() const { return context_; }
  [[nodiscard]] bool has_files() const;
  // When the first certificate of the files in use expires. Empty: none is in use.
  [[nodiscard]] std::optional<WallTime> expiry() const;
  // For the log: the file and the subject of its certificate, or that it is self-made.
  [[nodiscard]] std::string Describe() const;

 private:
  struct Texts {
    Identity identity;
    std::string authorities;
    bool operator==(const Texts&) const = default;
  };

  struct Dates {
    std::vector<Validity> chain;  // its own certificate first
    std::vector<Validity> authorities;
  };

  // What is not valid at `now`: its own certificate, one of its chain, and all of the authorities.
  // A text is empty if there is no such fault.
  [[nodiscard]] std::array<std::string, 3> FaultsOf(const Dates& dates, WallTime now) const;
  Result<Texts> ReadFiles(Context& ctx);
  Result<void> Use(Context& ctx, Texts texts);

  runtime::Runtime& runtime_;
  const EndpointSettings settings_;
  runtime::Mutex loading_;
  Texts texts_;  // of context_
  Dates dates_;  // of texts_
  std::optional<EndpointContext> context_;
  std::string last_fault_;
};

}  // namespace rmq::tls
