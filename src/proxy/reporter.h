// Reporter tells all masters every few seconds that the proxy is there, and what it serves. The
// Console learns it from them (PROXY-34). It has connections of its own, so it takes no part in any
// client's call. It belongs to the executor that accepts connections.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/name_servers.h"
#include "proxy/census.h"
#include "proxy/proxy_config.h"
#include "wire/proxy_report.h"

namespace rmq::proxy {

class Reporter {
 public:
  // Is told the outcome of each request to the NameServers, up to the first success.
  using LookedUp = std::function<void(const Result<void>&)>;

  // `runtime` and `config` outlive it. REQUIRES: `name_servers` is not empty.
  Reporter(runtime::Runtime& runtime, const ProxyConfig& config,
           std::vector<std::string> name_servers, TakeCensus take_census);

  // Until `ctx` ends. `grpc` is the endpoint at which the proxy listens.
  void Run(Context& ctx, const Endpoint& grpc, const LookedUp& looked_up);
  // Sends the last report, which says that the proxy has stopped. REQUIRES: Run has returned.
  void ReportStop();
  // Waits a moment for the answers to that report. To be called before the destructor.
  void Close(Context& ctx);

 private:
  struct CallTotals {
    Tick at;
    int64_t calls = 0;
    int64_t failed = 0;
  };

  Result<void> FindMasters(Context& ctx);
  void Fill(const Census& census);
  void Send(nanoseconds timeout);
  void NoteAnswer(const std::string& address, const Result<wire::RemotingCommand>& answer);

  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  const TakeCensus take_census_;
  remoting::Client client_;
  client::NameServers name_servers_;
  std::map<std::string, Tick> masters_;  // by address: no report is sent before that time
  std::deque<CallTotals> totals_;        // of the last minute, the oldest first
  wire::ProxyReport report_;
  bool warned_of_refusal_ = false;
  size_t under_way_ = 0;
  runtime::Condition answered_;
};

}  // namespace rmq::proxy
