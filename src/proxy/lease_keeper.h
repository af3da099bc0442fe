// LeaseKeeper keeps the messages of push consumers invisible while they live (PROXY-15).
//
// A client's pops name a holder (POP-12), so the proxy renews clients and knows no message. When an
// answer with messages may have been lost, the client gets a new holder and the old one lapses.
// One executor.
#pragma once

#include <string>

#include "proxy/brokers.h"
#include "proxy/clients.h"

namespace rmq::proxy {

class LeaseKeeper {
 public:
  LeaseKeeper(runtime::Runtime& runtime, Brokers& brokers, const Clients& clients,
              milliseconds lease);

  // No other client, proxy or run of this proxy has it.
  [[nodiscard]] std::string HolderOf(const Client& client) const {
    return Holder(client, client.holder_generation);
  }
  static void ReplaceHolder(Client& client) { ++client.holder_generation; }
  // Makes its messages visible at once.
  void EndLeases(const Client& client);
  // Renews until `ctx` ends.
  void Run(Context& ctx);

 private:
  [[nodiscard]] std::string Holder(const Client& client, uint64_t generation) const;
  void Renew(const Client& client, const std::string& broker, std::string holders,
             milliseconds lease);

  runtime::Executor& executor_;
  Brokers& brokers_;
  const Clients& clients_;
  const milliseconds lease_;
  const uint64_t nonce_;
};

}  // namespace rmq::proxy
