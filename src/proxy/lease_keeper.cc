#include "proxy/lease_keeper.h"

#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "wire/header_codec.h"
#include "wire/pop_headers.h"

namespace rmq::proxy {
namespace {

constexpr int kRenewalsInALease = 3;
constexpr size_t kMostHolderBytes = 16 << 10;  // of one request

uint64_t DrawNonce(runtime::Runtime& runtime) {
  uint64_t nonce = 0;
  runtime.random().Fill("proxy: holder", std::as_writable_bytes(std::span(&nonce, 1)));
  return nonce ^ static_cast<uint64_t>(runtime.clock().WallNow().ms);
}

}  // namespace

LeaseKeeper::LeaseKeeper(runtime::Runtime& runtime, Brokers& brokers, const Clients& clients,
                         milliseconds lease)
    : executor_(runtime.executor()),
      brokers_(brokers),
      clients_(clients),
      lease_(lease),
      nonce_(DrawNonce(runtime)),
      holders_(runtime.clock(), lease) {}

std::string LeaseKeeper::NameOf(const Holder& holder) const {
  return fmt::format("{:x}-{}", nonce_, holder.number());
}

void LeaseKeeper::Renew(const Client& client, std::span<const HolderPtr> holders,
                        milliseconds lease) {
  std::map<std::string, std::string> by_broker;
  for (const HolderPtr& holder : holders) {
    std::string& names = by_broker[holder->broker()];
    if (names.size() >= kMostHolderBytes) {
      Send(client, holder->broker(), std::exchange(names, {}), lease);
    }
    if (!names.empty()) names += ' ';
    names += NameOf(*holder);
  }
  for (auto& [broker, names] : by_broker) Send(client, broker, std::move(names), lease);
}

// The broker checks the right of `client` on its group.
void LeaseKeeper::Send(const Client& client, const std::string& broker, std::string names,
                       milliseconds lease) {
  const wire::RenewLeasesRequestHeader header{std::move(names), lease.count()};
  auto command = wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime, header);
  command.ext_fields.Set("consumerGroup", client.group);
  // After a failure the next round tries again, or the leases lapse.
  brokers_.Send({.broker = broker,
                 .principal = client.principal,
                 .command = std::move(command),
                 .deadline = executor_.Now() + lease_ / kRenewalsInALease},
                [](Result<wire::RemotingCommand>) {});
}

void LeaseKeeper::EndLeases(const Client& client) {
  Renew(client, holders_.Of(client), milliseconds(0));
}

void LeaseKeeper::Run(Context& ctx) {
  Tick last_round = ctx.Now();
  while (ctx.SleepFor(lease_ / kRenewalsInALease).has_value()) {
    holders_.RemoveLapsed();
    // Clients without a proof share their requests, for no broker tells them apart.
    std::vector<HolderPtr> without_proof;
    for (const auto& [id, client] : clients_.all()) {
      if (client->last_call < last_round) continue;
      std::vector<HolderPtr> own = holders_.Of(*client);
      std::erase_if(own, [](const HolderPtr& holder) { return !holder->is_renewed(); });
      if (client->principal.proof() != nullptr) {
        Renew(*client, own, lease_);
      } else {
        without_proof.insert(without_proof.end(), own.begin(), own.end());
      }
    }
    Renew(Client{}, without_proof, lease_);
    last_round = ctx.Now();
  }
}

}  // namespace rmq::proxy
