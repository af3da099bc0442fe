// What a proxy tells the masters about itself, for the Console. Not Apache's. Rule PROXY-34.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

// With this field, the body of GET_BROKER_RUNTIME_INFO is a ProxyReport. Earlier releases ignore
// it.
inline constexpr std::string_view kProxyReportField = "proxyReport";
inline constexpr int64_t kProxyReportIntervalMs = 5000;
// Masters and the Console forget a proxy this long after its last report.
inline constexpr int64_t kProxyIsRememberedMs = 3'600'000;
inline constexpr size_t kMostReportedClientKinds = 100;
inline constexpr size_t kLongestProxyName = 255;

// The gRPC clients of a proxy that are alike.
struct ProxyClients {
  std::string type;   // "producer", "consumer", or "other" until a call has shown it
  std::string group;  // of consumers
  std::string language;
  int64_t count = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("type", type);
    v.Field("group", group);
    v.Field("language", language);
    v.Field("count", count);
  }
};

struct ProxyReport {
  std::string id;       // proxyName and the gRPC port: "mq-1:8081"
  std::string address;  // of the gRPC port
  std::string version;
  int64_t started = 0;  // by the proxy's clock
  int64_t number = 0;   // grows with each report since then
  bool stopped = false;

  int64_t grpc_connections = 0;
  int64_t remoting_connections = 0;
  int64_t producers = 0;
  int64_t consumers = 0;
  std::vector<ProxyClients> clients;  // the largest counts first

  // Of about the last minute.
  int64_t window_ms = 0;
  int64_t calls = 0;
  int64_t failed_calls = 0;  // through no fault of the client

  template <typename V>
  void Fields(V& v) {
    v.Field("id", id);
    v.Field("address", address);
    v.Field("version", version);
    v.Field("started", started);
    v.Field("number", number);
    v.Field("stopped", stopped);
    v.Field("grpcConnections", grpc_connections);
    v.Field("remotingConnections", remoting_connections);
    v.Field("producers", producers);
    v.Field("consumers", consumers);
    v.Field("clients", clients);
    v.Field("windowMs", window_ms);
    v.Field("calls", calls);
    v.Field("failedCalls", failed_calls);
  }
};

// What a master has heard of proxies: a part of its survey.
struct SurveyedProxies {
  struct Row {
    ProxyReport report;
    int64_t age_ms = 0;

    template <typename V>
    void Fields(V& v) {
      v.Field("report", report);
      v.Field("ageMs", age_ms);
    }
  };
  int64_t listening_ms = 0;  // how long it has been the master
  std::vector<Row> rows;

  template <typename V>
  void Fields(V& v) {
    v.Field("listeningMs", listening_ms);
    v.Field("rows", rows);
  }
};

}  // namespace rmq::wire
