#include "rigs/broker/judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "access/signature.h"
#include "base/assert.h"
#include "base/parse_integer.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/message.h"
#include "wire/message_properties.h"

namespace rmq::simtest::rigs {
namespace {

using enum wire::ResponseCode;

constexpr seconds kCallTimeout{8};

// What a broker may say when its disk or its replicas fail it. The request may have had its effect.
bool IsFailure(const Result<wire::RemotingCommand>& response) {
  constexpr std::array kFailures = {kSystemError,      kSystemBusy,        kFlushDiskTimeout,
                                    kGoAway,           kFlushSlaveTimeout, kServiceNotAvailable,
                                    kSlaveNotAvailable};
  return !response.has_value() || std::ranges::contains(kFailures, response->response_code());
}

Reply Predict(const Command& command, Span time, Reference& state) {
  state.AdvanceTo(time);
  if (command.password.has_value() && !state.Permits(*command.password, command.needs)) {
    return {kNoPermission};
  }
  return command.predict(state);
}

std::string InWords(const Reply& reply) {
  return fmt::format("[{} {}]", wire::ResponseCodeName(reply.code), reply.facts);
}

std::string Difference(const Command& command, const Reply& got, const Reply& right) {
  return fmt::format(" ({}: got {}, expected {})", command.text, InWords(got), InWords(right));
}

}  // namespace

std::string PasswordNumber(int number) {
  return fmt::format("password-{}", number);
}

Judge::Judge(History& history, bool signs) : history_(history), signs_(signs) {
  for (int i = 0; i <= kClientCount; ++i) {
    remoting::RequestHandler* const handler = this;
    clients_.push_back(std::make_unique<remoting::Client>(history.sim().runtime(), handler));
  }
}

Judge::~Judge() {
  for (const auto& client : clients_) client->Close(history_.ctx());
}

void Judge::HandleRequest(const std::shared_ptr<remoting::Connection>& /*connection*/,
                          wire::RemotingCommand request) {
  if (request.request_code() != wire::RequestCode::kCheckTransactionState) return;
  const auto header = wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(request).value();
  const wire::PropertiesView properties(wire::DecodeStoredMessage(request.body.view())->properties);
  const auto number = properties.Find(wire::kPropertyTransactionCheckTimes).value_or("");
  checks_.push_back({.message_id = header.msg_id,
                     .time = history_.now(),
                     .queue_offset = header.tran_state_table_offset,
                     .log_offset = header.commit_log_offset,
                     .number = ParseInteger(number).value_or(0)});
}

void Judge::Change(const std::function<void(Reference&)>& change) {
  for (Reference& state : candidates_) change(state);
}

void Judge::ConnectTo(std::string address) {
  for (const auto& client : clients_) client->Disconnect(address_);
  address_ = std::move(address);
}

void Judge::Disconnect(int client) {
  clients_[client]->Disconnect(address_);
}

void Judge::Sign(std::optional<int> password, wire::RemotingCommand& request) const {
  if (!signs_) return;
  access::SignerFor({std::string(password.has_value() ? kNormalUser : kSuperUser),
                     PasswordNumber(password.value_or(0))})(request);
}

Result<wire::RemotingCommand> Judge::Ask(const std::string& address,
                                         wire::RemotingCommand request) {
  Sign(std::nullopt, request);
  std::optional<Result<wire::RemotingCommand>> response;
  runtime::Waiter waiter(history_.ctx());
  clients_.back()->CallAsync(address, std::move(request), seconds(1),
                             [&](Result<wire::RemotingCommand> got) {
                               response = std::move(got);
                               waiter.Wake();
                             });
  waiter.WaitForWake();
  return response.value_or(Fail(ErrorCode::kUnavailable));
}

Judge::Calls Judge::Begin(std::vector<Command> burst) {
  Calls calls;
  for (Command& command : burst) {
    const auto call = calls.emplace_back(std::make_shared<Call>(std::move(command)));
    call->time.from = history_.now();
    wire::RemotingCommand request = call->command.request;
    // Clients differ in that, and the broker has a decoder for each.
    request.header_type = static_cast<wire::HeaderType>(call->command.client % 2);
    Sign(call->command.password, request);
    clients_[call->command.client]->CallAsync(address_, std::move(request), kCallTimeout,
                                              [this, call](Result<wire::RemotingCommand> got) {
                                                call->response = std::move(got);
                                                call->time.until = history_.now();
                                                answered_.NotifyAll();
                                              });
  }
  return calls;
}

void Judge::Run(Command command) {
  std::vector<Command> burst;
  burst.push_back(std::move(command));
  Run(std::move(burst));
}

void Judge::Run(std::vector<Command> burst) {
  if (history_.is_violated()) return;
  Conclude(Begin(std::move(burst)), /*had_fault=*/false);
}

void Judge::RunWith(const Fault& fault, std::vector<Command> burst) {
  if (history_.is_violated()) return;
  RMQ_ASSERT(std::ranges::all_of(burst, &Command::may_be_cut_off));
  const Calls calls = Begin(std::move(burst));
  fault([&] {
    return std::ranges::all_of(calls, [](const auto& call) { return call->response.has_value(); });
  });
  Conclude(calls, /*had_fault=*/true);
}

// A poll that ends by its time must be empty, and any other must end before that.
bool Judge::IsInTime(Call& call, bool had_fault) {
  const wire::ResponseCode code = call.reply.value_or({}).code;
  const Ms took = call.time.until - call.time.from;
  const bool is_empty = code == kPullNotFound || code == kPollingTimeout;
  Ms& poll_time = call.command.poll_time;
  if (!is_empty && (code != kPullRetryImmediately || took < poll_time)) poll_time = 0;
  if (took >= poll_time && (had_fault || took <= poll_time + kLongestBurst)) return true;
  history_.Violate(
      "I15", fmt::format("a response is early or late ({}: after {} ms)", call.command.text, took));
  return false;
}

void Judge::Conclude(const Calls& calls, bool had_fault) {
  for (const auto& call : calls) {
    while (!call->response.has_value()) {
      if (!answered_.Wait(history_.ctx()).has_value()) return;
    }
  }
  for (const auto& call : calls) {
    const Command& command = call->command;
    const Result<wire::RemotingCommand> response = call->response.value_or({});
    if (had_fault && IsFailure(response)) {
      history_.Note(command.text + ": the outcome is unknown");
      call->time.until = history_.now();
      continue;
    }
    if (!response.has_value()) {
      return history_.Violate("I15", fmt::format("a request gets no response ({}: {})",
                                                 command.text, response.error().message()));
    }
    const Reply reply{response->response_code(), command.read ? command.read(*response) : ""};
    history_.Note(fmt::format("{}: {} {}", command.text, InWords(reply), response->remark));
    call->reply = reply;
    if (!IsInTime(*call, had_fault)) return;
  }
  // Most commands go alone and get a response. They need no search, and so no copy of the state.
  if (calls.size() == 1 && candidates_.size() == 1 && calls[0]->command.poll_time == 0) {
    if (const std::optional<Reply>& reply = calls[0]->reply) {
      const Reply right = Predict(calls[0]->command, calls[0]->time, candidates_[0]);
      candidates_[0].now = {};
      if (!right.Allows(*reply))
        Report(calls[0]->command, Difference(calls[0]->command, *reply, right));
      return;
    }
  }
  // A held pop may also have made dead letters when it came.
  Calls with_arrivals = calls;
  for (const auto& call : calls) {
    if (call->command.poll_time == 0 || call->reply.value_or({}).code != kPollingTimeout) continue;
    with_arrivals.emplace_back(std::make_shared<Call>(*call))->command.poll_time = 0;
  }
  std::vector<Reference> found;
  for (const Reference& state : candidates_) Search(state, with_arrivals, found);
  if (found.empty()) return ReportMismatch(calls);
  candidates_ = std::move(found);
}

// Adds to `found` the states that follow from each order of `left` that explains their responses.
void Judge::Search(Reference state, const Calls& left, std::vector<Reference>& found) {
  if (left.empty()) {
    state.now = {};
    if (!std::ranges::contains(found, state)) found.push_back(std::move(state));
    return;
  }
  for (auto next = left.begin(); next != left.end(); ++next) {
    const Command& command = (*next)->command;
    const auto is_ahead = [&](const std::shared_ptr<Call>& other) {
      return command.sends_to.has_value() && other->command.sends_to == command.sends_to &&
             other->command.client == command.client;
    };
    const auto was_not_held = [](const auto& other) { return other->command.poll_time == 0; };
    // A poll that was held to its end has seen the effects of all other commands.
    if (std::any_of(left.begin(), next, is_ahead) ||
        (command.poll_time > 0 && std::ranges::any_of(left, was_not_held))) {
      continue;
    }
    Calls rest = left;
    rest.erase(rest.begin() + (next - left.begin()));
    Reference after = state;
    const Reply right = Predict(command, (*next)->time, after);
    const std::optional<Reply>& reply = (*next)->reply;
    if (right.Allows(reply.value_or(right))) Search(std::move(after), rest, found);
    if (reply.has_value()) continue;
    Search(state, rest, found);
    if (right.code != kSuccess) continue;
    for (const auto& part : command.parts) {
      Reference partly = state;
      part(partly);
      Search(std::move(partly), rest, found);
    }
  }
}

void Judge::ReportMismatch(const Calls& calls) {
  Reference state = candidates_.front();
  std::string text;
  const Command* first = nullptr;
  for (const auto& call : calls) {
    const Reply right = Predict(call->command, call->time, state);
    const Reply reply = call->reply.value_or(right);
    if (right.Allows(reply)) continue;
    if (first == nullptr) first = &call->command;
    text += Difference(call->command, reply, right);
  }
  if (calls.size() > 1) text += ", and no other order of the burst fits";
  if (first == nullptr) return history_.Violate("I15", "a held poll was not woken" + text);
  Report(*first, text);
}

void Judge::Report(const Command& command, const std::string& difference) {
  history_.Violate(command.invariant,
                   fmt::format("the response to {} is wrong{}",
                               wire::RequestCodeName(command.request.code), difference));
}

}  // namespace rmq::simtest::rigs
