#include "config/protections.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>

#include "base/text.h"
#include "base/trim.h"
#include "config/spelling.h"

namespace rmq::config {
namespace {

constexpr Protection kAclProtection = {
    "aclEnable",
    "only a broker reads ACL files, with aclEnable=true in its file. A proxy needs "
    "innerClientAuthenticationCredentials, and a NameServer authenticationEnabled"};
constexpr Protection kAuthenticationProtection = {
    "authenticationEnabled", "the key is authenticationEnabled, in the server's file"};
constexpr Protection kAuthorizationProtection = {
    "authorizationEnabled", "the key is authorizationEnabled, in the server's file"};
constexpr Protection kRouteProtection = {
    "routeAuthenticationEnabled",
    "the key is routeAuthenticationEnabled, in the file of each NameServer and each proxy"};
constexpr Protection kTlsCallProtection = {
    "useTLS",
    "write tls.enable=true and tls.server.mode=enforcing into /etc/rocketmq/tls.properties"};
constexpr Protection kTlsPortProtection = {"",
                                           "move the keys of TLS to /etc/rocketmq/tls.properties"};

struct ProtectionStem {
  std::string_view letters;
  const Protection* protection;
};

constexpr auto kProtectionStems = std::to_array<ProtectionStem>({
    {"acl", &kAclProtection},
    {"auth", &kAuthenticationProtection},
    {"authentication", &kAuthenticationProtection},
    {"authorization", &kAuthorizationProtection},
    {"routeauthentication", &kRouteProtection},
    {"ssl", &kTlsCallProtection},
    {"tls", &kTlsCallProtection},
});

// Quotes around the value, or a comment behind it, don't change what its author has meant.
bool IsOneOfWords(std::string_view value, std::initializer_list<std::string_view> words) {
  constexpr std::string_view kAroundAWord = " \t\r\"'#;";
  value = Trim(value, " \t\r\"'");
  const std::string_view first = TakePart(value, kAroundAWord);
  return std::ranges::any_of(words,
                             [&](std::string_view word) { return SameIgnoringCase(first, word); });
}

// "enable_ACL" is "acl".
std::string StemOfSwitch(std::string letters) {
  for (const std::string_view word : {"enabled", "enable", "use"}) {
    if (letters.starts_with(word)) letters.erase(0, word.size());
    if (letters.ends_with(word)) letters.resize(letters.size() - word.size());
  }
  return letters;
}

}  // namespace

const Protection* ProtectionMeantBy(std::string_view name, std::string_view value) {
  if (name.size() > kLongestKeyName) return nullptr;
  const std::string letters = LettersOf(name);
  if (IsOneOfWords(value, {"enforcing", "require"})) {
    return letters.contains("tls") || letters.contains("ssl") ? &kTlsPortProtection : nullptr;
  }
  if (!IsOneOfWords(value, {"true", "yes", "on", "1"})) return nullptr;
  const std::string stem = StemOfSwitch(letters);
  for (const auto& [known, protection] : kProtectionStems) {
    // Two other letters make another word of a short stem.
    const bool is_near = known.size() > 4 &&
                         std::min(SpellingDistance(stem, known),
                                  SpellingDistance(name, protection->key)) <= kMostSpellingMistakes;
    if (stem == known || is_near) return protection;
  }
  return nullptr;
}

Result<void> RefuseIdleProtection(std::string_view name, std::string_view value) {
  const Protection* protection = ProtectionMeantBy(name, value);
  if (protection == nullptr) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("'{}' would have no effect here; {}", name, protection->advice));
}

}  // namespace rmq::config
