#include "console/change_reader.h"

#include <fmt/format.h>

#include <utility>

#include "access/signature.h"
#include "wire/json_bean.h"

namespace rmq::console {
namespace {

constexpr seconds kPauseBetweenChangeReads{3};
// Apache's servers lack the request, and ours log each attempt of a user without the permission.
constexpr minutes kPauseAfterRefusedChangeRead{5};
constexpr seconds kChangeReadTimeout{5};
constexpr int kMostChangePagesAtOnce = 50;

// The names of the servers that run, by address.
std::map<std::string, std::string> ServersWithChanges(const State& state) {
  std::map<std::string, std::string> servers;
  for (const NameServerState& server : state.name_servers) {
    if (server.why.empty()) servers.emplace(server.address, "NameServer");
  }
  for (const BrokerState& broker : state.brokers) {
    if (broker.up()) servers.emplace(broker.address, broker.name);
  }
  for (const ControllerState& controller : state.controllers) {
    if (controller.up()) servers.emplace(controller.address, "controller");
  }
  return servers;
}

bool SendsMessage(wire::RequestCode code) {
  using enum wire::RequestCode;
  return code == kSendMessage || code == kSendMessageV2 || code == kSendBatchMessage;
}

}  // namespace

ChangeReader::ChangeReader(client::ClientInstance& client, std::string cluster, Audit& audit)
    : client_(client), cluster_(std::move(cluster)), audit_(audit) {
  client.SignWith(
      [secret = audit.origin_secret(),
       sign = access::SignerFor(client.options().credentials)](wire::RemotingCommand& request) {
        if (!SendsMessage(request.request_code())) {
          request.ext_fields.Set(wire::kChangeOriginField, secret);
        }
        if (sign) sign(request);
      });
}

void ChangeReader::Poll(runtime::Gate& gate, const State& state) {
  if (gate.closed()) return;
  runtime::Runtime& runtime = client_.runtime();
  const std::map<std::string, std::string> running = ServersWithChanges(state);
  std::erase_if(servers_, [&](const auto& entry) {
    return !entry.second.busy && !running.contains(entry.first);
  });
  for (const auto& [address, name] : running) {
    auto& entry = *servers_.try_emplace(address, Server{.name = name}).first;
    if (entry.second.busy || runtime.clock().Now() < entry.second.rests_until) continue;
    // A server that is busy stays in the table, so the reference holds.
    entry.second.busy = true;
    runtime.executor().Spawn(gate, "read changes", [this, &entry](Context& ctx) {
      Read(ctx, entry.first, entry.second);
      entry.second.busy = false;
    });
  }
}

void ChangeReader::Read(Context& ctx, const std::string& address, Server& server) {
  server.rests_until = ctx.Now() + kPauseBetweenChangeReads;
  for (int pages = 0; pages < kMostChangePagesAtOnce; ++pages) {
    const Result<wire::ChangePage> page = Ask(ctx, address, server.cursor);
    if (!page.has_value()) {
      server.why = "its changes can't be read: " + page.error().message();
      if (page.error().code() == ErrorCode::kRejected) {
        server.rests_until = ctx.Now() + kPauseAfterRefusedChangeRead;
      }
      return;
    }
    server.why.clear();
    audit_.Take(ctx, cluster_, page->changes);
    server.cursor = page->cursor;
    if (!page->has_more) return;
  }
}

// kRejected: asking again soon would not help.
Result<wire::ChangePage> ChangeReader::Ask(Context& ctx, const std::string& address,
                                           const wire::ChangeCursor& cursor) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kListChanges);
  request.body =
      Bytes::Copy(wire::ToJson(wire::ChangeQuery{.since_ms = audit_.horizon(), .cursor = cursor}));
  Context timed = ctx.WithTimeout(kChangeReadTimeout);
  const Result<wire::RemotingCommand> response = client_.Call(timed, address, std::move(request));
  if (!response.has_value()) return Fail(ErrorCode::kUnavailable, "it does not respond");
  const wire::ResponseCode code = response->response_code();
  if (code == wire::ResponseCode::kSuccess) return wire::FromJson<wire::ChangePage>(response->body);
  if (code == wire::ResponseCode::kRequestCodeNotSupported) {
    return Fail(ErrorCode::kRejected, "its release does not list them");
  }
  return Fail(
      code == wire::ResponseCode::kNoPermission ? ErrorCode::kRejected : ErrorCode::kUnavailable,
      response->remark);
}

void ChangeReader::AddUnread(Missing& missing) const {
  for (const auto& [address, server] : servers_) {
    if (!server.why.empty()) missing.Add(server.name, address, server.why);
  }
}

}  // namespace rmq::console
