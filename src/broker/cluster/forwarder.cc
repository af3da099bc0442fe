#include "broker/cluster/forwarder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "runtime/secure_network.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"

namespace rmq::broker {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr std::string_view kForwardedForField = "forwardedFor";
constexpr seconds kTunnelConnectTimeout{1};
// Longer than clients wait for any answer.
constexpr seconds kForwardTimeout{60};
constexpr milliseconds kPauseAfterReturn{50};
// For answers that are on their way when a tunnel is given up.
constexpr milliseconds kTunnelCloseDelay{500};
// A client that has sent nothing but heartbeats for so long has a newer route.
constexpr seconds kIdleTunnelTimeout{45};
constexpr milliseconds kCallPollInterval{5};
constexpr size_t kMostRepeatedUnregisters = 16;

bool StoresMessage(RequestCode code) {
  return code == RequestCode::kSendMessage || code == RequestCode::kSendMessageV2 ||
         code == RequestCode::kSendBatchMessage || code == RequestCode::kConsumerSendMsgBack ||
         code == RequestCode::kSendReplyMessage || code == RequestCode::kSendReplyMessageV2;
}

bool IsLongPoll(const RemotingCommand& request) {
  return IsPull(request) || request.request_code() == RequestCode::kPopMessage ||
         request.request_code() == RequestCode::kPopLiteMessage ||
         request.request_code() == RequestCode::kNotification;
}

}  // namespace

void PendingRequest::Refuse(ResponseCode code, std::string remark) const {
  connection->Reply(command, wire::MakeResponse(command, code, std::move(remark)));
}

std::optional<Endpoint> ClientOfTunnel(const RemotingCommand& request) {
  if (request.request_code() != RequestCode::kExchangeBrokerHaInfo) return std::nullopt;
  const auto client = Endpoint::Parse(request.ext_fields.Find(kForwardedForField).value_or(""));
  return client.has_value() ? std::optional(*client) : std::nullopt;
}

Forwarder::TunnelPtr Forwarder::FindOpen(const remoting::Connection& client) const {
  const auto [first, last] = tunnels_.equal_range(client.id());
  const auto open = std::find_if(
      first, last, [](const auto& entry) { return !entry.second->close_at.has_value(); });
  return open == last ? nullptr : open->second;
}

bool Forwarder::Forward(PendingRequest& request, const std::string& master, int64_t term) {
  const Tick now = runtime_.clock().Now();
  TunnelPtr tunnel = FindOpen(*request.connection);
  if (tunnel != nullptr && (tunnel->master != master || tunnel->term != term)) {
    std::exchange(tunnel, nullptr)->close_at = now + kTunnelCloseDelay;
  }
  if (tunnel == nullptr) {
    tunnel = std::make_shared<Tunnel>(
        Tunnel{.client = request.connection, .master = master, .term = term});
    tunnels_.emplace(request.connection->id(), tunnel);
  }
  tunnel->last_used = now;
  if (now < tunnel->paused_until || tunnel->connecting) return false;
  if (tunnel->upstream == nullptr) {
    tunnel->connecting = true;
    runtime_.executor().Spawn(*connecting_, "connect tunnel",
                              [this, tunnel](Context& ctx) { Connect(ctx, *tunnel); });
    return false;
  }
  RMQ_REACHED("broker: a request is forwarded to the master");
  if (request.command.IsOneway()) return tunnel->upstream->SendOneway(request.command).has_value();
  ++calls_;
  pulls_ += IsLongPoll(request.command) ? 1 : 0;
  RemotingCommand command = request.command;
  tunnel->upstream->CallAsync(
      std::move(command), kForwardTimeout,
      [this, tunnel, request = std::move(request)](Result<RemotingCommand> answer) mutable {
        --calls_;
        pulls_ -= IsLongPoll(request.command) ? 1 : 0;
        Finish(*tunnel, std::move(request), std::move(answer));
      });
  return true;
}

