#include "broker/consume/assignments.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/members/member_rules.h"
#include "wire/assignment.h"
#include "wire/name_rules.h"
#include "wire/pop_headers.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

using DivideQueues = decltype(&wire::QueuesAveragely);

// POP-16. REQUIRES: `members` contains `self`.
std::vector<MessageQueue> QueuesToPop(const std::string& self, std::vector<MessageQueue> queues,
                                      const std::vector<std::string>& members, int32_t share,
                                      DivideQueues divide) {
  std::set<MessageQueue> own;
  const auto index = static_cast<size_t>(std::ranges::find(members, self) - members.begin());
  if (share <= 0 || share >= std::ssize(members) - 1 || queues.empty()) {
    for (const MessageQueue& queue : queues) {
      own.insert({queue.topic, queue.broker_name, wire::kAllQueues});
    }
  } else if (members.size() > queues.size()) {
    own.insert(queues[index % queues.size()]);
  } else {
    for (size_t i = index; i <= index + share; ++i) {
      const auto of_member = divide(members[i % members.size()], queues, members);
      own.insert(of_member.begin(), of_member.end());
    }
  }
  return {own.begin(), own.end()};
}

}  // namespace

RequestMode Assignments::ModeOf(const std::string& topic, const std::string& group) const {
  if (const RequestMode* chosen = metadata_.request_modes().Find(topic, group)) return *chosen;
  if (wire::IsRetryTopic(topic)) return {};
  return {.mode = self_.config.default_message_request_mode,
          .pop_share_queue_num = self_.config.default_pop_share_queue_num};
}

Answer Assignments::QueryAssignment(Context& ctx, Request& request) {
  RMQ_TRY(const auto query, request.DecodeJson<wire::QueryAssignmentRequestBody>());
  const bool shares = query.message_model != wire::MessageModel::kBroadcasting &&
                      self_.config.server_load_balancer_enable;
  if (shares && query.strategy_name != "AVG" && query.strategy_name != "AVG_BY_CIRCLE") {
    return request.Refuse(
        ResponseCode::kSystemError,
        fmt::format("strategy {}: brokers know AVG and AVG_BY_CIRCLE; others need "
                    "setClientRebalance(true)",
                    query.strategy_name));
  }
  wire::QueryAssignmentResponseBody answer;
  const auto route = peers_.FetchRoute(ctx, query.topic);
  const ConsumerGroup* group = metadata_.clients().FindConsumers(query.consumer_group);
  if (!route.has_value() || (shares && group == nullptr)) return request.OkWithJson(answer);
  answer.assignments.emplace();
  std::vector<MessageQueue> queues = wire::ReadableQueues(*route, query.topic);
  RequestMode mode = ModeOf(query.topic, query.consumer_group);
  // Each member of a broadcasting group gets every message.
  if (query.message_model == wire::MessageModel::kBroadcasting) mode = {};
  if (shares) {
    if (!group->members.contains(query.client_id)) return request.OkWithJson(answer);
    const auto divide = query.strategy_name == "AVG" ? wire::QueuesAveragely : wire::QueuesByCircle;
    queues =
        mode.mode == "POP"
            ? QueuesToPop(query.client_id, std::move(queues), group->MemberIds(),
                          mode.pop_share_queue_num, divide)
            : divide(query.client_id, queues,
                     MembersToDivideAmong(metadata_, query.consumer_group, *group,
                                          group->FindMember(query.client_id)->connection->id()));
  }
  for (MessageQueue& queue : queues) answer.assignments->push_back({std::move(queue), mode.mode});
  return request.OkWithJson(answer);
}

Answer Assignments::SetRequestMode(Context& ctx, Request& request) {
  RMQ_TRY(const auto wanted, request.DecodeJson<wire::SetMessageRequestModeRequestBody>());
  if (wire::IsRetryTopic(wanted.topic)) {
    return request.Refuse(ResponseCode::kNoPermission, "a retry topic has no mode of its own");
  }
  if (metadata_.topics().Find(wanted.topic) == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", wanted.topic));
  }
  if (wanted.mode != "PULL" && wanted.mode != "POP") {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("mode {}: must be PULL or POP", wanted.mode));
  }
  if (catalog_.IsCopyForDeletedGroup(request, wanted.consumer_group)) return request.Ok();
  if (metadata_.groups().FindOrCreate(wanted.consumer_group) == nullptr) {
    return request.Refuse(
        ResponseCode::kSubscriptionGroupNotExist,
        fmt::format("subscription group [{}] does not exist", wanted.consumer_group));
  }
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  RMQ_TRY(catalog_.Commit(ctx, change, {EntryOf(wanted)}, &request));
  return request.Ok();
}

Answer Assignments::ListRequestModes(Request& request) {
  return request.OkWithJson(metadata_.request_modes().all());
}

}  // namespace rmq::broker
