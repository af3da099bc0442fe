#include "broker/produce/send_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/marks.h"
#include "broker/config/message_type.h"
#include "broker/deferred/transactions.h"
#include "broker/intake/sent_again.h"
#include "broker/intake/sent_sizes.h"
#include "broker/intake/timed_message.h"
#include "broker/produce/prepared_send.h"
#include "broker/produce/retry_processor.h"
#include "wire/from_chars.h"
#include "wire/message.h"
#include "wire/message_batch.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

// A send between its arrival and its answer.
struct SendProcessor::Work {
  Work(Request& from, const BrokerConfig& own_config, DroppedMessages& drops)
      : request(std::move(from)),
        config(own_config),
        dropped(drops),
        send(static_cast<PreparedSend*>(request.TakeAttachment().release())) {
    if (send == nullptr) send = std::make_unique<PreparedSend>(request.command());
  }

  Request request;  // without its header fields and body
  const BrokerConfig& config;
  DroppedMessages& dropped;
  std::unique_ptr<PreparedSend> send;
  SentSizes sizes;
  bool in_transaction = false;
  MessageType type = MessageType::kNormal;
  bool makes_topic = false;

  void Fail(SendRefusal refusal) { Fail(refusal.code, std::move(refusal.remark)); }
  void Fail(ResponseCode code, std::string remark) {
    if (request.command().IsOneway()) {
      const auto header = send->header.value_or(wire::SendMessageRequestHeader());
      dropped.Report(DropReason::kOnewayRefused,
                     {.topic = header.topic, .properties = header.properties, .detail = remark});
    }
    wire::RemotingCommand response = request.Refuse(code, std::move(remark));
    AddBrokerFields(response.ext_fields, config.region_id, config.trace_on);
    request.Reply(std::move(response));
  }
};

namespace {

// Region, trace switch and cluster are the broker's to say, as in Java.
void AppendBrokerProperties(std::string& text, const BrokerConfig& config) {
  wire::AppendProperty(text, wire::kPropertyMsgRegion, config.region_id);
  wire::AppendProperty(text, wire::kPropertyTraceSwitch, config.trace_on ? "true" : "false");
  wire::AppendProperty(text, wire::kPropertyCluster, config.cluster_name);
}

std::optional<int64_t> NumberOf(std::string_view text) {
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = wire::FromChars(text.data(), end, number);
  if (error != std::errc{} || stop != end) return std::nullopt;
  return number;
}

// BROKER-93: the queue of a message with a priority, the greatest being the last queue's. One that
// is also ordered, timed or of a transaction has none, as in Java.
std::optional<int32_t> QueueByPriority(std::string_view properties,
                                       const wire::TopicConfig& topic) {
  if (!properties.contains(wire::kPropertyPriority)) return std::nullopt;
  const wire::PropertiesView view(properties);
  const auto text = view.Find(wire::kPropertyPriority);
  if (!text.has_value()) return std::nullopt;
  const auto priority = NumberOf(*text);
  if (!priority.has_value() || *priority < 0) return std::nullopt;
  if (AsksForDelay(view) || view.Find(wire::kPropertyShardingKey).has_value()) return std::nullopt;
  return static_cast<int32_t>(
      std::min<int64_t>(*priority, std::max(topic.write_queue_nums, 1) - 1));
}

// Older consumers pass on that the message was sent in a transaction. Dead letters wait for
// nothing.
void DropWhatRetriesDoNotHave(wire::SendMessageRequestHeader& header) {
  wire::Properties properties = wire::Properties::Parse(header.properties);
  if (wire::IsDlqTopic(header.topic)) properties.Remove(wire::kPropertyDelayTimeLevel);
  properties.Remove(wire::kPropertyTransactionPrepared);
  for (const std::string_view name : kTimesOfDelivery) properties.Remove(name);
  header.properties = properties.ToString();
  header.sys_flag = wire::WithTransactionType(header.sys_flag, wire::TransactionType::kNone);
}

}  // namespace

Answer SendProcessor::HandleSend(Request& request) {
  Take(request);
  return remoting::kAnswersItself;
}

