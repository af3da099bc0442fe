#include "proxy/brokers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "access/response_proof.h"
#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::proxy {
namespace {

constexpr milliseconds kPauseBetweenAttempts{40};
constexpr seconds kProbeInterval{2};
constexpr seconds kProbeTimeout{3};

// Those who send requests bound their number; held polls are most of them.
constexpr remoting::ClientOptions kBrokerClientOptions = {
    .connection = {.max_pending_calls = 1 << 20, .close_when_silent = true},
    .connect_timeout = seconds(1)};

}  // namespace

bool IsPassingFailure(const Result<wire::RemotingCommand>& answer) {
  if (answer.has_value()) {
    return answer->response_code() == wire::ResponseCode::kGoAway ||
           answer->response_code() == wire::ResponseCode::kServiceNotAvailable;
  }
  return answer.error().code() != ErrorCode::kInvalidArgument &&
         answer.error().code() != ErrorCode::kResourceExhausted;
}

bool IsUnknownOutcome(const Error& error) {
  return error.code() == ErrorCode::kDeadlineExceeded ||
         error.code() == ErrorCode::kConnectionReset || error.code() == ErrorCode::kCancelled;
}

void Brokers::Listener::HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                                      wire::RemotingCommand request) {
  connection->Reply(request,
                    wire::MakeResponse(request, wire::ResponseCode::kRequestCodeNotSupported));
}

Brokers::Brokers(runtime::Runtime& runtime, std::vector<std::string> name_servers,
                 uint32_t max_frame_size, const ProxyConfig& config)
    : executor_(runtime.executor()),
      config_(config),
      listener_(max_frame_size),
      client_(runtime, &listener_, kBrokerClientOptions),
      delegate_(DelegateOver(client_)),
      name_server_client_(runtime, &listener_, kBrokerClientOptions),
      name_servers_(name_server_client_, std::move(name_servers), 0),
      routes_(runtime, name_servers_, route_options_, [](const std::string&) {}),
      resume_(executor_) {
  name_server_client_.SignWith(access::SignerFor(config.inner_user));
}

access::Delegate Brokers::DelegateOver(remoting::Client& client) const {
  return {std::bind_front(&remoting::Client::CallAsync, &client), config_.inner_user,
          config_.access_level()};
}

// --- which member ---

std::optional<std::string> Brokers::AddressOf(const std::string& broker) {
  const auto known = routes_.brokers().find(broker);
  if (known == routes_.brokers().end() || known->second.empty()) return std::nullopt;
  // The lowest id: the master, if there is one.
  const std::string& master = known->second.begin()->second;
  Choice& choice = choices_[broker];
  if (choice.master != master) choice.master = choice.current = master;
  return choice.current;
}

void Brokers::NoteFailure(const std::string& broker, const std::string& address,
                          const std::string& topic) {
  if (!topic.empty()) routes_.RefreshSoon(topic);
  if (AddressOf(broker) != address) return;
  const client::BrokerAddresses& members = routes_.brokers().at(broker);
  auto next = std::ranges::find(members, address, &client::BrokerAddresses::value_type::second);
  if (next == members.end() || ++next == members.end()) next = members.begin();
  RMQ_SOMETIMES("proxy: requests go to another member", next->second != address);
  Choice& choice = choices_[broker];
  choice.current = next->second;
  choice.failing = true;
}

bool Brokers::IsFailing(const std::string& broker) const {
  const auto choice = choices_.find(broker);
  return choice != choices_.end() && choice->second.failing;
}

// A held poll looks like a dead connection. A probe without an answer closes it (CONN-13).
void Brokers::Probe(Context& ctx) {
  while (ctx.SleepFor(kProbeInterval).has_value()) {
    std::erase_if(choices_,
                  [this](const auto& choice) { return !routes_.brokers().contains(choice.first); });
    for (const auto& [broker, choice] : choices_) {
      if (choice.failing || client_.Connected(choice.current)) ProbeMember(broker, choice.current);
      if (choice.current != choice.master) ProbeMember(broker, choice.master);
    }
  }
}

void Brokers::ProbeMember(const std::string& broker, const std::string& address) {
  delegate_.Call(address, access::Principal::Server(),
                 wire::MakeRequest(wire::RequestCode::kCheckClientConfig), kProbeTimeout,
                 [this, broker, address](Result<wire::RemotingCommand> answer) {
                   if (IsPassingFailure(answer)) return NoteFailure(broker, address, {});
                   const auto choice = choices_.find(broker);
                   if (choice == choices_.end() || choice->second.master != address) return;
                   choice->second.current = address;
                   choice->second.failing = false;
                 });
}

