#include "config/port_keys.h"

#include <fmt/format.h>

#include "config/host_address.h"

namespace rmq::config {
namespace {

void AddIgnoredServerKeys(ConfigSchema& schema) {
  schema.AddIgnored("serverWorkerThreads", ConfigType::kInt, "8");
  schema.AddIgnored("serverCallbackExecutorThreads", ConfigType::kInt, "0");
  schema.AddIgnored("serverSelectorThreads", ConfigType::kInt, "3");
  schema.AddIgnored("serverOnewaySemaphoreValue", ConfigType::kInt, "256");
  schema.AddIgnored("serverAsyncSemaphoreValue", ConfigType::kInt, "64");
  schema.AddIgnored("serverSocketSndBufSize", ConfigType::kInt, "0");
  schema.AddIgnored("serverSocketRcvBufSize", ConfigType::kInt, "0");
  schema.AddIgnored("writeBufferHighWaterMark", ConfigType::kInt, "0");
  schema.AddIgnored("writeBufferLowWaterMark", ConfigType::kInt, "0");
  schema.AddIgnored("serverSocketBacklog", ConfigType::kInt, "1024");
  schema.AddIgnored("serverNettyWorkerGroupEnable", ConfigType::kBool, "true");
  schema.AddIgnored("serverPooledByteBufAllocatorEnable", ConfigType::kBool, "true");
  schema.AddIgnored("enableShutdownGracefully", ConfigType::kBool, "false");
  schema.AddIgnored("shutdownWaitTimeSeconds", ConfigType::kInt, "30");
  schema.AddIgnored("useEpollNativeSelector", ConfigType::kBool, "false");
}

// Apache reads NettyClientConfig from the same file.
void AddIgnoredClientKeys(ConfigSchema& schema) {
  schema.AddIgnored("clientWorkerThreads", ConfigType::kInt, "4");
  schema.AddIgnored("clientCallbackExecutorThreads", ConfigType::kInt, "0");
  schema.AddIgnored("clientOnewaySemaphoreValue", ConfigType::kInt, "65535");
  schema.AddIgnored("clientAsyncSemaphoreValue", ConfigType::kInt, "65535");
  schema.AddIgnored("connectTimeoutMillis", ConfigType::kInt, "3000");
  schema.AddIgnored("channelNotActiveInterval", ConfigType::kLong, "60000");
  schema.AddIgnored("scanAvailableNameSrv", ConfigType::kBool, "true");
  schema.AddIgnored("clientChannelMaxIdleTimeSeconds", ConfigType::kInt, "120");
  schema.AddIgnored("clientSocketSndBufSize", ConfigType::kInt, "0");
  schema.AddIgnored("clientSocketRcvBufSize", ConfigType::kInt, "0");
  schema.AddIgnored("clientPooledByteBufAllocatorEnable", ConfigType::kBool, "false");
  schema.AddIgnored("clientCloseSocketIfTimeout", ConfigType::kBool, "true");
  schema.AddIgnored("disableCallbackExecutor", ConfigType::kBool, "false");
  schema.AddIgnored("disableNettyWorkerGroup", ConfigType::kBool, "false");
  schema.AddIgnored("maxReconnectIntervalTimeSeconds", ConfigType::kLong, "60");
  schema.AddIgnored("enableReconnectForGoAway", ConfigType::kBool, "true");
}

}  // namespace

void AddPortKeys(ConfigSchema& schema, PortConfig& config) {
  schema.Add("bindAddress", config.bind_address, ConfigEffect::kAtStart,
             "The local address that the server listens on. 0.0.0.0 means all addresses.",
             {.required = true, .important = true});
  schema.Add("maxConnections", config.max_connections, ConfigEffect::kAtStart,
             "The most client connections at each port. Further ones are closed.", {.min = 1});
  schema.Add("maxConnectionsPerAddress", config.max_connections_per_address, ConfigEffect::kAtStart,
             {"The most connections from one IP address at each port.", "", "no limit"},
             {.min = 1});
  schema.Add("serverChannelMaxIdleTimeSeconds", config.idle_seconds, ConfigEffect::kAtStart,
             {"A connection without traffic for this long is closed. 0 turns that off.", "s"},
             {.min = 0, .max = kLongestMs / 1000});
}

void AddIgnoredNettyKeys(ConfigSchema& schema) {
  AddIgnoredServerKeys(schema);
  AddIgnoredClientKeys(schema);
}

Result<Endpoint> BindEndpoint(Context& ctx, runtime::Network& network, const PortConfig& config,
                              uint16_t port) {
  const auto ips = network.Resolve(ctx, config.bind_address);
  if (!ips.has_value() || ips->empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("bindAddress {}: no such address", config.bind_address));
  }
  return Endpoint{.ip = PreferIpv4(*ips), .port = port};
}

}  // namespace rmq::config
