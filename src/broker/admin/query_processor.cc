#include "broker/admin/query_processor.h"

#include <vector>

#include "base/marks.h"
#include "broker/common/wait_until_readable.h"
#include "wire/pull_headers.h"
#include "wire/record_checksum.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// What is left of a frame that every client takes, beside the header of an answer.
constexpr size_t kMaxBody = wire::kMaxFrameSize - 64 * 1024;

// BROKER-24: leaves the newest messages that go into one answer, at least one.
void KeepWhatFits(std::vector<Bytes>& messages) {
  size_t size = 0;
  for (size_t first = messages.size(); first-- > 0;) {
    size += messages[first].size();
    if (size <= kMaxBody || first + 1 == messages.size()) continue;
    messages.erase(messages.begin(), messages.begin() + static_cast<ptrdiff_t>(first) + 1);
    return;
  }
}

}  // namespace

Answer QueryProcessor::QueryMessage(Context& ctx, Request& request) {
  RMQ_TRY(auto header, request.Decode<wire::QueryMessageRequestHeader>());
  // A unique key names one message and its retries: the client's limit is for other keys.
  if (request.command().ext_fields.Find("_UNIQUE_KEY_QUERY") == "true") {
    header.max_num = self_.config.default_query_max_num;
  }
  auto found = store_.Query(ctx, header.topic, header.key, header.max_num,
                            WallTime{header.begin_timestamp}, WallTime{header.end_timestamp});
  if (!found.has_value()) {
    RMQ_REACHED("broker: a query fails");
    return RefuseFor(request, found.error());
  }
  if (auto refusal = guard_.KeepReadable(request, found->messages)) return refusal;
  KeepWhatFits(found->messages);
  const bool none = found->messages.empty();
  RMQ_SOMETIMES("broker: a query finds nothing", none);
  wire::RemotingCommand response =
      request.Refuse(none ? ResponseCode::kQueryNotFound : ResponseCode::kSuccess,
                     none ? "can not find message, maybe time range not correct" : std::string());
  wire::EncodeHeader(
      wire::QueryMessageResponseHeader{.index_last_update_timestamp = found->index_last_update.ms,
                                       .index_last_update_phyoffset = found->indexed_until.value},
      response.ext_fields);
  request.Reply(std::move(response), wire::WithoutRecordChecksums(found->messages));
  return remoting::kAnswersItself;
}

Answer QueryProcessor::ViewMessage(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ViewMessageRequestHeader>());
  const auto message = AwaitMessageAt(ctx, store_, CommitLogOffset{header.offset});
  if (!message.has_value()) {
    RMQ_REACHED("broker: no message has the id asked for");
    return RefuseWithoutMessage(request, CommitLogOffset{header.offset}, message.error());
  }
  wire::RemotingCommand response = request.Ok();
  response.ext_fields.Set("sizeInLog", fmt::to_string(message->size()));  // MSG-12
  request.Reply(std::move(response), {wire::WithoutRecordChecksum(*message)});
  return remoting::kAnswersItself;
}

}  // namespace rmq::broker
