// GroupAdmin's answers that compare offsets: those of groups, and those of a group's members.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "broker/admin/group_admin.h"
#include "wire/client_headers.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"

namespace rmq::broker {
namespace {

constexpr seconds kMemberOffsetsTimeout{3};

}  // namespace

// BROKER-ADMIN-20.
Answer GroupAdmin::CorrectionOffsets(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryCorrectionOffsetHeader>());
  std::set<std::string_view> left_out;
  for (std::string_view list = header.filter_groups; !list.empty();) {
    left_out.insert(TakePart(list, ','));
  }
  wire::QueryCorrectionOffsetBody body;
  std::map<int32_t, int64_t>& least = body.correction_offsets;
  for (const auto& [group, offsets] : metadata_.cursors().OfTopic(header.topic)) {
    if (left_out.contains(group)) continue;
    for (const auto& [queue_id, offset] : offsets->Offsets()) {
      if (store_.MinOffset(header.topic, queue_id) > QueueOffset{offset}) continue;
      int64_t& known = least.try_emplace(queue_id, offset).first->second;
      known = std::min(known, offset);
    }
  }
  for (auto& [queue_id, offset] : least) {
    const auto compared =
        metadata_.cursors().OffsetOf(header.compare_group, header.topic, queue_id);
    if (compared.has_value() && offset > compared->value) offset = INT64_MAX;
  }
  return request.OkWithJson(body);
}

// BROKER-ADMIN-21.
Answer GroupAdmin::AskForOffsets(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumerStatusRequestHeader>());
  std::vector<std::pair<std::string, ConnectionPtr>> members;
  if (const ConsumerGroup* group = metadata_.clients().FindConsumers(header.group)) {
    for (const std::string& client_id : group->MemberIds()) {
      if (!header.client_addr.empty() && header.client_addr != client_id) continue;
      members.emplace_back(client_id, group->FindMember(client_id)->connection);
    }
  }
  if (members.empty()) {
    return request.Refuse(
        wire::ResponseCode::kSystemError,
        fmt::format("No Any Consumer online in the consumer group: [{}]", header.group));
  }
  wire::GetConsumerStatusBody all;
  for (const auto& [client_id, connection] : members) {
    wire::RemotingCommand question = wire::MakeRequest(
        wire::RequestCode::kGetConsumerStatusFromClient,
        wire::GetConsumerStatusRequestHeader{.topic = header.topic, .group = header.group});
    question.header_type = wire::HeaderType::kJson;
    Context timed = ctx.WithTimeout(kMemberOffsetsTimeout);
    const auto answer = connection->Call(timed, std::move(question));
    RMQ_TRY(ctx.Check());
    if (!answer.has_value() || answer->response_code() != wire::ResponseCode::kSuccess) continue;
    auto own = wire::FromJson<wire::GetConsumerStatusBody>(answer->body);
    if (own.has_value()) all.consumer_table[client_id] = std::move(own->message_queue_table);
  }
  return request.OkWithJson(all);
}

}  // namespace rmq::broker
