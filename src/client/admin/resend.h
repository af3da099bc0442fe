// Resends a dead letter to its own consumer group alone, for the Console and for mqadmin. The copy
// keeps its id, is due at once, and has all its retries again. The dead letter stays where it is.
// Errors: admin.h. Rule CONSOLE-13.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "client/client_instance.h"
#include "client/producer/send_request.h"
#include "wire/survey.h"

namespace rmq::client {

// A consumer group as the status snapshot of one broker shows it.
struct GroupAtBroker {
  std::string address;  // It is empty if the broker does not respond.
  const wire::SurveyedGroup* row = nullptr;
};

// Fails with kRejected if a consumer group that pops does so in order, because its members would
// never get the copy. It may ask the members, for at most a second.
Result<void> CheckPopsWithoutOrder(Context& ctx, ClientInstance& client,
                                   std::span<const GroupAtBroker> group);

// MSG-64: %RETRY%a_b_c may hold the retries of the consumer group a, a_b or a_b_c.
bool MayOwnRetryTopic(std::string_view group, std::string_view retry_topic,
                      const std::function<bool(std::string_view)>& topic_exists);

struct ResendTarget {
  std::string group;
  bool pops = false;
  std::string address;   // The master that has the dead letter.
  bool is_ours = false;  // That master is not Apache's broker.
  // Returns another consumer group for which MayOwnRetryTopic holds, if there is one.
  std::function<std::optional<std::string_view>(std::string_view retry_topic)> other_owner;
};

struct PreparedResend {
  SendRequest request;
  MessageQueue queue;
};

// Makes the copy for SendToBroker. For a consumer group that pops, it also creates the retry topic.
// kRejected: the copy would reach another consumer group, or none.
Result<PreparedResend> PrepareResend(Context& ctx, ClientInstance& client,
                                     const ProducerOptions& options, const ResendTarget& target,
                                     MessageExt dead_letter);

struct StoredCopy {
  // With any other code, the copy is stored, but not yet flushed or replicated.
  wire::ResponseCode code = wire::ResponseCode::kSuccess;
  wire::SendMessageResponseHeader header;
};

// Makes one attempt at the master with this address. A Producer is not used, because its route may
// be half a minute old, and it would create a topic that it does not find.
Result<StoredCopy> SendToBroker(Context& ctx, ClientInstance& client, const std::string& address,
                                const SendRequest& request, const MessageQueue& queue);

}  // namespace rmq::client
