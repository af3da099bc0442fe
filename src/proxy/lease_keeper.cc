#include "proxy/lease_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "wire/header_codec.h"
#include "wire/pop_headers.h"

namespace rmq::proxy {
namespace {

constexpr int kRenewalsInALease = 3;
constexpr size_t kMostHolderBytes = 16 << 10;  // of one request
constexpr uint64_t kMostFormerHolders = 16;    // Older ones lapse by themselves.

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
      nonce_(DrawNonce(runtime)) {}

std::string LeaseKeeper::Holder(const Client& client, uint64_t generation) const {
  return fmt::format("{:x}-{}-{}", nonce_, client.number, generation);
}

// The broker checks the right of `client` on its group.
void LeaseKeeper::Renew(const Client& client, const std::string& broker, std::string holders,
                        milliseconds lease) {
  holders.pop_back();  // The last blank.
  const wire::RenewLeasesRequestHeader header{std::move(holders), lease.count()};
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
  std::string holders;
  const uint64_t last = client.holder_generation;
  for (uint64_t each = last - std::min(last, kMostFormerHolders); each <= last; ++each) {
    holders += Holder(client, each) + ' ';
  }
  for (const std::string& broker : client.leasing_brokers)
    Renew(client, broker, holders, milliseconds(0));
}

void LeaseKeeper::Run(Context& ctx) {
  Tick last_round = ctx.Now();
  while (ctx.SleepFor(lease_ / kRenewalsInALease).has_value()) {
    // By broker. Clients without a proof share their requests, for no broker tells them apart.
    std::map<std::string, std::string> holders;
    const Client anonymous{};
    for (const auto& [id, client] : clients_.all()) {
      if (client->last_call < last_round) continue;
      for (const std::string& broker : client->leasing_brokers) {
        if (client->principal.proof() != nullptr) {
          Renew(*client, broker, HolderOf(*client) + ' ', lease_);
          continue;
        }
        std::string& list = holders[broker];
        list += HolderOf(*client) + ' ';
        if (list.size() >= kMostHolderBytes)
          Renew(anonymous, broker, std::exchange(list, {}), lease_);
      }
    }
    for (auto& [broker, list] : holders) {
      if (!list.empty()) Renew(anonymous, broker, std::move(list), lease_);
    }
    last_round = ctx.Now();
  }
}

}  // namespace rmq::proxy
