#include "proxy/ports.h"

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "runtime/rewound_stream.h"
#include "tls/tls_stream.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostNewcomers = 4096;  // A handshake has some 50 KB of buffers.
constexpr size_t kRoomBesideBodies = 1 << 20;
constexpr size_t kBytesOfHealthCalls = 8 << 10;  // An open call counts with 1 KiB.
constexpr std::array kKeptHeaders = {kClientIdHeader, kLanguageHeader, kClientVersionHeader,
                                     kAuthorizationHeader, kDateTimeHeader};

}  // namespace

Ports::Ports(runtime::Runtime& runtime, const ProxyConfig& config, Service& service, Health& health,
             Relay& relay, runtime::ConnectionLimiter& limiter,
             std::shared_ptr<http2::Budget> budget)
    : runtime_(runtime),
      config_(config),
      service_(service),
      health_(health),
      relay_(relay),
      limiter_(limiter),
      options_{
          .max_message_bytes = 2 * static_cast<size_t>(config.max_body_bytes) + kRoomBesideBodies,
          .idle_timeout = seconds(config.grpc_idle_seconds),
          .kept_headers = kKeptHeaders,
          .budget = std::move(budget)},
      protected_mode_(runtime, "proxy", config.trust()) {}

bool Ports::Admit(std::unique_ptr<runtime::Stream> stream, TlsOffer tls) {
  SlotPtr slot = limiter_.Admit(stream->peer().ip);
  if (slot == nullptr) return false;
  // Connections that stay silent must not keep others out.
  if (newcomers_.size() >= kMostNewcomers) newcomers_.erase(newcomers_.begin());
  const uint64_t number = runtime_.executor().NextNumber();
  Newcomer& newcomer = newcomers_[number];
  newcomer.slot = std::move(slot);
  newcomer.tls = std::move(tls);
  newcomer.stream = std::move(stream);
  newcomer.stream->WhenReadable([this, number] { ReadFirstBytes(number); });
  limiter_.Watch(*newcomer.slot,
                 {.held_bytes = [&newcomer] { return std::optional(newcomer.first_bytes.size()); },
                  .close =
                      [this, number] {
                        RMQ_REACHED("proxy: a connection does not show its protocol");
                        newcomers_.erase(number);
                      }});
  return true;
}

void Ports::ReadFirstBytes(uint64_t number) {
  Newcomer& newcomer = newcomers_.at(number);
  if (Identify(newcomer)) {
    newcomer.stream->WhenReadable([this, number] { ReadFirstBytes(number); });
  } else {
    newcomers_.erase(number);
  }
}

bool Ports::Identify(Newcomer& newcomer) {
  std::array<std::byte, http2::kPrefaceStart.size()> bytes{};
  while (const size_t missing = bytes.size() - newcomer.first_bytes.size()) {
    const Result<size_t> read = newcomer.stream->TryRead(std::span(bytes).first(missing));
    if (!read.has_value() && read.error().code() == ErrorCode::kWouldBlock) return true;
    if (read.value_or(0) == 0) {
      // A load balancer's probe leaves before a handshake, or after it.
      if (newcomer.secured && !newcomer.stream->encrypted()) {
        refusals_.Note(runtime_, *newcomer.stream,
                       read.has_value() ? "TLS: the peer gave up" : read.error().message());
      }
      return false;
    }
    newcomer.first_bytes += AsText(Slice(bytes).first(*read));
  }

  runtime::Executor& executor = runtime_.executor();
  const std::string first = std::exchange(newcomer.first_bytes, {});
  auto stream =
      std::make_unique<runtime::RewoundStream>(executor, first, std::move(newcomer.stream));
  if (first.front() == tls::kHandshakeRecord) {
    if (std::exchange(newcomer.secured, true) || !newcomer.tls.context.has_value()) return false;
    auto secured = tls::Secure(executor, *newcomer.tls.context, std::move(stream));
    if (!secured.has_value()) return false;
    newcomer.stream = *std::move(secured);
    return true;
  }
  if (!newcomer.secured && newcomer.tls.is_enforced) {
    refusals_.Note(runtime_, *stream, tls::RefusalWarnings::kPlainText);
    return false;
  }
  if (first == http2::kPrefaceStart) {
    StartSession(std::move(stream), std::move(newcomer.slot));
  } else {
    relay_.Add(std::move(stream), std::move(newcomer.slot));
  }
  return false;
}

