// What access control reads from strangers and from files (spec/access.md). Nothing passes as
// signed or sealed, and policies that are read are written and read again.
#include <string_view>

#include "access/delegation.h"
#include "access/options.h"
#include "access/seal.h"
#include "base/assert.h"
#include "config/plain_acl.h"

namespace {

void CheckPolicies(const rmq::access::Policies& policies) {
  const auto infos = policies.ToInfos();
  RMQ_ASSERT(rmq::access::Policies::From(infos).value().ToInfos() == infos);
  const auto decision = policies.Decide({rmq::access::ResourceType::kTopic, "T", rmq::access::kPub},
                                        rmq::IpAddress::Loopback());
  RMQ_ASSERT(!decision.allowed || decision.entry->allows);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace access = rmq::access;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  access::SigningKey key("a secret that no input knows");
  if (const auto request = rmq::wire::DecodeFrame(rmq::Bytes::Copy(text)); request.has_value()) {
    RMQ_ASSERT(!key.HasSigned(*request));
  }
  if (const auto header = access::ParseGrpcAuthorization(text)) {
    RMQ_ASSERT(!key.HasSignedText(header->user, header->signature));
  }
  if (const auto proxied = access::Proxied::Parse(text)) {
    RMQ_ASSERT(!key.HasSignedText(proxied->SignedText(), proxied->signature));
  }
  RMQ_ASSERT(!access::Unseal("secret", "alice", text).has_value());
  if (const auto acl = rmq::wire::DecodeAclInfo(text); acl.has_value()) {
    if (const auto policies = access::Policies::From(acl->policies)) CheckPolicies(*policies);
  }
  if (const auto file = rmq::config::ParsePlainAcl("plain_acl.yml", text); file.has_value()) {
    for (const rmq::config::PlainAccount& account : file->accounts) CheckPolicies(account.policies);
  }
  return 0;
}
