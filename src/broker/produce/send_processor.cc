#include "broker/produce/send_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "broker/config/message_type.h"
#include "broker/deferred/transactions.h"
#include "broker/intake/sent_again.h"
#include "broker/intake/timed_message.h"
#include "broker/produce/retry_processor.h"
#include "wire/message_batch.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/table_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// Appends those of a sender's properties that are stored, and then the broker's. WAIT=true is what
// an absent property means: dropping it saves 10 bytes in every message.
void AppendStoredProperties(std::string& text, std::string_view sent, std::string_view brokers) {
  static constexpr std::string_view kWaitTrue = "WAIT\x01true\x02";
  const size_t begin = text.size();
  const size_t at = sent.find(kWaitTrue);
  const bool whole_pair = at != std::string_view::npos && (at == 0 || sent[at - 1] == '\x02');
  if (whole_pair) {
    text.append(sent.substr(0, at)).append(sent.substr(at + kWaitTrue.size()));
  } else {
    text.append(sent);
  }
  if (text.size() > begin && text.back() != wire::kPropertySeparator) {
    text += wire::kPropertySeparator;
  }
  text += brokers;
}

size_t MostStoredPropertiesSize(std::string_view sent, std::string_view brokers) {
  return sent.size() + 1 + brokers.size();
}

// BROKER-93: the queue of a message with a priority, the greatest being the last queue's. One that
// is also ordered, timed or of a transaction has none, as in Java.
std::optional<int32_t> QueueByPriority(std::string_view properties,
                                       const wire::TopicConfig& topic) {
  if (!properties.contains(wire::kPropertyPriority)) return std::nullopt;
  const wire::PropertiesView view(properties);
  const auto text = view.Find(wire::kPropertyPriority);
  if (!text.has_value()) return std::nullopt;
  const auto priority = ParseInteger(*text);
  if (!priority.has_value() || *priority < 0) return std::nullopt;
  if (AsksForDelay(view) || view.Find(wire::kPropertyShardingKey).has_value()) return std::nullopt;
  return static_cast<int32_t>(
      std::min<int64_t>(*priority, std::max(topic.write_queue_nums, 1) - 1));
}

// Older consumers pass on that the message was sent in a transaction. Dead letters wait for
// nothing.
void DropWhatRetriesDoNotHave(wire::SendHeaderView& header, std::string& storage) {
  wire::Properties properties = wire::Properties::Parse(header.properties);
  if (wire::IsDlqTopic(header.topic)) properties.Remove(wire::kPropertyDelayTimeLevel);
  properties.Remove(wire::kPropertyTransactionPrepared);
  for (const std::string_view name : kTimesOfDelivery) properties.Remove(name);
  header.properties = storage = properties.ToString();
  header.sys_flag = wire::WithTransactionType(header.sys_flag, wire::TransactionType::kNone);
}

// BROKER-141. Only the first frame of a run can be larger than a read, and then it was charged
// when it arrived.
size_t UnchargedBytesOf(const wire::SendRun& run, size_t small_frame_bytes) {
  if (run.requests().empty()) return 0;  // The Guard has refused them all.
  const size_t first_body = run.requests().front().body.size();
  const size_t size = std::max(run.size_bytes(), first_body);  // A run of a command has no frames.
  return first_body > small_frame_bytes ? size - first_body : size;
}

SendRefusal RefusalForLackOfMemory() {
  return {ResponseCode::kSystemBusy,
          "[OVERLOAD]system busy, start flow control for a while: the sends that wait for the "
          "disk or for replicas have used up their memory (maxMemoryBytes)"};
}

}  // namespace

// What the sends of a run share while they are taken.
struct SendProcessor::Taking {
  TakenSends& run;
  StoreLoad load;
  Endpoint peer;
  // Of the last send, if it exists and has passed its checks. Null after a retry or a dead letter.
  const wire::TopicConfig* topic = nullptr;
  Deduplicator::Window window = {};  // of `topic`
  bool opts_out_of_sync = false;     // likewise
};

Answer SendProcessor::HandleSend(Request& request) {
  Result<wire::SendRun> run = wire::SendRun::Of(request.command());
  if (!run.has_value()) {
    RMQ_REACHED("broker: a send can't be read");
    return outcomes_.RefusalOfUnreadable(request.command(), run.error());
  }
  Guard::Senders senders = {guard_.UserOf(request)};
  request.Release();
  HandleSends(request.connection(), *std::move(run), std::move(senders));
  return remoting::kAnswersItself;
}

