#include "broker/consume/assignments.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/assignment.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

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
  const ConsumerGroup* group = clients_.FindConsumers(query.consumer_group);
  if (!route.has_value() || (shares && group == nullptr)) return request.OkWithJson(answer);
  answer.assignments.emplace();
  std::vector<MessageQueue> queues = wire::ReadableQueues(*route, query.topic);
  if (shares) {
    if (!group->members.contains(query.client_id)) return request.OkWithJson(answer);
    const auto divide = query.strategy_name == "AVG" ? wire::QueuesAveragely : wire::QueuesByCircle;
    queues = divide(query.client_id, queues, group->MemberIds());
  }
  for (MessageQueue& queue : queues) answer.assignments->push_back({std::move(queue)});
  return request.OkWithJson(answer);
}

// PULL is the mode of every group: there is nothing to store.
Answer Assignments::SetRequestMode(Request& request) {
  RMQ_TRY(const auto wanted, request.DecodeJson<wire::SetMessageRequestModeRequestBody>());
  if (wire::IsRetryTopic(wanted.topic)) {
    return request.Refuse(ResponseCode::kNoPermission, "a retry topic has no mode of its own");
  }
  if (topics_.Find(wanted.topic) == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", wanted.topic));
  }
  if (wanted.mode == "PULL") return request.Ok();
  return request.Refuse(ResponseCode::kSystemError,
                        fmt::format("mode {}: this broker has PULL alone", wanted.mode));
}

Answer Assignments::ListRequestModes(Request& request) {
  wire::RemotingCommand response = request.Ok();
  response.body = Bytes::Copy(R"({"messageRequestModeMap":{}})");
  return response;
}

}  // namespace rmq::broker
