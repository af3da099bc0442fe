#include "client/tracer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <tuple>

#include "base/text.h"
#include "wire/message_batch.h"

namespace rmq::client {
namespace {

constexpr size_t kMostTraceRecords = 8192;
constexpr size_t kMostTraceKeyBytes = 16 << 10;  // Keys are a property: 32 KiB for all.
constexpr milliseconds kTraceGathering{100};
// Apache's MessageType and ConsumeReturnType, by their numbers.
constexpr int kTracedNormal = 0;
constexpr int kTracedHalf = 1;
constexpr int kTracedDelayed = 3;
constexpr int kTracedSuccess = 0;
constexpr int kTracedFailure = 4;

// Apache's decoder fails on a record that ends with an empty field.
std::string_view OrNull(std::string_view text) {
  return text.empty() ? "null" : text;
}

int TracedType(wire::PropertiesView properties) {
  if (properties.Find(wire::kPropertyTransactionPrepared).has_value()) return kTracedHalf;
  for (const auto delay : {wire::kPropertyDelayTimeLevel, wire::kPropertyTimerDelayMs,
                           wire::kPropertyTimerDeliverMs}) {
    if (properties.Find(delay).has_value()) return kTracedDelayed;
  }
  return kTracedNormal;
}

}  // namespace

Tracer::Tracer(ClientInstance& client)
    : client_(client),
      topic_(client.options().trace_topic),
      producer_(Producer::Create(client, {.group = "_INNER_TRACE_PRODUCER"}).value()) {
  client.runtime().executor().Spawn(gate_, "trace", [this](Context& ctx) { Run(ctx); });
}

template <typename... Fields>
void Tracer::Add(std::string_view msg_id, std::string_view keys, const Fields&... fields) {
  if (records_.size() >= kMostTraceRecords) return;
  records_.push_back({.text = fmt::format("{}\x02", fmt::join(std::tie(fields...), "\x01")),
                      .keys = fmt::format("{} {}", msg_id, keys)});
  added_.NotifyAll();
}

int64_t Tracer::NowMs() const {
  return client_.runtime().clock().WallNow().ms;
}

void Tracer::Sent(const SendRequest& request, const SendResult& sent,
                  const wire::RemotingCommand& answer, std::string_view address, nanoseconds took) {
  const wire::SendMessageRequestHeader& header = request.header;
  if (header.topic == topic_ || answer.ext_fields.Find(wire::kPropertyTraceSwitch) == "false")
    return;
  const wire::BatchRecord alone{.body = request.body.view(), .properties = header.properties};
  wire::BatchReader batch(header.batch ? request.body.view() : Slice());
  std::string_view places = sent.offset_msg_id;
  for (std::string_view ids = sent.msg_id; !ids.empty();) {
    const wire::BatchRecord message = batch.Next().value_or(std::nullopt).value_or(alone);
    const wire::PropertiesView properties(message.properties);
    const std::string_view keys = properties.Find(wire::kPropertyKeys).value_or("");
    const std::string_view id = TakePart(ids, ',');
    Add(id, keys, "Pub", header.born_timestamp,
        answer.ext_fields.Find(wire::kPropertyMsgRegion).value_or("null"), header.producer_group,
        header.topic, id, properties.Find(wire::kPropertyTags).value_or("null"), OrNull(keys),
        address, message.body.size(), took / milliseconds(1), TracedType(properties),
        TakePart(places, ','), sent.status == SendStatus::kSendOk);
  }
}

bool Tracer::IsTraced(const MessageExt& message) const {
  return message.topic != topic_ && message.properties.Find(wire::kPropertyTraceSwitch) != "false";
}

std::string Tracer::Consuming(std::string_view group, std::span<const MessagePtr> messages) {
  std::string call = client_.uniq_ids().Next();
  for (const MessagePtr& message : messages) {
    if (!IsTraced(*message)) continue;
    Add(message->msg_id, message->keys(), "SubBefore", NowMs(),
        message->properties.Find(wire::kPropertyMsgRegion).value_or("null"), group, call,
        message->msg_id, message->reconsume_times, OrNull(message->keys()));
  }
  return call;
}

void Tracer::Consumed(std::string_view group, std::span<const MessagePtr> messages,
                      std::string_view call, bool success, nanoseconds took) {
  for (const MessagePtr& message : messages) {
    if (!IsTraced(*message)) continue;
    Add(message->msg_id, message->keys(), "SubAfter", call, message->msg_id, took / milliseconds(1),
        success, OrNull(message->keys()), success ? kTracedSuccess : kTracedFailure, NowMs(),
        group);
  }
}

void Tracer::Run(Context& ctx) {
  while (ctx.SleepFor(kTraceGathering).has_value()) {
    while (!records_.empty() && ctx.Check().has_value()) SendSome(ctx);
    static_cast<void>(added_.Wait(ctx));
  }
}

void Tracer::SendSome(Context& ctx) {
  const auto sending = sending_.Lock(ctx);
  if (!sending.has_value() || records_.empty()) return;
  std::string body;
  std::set<std::string> keys;
  for (size_t key_bytes = 0; !records_.empty(); records_.pop_front()) {
    const Record& record = records_.front();
    key_bytes += record.keys.size();
    if (key_bytes > kMostTraceKeyBytes && !body.empty()) break;
    body += record.text;
    for (std::string_view rest = record.keys; !rest.empty();) keys.emplace(TakePart(rest, ' '));
  }
  const auto sent = producer_->Send(
      ctx, {.topic = topic_, .body = Bytes::Copy(body), .keys = {keys.begin(), keys.end()}});
  if (!std::exchange(failing_, !sent.has_value()) && failing_) {
    RMQ_LOG(client_.runtime().log(), kWarn, "client", "traces are lost: {}",
            sent.error().ToString());
  }
}

void Tracer::Close(Context& ctx) {
  {
    Context limited = ctx.WithTimeout(ProducerOptions().send_timeout);
    while ((!records_.empty() || sending_.locked()) && limited.Check().has_value())
      SendSome(limited);
  }
  gate_.Close(ctx);
  producer_->Close(ctx);
}

}  // namespace rmq::client
