#include "access/delegation.h"

#include <fmt/format.h>

#include "base/assert.h"
#include "base/text.h"
#include "wire/json_bean.h"

namespace rmq::access {
namespace {

constexpr std::string_view kDenialField = "accessDenied";

}  // namespace

std::string Proxied::SignedText() const {
  return fmt::format("proxied {} {}", source.ToString(), static_cast<int>(level));
}

std::string Proxied::ToString() const {
  return fmt::format("{} {} {} {}", source.ToString(), static_cast<int>(level), signature,
                     proxy_user);
}

std::optional<Proxied> Proxied::Parse(std::string_view text) {
  const Result<IpAddress> source = IpAddress::Parse(TakePart(text, ' '));
  const std::string_view level = TakePart(text, ' ');
  const std::string_view signature = TakePart(text, ' ');
  if (!source.has_value() || (level != "0" && level != "1" && level != "2")) return std::nullopt;
  return Proxied{.source = *source,
                 .level = static_cast<Level>(level.front() - '0'),
                 .proxy_user = std::string(text),
                 .signature = std::string(signature)};
}

wire::RemotingCommand MakeDenial(const wire::RemotingCommand& request, std::string remark) {
  wire::RemotingCommand denial =
      wire::MakeResponse(request, wire::ResponseCode::kNoPermission, std::move(remark));
  if (request.ext_fields.Find(kProxiedField).has_value()) denial.ext_fields.Set(kDenialField, true);
  return denial;
}

bool IsDenial(const wire::RemotingCommand& answer) {
  return answer.ext_fields.Find(kDenialField).has_value();
}

Question QuestionAbout(const Principal& client, Level level) {
  RMQ_ASSERT(!client.is_server());
  Proof proof = client.proof() == nullptr ? Proof() : *client.proof();
  return {.level = static_cast<int32_t>(level),
          .signature = std::move(proof.signature),
          .signed_text = std::move(proof.signed_text),
          .source = client.source().ToString(),
          .user = std::move(proof.user)};
}

Question QuestionAbout(const wire::RemotingCommand& request, const IpAddress& source) {
  return QuestionAbout(Principal::Client(source, Proof::Of(request)), Level::kOpen);
}

wire::RemotingCommand MakeQuestionRequest(const Question& question) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kAuthGetAcl);
  request.ext_fields.Set(kQuestionField, true);
  request.body = Bytes::Copy(wire::ToJson(question));
  return request;
}

}  // namespace rmq::access