void SendProcessor::Take(Request& request) {
  auto work = std::make_unique<Work>(request, self_.config, stats_.dropped);
  Bytes body = work->request.TakeBody();
  auto& header = work->send->header;
  SentProperties& sent = work->send->sent;
  if (!header.has_value()) {
    RMQ_REACHED("broker: a send can't be read");
    return work->Fail(ResponseCode::kSystemError, header.error().message());
  }
  work->sizes = {.body_bytes = body.size(), .properties_bytes = header->properties.size()};
  if (auto refusal = intake_.CheckRequest(*header)) return work->Fail(*std::move(refusal));
  if (auto refusal = intake_.CheckLoad()) return work->Fail(*std::move(refusal));
  const wire::TopicConfig* topic = CheckedTopic(*header, *work);
  if (topic == nullptr) return;
  if (wire::IsRetryOrDlqTopic(header->topic)) {
    DropWhatRetriesDoNotHave(*header);
    sent = SentProperties(header->properties);
  }
  if ((sent.prepared || !sent.ordinary) && ForgetEarlierWaits(*header)) {
    sent = SentProperties(header->properties);
  }
  // Some clients set the bits of the sysFlag alone. Stored with them, a message is in no
  // ConsumeQueue.
  work->in_transaction = sent.prepared || !wire::EntersConsumeQueue(header->sys_flag);
  work->type =
      TypeOfMessage(sent.ordinary ? std::string_view() : header->properties, work->in_transaction);
  const bool batch = work->send->batch;
  const SendKind kind{
      .batch = batch, .in_transaction = work->in_transaction, .ordinary = sent.ordinary};
  if (auto refusal = intake_.CheckMessage(*header, *topic, kind, body.view())) {
    return work->Fail(*std::move(refusal));
  }
  if (header->queue_id < 0) header->queue_id = AnyQueue(topic->write_queue_nums);
  if (!batch && !work->in_transaction && !sent.ordinary) {
    header->queue_id = QueueByPriority(header->properties, *topic).value_or(header->queue_id);
  }
  if (batch) {
    StoreBatch(std::move(work), std::move(body));
  } else {
    StoreOne(std::move(work), std::move(body));
  }
}

int32_t SendProcessor::AnyQueue(int32_t queue_count) {
  return static_cast<int32_t>(next_queue_++ % std::max(queue_count, 1));
}

// BROKER-1 to BROKER-3: permission, name and existence, in Java's order and with its codes.
const wire::TopicConfig* SendProcessor::CheckedTopic(wire::SendMessageRequestHeader& header,
                                                     Work& work) {
  const auto refuse = [&](SendRefusal refusal) {
    work.Fail(std::move(refusal));
    return nullptr;
  };
  const wire::TopicConfig* topic = metadata_.topics().Find(header.topic);
  if (auto refusal = intake_.CheckTopicName(header, topic)) return refuse(*std::move(refusal));
  const bool of_group = wire::IsRetryTopic(header.topic);
  if (of_group) {
    if (!RedirectToDlq(header, work)) return nullptr;
    topic = metadata_.topics().Find(header.topic);
  }
  work.makes_topic = topic == nullptr;
  if (topic == nullptr && of_group) {
    RMQ_REACHED("broker: a send makes the retry topic of its group");
    const bool unit_mode = header.unit_mode && wire::IsRetryTopic(header.topic);
    topic = &metadata_.topics().CreateForGroup(header.topic, 1, unit_mode);
  } else if (topic == nullptr) {
    RMQ_REACHED("broker: a send needs a new topic");
    topic = metadata_.topics().CreateForSend(header.topic, header.default_topic,
                                             header.default_topic_queue_nums, header.unit_mode);
  }
  if (topic == nullptr) {
    RMQ_REACHED("broker: a send to a topic that can't be made");
    return refuse({ResponseCode::kTopicNotExist,
                   fmt::format("topic[{}] not exist, apply first please!", header.topic)});
  }
  return topic;
}