void Ports::StartSession(std::unique_ptr<runtime::Stream> stream, SlotPtr slot) {
  const bool is_outsider =
      !protected_mode_.Serves({.caller = stream->peer().ip, .dialed = stream->local().ip});
  const auto session = http2::Session::Start(runtime_.executor(), http2::Session::Role::kServer,
                                             std::move(stream), *this, options_);
  const GrpcConnection& connection =
      sessions_.emplace(session->id(), GrpcConnection{session, std::move(slot), is_outsider})
          .first->second;
  WatchStranger(connection, runtime::StrangerPolicy::kMustAuthenticate);
  if (config_.inner_user.empty() && !is_outsider) connection.slot->Trust();
}

void Ports::WatchStranger(const GrpcConnection& connection, runtime::StrangerPolicy policy) {
  const size_t free_bytes = policy == runtime::StrangerPolicy::kMayStay ? kBytesOfHealthCalls : 0;
  const auto held_bytes = [own = connection.session.get(), free_bytes]() -> std::optional<size_t> {
    if (own->is_authenticated()) return std::nullopt;
    const size_t bytes = own->BufferedBytes();
    return bytes > free_bytes ? bytes : 0;
  };
  const auto close = [session = connection.session] {
    session->Close(Error(ErrorCode::kResourceExhausted, "the peer is a stranger, or has no room"));
  };
  limiter_.Watch(*connection.slot, {.policy = policy, .held_bytes = held_bytes, .close = close});
}

void Ports::CallBegan(const http2::CallPtr& call) {
  if (!Health::Serves(*call)) return service_.CallBegan(call);
  // PROXY-32: a load balancer keeps the connection of its health checks, and signs nothing.
  const GrpcConnection& connection = sessions_.at(call->session_id());
  if (connection.slot->is_stranger()) WatchStranger(connection, runtime::StrangerPolicy::kMayStay);
}

void Ports::MessageArrived(const http2::CallPtr& call, std::string_view message) {
  if (Health::Serves(*call)) return health_.MessageArrived(call, message);
  if (protected_mode_.is_on() && sessions_.at(call->session_id()).is_outsider) {
    std::string remark = protected_mode_.Refuse("a gRPC call", call->peer().ip);
    return RefuseCall(*call, message, {v2::UNAUTHORIZED, std::move(remark)});
  }
  service_.MessageArrived(call, message);
}

void Ports::SessionEnded(http2::Session& session, const Error& why) {
  RMQ_LOG(runtime_.log(), kDebug, "proxy", "{}: {}", session.peer().ToString(), why.ToString());
  const Tick now = runtime_.executor().Now();
  if (why.code() == ErrorCode::kResourceExhausted && now >= next_warning_) {
    next_warning_ = now + minutes(1);
    RMQ_LOG(runtime_.log(), kWarn, "proxy",
            "the connection of {} is closed: {}. No other one is logged for a minute",
            session.peer().ToString(), why.message());
  }
  service_.SessionEnded(session);
  sessions_.erase(session.id());
}

void Ports::Drain() {
  newcomers_.clear();
  for (const auto& [id, connection] : sessions_) connection.session->Drain();
}

bool Ports::is_idle() const {
  return std::ranges::all_of(sessions_,
                             [](const auto& entry) { return entry.second.session->drained(); });
}

void Ports::Close() {
  const Error why(ErrorCode::kClosed, "the proxy stops");
  while (!sessions_.empty()) sessions_.begin()->second.session->Close(why);
}

}  // namespace rmq::proxy