// BROKER-138.
void SendProcessor::HandleSends(const ConnectionPtr& connection, wire::SendRun sends,
                                Guard::Senders senders) {
  const auto run = std::make_shared<TakenSends>(outcomes_, connection, std::move(sends),
                                                self_.runtime.clock().Now());
  run->senders = std::move(senders);
  RMQ_SOMETIMES("broker: a read brings several sends", run->sends.requests().size() > 1);
  FollowSettings();
  size_t properties_size = 0;
  for (const wire::Send& send : run->sends.requests()) {
    if (!send.digest.has_value()) continue;
    properties_size += MostStoredPropertiesSize(send.header.properties, own_properties_.text);
  }
  run->charge = self_.memory.small_sends().TryCharge(
      UnchargedBytesOf(run->sends, self_.memory.frames()->small_frame_bytes));
  if (!run->charge.has_value()) {
    for (const wire::Send& send : run->sends.requests()) {
      outcomes_.Refuse(*run, send, RefusalForLackOfMemory());
    }
    return;
  }
  run->properties.reserve(properties_size);
  Taking taking{.run = *run, .load = intake_.Load(), .peer = connection->peer()};
  for (wire::Send& send : run->sends.requests()) {
    if (Verdict refusal = Take(send, taking)) outcomes_.Refuse(*run, send, *std::move(refusal));
  }
  if (run->puts.empty()) return;
  if (metadata_.topics().drain().draining) {
    last_late_send_ = {.at = run->arrived,
                       .topic = std::string(run->taken.back().send->header.topic)};
  }
  outcomes_.Expect(*run);
  if (run->deduplicator != nullptr) return deduplicator_.Submit(run);
  intake_.PutAllDue(run, run->puts);
}

// Region, trace switch and cluster are the broker's to say, as in Java.
void SendProcessor::FollowSettings() {
  const BrokerConfig& config = self_.config;
  OwnProperties& own = own_properties_;
  if (!own.text.empty() && own.region_id == config.region_id && own.trace_on == config.trace_on) {
    return;
  }
  own = {.region_id = config.region_id, .trace_on = config.trace_on};
  wire::AppendProperty(own.text, wire::kPropertyMsgRegion, config.region_id);
  wire::AppendProperty(own.text, wire::kPropertyTraceSwitch, config.trace_on ? "true" : "false");
  wire::AppendProperty(own.text, wire::kPropertyCluster, config.cluster_name);
}

SendProcessor::Verdict SendProcessor::Take(wire::Send& send, Taking& taking) {
  wire::SendHeaderView& header = send.header;
  wire::SentProperties& sent = send.sent;
  TakenSends& run = taking.run;
  if (auto refusal = intake_.CheckRequest(header)) return refusal;
  if (auto refusal = intake_.CheckLoad(taking.load)) return refusal;
  TakenSend taken{.send = &send};
  const wire::TopicConfig* topic = taking.topic;
  if (topic == nullptr || topic->topic_name != header.topic ||
      RMQ_BUGGIFY("broker: a send looks its topic up again")) {
    taking.topic = nullptr;
    taking.window = {};
    taking.opts_out_of_sync = false;
    if (auto refusal = FindTopic(taken, run, topic)) return refusal;
    if (wire::IsRetryOrDlqTopic(header.topic)) {
      DropWhatRetriesDoNotHave(header, run.NewText());
      sent = wire::SentProperties::Read(header.properties);
    } else {
      taking.topic = topic;
      taking.window = Deduplicator::WindowOf(*topic);
      taking.opts_out_of_sync =
          !self_.config.ha.elects() && wire::OptsOutOfSyncFlush(topic->attributes);
    }
  }
  RMQ_SIM_ASSERT(taking.topic == nullptr ||
                 taking.window.topic_hash == Deduplicator::WindowOf(*topic).topic_hash);
  if ((sent.prepared || sent.may_wait) && ForgetEarlierWaits(header, run.NewText())) {
    sent = wire::SentProperties::Read(header.properties);
  }
  // Some clients set the bits of the sysFlag alone. Stored with them, a message is in no
  // ConsumeQueue.
  const SendKind kind{.batch = send.is_batch(),
                      .in_transaction = sent.prepared || !wire::EntersConsumeQueue(header.sys_flag),
                      .ordinary = sent.ordinary};
  if (auto refusal = intake_.CheckMessage(header, *topic, kind, send.body)) return refusal;
  if (kind.in_transaction || !kind.ordinary) {
    taken.type = TypeOfMessage(header.properties, kind.in_transaction);
  }
  if (header.queue_id < 0) header.queue_id = AnyQueue(topic->write_queue_nums);
  if (!kind.batch && !kind.in_transaction && !kind.ordinary) {
    header.queue_id = QueueByPriority(header.properties, *topic).value_or(header.queue_id);
  }
  if (send.digest.has_value() && !RMQ_BUGGIFY("broker: a send is stored without its digest")) {
    PutAsSent(send, taking);
  } else if (auto refusal =
                 kind.batch ? PutBatch(send, *topic, taking) : PutChanged(taken, taking)) {
    return refusal;
  }
  // BROKER-142. A recall or the end of a transaction must find its message, which needs the sync.
  store::PutView& put = run.puts.back();
  put.waits_for_sync = !taking.opts_out_of_sync || put.message.topic != header.topic;
  run.taken.push_back(taken);
  RMQ_ASSERT(run.taken.size() == run.puts.size());
  // An ordinary message goes to the queue that its sender is told.
  RMQ_SIM_ASSERT(put.message.topic != header.topic || put.message.queue_id == header.queue_id);
  RMQ_SIM_ASSERT(!kind.in_transaction || put.message.topic == wire::kTransHalfTopic);
  if (taking.window.length.count() > 0) deduplicator_.Admit(run, taking.window);
  ++taking.load.waiting_count;
  taking.load.waiting_bytes += send.body.size() + header.properties.size();
  return std::nullopt;
}

