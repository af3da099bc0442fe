#include "access/principal.h"

#include <fmt/format.h>

#include "access/signature.h"
#include "base/text.h"
#include "wire/base64.h"

namespace rmq::access {

Proof Proof::Of(const wire::RemotingCommand& request) {
  const std::string_view signature = request.ext_fields.Find(kSignatureField).value_or("");
  return {.user = std::string(request.ext_fields.Find(kUserField).value_or("")),
          .signed_text = SignedValuesOf(request).append(request.body.text()),
          .signature = UpperHexOf(wire::FromBase64(signature).value_or(""))};
}

std::string Proof::ToString() const {
  return fmt::format("{},{},{}", wire::ToBase64(user), wire::ToBase64(signed_text),
                     wire::ToBase64(signature));
}

std::optional<Proof> Proof::Parse(std::string_view text) {
  Proof proof;
  for (std::string* part : {&proof.user, &proof.signed_text, &proof.signature}) {
    auto decoded = wire::FromBase64(TakePart(text, ','));
    if (!decoded.has_value()) return std::nullopt;
    *part = *std::move(decoded);
  }
  if (proof.user.empty()) return std::nullopt;
  return proof;
}

Principal Principal::Client(const IpAddress& source, Proof proof) {
  if (proof.user.empty()) return Anonymous(source);
  return {false, source, std::make_shared<const Proof>(std::move(proof))};
}

std::string_view Principal::user() const {
  return proof_ == nullptr ? std::string_view() : proof_->user;
}

}  // namespace rmq::access
