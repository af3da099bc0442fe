#include "remoting/broker_opinion.h"

#include <expected>
#include <string>
#include <utility>

#include "access/response_proof.h"
#include "wire/json_bean.h"

namespace rmq::remoting {
namespace {

// Clients wait 3 s for the server that asks.
constexpr milliseconds kMemberOpinionTimeout{700};
constexpr size_t kLargestUncheckedRequest = 16 << 10;

std::expected<access::Verdict, BrokerOpinion::Kind> FetchVerdict(Context& ctx, Client& client,
                                                                 const std::string& address,
                                                                 const access::Question& question,
                                                                 const ProofDemand& demand) {
  wire::RemotingCommand request = access::MakeQuestionRequest(question);
  std::string nonce;
  if (demand.applies_to(address)) {
    nonce = access::DrawNonce(demand.random);
    access::AskForProof(demand.options, nonce, address, request);
  }
  const auto answer = client.Call(ctx, address, std::move(request));
  if (!answer.has_value() || answer->response_code() == wire::ResponseCode::kServiceNotAvailable ||
      answer->response_code() == wire::ResponseCode::kSystemBusy ||
      answer->response_code() == wire::ResponseCode::kGoAway) {
    return std::unexpected(BrokerOpinion::Kind::kSilent);
  }
  if (!nonce.empty() && !access::ProvenLevel(demand.options, nonce, *answer).has_value()) {
    return std::unexpected(BrokerOpinion::Kind::kSilent);
  }
  auto verdict = wire::FromJson<access::Verdict>(answer->body);
  if (answer->response_code() != wire::ResponseCode::kSuccess || !verdict.has_value() ||
      verdict->reason.empty()) {
    return std::unexpected(BrokerOpinion::Kind::kNoVerdict);
  }
  return *std::move(verdict);
}

BrokerOpinion AskMember(Context& ctx, Client& client, const std::string& address,
                        const access::Question& question, const ProofDemand& demand) {
  // Only a broker without access control allows a caller without a name. Its verdict on `question`
  // does not show that, because it checks as much as the question's level demands.
  const auto on_stranger = FetchVerdict(
      ctx, client, address, {.even_without_master = question.even_without_master}, demand);
  if (!on_stranger.has_value()) return {.kind = on_stranger.error()};
  auto verdict = FetchVerdict(ctx, client, address, question, demand);
  if (!verdict.has_value()) return {.kind = verdict.error()};
  const bool is_open = on_stranger->allowed || verdict->unchecked;
  return {.kind = is_open ? BrokerOpinion::Kind::kOpen : BrokerOpinion::Kind::kClosed,
          .verdict = *std::move(verdict)};
}

}  // namespace

bool MayWaitForBrokers(const wire::RemotingCommand& request) {
  size_t bytes = request.body.size() + request.remark.size();
  for (const auto& field : request.ext_fields) bytes += field.key.size() + field.value.size();
  return bytes <= kLargestUncheckedRequest;
}

BrokerOpinion AskBroker(Context& ctx, Client& client, const wire::BrokerData& broker,
                        const access::Question& question, const ProofDemand& demand) {
  for (const auto& [id, address] : broker.broker_addrs) {
    Context timed = ctx.WithTimeout(kMemberOpinionTimeout);
    BrokerOpinion opinion = AskMember(timed, client, address, question, demand);
    if (opinion.kind != BrokerOpinion::Kind::kSilent) return opinion;
  }
  return {};
}

}  // namespace rmq::remoting
