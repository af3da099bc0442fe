// Keys of Apache's NettyClientConfig that each of its servers reads.
#pragma once

#include "config/schema.h"

namespace rmq::config {

// Settings adds useTLS.
inline void AddUnsupportedTransportKeys(ConfigSchema& schema) {
  schema.AddUnsupported("socksProxyConfig", ConfigType::kString, "{}",
                        "this server connects directly, not through a SOCKS proxy",
                        {.secret = true});
}

}  // namespace rmq::config