int32_t SendProcessor::AnyQueue(int32_t queue_count) {
  return static_cast<int32_t>(next_queue_++ % std::max(queue_count, 1));
}

// BROKER-1 to BROKER-3: permission, name and existence, in Java's order and with its codes.
SendProcessor::Verdict SendProcessor::FindTopic(TakenSend& taken, TakenSends& run,
                                                const wire::TopicConfig*& topic) {
  wire::SendHeaderView& header = taken.send->header;
  topic = metadata_.topics().Find(header.topic);
  if (auto refusal = intake_.CheckTopicName(header.topic, topic)) return refusal;
  const bool of_group = wire::IsRetryTopic(header.topic);
  if (of_group) {
    if (auto refusal = RedirectToDlq(header, run)) return refusal;
    topic = metadata_.topics().Find(header.topic);
  }
  taken.makes_topic = topic == nullptr;
  if (topic == nullptr && of_group) {
    RMQ_REACHED("broker: a send makes the retry topic of its group");
    const bool unit_mode = header.unit_mode && wire::IsRetryTopic(header.topic);
    topic = &metadata_.topics().CreateForGroup(header.topic, 1, unit_mode);
  } else if (topic == nullptr) {
    RMQ_REACHED("broker: a send needs a new topic");
    topic = metadata_.topics().CreateForSend(header.topic, header.default_topic,
                                             header.default_topic_queue_nums, header.unit_mode);
  }
  if (topic != nullptr) return MessageIntake::CheckTopicKind(*topic);
  RMQ_REACHED("broker: a send to a topic that can't be made");
  return RefusalOfMissingTopic(header.topic);
}

// A consumer's own re-send to %RETRY%group goes to %DLQ%group once it was tried often enough. Who
// consumes in order sends only what it gives up; clients before 5.x with one try less.
SendProcessor::Verdict SendProcessor::RedirectToDlq(wire::SendHeaderView& header, TakenSends& run) {
  const std::string group(header.topic.substr(wire::kRetryTopicPrefix.size()));
  // POP-17: the name of such a retry topic is that of no group.
  const auto pops_it = [&](const std::string& reader) {
    return wire::NormalTopic(header.topic, reader) != header.topic;
  };
  if (metadata_.groups().Find(group) == nullptr &&
      std::ranges::any_of(metadata_.cursors().GroupsOf(header.topic), pops_it)) {
    return std::nullopt;
  }
  const wire::SubscriptionGroupConfig* config = metadata_.groups().FindOrCreate(group);
  if (config == nullptr) {
    return SendRefusal{ResponseCode::kSubscriptionGroupNotExist,
                       fmt::format("subscription group not exist, {}", group)};
  }
  const int32_t limit = header.max_reconsume_times.value_or(config->retry_max_times);
  const bool in_order = metadata_.queue_locks().AnyHeld(group);
  if (header.reconsume_times <= limit && !in_order) return std::nullopt;
  RMQ_REACHED("broker: a consumer sends a message to the dead letters");
  const auto first = wire::PropertiesView(header.properties).Find(wire::kPropertyRetryTopic);
  const bool known = first.has_value() && metadata_.topics().Find(*first) != nullptr;
  ReportDeadLetter(stats_, group, known ? *first : header.topic, header.properties);
  header.topic = run.NewText() = wire::DlqTopic(group);
  header.queue_id = 0;
  return std::nullopt;
}

