// SendRequest: what stays the same over all attempts of one send. Making one checks the message,
// names it, and compresses its body.
#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "client/client_id.h"
#include "client/message.h"
#include "client/producer/producer_options.h"
#include "runtime/runtime.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"

namespace rmq::client {

struct SendRequest {
  wire::RequestCode code = wire::RequestCode::kSendMessageV2;
  wire::SendMessageRequestHeader header;
  Bytes body;
  std::string msg_id;
  bool wants_reply = false;

  // The request for `queue`.
  wire::RemotingCommand For(const MessageQueue& queue) const;
};

bool IsDelayed(const Message& message);

// CLIENT-22. kInvalidArgument says what is wrong with the message, in the words of the Java client
// where it has some.
Result<void> CheckMessage(const Message& message, const ProducerOptions& options);

Result<SendRequest> MakeSendRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                    const ProducerOptions& options, const Message& message);

// The same without compression.
Result<SendRequest> MakeUncompressedRequest(runtime::Runtime& runtime, UniqIdSource& ids,
                                            const ProducerOptions& options, const Message& message);

// CLIENT-72: a half message, whose transaction has yet to end. kInvalidArgument: also one with a
// delay.
Result<SendRequest> MakeHalfRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                    const ProducerOptions& options, const Message& message);

// CLIENT-90: makes a request of it, whose reply `client_id` expects within `timeout`. Its
// correlation id is its msg_id. kInvalidArgument: the properties become too large.
Result<void> AskForReply(SendRequest& request, std::string_view client_id, milliseconds timeout);
// CLIENT-91. kInvalidArgument: also if `request` is none.
Result<SendRequest> MakeReplyRequest(Context& ctx, runtime::Runtime& runtime, UniqIdSource& ids,
                                     const ProducerOptions& options, const MessageExt& request,
                                     Message reply);

// CLIENT-25. All messages in one request: of one topic, without delay, with the same
// wait_store_ok. kInvalidArgument.
Result<SendRequest> MakeBatchRequest(runtime::Runtime& runtime, UniqIdSource& ids,
                                     const ProducerOptions& options,
                                     std::span<const Message> messages);

// What a consumer wants with a message that it has received.
struct Redelivery {
  const std::string& group;
  int32_t delay_level = 0;  // as in ConsumeContext
  int32_t max_reconsume = 0;
};
// CLIENT-47: the message as a new one of the group's retry topic. The broker puts it into the
// dead-letter topic if it was tried often enough, or if the delay level is below 0.
Result<SendRequest> MakeRetryRequest(Context& ctx, runtime::Runtime& runtime,
                                     const ProducerOptions& options, const MessageExt& message,
                                     const Redelivery& redelivery);

// A batch goes to one queue: kInvalidArgument if its messages' keys may want several.
Result<void> CheckOneShardingKey(std::span<const Message> messages);

}  // namespace rmq::client