// A consumer's own re-send to %RETRY%group goes to %DLQ%group once it was tried often enough. Who
// consumes in order sends only what it gives up; clients before 5.x with one try less. False:
// refused, and answered.
bool SendProcessor::RedirectToDlq(wire::SendMessageRequestHeader& header, Work& work) {
  const std::string group = header.topic.substr(wire::kRetryTopicPrefix.size());
  // POP-17: the name of such a retry topic is that of no group.
  const auto pops_it = [&](const std::string& reader) {
    return wire::NormalTopic(header.topic, reader) != header.topic;
  };
  if (metadata_.groups().Find(group) == nullptr &&
      std::ranges::any_of(metadata_.offsets().GroupsOf(header.topic), pops_it)) {
    return true;
  }
  const wire::SubscriptionGroupConfig* config = metadata_.groups().FindOrCreate(group);
  if (config == nullptr) {
    work.Fail(ResponseCode::kSubscriptionGroupNotExist,
              fmt::format("subscription group not exist, {}", group));
    return false;
  }
  const int32_t limit = header.max_reconsume_times.value_or(config->retry_max_times);
  const bool in_order = metadata_.queue_locks().AnyHeld(group);
  if (header.reconsume_times <= limit && !in_order) return true;
  RMQ_REACHED("broker: a consumer sends a message to the dead letters");
  const auto first = wire::PropertiesView(header.properties).Find(wire::kPropertyRetryTopic);
  const bool known = first.has_value() && metadata_.topics().Find(*first) != nullptr;
  ReportDeadLetter(stats_, group, known ? *first : header.topic, header.properties);
  header.topic = wire::DlqTopic(group);
  header.queue_id = 0;
  return true;
}

store::MessageToStore SendProcessor::MessageOf(const wire::SendMessageRequestHeader& header,
                                               Endpoint peer, Bytes body) const {
  store::MessageToStore message;
  message.topic = header.topic;
  message.queue_id = header.queue_id;
  message.flag = header.flag;
  message.sys_flag = header.sys_flag;
  message.reconsume_times = header.reconsume_times;
  message.born_time = WallTime{header.born_timestamp};
  message.born_host = peer;
  message.store_host = self_.store_host;
  message.body = std::move(body);
  return message;
}

void SendProcessor::StoreOne(std::unique_ptr<Work> work, Bytes body) {
  PreparedSend& send = *work->send;
  wire::SendMessageRequestHeader& header = *send.header;
  if (send.sent.uniq_id.empty()) {
    wire::AppendProperty(header.properties, wire::kPropertyUniqKey, uniq_ids_.Next());
    send.sent = SentProperties(header.properties);
  }
  store::MessageToStore message =
      MessageOf(header, work->request.connection()->peer(), std::move(body));
  message.wait_store_ok = send.sent.waits_for_store;
  message.digest = send.digest;
  if (send.digest.has_value()) {
    message.properties = std::move(send.kept_properties);
  } else {
    message.properties.reserve(header.properties.size() + kUsualBrokerPropertiesSize);
    AppendKeptProperties(message.properties, header.properties);
  }
  AppendBrokerProperties(message.properties, self_.config);
  if (work->in_transaction) Transactions::Prepare(message, header.producer_group);
  if (!send.sent.ordinary) {
    intake_.Redirect(message);
    send.response.recall_handle = RecallHandleOf(message, self_.config);
  }
  work->sizes.properties_bytes = message.properties.size();
  if (message.topic != header.topic) {
    if (auto refusal = intake_.CheckRoomForCopies(work->sizes)) {
      return work->Fail(*std::move(refusal));
    }
  }
  Store(std::move(work), std::move(message));
}

void SendProcessor::StoreBatch(std::unique_ptr<Work> work, Bytes body) {
  const wire::SendMessageRequestHeader& header = *work->send->header;
  store::MessageToStore batch = MessageOf(header, work->request.connection()->peer(), body);
  batch.wait_store_ok = work->send->sent.waits_for_store;
  const size_t count = wire::CountBatchRecords(body.view()).value_or(0);
  batch.parts.reserve(count);
  // Most messages have what the header has: an id, and WAIT.
  batch.properties.reserve(
      std::min(count * (header.properties.size() + kUsualBrokerPropertiesSize), body.size()));
  std::string brokers_properties;
  AppendBrokerProperties(brokers_properties, self_.config);
  wire::BatchReader reader(body.view());
  for (;;) {
    const auto record = reader.Next();
    if (!record.has_value()) {
      RMQ_REACHED("broker: a batch can't be read");
      return work->Fail(ResponseCode::kMessageIllegal, record.error().message());
    }
    if (!record->has_value()) break;
    if (auto refusal = intake_.CheckBatchRecord(header.topic, (*record)->properties)) {
      return work->Fail(*std::move(refusal));
    }
    const size_t properties_at = batch.properties.size();
    AppendKeptProperties(batch.properties, (*record)->properties);
    batch.properties += brokers_properties;
    batch.parts.push_back({.flag = (*record)->flag,
                           .body_at = static_cast<size_t>((*record)->body.data() - body.data()),
                           .body_size = (*record)->body.size(),
                           .properties_at = properties_at,
                           .properties_size = batch.properties.size() - properties_at});
  }
  for (const store::BatchPart& part : batch.parts) {
    work->sizes.properties_bytes = std::max(work->sizes.properties_bytes, part.properties_size);
  }
  if (batch.parts.empty()) return work->Fail(ResponseCode::kMessageIllegal, "the batch is empty");
  Store(std::move(work), std::move(batch));
}

