// Ports has a worker's new connections and its gRPC connections.
//
// Each port takes gRPC and remoting, plain or in TLS, and tells them apart by the first bytes
// (PROXY-2). A connection that has not shown its protocol within ten seconds is closed.
// One executor.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "access/protected_mode.h"
#include "http2/session.h"
#include "proxy/certificate.h"
#include "proxy/health.h"
#include "proxy/relay.h"
#include "proxy/service.h"
#include "tls/accepted_stream.h"

namespace rmq::proxy {

class Ports final : private http2::CallHandler {
 public:
  Ports(runtime::Runtime& runtime, const ProxyConfig& config, Service& service, Health& health,
        Relay& relay, runtime::ConnectionLimiter& limiter, std::shared_ptr<http2::Budget> budget);

  // False: there is no room, and it has dropped the stream.
  bool Admit(std::unique_ptr<runtime::Stream> stream, TlsOffer tls);
  // Tells gRPC clients to make no more calls.
  void Drain();
  // Everything that was written for gRPC clients has left, and they have no calls.
  [[nodiscard]] bool is_idle() const;
  void Close();
  [[nodiscard]] size_t grpc_connection_count() const { return sessions_.size(); }

 private:
  using SlotPtr = std::unique_ptr<runtime::ConnectionLimiter::Slot>;
  // A connection whose protocol is not known yet.
  struct Newcomer {
    SlotPtr slot;
    std::unique_ptr<runtime::Stream> stream;
    TlsOffer tls;
    std::string first_bytes;
    bool secured = false;
  };
  struct GrpcConnection {
    std::shared_ptr<http2::Session> session;
    SlotPtr slot;
    bool is_outsider = false;  // Protected mode refuses its calls.
  };

  void ReadFirstBytes(uint64_t number);
  // False: the connection is no newcomer any more.
  bool Identify(Newcomer& newcomer);
  void StartSession(std::unique_ptr<runtime::Stream> stream, SlotPtr slot);

  void WatchStranger(const GrpcConnection& connection, runtime::StrangerPolicy policy);

  void CallBegan(const http2::CallPtr& call) override;
  void MessageArrived(const http2::CallPtr& call, std::string_view message) override;
  void PeerFinished(const http2::CallPtr& call) override { service_.PeerFinished(call); }
  void AnswerDropped(http2::Session& session, int32_t stream_id) override {
    service_.AnswerDropped(session, stream_id);
  }
  void CallEnded(const http2::Call& call, bool complete) override {
    service_.CallEnded(call, complete);
  }
  void SessionEnded(http2::Session& session, const Error& why) override;

  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  Service& service_;
  Health& health_;
  Relay& relay_;
  runtime::ConnectionLimiter& limiter_;
  const http2::SessionOptions options_;
  access::ProtectedMode protected_mode_;
  tls::RefusalWarnings refusals_;
  Tick next_warning_;                       // of a connection that was closed at a bound
  std::map<uint64_t, Newcomer> newcomers_;  // in the order of arrival
  std::map<uint64_t, GrpcConnection> sessions_;
};

}  // namespace rmq::proxy