void Forwarder::Connect(Context& ctx, Tunnel& tunnel) {
  Context timed = ctx.WithTimeout(kTunnelConnectTimeout);
  auto stream =
      runtime::DialFor(timed, runtime_.network(), runtime::Protocol::kRemoting, tunnel.master);
  tunnel.connecting = false;
  if (!stream.has_value()) tunnel.paused_until = ctx.Now() + kPauseAfterReturn;
  if (!stream.has_value() || tunnel.close_at.has_value()) return;
  tunnel.upstream =
      remoting::Connection::Start(runtime_, *std::move(stream), *this, {.close_when_silent = true});
  by_upstream_[tunnel.upstream->id()] = FindOpen(*tunnel.client);
  // If these can't be sent, the connection has ended, and the next request notices that.
  RemotingCommand first = wire::MakeRequest(RequestCode::kExchangeBrokerHaInfo);
  first.ext_fields.Set(kForwardedForField, tunnel.client->peer().ToString());
  if (sign_) sign_(first);
  static_cast<void>(tunnel.upstream->SendOneway(std::move(first)));
  const auto memberships = memberships_.find(tunnel.client->id());
  if (memberships == memberships_.end()) return;
  for (const RemotingCommand& request : memberships->second.requests) {
    static_cast<void>(tunnel.upstream->SendOneway(request));
  }
}

void Forwarder::Finish(Tunnel& tunnel, PendingRequest request, Result<RemotingCommand> answer) {
  const bool is_returned = answer.has_value() ? answer->response_code() == ResponseCode::kGoAway
                                              : answer.error().code() == ErrorCode::kClosed;
  if (is_returned) {
    RMQ_REACHED("broker: a forwarded request comes back");
    tunnel.paused_until = runtime_.clock().Now() + kPauseAfterReturn;
    returned_(std::move(request));
    return;
  }
  if (!answer.has_value()) {
    FinishUnanswered(request, answer.error());
    return;
  }
  constexpr std::string_view kSuggestion = "suggestWhichBrokerId";
  if (answer->ext_fields.Find(kSuggestion).has_value()) {
    answer->ext_fields.Set(kSuggestion,
                           detours_.BrokerIdFor(request.connection->id(), runtime_.clock().Now()));
  }
  request.connection->Reply(request.command, *std::move(answer));
}

// HA-83.
void Forwarder::FinishUnanswered(const PendingRequest& request, const Error& why) {
  if (why.code() == ErrorCode::kResourceExhausted) {
    request.Refuse(ResponseCode::kSystemBusy, "[OVERLOAD]system busy: " + why.message());
    return;
  }
  RMQ_REACHED("broker: a forwarded request gets no answer");
  if (StoresMessage(request.command.request_code()) && why.code() != ErrorCode::kInvalidArgument) {
    request.connection->Close();  // HA-4
    return;
  }
  if (IsPull(request.command)) {
    const int64_t next = detours_.BrokerIdFor(request.connection->id(), runtime_.clock().Now());
    if (auto answer = EmptyPullAnswer(request.command, next)) {
      request.connection->Reply(request.command, *std::move(answer));
      return;
    }
  }
  request.Refuse(ResponseCode::kServiceNotAvailable,
                 fmt::format("the master has not responded: {}", why.ToString()));
}

void Forwarder::NoteHeartbeat(const PendingRequest& request) {
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(request.command.body);
  if (!heartbeat.has_value() || heartbeat->without_sub) return;
  Memberships named{.requests = {request.command}, .client_id = heartbeat->client_id};
  remoting::CopyOutOfFrame(named.requests.front());
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    named.consumer_groups.push_back(consumer.group_name);
  }
  for (const wire::ProducerData& producer : heartbeat->producer_data_set) {
    named.producer_groups.push_back(producer.group_name);
  }
  memberships_[request.connection->id()] = std::move(named);
}

