#include "harness/checkers/replication_port.h"

#include <fmt/format.h>

#include <algorithm>

#include "ha/link.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"

namespace rmq::simtest {
namespace {

constexpr seconds kPortTimeout{10};

struct WrongLinkRequest {
  std::string_view what;
  void (*spoil)(ha::Request& fetch);
};
constexpr WrongLinkRequest kWrongLinkRequests[] = {
    {"a first request without a sender", [](ha::Request& r) { r.sender.reset(); }},
    {"another replica group", [](ha::Request& r) { r.group = "other"; }},
    {"an impossible term", [](ha::Request& r) { r.term = ha::kMaxTerm + 1; }},
    {"another epoch", [](ha::Request& r) { r.epoch_id ^= 1; }},
    {"a negative end", [](ha::Request& r) { r.end = -1; }},
    {"an acknowledgement behind the fetch", [](ha::Request& r) { r.end = r.from + 1; }},
    {"a fetch behind the log", [](ha::Request& r) { r.from = r.until = INT64_MAX; }},
    {"a range that ends before it begins", [](ha::Request& r) { r.until = r.from - 1; }},
    {"a checksum of too many bytes",
     [](ha::Request& r) { r.type = ha::RequestType::kChecksum, r.until = INT64_MAX; }},
    {"a vote request of another mode", [](ha::Request& r) {
       r.type = ha::RequestType::kVote;
       if (r.sender) r.sender->member.store_id = r.sender->member.store_id.empty() ? "id" : "";
     }}};

// Each of these functions returns what is wrong, or an empty text.
std::string FaultOfLinkRefusals(Context& ctx, Cluster& cluster, int broker) {
  sim::Machine& master = cluster.broker_machine(cluster.MasterOf(broker));
  auto link =
      ha::Link::Connect(ctx, cluster.sim().runtime().network(), HaAddress(master), kPortTimeout);
  if (!link.has_value()) return link.error().ToString();
  const std::vector<ha::Epoch> epochs = ReadReplicaFile(master).epochs;
  ha::Request fetch{.type = ha::RequestType::kFetch, .group = Cluster::BrokerName(broker)};
  const bool has_store_id = cluster.shape(broker).has_controllers();
  fetch.sender = {.cluster = "sim", .member = {.id = "9", .store_id = has_store_id ? "id" : ""}};
  fetch.epoch_id = epochs.empty() ? 0 : epochs.back().id;
  fetch.from = fetch.until = cluster.LogOf(cluster.MasterOf(broker)).Files().at(0);
  if (cluster.IsClosed(broker)) {
    return link->Call(ctx, fetch).has_value() ? "serves a fetch without the secret" : "";
  }
  for (const auto& [what, spoil] : kWrongLinkRequests) {
    ha::Request request = fetch;
    spoil(request);
    const Result<ha::Reply> reply = link->Call(ctx, request);
    if (reply.has_value() || reply.error().code() != ErrorCode::kRejected)
      return fmt::format("does not refuse {}", what);
  }
  const Result<ha::Reply> reply = link->Call(ctx, fetch);
  return reply.has_value() ? "" : "refuses a good fetch: " + reply.error().ToString();
}

// DLEDGER-10, ROLE-4.
std::string FaultOfMemberChanges(Context& ctx, Cluster& cluster, int broker) {
  const std::string address = HaAddress(cluster.broker_machine(cluster.MasterOf(broker)));
  std::vector<std::string> changes;
  if (cluster.shape(broker).is_dledger()) {
    changes = {"dLegerPeers=n0", fmt::format("dLegerPeers=n0-{0};n1-{0};n2-{0}", address),
               fmt::format("dLegerPeers=n0-{}/learner", address), "dLegerPeers=n9-" + address,
               "preferredLeaderId=n9"};
  }
  if (cluster.shape(broker).elects()) changes.emplace_back("brokerRole=SLAVE");
  std::string fault;
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), "members", [&](auto& client) {
    for (const std::string& change : changes) {
      if (UpdateBrokerConfig(ctx, client, cluster.broker_at(broker), change).has_value())
        fault = "accepts " + change;
    }
  });
  return fault;
}

// HA-30. The slave lacks the last 50,000 bytes, or has no log.
std::string FaultOfJavaReplication(Context& ctx, Cluster& cluster, int broker) {
  sim::Machine& master = cluster.broker_machine(cluster.MasterOf(broker));
  const LogOnDisk log = cluster.LogOf(cluster.MasterOf(broker));
  const int64_t end = log.Kept(LogOnDisk::Layer::kCache).end;
  int64_t next = std::max(log.Files().at(0), end - 50'000);
  const bool may_copy = !cluster.shape(broker).elects() && !cluster.IsClosed(broker);
  auto link = ha::Link::Connect(ctx, cluster.sim().runtime().network(), HaAddress(master),
                                kPortTimeout, next == log.Files().at(0) ? 0 : next);
  for (std::string bytes; link.has_value() && next < end; next += std::ssize(bytes)) {
    std::array<std::byte, 12> head{};
    if (!link->Read(ctx, head).has_value()) return may_copy ? "drops Apache's slave" : "";
    if (!may_copy) return "sends its log to Apache's slave";
    bytes.resize(LoadBigEndian<uint32_t>(&head[8]));
    const std::string held =
        master.disk().ReadRange(log.PathOf(next), static_cast<uint64_t>(next % log.file_size()),
                                bytes.size(), LogOnDisk::Layer::kCache);
    if (!link->Read(ctx, std::as_writable_bytes(std::span(bytes))).has_value() || bytes.empty() ||
        LoadBigEndian<int64_t>(head.data()) != next || bytes != held) {
      return fmt::format("sends Apache's slave other bytes than its log has at {}", next);
    }
    static_cast<void>(link->WriteOffset(ctx, next + std::ssize(bytes)));
  }
  return {};
}

}  // namespace

void CheckReplicationPorts(Context& ctx, Cluster& cluster) {
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    const int master = cluster.MasterOf(broker);
    // SWARM-47: with TLS the port takes no plain text.
    if (cluster.group(broker) == nullptr || cluster.LogOf(master).Files().empty() ||
        !ha::Link::Connect(ctx, cluster.sim().runtime().network(),
                           HaAddress(cluster.broker_machine(master)), kPortTimeout)
             .has_value()) {
      continue;
    }
    for (const auto check : {FaultOfLinkRefusals, FaultOfMemberChanges, FaultOfJavaReplication}) {
      const std::string fault = check(ctx, cluster, broker);
      if (!fault.empty()) cluster.oracle().Report("I20", Cluster::BrokerName(broker) + " " + fault);
    }
  }
}

}  // namespace rmq::simtest
