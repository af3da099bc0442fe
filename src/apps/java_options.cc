#include "apps/java_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <string>

#include "apps/program.h"
#include "base/text.h"
#include "config/protections.h"
#include "tls/tls_network.h"
#include "wire/from_chars.h"

namespace rmq::apps {
namespace {

constexpr std::string_view kQuotes = "\"'";
constexpr std::string_view kHomeOption = "rocketmq.home.dir";
constexpr std::string_view kProxyHomeOption = "RMQ_PROXY_HOME";
constexpr std::string_view kProxyFileOption = "com.rocketmq.proxy.configPath";
// Apache's guide to TLS has this name for tls.server.mode.
constexpr std::string_view kTlsModeOfGuide = "org.apache.rocketmq.remoting.ssl.mode";

struct OptionVariable {
  const char* name;
  // The JVM removes quotes. Apache's scripts expand their variables unquoted, so a quote is a
  // character like any other.
  bool read_by_jvm;
};

// A later one wins.
constexpr auto kOptionVariables = std::to_array<OptionVariable>({{"JAVA_TOOL_OPTIONS", true},
                                                                 {"JDK_JAVA_OPTIONS", true},
                                                                 {"JAVA_OPT", false},
                                                                 {"JAVA_OPT_EXT", false},
                                                                 {"_JAVA_OPTIONS", true}});

struct SystemProperty {
  std::string value;
  std::string place;  // "JAVA_OPT: -Duser.home"
  bool has_quote = false;
};
using SystemProperties = std::map<std::string, SystemProperty, std::less<>>;

std::vector<std::string> SplitWords(std::string_view text, bool remove_quotes) {
  std::vector<std::string> words(1);
  char open_quote = 0;
  for (const char c : text) {
    if (remove_quotes && (open_quote == 0 ? kQuotes.contains(c) : c == open_quote)) {
      open_quote = open_quote == 0 ? c : '\0';
    } else if (open_quote == 0 && std::string_view(" \t\r\n").contains(c)) {
      words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  return words;
}

Result<SystemProperties> ReadSystemProperties() {
  SystemProperties properties;
  if (std::string zone = Environment("ROCKETMQ_ZONE"); !zone.empty()) {
    properties["rocketmq.zone"] = {.value = std::move(zone), .place = "ROCKETMQ_ZONE"};
  }
  for (const OptionVariable& variable : kOptionVariables) {
    for (const std::string& word : SplitWords(Environment(variable.name), variable.read_by_jvm)) {
      std::string_view option = word;
      option.remove_prefix(std::min(option.find_first_not_of(kQuotes), option.size()));
      if (option.starts_with('@') || option.starts_with("-XX:VMOptionsFile=")) {
        return Fail(ErrorCode::kInvalidArgument,
                    fmt::format("{0}: {1}: this server reads no file of Java options; write its -D "
                                "options into {0}",
                                variable.name, word));
      }
      if (!option.starts_with("-D")) continue;
      option.remove_prefix(2);
      const std::string name(TakePart(option, '='));
      properties[name] = {
          .value = std::string(option),
          .place = fmt::format("{}: -D{}", variable.name, name),
          .has_quote = !variable.read_by_jvm && word.find_first_of(kQuotes) != word.npos};
    }
  }
  return properties;
}

std::unexpected<Error> RefuseOption(const SystemProperty& property, std::string_view why) {
  const bool secret = property.place.contains("assword");
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("{}={}: {}", property.place, secret ? "…" : property.value, why));
}

// Java would take the quote for a part of the value, or not start at all.
Result<void> CheckQuotes(const SystemProperty& property) {
  if (!property.has_quote) return {};
  return RefuseOption(property,
                      "Apache's scripts split this variable at blanks and keep each quote; remove "
                      "the quotes");
}

struct FixedProperty {
  std::string_view name;
  std::string_view value;  // the only one that is accepted
  std::string_view reason;
};

constexpr auto kFixedBrokerProperties = std::to_array<FixedProperty>({
    {"rocketmq.broker.multiPathSplitter", ",", "this broker keeps its log in one directory"},
    {"rocketmq.broker.rebalance.lockMaxLiveTime", "60000",
     "a queue lock of this broker lasts 60000 ms"},
});

Result<void> CheckFixedProperties(const SystemProperties& properties) {
  for (const FixedProperty& fixed : kFixedBrokerProperties) {
    const auto found = properties.find(fixed.name);
    if (found == properties.end() || found->second.value == fixed.value) continue;
    return RefuseOption(found->second, fmt::format("{}; remove this setting", fixed.reason));
  }
  return {};
}

// "0.85" is "85".
Result<std::string> PercentOf(const SystemProperty& property) {
  const char* const end = property.value.data() + property.value.size();
  double ratio = 0;
  const auto [rest, error] = wire::FromChars(property.value.data(), end, ratio);
  if (error != std::errc() || rest != end || !(ratio >= 0 && ratio <= 1)) {
    return RefuseOption(property, "not a number from 0 to 1, such as 0.85");
  }
  return fmt::to_string(std::lround(ratio * 100));
}

// CONFIG-17. Apache's image has its home at /home/rocketmq/rocketmq-VERSION, and compose files
// mount their broker.conf below it. Ours has the same user, but can't know the version.
std::string HomeOfApachesImage() {
  const std::filesystem::path user_home = Environment("HOME");
  if (user_home.filename() != "rocketmq") return "";
  std::string found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(user_home, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code ignored;
    if (entry->path().filename().string().starts_with("rocketmq-") &&
        std::filesystem::is_directory(entry->path() / "conf", ignored)) {
      found = std::max(found, entry->path().string());
    }
  }
  return found;
}

ApachePlaces PlacesOf(const SystemProperties& properties) {
  const auto option = [&](std::string_view name) {
    const auto found = properties.find(name);
    return found == properties.end() ? std::string() : found->second.value;
  };
  const auto first_of = [](std::initializer_list<std::string> choices) {
    const auto* const given =
        std::ranges::find_if(choices, [](const auto& one) { return !one.empty(); });
    return given == choices.end() ? std::string() : *given;
  };
  const std::string home = first_of({option(kHomeOption), Environment("ROCKETMQ_HOME"),
                                     InstallationDirectory(), HomeOfApachesImage()});
  return {.home = home,
          .proxy_home = first_of({Environment("RMQ_PROXY_HOME"), option(kProxyHomeOption), home}),
          .proxy_file = option(kProxyFileOption)};
}

// Apache's broker looks for it below its home, even if the path begins with a slash.
Result<std::string> AclFileOf(const SystemProperty& property, const std::string& home) {
  if (home.empty()) {
    return RefuseOption(property,
                        "the path begins at ROCKETMQ_HOME; set that, or write the whole "
                        "path into the key plainAclPath");
  }
  return fmt::format("{}{}{}", home, property.value.starts_with('/') ? "" : "/", property.value);
}

// CONFIG-19.
Result<void> CheckOptionWithoutEffect(std::string_view name, const SystemProperty& property) {
  if (name.starts_with("tls.") || name == kTlsModeOfGuide) return {};
  const config::Protection* protection = config::ProtectionMeantBy(name, property.value);
  if (protection == nullptr) return {};
  return RefuseOption(property,
                      fmt::format("it would have no effect here; {}", protection->advice));
}

Result<std::vector<config::Variable>> VariablesOf(const SystemProperties& properties,
                                                  bool runs_broker) {
  std::vector<config::Variable> variables;
  for (const auto& [name, property] : properties) {
    if (property.value.empty()) continue;
    const auto add = [&, &given = property](std::string_view key, std::string value) {
      variables.push_back({.key = key, .name = given.place, .value = std::move(value)});
      return CheckQuotes(given);
    };
    if (name == "user.home") {
      const std::string home = property.value.substr(0, property.value.find_last_not_of('/') + 1);
      RMQ_TRY(add("storePathRootDir", home + "/store"));
      RMQ_TRY(add("controllerStorePath", home + "/DLedgerController"));
      RMQ_TRY(add("kvConfigPath", home + "/namesrv/kvConfig.json"));
      RMQ_TRY(add("configStorePath", home + "/namesrv/namesrv.properties"));
    } else if (name == "user.dir" && property.value != WorkingDirectory()) {
      return RefuseOption(property,
                          "relative paths begin at the working directory; start the server there");
    } else if (name == "rocketmq.namesrv.addr") {
      RMQ_TRY(add("namesrvAddr", property.value));
    } else if (name == "rocketmq.zone" && runs_broker) {
      RMQ_TRY(add("zone", property.value));
    } else if (name == "rocketmq.acl.plain.file" && runs_broker) {
      RMQ_TRY(std::string path, AclFileOf(property, PlacesOf(properties).home));
      RMQ_TRY(add("plainAclPath", std::move(path)));
    } else if (name == kHomeOption || name == kProxyHomeOption || name == kProxyFileOption) {
      RMQ_TRY(CheckQuotes(property));
    } else {
      RMQ_TRY(CheckOptionWithoutEffect(name, property));
    }
    for (const std::string_view key :
         {"diskSpaceCleanForciblyRatio", "diskSpaceWarningLevelRatio"}) {
      if (name != fmt::format("rocketmq.broker.{}", key)) continue;
      RMQ_TRY(std::string percent, PercentOf(property));
      RMQ_TRY(add(key, std::move(percent)));
      variables.back().wins_over_file = true;  // As in Apache's broker.
    }
  }
  return variables;
}

}  // namespace

Result<std::vector<config::Variable>> ReadJavaOptions(bool runs_broker) {
  RMQ_TRY(const SystemProperties properties, ReadSystemProperties());
  if (runs_broker) RMQ_TRY(CheckFixedProperties(properties));
  return VariablesOf(properties, runs_broker);
}

ApachePlaces FindApachePlaces() {
  return PlacesOf(ReadSystemProperties().value_or(SystemProperties()));
}

Result<void> RunWithTlsOptions(Context& ctx, runtime::Runtime& world, bool has_ports,
                               UniqueFunction<Result<void>(runtime::Runtime&)> body) {
  RMQ_TRY(const SystemProperties properties, ReadSystemProperties());
  std::vector<tls::Option> options;
  for (const auto& [name, property] : properties) {
    const bool is_mode = name == kTlsModeOfGuide && !property.value.empty();
    if (!is_mode && !name.starts_with("tls.")) continue;
    RMQ_TRY(CheckQuotes(property));
    const std::string key = is_mode ? "tls.server.mode" : name;
    const auto same = properties.find(key);
    if (same != properties.end() && !SameIgnoringCase(same->second.value, property.value)) {
      return RefuseOption(property, fmt::format("{} says otherwise", same->second.place));
    }
    options.push_back({.key = key, .value = property.value, .place = property.place});
  }
  const tls::Role role = has_ports ? tls::Role::kServer : tls::Role::kClient;
  RMQ_TRY(tls::Settings settings, tls::ReadSettings(ctx, world.files(), role, options));
  return tls::RunWithTls(ctx, world, role, std::move(settings), std::move(body));
}

}  // namespace rmq::apps
