#include "client/consumer/pull_call.h"

#include <fmt/format.h>

#include "client/answer_error.h"
#include "wire/pull_headers.h"

namespace rmq::client {
namespace {

using wire::RemotingCommand;
using wire::ResponseCode;

// The remark by which Apache's brokers from 5.1 tell a reset from an offset that is illegal.
constexpr std::string_view kResetRemark = "OFFSET_RESET";

// The subscription goes with every pull, so that a broker that was just started, and has heard no
// heartbeat yet, serves us. A pull never commits: one that is long under way could do so after the
// next owner of the queue (CLIENT-45).
RemotingCommand MakePull(const PullRequest& request) {
  const bool suspend = request.suspend > milliseconds(0);
  wire::PullMessageRequestHeader header;
  header.consumer_group = request.group;
  header.topic = request.queue.topic;
  header.queue_id = request.queue.queue_id;
  header.queue_offset = request.offset.value;
  header.max_msg_nums = request.max_count;
  header.max_msg_bytes = request.max_bytes;
  header.sys_flag = wire::kPullHasSubscriptionFlag | (suspend ? wire::kPullSuspendsFlag : 0);
  header.suspend_timeout_millis = request.suspend.count();
  header.subscription = request.subscription.expression;
  header.sub_version = request.subscription.version;
  header.expression_type = request.subscription.type;
  return wire::MakeRequest(wire::RequestCode::kPullMessage, header);
}

std::optional<PullStatus> PullStatusOf(ResponseCode code) {
  switch (code) {
    case ResponseCode::kSuccess:
      return PullStatus::kFound;
    case ResponseCode::kPullNotFound:
      return PullStatus::kNoNewMessage;
    case ResponseCode::kPullRetryImmediately:
      return PullStatus::kNoMatchedMessage;
    case ResponseCode::kPullOffsetMoved:
      return PullStatus::kOffsetIllegal;
    default:
      return std::nullopt;
  }
}

Result<PullResult> ReadAnswer(const PullRequest& request, const RemotingCommand& answer) {
  const auto what = [&] {
    return fmt::format("pull {} at {}", ToString(request.queue), request.offset.value);
  };
  const std::optional<PullStatus> status = PullStatusOf(answer.response_code());
  if (!status.has_value()) return Fail(AnswerError(what(), answer));
  RMQ_TRY(const auto header, wire::DecodeHeader<wire::PullMessageResponseHeader>(answer));
  PullResult result{.status = *status,
                    .next_begin_offset = QueueOffset{header.next_begin_offset},
                    .min_offset = QueueOffset{header.min_offset},
                    .max_offset = QueueOffset{header.max_offset},
                    .reset = answer.remark == kResetRemark,
                    .suggested_broker_id = header.suggest_which_broker_id};
  if (*status != PullStatus::kFound) return result;
  auto messages = DecodeMessages(answer.body, request.queue.broker_name);
  if (!messages.has_value()) return Fail(WithContext(std::move(messages).error(), what()));
  for (MessagePtr& message : *messages) {
    // CLIENT-10: the broker compared hashes.
    const bool by_tag = request.subscription.type == filter::kTagType;
    if (by_tag && !request.subscription.tags.MatchesTag(message->tags())) continue;
    message->queue = request.queue;
    message->min_offset = result.min_offset;
    message->max_offset = result.max_offset;
    RestoreTopic(request.group, *message);
    result.messages.push_back(std::move(message));
  }
  return result;
}

}  // namespace

Result<PullResult> PullMessages(Context& ctx, ClientInstance& client, const PullRequest& request,
                                nanoseconds timeout) {
  RMQ_TRY(const std::string address,
          client.BrokerAddress(ctx, request.queue.topic, request.queue.broker_name,
                               request.broker_id, /*only_this=*/false));
  const std::string& asked = request.filter_server.empty() ? address : request.filter_server;
  RMQ_TRY(const RemotingCommand answer, client.Call(ctx, asked, MakePull(request), timeout));
  RMQ_TRY(PullResult result, ReadAnswer(request, answer));
  result.from_master = address == client.routes().Address(request.queue.broker_name,
                                                          wire::kMasterId, /*only_this=*/true);
  return result;
}

}  // namespace rmq::client
