// A password is sealed wherever it is stored (ACCESS-12): AES-256-GCM, under a key that is derived
// from a secret of the configuration. Pure; any thread.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "access/credentials.h"

namespace rmq::access {

// Random, and never used again.
using SealNonce = std::array<std::byte, 12>;

// Base64. It opens for this user alone.
std::string Seal(std::string_view sealing_secret, const Credentials& user, const SealNonce& nonce);
// Empty: it was sealed under another secret or for another user, or it was changed.
std::optional<std::string> Unseal(std::string_view sealing_secret, std::string_view user,
                                  std::string_view sealed);

}  // namespace rmq::access