// --- requests ---

void Brokers::Send(BrokerRequest request, Done done) {
  request.command.header_type = wire::HeaderType::kRocketmq;
  ++under_way_;
  Attempt(std::make_unique<Errand>(std::move(request), std::move(done)));
}

void Brokers::Attempt(std::unique_ptr<Errand> errand) {
  const BrokerRequest& request = errand->request;
  const nanoseconds timeout = request.deadline - executor_.Now();
  std::optional<std::string> address = AddressOf(request.broker);
  if (!address.has_value() || timeout <= nanoseconds(0)) {
    Error error(ErrorCode::kUnavailable,
                address.has_value() ? "no time is left" : "no route names this broker");
    executor_.Defer([this, errand = std::move(errand), error = std::move(error)]() mutable {
      errand->address.clear();
      Conclude(std::move(errand), Fail(std::move(error)));
    });
    return;
  }
  errand->address = *address;
  wire::RemotingCommand command = request.command;
  // ACCESS-58. Any server in the routes could send the signed request on to a broker.
  if (request.principal.is_server() && !config_.inner_user.empty()) {
    access::BindToAddress(*address, command);
  }
  delegate_.Call(*address, request.principal, std::move(command), timeout,
                 [this, errand = std::move(errand)](Result<wire::RemotingCommand>&& got) mutable {
                   Conclude(std::move(errand), std::move(got));
                 });
}

void Brokers::Conclude(std::unique_ptr<Errand> errand, Result<wire::RemotingCommand>&& answer) {
  RMQ_ASSERT(under_way_ > 0);
  const BrokerRequest& request = errand->request;
  if (IsPassingFailure(answer) && !closed_) {
    NoteFailure(request.broker, errand->address, request.topic);
    const bool has_time = executor_.Now() + 2 * kPauseBetweenAttempts < request.deadline;
    if (has_time && (!request.try_again || request.try_again())) {
      RMQ_REACHED("proxy: a request is held for its broker");
      return Pause(std::move(errand));
    }
  } else if (const auto choice = choices_.find(request.broker); choice != choices_.end()) {
    choice->second.failing = false;
  }
  if (!answer.has_value()) answer = Fail(WithContext(answer.error(), request.broker));
  errand->done(std::move(answer));
  if (--under_way_ == 0) idle_.NotifyAll();
}

void Brokers::Pause(std::unique_ptr<Errand> errand) {
  paused_.push_back(std::move(errand));
  RMQ_SIM_ASSERT(std::cmp_less_equal(paused_.size(), under_way_));
  if (!resume_.armed()) resume_.Arm(executor_.Now() + kPauseBetweenAttempts, [this] { Resume(); });
}

void Brokers::Resume() {
  for (auto& errand : std::exchange(paused_, {})) Attempt(std::move(errand));
}

Result<wire::RemotingCommand> Brokers::Call(Context& ctx, BrokerRequest request) {
  std::optional<Result<wire::RemotingCommand>> outcome;
  runtime::Waiter waiter(ctx);
  Send(std::move(request), [&](Result<wire::RemotingCommand>&& answer) {
    outcome = std::move(answer);
    waiter.Wake();
  });
  waiter.WaitForWake();
  return *std::move(outcome);
}

std::vector<Result<wire::RemotingCommand>> Brokers::CallAll(Context& ctx,
                                                            std::vector<BrokerRequest> requests) {
  std::vector<Result<wire::RemotingCommand>> answers(requests.size());
  size_t awaited = requests.size();
  runtime::Waiter waiter(ctx);
  for (size_t i = 0; i < requests.size(); ++i) {
    Send(std::move(requests[i]), [&, i](Result<wire::RemotingCommand>&& answer) {
      RMQ_ASSERT(awaited > 0);
      answers[i] = std::move(answer);
      if (--awaited == 0) waiter.Wake();
    });
  }
  if (awaited > 0) waiter.WaitForWake();
  return answers;
}

void Brokers::Close(Context& ctx) {
  closed_ = true;
  routes_.Close(ctx);
  name_server_client_.Close(ctx);
  client_.Close(ctx);
  resume_.Disarm();
  Resume();
  // Each request now fails in the next turn.
  Context firm = ctx.WithoutEnd();
  while (under_way_ > 0) static_cast<void>(idle_.Wait(firm));
}

}  // namespace rmq::proxy
