// MessageContents makes the messages of the swarm, and says how a received one differs from the one
// that was made. Body, tag, keys, properties and flag derive from the message's id, apart from what
// its sender chooses. It draws nothing. SWARM-49, ORACLE-69.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

#include "client/message.h"

namespace rmq::simtest {

// No record of a message that is made here is larger. It fits into the smallest CommitLog file.
inline constexpr int64_t kLargestRecordBytes = 13'000;

// gRPC has no field for a message's flag.
enum class ClientProtocol : uint8_t { kRemoting, kGrpc };

// What a sender decides itself. An empty optional derives from the id.
struct MessageChoices {
  std::optional<size_t> padding;  // bytes of the body beside the id
  bool may_be_large = true;       // Then the id may override `padding`.
  std::optional<std::string> tag;
  int price = 0;  // a property for SQL filters; 0: none
  std::string message_group;
  ClientProtocol sent_by = ClientProtocol::kRemoting;
};

class MessageContents {
 public:
  // The body begins with `id` and a blank, and `id` is the first key.
  client::Message Make(const std::string& id, std::string topic, MessageChoices choices = {});

  // Both are empty if nothing differs, or if `id` was not made here.
  [[nodiscard]] std::string BodyDifference(const std::string& id, std::string_view body) const;
  // Of tag, keys, message group, properties and flag. The names of a sender's properties begin with
  // a small letter. Other names are those of clients, proxies and brokers, which may add them.
  [[nodiscard]] std::string FieldDifference(const std::string& id,
                                            const client::MessageExt& received,
                                            ClientProtocol received_by) const;

 private:
  std::unordered_map<std::string, MessageChoices> choices_;  // by id
};

}  // namespace rmq::simtest
