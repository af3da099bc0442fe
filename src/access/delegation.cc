#include "access/delegation.h"

#include <fmt/format.h>

#include "base/text.h"
#include "wire/base64.h"
#include "wire/json_bean.h"

namespace rmq::access {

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

Question QuestionAbout(const wire::RemotingCommand& request, const IpAddress& source) {
  const std::string_view signature = request.ext_fields.Find(kSignatureField).value_or("");
  return {.signature = UpperHexOf(wire::FromBase64(signature).value_or("")),
          .signed_text = SignedValuesOf(request),
          .source = source.ToString(),
          .user = std::string(request.ext_fields.Find(kUserField).value_or(""))};
}

wire::RemotingCommand MakeQuestionRequest(const Question& question) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kAuthGetAcl);
  request.ext_fields.Set(kQuestionField, true);
  request.body = Bytes::Copy(wire::ToJson(question));
  return request;
}

}  // namespace rmq::access
