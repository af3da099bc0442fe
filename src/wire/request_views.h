// The requests that clients pipeline, as views of their frames. A RequestRun owns what they point
// to. No I/O. Rule WIRE-20.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "wire/pop_headers.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"
#include "wire/sent_properties.h"

namespace rmq::wire {

// What a proxy says about its client (ACCESS-13): the values of kProxiedField and kProofField.
struct ProxyFields {
  std::optional<std::string_view> proxied_for;
  std::optional<std::string_view> client_proof;
  bool operator==(const ProxyFields&) const = default;
};

// One request of SEND_MESSAGE (10, 310) or SEND_BATCH_MESSAGE (320).
struct Send {
  SendHeaderView header;
  Slice body;
  Slice frame;  // empty if it was not decoded in place
  RequestCode code = RequestCode::kSendMessageV2;
  int32_t opaque = 0;
  HeaderType header_type = HeaderType::kJson;
  bool is_oneway = false;
  bool is_proxied = false;  // It has the field kProxiedField.
  // It has only usual fields, and the run's SignatureCheck has accepted it.
  bool is_verified = false;
  ProxyFields proxy_fields;  // empty unless it is both proxied and verified

  // The run fills these. There is a digest only for a single message that is stored under its own
  // topic, with its own properties.
  SentProperties sent;
  std::optional<MessageDigest> digest;

  [[nodiscard]] bool is_batch() const {
    return header.batch || code == RequestCode::kSendBatchMessage;
  }
};

// One request of ACK_MESSAGE. Its members are as those of a Send.
struct Ack {
  AckHeaderView header;
  Slice body;
  Slice frame;
  RequestCode code = RequestCode::kAckMessage;
  int32_t opaque = 0;
  HeaderType header_type = HeaderType::kJson;
  bool is_oneway = false;
  bool is_proxied = false;
  bool is_verified = false;
  ProxyFields proxy_fields;
};

// What a Connection needs to know of the request to answer it.
template <typename View>
RemotingCommand RequestWithoutFields(const View& request) {
  return {.code = static_cast<int32_t>(request.code),
          .opaque = request.opaque,
          .flag = request.is_oneway ? RemotingCommand::kOnewayFlag : 0,
          .header_type = request.header_type};
}

}  // namespace rmq::wire
