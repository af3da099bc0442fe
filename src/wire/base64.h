// Base64 (RFC 4648), with the usual digits or with those for URLs. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rmq::wire {

inline constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
inline constexpr std::string_view kBase64UrlDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

std::string ToBase64(std::string_view bytes, std::string_view digits = kBase64Digits);
// Empty if `text` is none. The `=` at its end may be left out, as Java allows.
std::optional<std::string> FromBase64(std::string_view text,
                                      std::string_view digits = kBase64Digits);

}  // namespace rmq::wire
