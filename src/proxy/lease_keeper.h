// LeaseKeeper keeps the messages of push consumers invisible while they live (PROXY-15).
//
// It renews at the brokers those holders (POP-12) that its Holders list. One executor.
#pragma once

#include <span>
#include <string>

#include "proxy/brokers.h"
#include "proxy/clients.h"
#include "proxy/holders.h"

namespace rmq::proxy {

class LeaseKeeper {
 public:
  LeaseKeeper(runtime::Runtime& runtime, Brokers& brokers, const Clients& clients,
              milliseconds lease);

  Holders& holders() { return holders_; }
  // No other proxy or run of this proxy has that name.
  [[nodiscard]] std::string NameOf(const Holder& holder) const;
  // Makes its messages visible at once.
  void EndLeases(const Client& client);
  // Renews until `ctx` ends.
  void Run(Context& ctx);

 private:
  void Renew(const Client& client, std::span<const HolderPtr> holders, milliseconds lease);
  void Send(const Client& client, const std::string& broker, std::string names, milliseconds lease);

  runtime::Executor& executor_;
  Brokers& brokers_;
  const Clients& clients_;
  const milliseconds lease_;
  const uint64_t nonce_;
  Holders holders_;
};

}  // namespace rmq::proxy
