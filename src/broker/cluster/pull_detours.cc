#include "broker/cluster/pull_detours.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "wire/header_codec.h"
#include "wire/pull_headers.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

// Apache's clients ask for routes every 30 s.
constexpr seconds kDetourDuration{35};

}  // namespace

bool IsPull(const wire::RemotingCommand& request) {
  return request.request_code() == wire::RequestCode::kPullMessage ||
         request.request_code() == wire::RequestCode::kLitePullMessage;
}

std::optional<wire::RemotingCommand> EmptyPullAnswer(const wire::RemotingCommand& pull,
                                                     int64_t broker_id) {
  const auto header = wire::DecodeHeader<wire::PullMessageRequestHeader>(pull);
  if (!header.has_value()) return std::nullopt;
  wire::RemotingCommand answer = wire::MakeResponse(pull, wire::ResponseCode::kPullNotFound);
  wire::EncodeHeader(wire::PullMessageResponseHeader{.suggest_which_broker_id = broker_id,
                                                     .next_begin_offset = header->queue_offset,
                                                     .max_offset = header->queue_offset},
                     answer.ext_fields);
  return answer;
}

std::optional<wire::RemotingCommand> PullDetours::SendAway(uint64_t connection,
                                                           const wire::RemotingCommand& pull,
                                                           const std::vector<int64_t>& broker_ids) {
  const auto field = [&](std::string_view key) { return pull.ext_fields.Find(key).value_or(""); };
  const size_t attempt = attempts_[fmt::format("{} {} {} {}", connection, field("consumerGroup"),
                                               field("topic"), field("queueId"))]++;
  if (attempt >= broker_ids.size()) return std::nullopt;
  RMQ_REACHED("broker: a member that stops sends a consumer to another one");
  return EmptyPullAnswer(pull, broker_ids[attempt]);
}

void PullDetours::KeepHere(uint64_t connection, int64_t broker_id, Tick now) {
  own_broker_id_ = broker_id;
  kept_until_[connection] = now + kDetourDuration;
}

int64_t PullDetours::BrokerIdFor(uint64_t connection, Tick now) const {
  const auto kept = kept_until_.find(connection);
  return kept != kept_until_.end() && now < kept->second ? own_broker_id_ : wire::kMasterId;
}

}  // namespace rmq::broker
