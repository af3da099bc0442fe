// Registrar enters gRPC clients in the client tables of the brokers of their topics, and passes
// the brokers' checks of transactions on to producers (PROXY-6, PROXY-12).
//
// It has connections of its own: a broker closes the connection of a client whose heartbeats stop.
// Every member of a broker is told, so that a new master knows the clients. One executor.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "proxy/brokers.h"
#include "proxy/clients.h"
#include "wire/client_headers.h"

namespace rmq::proxy {

class Registrar {
 public:
  Registrar(runtime::Runtime& runtime, Brokers& brokers, Clients& clients, uint32_t max_frame_size)
      : runtime_(runtime), brokers_(brokers), clients_(clients), max_frame_size_(max_frame_size) {}

  void Unregister(Client& client);
  // Sends heartbeats, and removes silent clients, until `ctx` ends.
  void Run(Context& ctx);
  void Close(Context& ctx);

 private:
  // The connections to the members of one broker.
  class Link final : public remoting::RequestHandler {
   public:
    Link(Registrar& owner, std::string broker)
        : owner_(owner), broker_(std::move(broker)), client_(owner.runtime_, this) {
      client_.SignWith(owner.brokers_.signer());
    }
    void SendToMembers(const wire::RemotingCommand& request);
    void Close(Context& ctx) { client_.Close(ctx); }

    void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                       wire::RemotingCommand request) override;
    void ConnectionClosed(remoting::Connection&) override { owner_.RegisterAgain(); }
    [[nodiscard]] uint32_t MaxFrameSize() const override { return owner_.max_frame_size_; }

   private:
    Registrar& owner_;
    const std::string broker_;
    remoting::Client client_;
  };

  void Register(Client& client);
  void RegisterAgain();
  void LookUpTopics();
  void Leave(const Client& client, wire::UnregisterClientRequestHeader header);
  void AskProducer(const std::string& broker, const wire::RemotingCommand& check);
  Link& LinkTo(const std::string& broker);

  runtime::Runtime& runtime_;
  Brokers& brokers_;
  Clients& clients_;
  const uint32_t max_frame_size_;
  std::map<std::string, std::unique_ptr<Link>> links_;  // by the broker's name
  std::set<std::string> unknown_topics_;                // of clients, without a route
  std::string last_looked_up_;
  Tick all_due_ = kNever;
  uint64_t checks_ = 0;
  bool closed_ = false;
};

}  // namespace rmq::proxy