void Forwarder::NoteUnregister(const PendingRequest& request) {
  const auto header = wire::DecodeHeader<wire::UnregisterClientRequestHeader>(request.command);
  const auto found = memberships_.find(request.connection->id());
  if (!header.has_value() || found == memberships_.end()) return;
  Memberships& known = found->second;
  if (header->client_id != known.client_id) return;
  const size_t left = std::erase(known.consumer_groups, header->consumer_group) +
                      std::erase(known.producer_groups, header->producer_group);
  if (left == 0) return;
  const bool has_groups = !known.consumer_groups.empty() || !known.producer_groups.empty();
  if (has_groups && known.requests.size() <= kMostRepeatedUnregisters) {
    remoting::CopyOutOfFrame(known.requests.emplace_back(request.command));
  } else {
    memberships_.erase(found);
  }
}

void Forwarder::Copy(const PendingRequest& request) {
  if (request.command.request_code() == RequestCode::kHeartBeat) {
    NoteHeartbeat(request);
  } else {
    NoteUnregister(request);
  }
  const TunnelPtr tunnel = FindOpen(*request.connection);
  if (tunnel == nullptr || tunnel->upstream == nullptr) return;
  static_cast<void>(tunnel->upstream->SendOneway(request.command));
}

// The master's requests to the client: checks of transactions, changes of groups, replies.
void Forwarder::HandleRequest(const std::shared_ptr<remoting::Connection>& upstream,
                              RemotingCommand request) {
  remoting::Connection& client = *by_upstream_.at(upstream->id())->client;
  if (request.IsOneway()) {
    static_cast<void>(client.SendOneway(std::move(request)));
    return;
  }
  RemotingCommand copy = request;
  client.CallAsync(std::move(copy), kForwardTimeout,
                   [upstream, request = std::move(request)](Result<RemotingCommand> answer) {
                     upstream->Reply(request,
                                     answer.has_value()
                                         ? *std::move(answer)
                                         : wire::MakeResponse(request, ResponseCode::kSystemError,
                                                              answer.error().ToString()));
                   });
}

void Forwarder::ConnectionClosed(remoting::Connection& upstream) {
  const auto closed = by_upstream_.extract(upstream.id());
  closed.mapped()->upstream = nullptr;
  closed.mapped()->paused_until = runtime_.clock().Now() + kPauseAfterReturn;
}

void Forwarder::ClientClosed(const remoting::Connection& client) {
  memberships_.erase(client.id());
}

void Forwarder::Sweep(const std::string& master, int64_t term) {
  const Tick now = runtime_.clock().Now();
  for (auto entry = tunnels_.begin(); entry != tunnels_.end();) {
    Tunnel& tunnel = *entry->second;
    // One-way requests of a client that has gone may still wait for their tunnel.
    const nanoseconds idle_timeout =
        tunnel.client->closed() ? nanoseconds(kPauseAfterReturn) : kIdleTunnelTimeout;
    const bool has_calls = tunnel.upstream != nullptr && tunnel.upstream->pending_calls() > 0;
    const bool is_idle =
        now - tunnel.last_used > idle_timeout && (!has_calls || tunnel.client->closed());
    if (!tunnel.close_at.has_value() &&
        (is_idle || tunnel.master != master || tunnel.term != term)) {
      tunnel.close_at = is_idle ? now : now + kTunnelCloseDelay;
    }
    if (tunnel.close_at.value_or(kNever) > now) {
      ++entry;
      continue;
    }
    if (const auto upstream = tunnel.upstream) upstream->Close();
    entry = tunnels_.erase(entry);
  }
}

void Forwarder::CloseTunnels(Context& ctx) {
  connecting_->Close(ctx);
  while (calls_ > pulls_ && ctx.SleepFor(kCallPollInterval).has_value()) {
  }
  for (const auto& [id, tunnel] : std::exchange(tunnels_, {})) {
    if (const auto upstream = tunnel->upstream) upstream->Close();
  }
  Context finishing = ctx.WithoutEnd();
  while (calls_ > 0) static_cast<void>(finishing.Yield());
  connecting_.emplace();
}

}  // namespace rmq::broker