void SendProcessor::PutAsSent(const wire::Send& send, Taking& taking) const {
  const wire::SendHeaderView& header = send.header;
  std::string& properties = taking.run.properties;
  const size_t begin = properties.size();
  // The puts before this one have views of the text.
  RMQ_ASSERT(begin + MostStoredPropertiesSize(header.properties, own_properties_.text) <=
             properties.capacity());
  AppendStoredProperties(properties, header.properties, own_properties_.text);
  store::PutView& put = taking.run.puts.emplace_back();
  put.message = {.topic = header.topic,
                 .body = send.body,
                 .properties = std::string_view(properties).substr(begin),
                 .queue_id = header.queue_id,
                 .flag = header.flag,
                 .sys_flag = header.sys_flag,
                 .reconsume_times = header.reconsume_times,
                 .born_time = WallTime{header.born_timestamp},
                 .born_host = taking.peer,
                 .store_host = self_.store_host};
  put.digest = send.digest.has_value() ? &*send.digest : nullptr;
}

// It has no properties yet, and belongs to the run.
store::MessageToStore& SendProcessor::NewMessage(const wire::Send& send, Taking& taking) const {
  const wire::SendHeaderView& header = send.header;
  return taking.run.messages.emplace_front(
      store::MessageToStore{.topic = std::string(header.topic),
                            .body = taking.run.sends.Share(send.body),
                            .queue_id = header.queue_id,
                            .flag = header.flag,
                            .sys_flag = header.sys_flag,
                            .reconsume_times = header.reconsume_times,
                            .born_time = WallTime{header.born_timestamp},
                            .born_host = taking.peer,
                            .store_host = self_.store_host});
}

// For a message that gets an id, waits, or has properties that the store has to read.
SendProcessor::Verdict SendProcessor::PutChanged(TakenSend& taken, Taking& taking) {
  wire::Send& send = *taken.send;
  wire::SendHeaderView& header = send.header;
  if (send.sent.uniq_id.empty()) {
    std::string& properties = taking.run.NewText() = header.properties;
    wire::AppendProperty(properties, wire::kPropertyUniqKey, uniq_ids_.Next());
    header.properties = properties;
    send.sent = wire::SentProperties::Read(properties);
  }
  store::MessageToStore& message = NewMessage(send, taking);
  message.properties.reserve(MostStoredPropertiesSize(header.properties, own_properties_.text));
  AppendStoredProperties(message.properties, header.properties, own_properties_.text);
  if (taken.type == MessageType::kTransaction)
    Transactions::Prepare(message, header.producer_group);
  if (send.sent.may_wait) {
    intake_.Redirect(message);
    taken.recall_handle = taking.run.NewText() = RecallHandleOf(message, self_.config);
  }
  if (message.topic != header.topic) {
    const SentSizes sizes{.body_bytes = send.body.size(),
                          .properties_bytes = message.properties.size()};
    if (auto refusal = intake_.CheckRoomForCopies(sizes)) return refusal;
  }
  taking.run.puts.push_back(store::PutView::Of(message));
  return std::nullopt;
}

SendProcessor::Verdict SendProcessor::PutBatch(const wire::Send& send,
                                               const wire::TopicConfig& topic,
                                               Taking& taking) const {
  store::MessageToStore& batch = NewMessage(send, taking);
  const size_t count = wire::CountBatchRecords(send.body).value_or(0);
  batch.parts.reserve(count);
  // Most messages have what the header has: an id, and WAIT.
  batch.properties.reserve(
      std::min(count * MostStoredPropertiesSize(send.header.properties, own_properties_.text),
               send.body.size()));
  for (wire::BatchReader reader(send.body);;) {
    const auto next = reader.Next();
    if (!next.has_value()) {
      RMQ_REACHED("broker: a batch can't be read");
      return SendRefusal{ResponseCode::kMessageIllegal, next.error().message()};
    }
    const auto& record = *next;
    if (!record.has_value()) break;
    if (auto refusal = intake_.CheckBatchRecord(topic, record->properties)) return refusal;
    const size_t properties_at = batch.properties.size();
    AppendStoredProperties(batch.properties, record->properties, own_properties_.text);
    batch.parts.push_back({.flag = record->flag,
                           .body_at = static_cast<size_t>(record->body.data() - send.body.data()),
                           .body_size = record->body.size(),
                           .properties_at = properties_at,
                           .properties_size = batch.properties.size() - properties_at});
  }
  if (batch.parts.empty()) return SendRefusal{ResponseCode::kMessageIllegal, "the batch is empty"};
  taking.run.puts.push_back(store::PutView::Of(batch));
  return std::nullopt;
}

}  // namespace rmq::broker
