#include "harness/model/offset_rule.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/pull_headers.h"
#include "wire/scaling.h"

namespace rmq::simtest {
namespace {

std::pair<std::string, MessageQueue> GroupAndQueueOf(const Exchange& call) {
  return {TextField(call.request, "consumerGroup"),
          {TextField(call.request, "topic"), call.broker_name(),
           static_cast<int32_t>(NumberField(call.request, "queueId"))}};
}

}  // namespace

void OffsetRule::Requested(const Exchange& call) {
  if (call.node < 0) return;
  const wire::RemotingCommand& request = call.request;
  switch (call.code()) {
    using enum wire::RequestCode;
    case kPullMessage:
    case kLitePullMessage:
      if (const auto reader = GroupAndQueueOf(call);
          records_.Commits(reader.first, reader.second).empty()) {
        first_pulls_[reader].insert(NumberField(request, "queueOffset"));
      }
      if ((NumberField(request, "sysFlag") & wire::kPullCommitsFlag) == 0) return;
      [[fallthrough]];
    case kUpdateConsumerOffset: {
      const auto [group, queue] = GroupAndQueueOf(call);
      return records_.AddCommit(group, queue, NumberField(request, "commitOffset"));
    }
    case kPopMessage:  // It also reads the group's retry topics (POP-20).
      moved_by_broker_.emplace(TextField(request, "consumerGroup"), "");
      return;
    case kInvokeBrokerToResetOffset:
      moved_by_broker_.emplace(TextField(request, "group"), TextField(request, "topic"));
      return;
    case kCloneGroupOffset:
      moved_by_broker_.emplace(TextField(request, "destGroup"), "");
      return;
    case kSeedConsumerOffsets:
      for (const auto& seed :
           wire::FromJson<wire::OffsetSeeds>(request.body).value_or(wire::OffsetSeeds()).seeds) {
        moved_by_broker_.emplace(seed.group, seed.topic);
      }
      return;
    default:
      return;
  }
}

bool OffsetRule::MayFollowExpired(const MessageQueue& queue, int64_t offset) {
  if (!cluster_.oracle().messages_have_expired()) return false;
  const KnownRecords::Places& places = records_.InQueue(queue);
  const auto before = places.find(offset - 1);
  if (before == places.end()) return true;
  // A follower may have forwarded the request.
  return std::ranges::any_of(
      cluster_.NodesOf(Cluster::BrokerNamed(queue.broker_name)), [&](int node) {
        const std::vector<int64_t> files = cluster_.LogOf(node).Files();
        return !files.empty() && before->second.subject.log_offset < files.front();
      });
}

void OffsetRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  if (call.node >= 0 && call.code() == wire::RequestCode::kUpdateConsumerOffset &&
      response.response_code() == wire::ResponseCode::kSubscriptionGroupNotExist) {
    refused_[GroupAndQueueOf(call)].insert(NumberField(call.request, "commitOffset"));
  }
  if (call.node < 0 || call.code() != wire::RequestCode::kQueryConsumerOffset ||
      response.response_code() != wire::ResponseCode::kSuccess) {
    return;
  }
  const auto [group, queue] = GroupAndQueueOf(call);
  const int64_t offset = NumberField(response, "offset");
  const std::set<int64_t>& committed = records_.Commits(group, queue);
  // A new group may be sent to the queue's first message, or to its end (CURSOR-2). The deletion of
  // a topic takes its offsets along, and a purge or retention moves its first message.
  const bool may_be_first = offset == 0 ||
                            cluster_.oracle().WasDeleted(queue.broker_name, queue.topic) ||
                            cluster_.oracle().WasPurged(queue.broker_name, queue.topic) ||
                            MayFollowExpired(queue, offset);
  const bool may_be_new =
      TextField(call.request, "setZeroIfNotFound") != "false" &&
      (std::ranges::includes(refused_[{group, queue}], committed) || offset <= *committed.begin());
  // CURSOR-4: the first pull fixes the start, at its offset or before.
  const std::set<int64_t>& pulled = first_pulls_[{group, queue}];
  const bool may_be_start = may_be_first || may_be_new || pulled.contains(offset) ||
                            (!pulled.empty() && offset < *pulled.begin());
  // MEMBERS-8: the broker moves a set on that is away.
  const bool may_be_handed_over = subscriptions_.HaveDiffered(group);
  if (committed.contains(offset) || may_be_start || wire::IsLmq(queue.topic) ||
      wire::IsSystemGroup(group) || moved_by_broker_.contains({group, queue.topic}) ||
      moved_by_broker_.contains({group, ""}) || may_be_handed_over) {
    return;
  }
  Oracle& oracle = cluster_.oracle();
  if (oracle.Excuses(Promise::kAsCommitted, {.broker = queue.broker_name, .group = group})) return;
  oracle.Report("I5", fmt::format("group {} has the offset {} in {}, which no client has committed",
                                  group, offset, ToString(queue)));
}

}  // namespace rmq::simtest