void SendProcessor::Store(std::unique_ptr<Work> work, store::MessageToStore&& message) {
  stats_.broker.SendBegan(work->request.arrived());
  if (metadata_.topics().drain().draining) {
    last_late_send_ = {.at = work->request.arrived(), .topic = work->send->header->topic};
  }
  ++unanswered_;
  intake_.PutDueAsync(std::move(message),
                      [this, work = std::move(work)](Result<store::PutResult>&& result) {
                        Finish(*work, std::move(result));
                      });
}

void SendProcessor::WaitForAnswers(Context& ctx) {
  while (unanswered_ > 0 && answered_.Wait(ctx).has_value()) continue;
}

void SendProcessor::Finish(Work& work, Result<store::PutResult>&& result) {
  stats_.broker.SendEnded(work.request.arrived(), self_.runtime.clock().Now());
  --unanswered_;
  answered_.NotifyAll();
  if (!result.has_value()) {
    RMQ_REACHED("broker: a send fails");
    // HA-4: every code of an error tells clients that the message is not stored.
    if (result.error().code() == ErrorCode::kCancelled) work.request.connection()->Close();
    if (result.error().code() == ErrorCode::kResourceExhausted) {
      return work.Fail(
          ResponseCode::kSystemBusy,
          fmt::format("[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a "
                      "while, period in queue: {}ms, size of queue: {}",
                      (self_.runtime.clock().Now() - work.request.arrived()) / milliseconds(1),
                      intake_.pending_count()));
    }
    return work.Fail(ResponseCodeOf(result.error()),
                     fmt::format("service not available now: {}", result.error().ToString()));
  }
  const ResponseCode code = ResponseCodeOf(result->status);
  const std::string& topic = work.send->header->topic;
  if (result->status == store::PutStatus::kPropertiesSizeExceeded) {
    return work.Fail(code, WhyPropertiesAreRefused(work.sizes));
  }
  if (code == ResponseCode::kTopicNotExist) {
    return work.Fail(code, fmt::format("topic[{}] not exist, apply first please!", topic));
  }
  if (code == ResponseCode::kMessageIllegal) {
    return work.Fail(code, WhyRecordIsRefused(work.sizes, self_.config));
  }
  // BROKER-8: a consumer would commit the message of which this is the retry copy.
  if (code == ResponseCode::kFlushDiskTimeout && wire::IsRetryOrDlqTopic(topic)) {
    return work.Fail(ResponseCode::kSystemError, "the message is not flushed, and may be lost");
  }
  const size_t count = std::max<size_t>(result->batch_offsets.size(), 1);
  stats_.traffic.Stored(
      topic, work.type,
      {.messages = count,
       .bytes = static_cast<uint64_t>(result->size_bytes - result->checksum_bytes)});
  PreparedSend::Response& fields = work.send->response;
  fields.stored = *std::move(result);
  fields.store_host = self_.store_host;
  fields.region_id = self_.config.region_id;
  fields.trace_on = self_.config.trace_on;
  wire::RemotingCommand response = work.request.Refuse(code, {});
  if (count > 1) {
    // The connection has to see how long the ids of a batch are (CONN-8).
    work.send->AddResponseFields(response.ext_fields);
  } else {
    response.attachment.value = std::move(work.send);
  }
  if (!work.makes_topic) return work.request.Reply(std::move(response));
  changes_.AfterNewTopics(
      [request = std::move(work.request), response = std::move(response)]() mutable {
        request.Reply(std::move(response));
      });
}

}  // namespace rmq::broker
