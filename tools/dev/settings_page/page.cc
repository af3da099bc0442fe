#include "settings_page/page.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "broker/config/broker_config.h"
#include "config/description.h"
#include "config/settings.h"
#include "controller/daemon_config.h"
#include "filtersrv/filter_server.h"
#include "namesrv/name_server_config.h"
#include "proxy/proxy_config.h"
#include "tls/keys.h"

namespace rmq::settings_page {
namespace {

using wire::KeyDescription;

constexpr std::string_view kIntroduction = R"(# Settings

Every key of the [broker](#broker), the [NameServer](#nameserver), the [controller](#controller), the [Filter Server](#filter-server) and the [proxy](#proxy).
Apache's keys that do nothing here are listed [at the end](#keys-without-effect). The keys of [TLS](#tls) hold for all programs.

`mqbroker -c FILE -p` prints the values that a broker would start with, with these explanations. So do `mqnamesrv -p`, `mqcontroller -p` and `mqfiltersrv -p`.
`mqadmin updateBrokerConfig`, `updateNamesrvConfig`, `updateControllerConfig` and the Console change a running server and its file. The last column says when such a change takes effect.
A change that you make in the file takes effect at the next start. The keys that turn on access control, `useTLS` and those in `configBlackList` can be changed in the file only.
)";

std::vector<KeyDescription> WithProcessKeys(std::vector<KeyDescription> keys) {
  config::ConfigSchema schema;
  config::LogKeys log;
  bool use_tls = false;
  config::AddProcessKeys(schema, {}, log, &use_tls);
  std::ranges::move(config::DescribeSchema(schema), std::back_inserter(keys));
  return keys;
}

std::vector<KeyDescription> DescribeTlsKeys() {
  std::vector<KeyDescription> keys;
  for (const tls::Key& key : tls::kKeys) {
    keys.push_back({.name = std::string(key.name),
                    .type = "string",
                    .default_value = std::string(key.default_value),
                    .effect = "start"});
    keys.back().Explain(key.help);
  }
  return keys;
}

bool IsSameSetting(const KeyDescription& a, const KeyDescription& b) {
  return a.name == b.name && a.section == b.section && a.meaning == b.meaning &&
         a.default_value == b.default_value;
}

// A reference to docs/x.md becomes a link.
std::string WithLinks(std::string text) {
  constexpr std::string_view kFolder = "docs/";
  for (size_t at = text.find(kFolder); at != std::string::npos; at = text.find(kFolder, at)) {
    const size_t end = text.find(".md", at) + 3;
    const std::string file = text.substr(at + kFolder.size(), end - at - kFolder.size());
    text.replace(at, end - at, fmt::format("[{0}]({0})", file));
  }
  return text;
}

std::string KeysWithEffect(const DaemonKeys& daemon, std::span<const KeyDescription> explained) {
  std::string out = fmt::format("\n## {}\n{}\n", daemon.title, daemon.introduction);
  std::vector<std::string_view> shared;
  const std::string* section = nullptr;
  for (const KeyDescription& key : daemon.keys) {
    if (key.effect == "none") continue;
    if (std::ranges::any_of(explained,
                            [&](const auto& other) { return IsSameSetting(key, other); })) {
      shared.push_back(key.name);
      continue;
    }
    if (section == nullptr || *section != key.section) {
      section = &key.section;
      out += section->empty() ? "\n" : fmt::format("\n### {}\n", *section);
      out += "| key | meaning | default | takes effect |\n|---|---|---|---|\n";
    }
    out += fmt::format("| `{}` | {} | {} | {} |\n", key.name,
                       WithLinks(config::MeaningInWords(key)), config::DefaultInWords(key, "`"),
                       key.effect == "live" ? "at once" : "next start");
  }
  if (!shared.empty()) out += fmt::format("\nAs at the broker: `{}`.\n", fmt::join(shared, "`, `"));
  return out;
}

std::string UnsupportedKeys(std::span<const DaemonKeys> daemons) {
  std::string out = fmt::format(
      "\n## {}\nThese keys turn on features of Apache's that are missing here. Any other value "
      "stops the start.\n\n"
      "| key | of | default | why |\n|---|---|---|---|\n",
      config::kUnsupportedHeading);
  for (const DaemonKeys& daemon : daemons) {
    for (const KeyDescription& key : daemon.keys) {
      if (key.unsupported.empty()) continue;
      out += fmt::format("| `{}` | {} | {} | {} |\n", key.name, daemon.title,
                         config::DefaultInWords(key, "`"), key.unsupported);
    }
  }
  return out;
}

std::string IgnoredKeys(std::span<const DaemonKeys> daemons) {
  constexpr size_t kKeysInALine = 5;
  std::string out = fmt::format(
      "\n## {}\nThese keys are accepted so that Apache's files load. A server names those that a "
      "file changes in a warning.\n"
      "The proxy does the same with every key that is not listed above.\n",
      config::kIgnoredHeading);
  for (const DaemonKeys& daemon : daemons) {
    std::string names;
    size_t count = 0;
    for (const KeyDescription& key : daemon.keys) {
      if (key.effect != "none" || !key.unsupported.empty()) continue;
      names += fmt::format("{}`{}`", count++ % kKeysInALine == 0 ? '\n' : ' ', key.name);
    }
    if (count == 0) continue;
    out += fmt::format("\n<details><summary>{}: {} keys</summary>\n{}\n\n</details>\n",
                       daemon.title, count, names);
  }
  return out;
}

}  // namespace

std::vector<DaemonKeys> KeysOfAllDaemons() {
  broker::BrokerConfig broker_config;
  config::ConfigSchema broker_schema;
  broker::AddBrokerKeys(broker_schema, broker_config);
  namesrv::NameServerConfig name_server_config("~");
  config::ConfigSchema name_server_schema;
  namesrv::DescribeKeys(name_server_config, name_server_schema, /*has_controller=*/true);
  controller::DaemonConfig controller_config("~");
  config::ConfigSchema controller_schema;
  controller::DescribeKeys(controller_config, controller_schema);
  return {
      {"Broker", "A properties file: `mqbroker -c broker.conf`.",
       WithProcessKeys(config::DescribeSchema(broker_schema))},
      {"NameServer", "A properties file: `mqnamesrv -c namesrv.conf`.",
       WithProcessKeys(config::DescribeSchema(name_server_schema))},
      {"Controller",
       "A properties file: `mqcontroller -c controller.conf`. A NameServer with "
       "`enableControllerInNamesrv=true` reads the keys of the first table from its own file.",
       WithProcessKeys(config::DescribeSchema(controller_schema))},
      {"Filter Server",
       "A properties file, which may be the broker's: `mqfiltersrv -c broker.conf`. It is read at "
       "the start only.",
       WithProcessKeys(filtersrv::DescribeFilterServerKeys())},
      {"Proxy", "A JSON object: `mqproxy -pc rmq-proxy.json`. It is read at the start only.",
       proxy::DescribeProxyKeys()},
      {"TLS", "A properties file, or options in `JAVA_OPT`: see [tls.md](tls.md#keys).",
       DescribeTlsKeys()},
  };
}

std::string PageText() {
  const std::vector<DaemonKeys> daemons = KeysOfAllDaemons();
  std::string out = fmt::format("{}This page is generated from the source by `{}`.\n",
                                kIntroduction, kRewriteCommand);
  std::span<const KeyDescription> explained;
  for (const DaemonKeys& daemon : daemons) {
    out += KeysWithEffect(daemon, explained);
    explained = daemons.front().keys;
  }
  return out + UnsupportedKeys(daemons) + IgnoredKeys(daemons);
}

}  // namespace rmq::settings_page
