// PreparedSend is the part of a send's work that needs no state of the broker: the header, the
// properties, the checksum and the index keys of its request, and the fields of its response.
//
// It is made and finished where the connection is read and written, which may be a network executor
// (CONN-21). In between it belongs to the SendProcessor.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "store/message_store.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"

namespace rmq::broker {

// What one pass over the properties of a send finds. `uniq_id` is a view of them.
struct SentProperties {
  explicit SentProperties(std::string_view properties);

  std::string_view uniq_id;
  bool waits_for_store = true;  // WAIT: the answer comes when the flush mode's promise holds
  bool prepared = false;
  // No name may ask for a delay, a timer, a priority, an order or a lite topic. The checks of
  // those, which each read the properties again, are left out then.
  bool ordinary = true;
};

// Enough for the properties that the broker adds, unless its region or cluster has a long name.
inline constexpr size_t kUsualBrokerPropertiesSize = 80;

// Appends those of a sender's properties that are stored.
void AppendKeptProperties(std::string& text, std::string_view sent);

// Each response to a send has these.
void AddBrokerFields(wire::ExtFields& fields, std::string_view region_id, bool trace_on);

struct PreparedSend final : wire::Attachment {
  explicit PreparedSend(const wire::RemotingCommand& request);
  PreparedSend(const PreparedSend&) = delete;
  PreparedSend& operator=(const PreparedSend&) = delete;

  // REQUIRES: `response` is filled.
  void AddResponseFields(wire::ExtFields& fields) override;

  Result<wire::SendMessageRequestHeader> header;
  SentProperties sent;
  bool batch = false;
  // These two are set for a single message whose topic and properties the broker does not change.
  std::optional<store::MessageDigest> digest;
  std::string kept_properties;

  // Filled by the SendProcessor.
  struct Response {
    store::PutResult stored;
    Endpoint store_host;
    std::string region_id;
    bool trace_on = false;
    std::string recall_handle;
  };
  Response response;
};

// Attaches a PreparedSend to `request` if it is a send.
void PrepareIfSend(wire::RemotingCommand& request);

}  // namespace rmq::broker
