#include "client/admin/resend.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/admin/admin_groups.h"
#include "client/admin/admin_topics.h"
#include "client/admin/message_origin.h"
#include "client/answer_error.h"
#include "wire/name_rules.h"

namespace rmq::client {
namespace {

constexpr seconds kTimeToAskMembers{1};

// POP-9: a member may pop in order although its consumer group is not orderly. Only the member can
// tell.
bool PopsInOrder(Context& ctx, ClientInstance& client, std::span<const GroupAtBroker> group) {
  const auto is_orderly = [](const GroupAtBroker& part) { return part.row->settings.orderly; };
  if (std::ranges::any_of(group, is_orderly)) return true;
  Context brief = ctx.WithTimeout(kTimeToAskMembers);
  bool has_members = false;
  for (const auto& [address, row] : group) {
    if (address.empty()) continue;
    for (const wire::SurveyedMember& member : row->members) {
      auto info = FetchConsumerRunningInfo(brief, client, address, row->name, member.client_id);
      if (!info.has_value() || info->properties["PROP_CONSUMEORDERLY"] != "true") return false;
      has_members = true;
    }
  }
  return has_members;
}

// POP-17: a consumer group pops this topic once it has an offset there. A reset is durable, unlike
// a commit.
Result<void> PreparePopRetryQueue(Context& ctx, ClientInstance& client, const ResendTarget& target,
                                  const MessageQueue& queue) {
  if (!target.is_ours) {
    return Fail(ErrorCode::kRejected, "Apache's broker takes no resend for members that pop");
  }
  if (const auto other = target.other_owner(queue.topic)) {
    return Fail(ErrorCode::kRejected,
                fmt::format("{} also belongs to the consumer group {}", queue.topic, *other));
  }
  RMQ_TRY(const auto offset, FetchConsumerOffset(ctx, client, target.address, target.group, queue));
  if (offset.has_value()) return {};
  RMQ_TRY(CreateTopic(ctx, client, target.address,
                      {.read_queue_nums = 1, .topic_name = queue.topic, .write_queue_nums = 1}));
  RMQ_TRY(const QueueOffset end, FetchMaxOffset(ctx, client, target.address, queue));
  RMQ_TRY(ResetQueueOffset(ctx, client, target.address, target.group, queue, end));
  return {};
}

}  // namespace

Result<void> CheckPopsWithoutOrder(Context& ctx, ClientInstance& client,
                                   std::span<const GroupAtBroker> group) {
  if (!PopsInOrder(ctx, client, group)) return {};
  return Fail(ErrorCode::kRejected, "members that pop in order read no retry topic");
}

bool MayOwnRetryTopic(std::string_view group, std::string_view retry_topic,
                      const std::function<bool(std::string_view)>& topic_exists) {
  const std::string_view origin = wire::NormalTopic(retry_topic, group);
  return (origin != retry_topic && topic_exists(origin)) || retry_topic == wire::RetryTopic(group);
}

Result<PreparedResend> PrepareResend(Context& ctx, ClientInstance& client,
                                     const ProducerOptions& options, const ResendTarget& target,
                                     MessageExt dead_letter) {
  dead_letter.topic = OriginOf(dead_letter);
  dead_letter.reconsume_times = -1;
  dead_letter.properties.Remove(wire::kPropertyReconsumeTime);
  dead_letter.properties.Remove(wire::kPropertyMaxReconsumeTimes);
  RMQ_TRY(SendRequest request,
          MakeRetryRequest(ctx, client.runtime(), options, dead_letter,
                           {.group = target.group, .delay_level = 1, .max_reconsume = 1}));
  wire::Properties properties = wire::Properties::Parse(request.header.properties);
  properties.Remove(wire::kPropertyDelayTimeLevel);
  request.header.properties = properties.ToString();
  if (target.pops) {
    request.header.topic = wire::PopRetryTopic(dead_letter.topic, target.group, /*version2=*/false);
  }
  MessageQueue queue{request.header.topic, dead_letter.queue.broker_name, 0};
  if (target.pops) RMQ_TRY(PreparePopRetryQueue(ctx, client, target, queue));
  return PreparedResend{std::move(request), std::move(queue)};
}

Result<StoredCopy> SendToBroker(Context& ctx, ClientInstance& client, const std::string& address,
                                const SendRequest& request, const MessageQueue& queue) {
  RMQ_TRY(const auto response, client.Call(ctx, address, request.For(queue)));
  using Code = wire::ResponseCode;
  const Code code = response.response_code();
  if (code != Code::kSuccess && code != Code::kFlushDiskTimeout &&
      code != Code::kFlushSlaveTimeout && code != Code::kSlaveNotAvailable) {
    return Fail(AnswerError("send to " + queue.broker_name, response));
  }
  RMQ_TRY(auto header, wire::DecodeHeader<wire::SendMessageResponseHeader>(response));
  return StoredCopy{code, std::move(header)};
}

}  // namespace rmq::client
