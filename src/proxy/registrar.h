// Registrar enters gRPC clients in the client tables of the brokers of their topics, and passes
// the brokers' questions on to them (PROXY-6, PROXY-12, PROXY-27).
//
// It has connections of its own: a broker closes the connection of a client whose heartbeats stop.
// Every member of a broker is told, so that a new master knows the clients. One executor.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "proxy/brokers.h"
#include "proxy/clients.h"
#include "proxy/consumer_status.h"
#include "proxy/gatekeeper.h"
#include "wire/client_headers.h"

namespace rmq::proxy {

class Registrar {
 public:
  Registrar(runtime::Runtime& runtime, Brokers& brokers, Gatekeeper& gatekeeper, Clients& clients,
            ConsumerStatus& status, uint32_t max_frame_size)
      : runtime_(runtime),
        brokers_(brokers),
        gatekeeper_(gatekeeper),
        clients_(clients),
        status_(status),
        max_frame_size_(max_frame_size) {}

  // Sends its heartbeat now.
  void Register(Client& client);
  void Unregister(Client& client);
  // Sends heartbeats, and removes silent clients, until `ctx` ends.
  void Run(Context& ctx);
  void Close(Context& ctx);

 private:
  // The connections to the members of one broker.
  class Link final : public remoting::RequestHandler {
   public:
    Link(Registrar& owner, std::string broker)
        : owner_(owner),
          broker_(std::move(broker)),
          client_(owner.runtime_, this),
          delegate_(owner.brokers_.DelegateOver(client_)) {}
    void SendToMembers(const Client& client, const wire::RemotingCommand& request);
    void Close(Context& ctx) { client_.Close(ctx); }

    void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                       wire::RemotingCommand request) override;
    void ConnectionClosed(remoting::Connection&) override { owner_.RegisterAgain(); }
    [[nodiscard]] uint32_t MaxFrameSize() const override { return owner_.max_frame_size_; }

   private:
    Registrar& owner_;
    const std::string broker_;
    remoting::Client client_;
    access::Delegate delegate_;
  };
  // A broker's check of a transaction, which has the half message.
  struct TransactionCheck {
    std::string broker;
    std::string topic;
    std::string framed;
    std::vector<http2::CallPtr> streams;  // of producers; the last is tried first
    Tick deadline;
  };

  void RegisterAgain();
  void LookUpTopics();
  void Leave(const Client& client, wire::UnregisterClientRequestHeader header);
  void AskProducer(const std::string& broker, const wire::RemotingCommand& check);
  void TellDisplaced(const wire::RemotingCommand& notice);
  void OfferCheck(std::unique_ptr<TransactionCheck> check);
  Link& LinkTo(const std::string& broker);

  runtime::Runtime& runtime_;
  Brokers& brokers_;
  Gatekeeper& gatekeeper_;
  Clients& clients_;
  ConsumerStatus& status_;
  const uint32_t max_frame_size_;
  std::map<std::string, std::unique_ptr<Link>> links_;  // by the broker's name
  std::set<std::string> unknown_topics_;                // of clients, without a route
  std::string last_looked_up_;
  Tick all_due_ = kNever;
  uint64_t checks_ = 0;
  size_t offered_bytes_ = 0;  // of the checks that wait for a verdict
  bool closed_ = false;
};

}  // namespace rmq::proxy
