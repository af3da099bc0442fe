// Keys of Apache's NettyClientConfig that each of its servers reads.
#pragma once

#include <string_view>

#include "config/schema.h"

namespace rmq::config {

inline constexpr std::string_view kNoTls =
    "this server has no TLS: its connections would be neither encrypted nor authenticated";

inline void AddUnsupportedTransportKeys(ConfigSchema& schema) {
  schema.AddUnsupported("useTLS", ConfigType::kBool, "false", kNoTls);
  schema.AddUnsupported("socksProxyConfig", ConfigType::kString, "{}",
                        "this server connects directly, not through a SOCKS proxy",
                        {.secret = true});
}

}  // namespace rmq::config
