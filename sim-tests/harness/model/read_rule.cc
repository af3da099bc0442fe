#include "harness/model/read_rule.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "base/hash.h"
#include "base/text.h"
#include "sim/trace_hash.h"
#include "store/store_options.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

// A broker that answers other calls needs less time to answer a held pull.
constexpr seconds kTimeToWakePull{3};

bool IsPullCode(wire::RequestCode code) {
  return code == wire::RequestCode::kPullMessage || code == wire::RequestCode::kLitePullMessage;
}

bool IsPopCode(wire::RequestCode code) {
  return code == wire::RequestCode::kPopMessage || code == wire::RequestCode::kPopLiteMessage ||
         code == wire::RequestCode::kPeekMessage;
}

// Such a record has the topic, queue and offset of its receipt handle (POP-6).
bool IsPoppedCopy(const Exchange& call, const wire::StoredMessage& record) {
  return IsPopCode(call.code()) && record.properties.contains(wire::kPropertyPopCk);
}

// -1: the record is not in that queue.
int64_t OffsetInQueue(const wire::StoredMessage& record, const MessageQueue& queue) {
  if (record.topic == queue.topic && record.queue_id == queue.queue_id) {
    return record.queue_offset.value;
  }
  for (const wire::LightPlace& place : wire::LightPlacesOf(record.topic, record.properties)) {
    if (place.queue == queue.topic) return place.offset.value;
  }
  return -1;
}

// BROKER-12. The remark names the store's status, unless the broker sends the reader elsewhere.
bool FitsCode(const wire::RemotingCommand& response, int64_t from, int64_t next, int64_t min,
              int64_t max) {
  const std::string_view status = response.remark;
  switch (response.response_code()) {
    case wire::ResponseCode::kSuccess:
      return min <= from && from < next && next <= max;
    case wire::ResponseCode::kPullRetryImmediately:
      return next == from || (min <= from && from < next && next <= max);
    case wire::ResponseCode::kPullNotFound:
      return next == from && (from >= max || status == "OFFSET_FOUND_NULL");
    default:
      if (status == "SUBSCRIBED_EARLIER") return min <= next && next < from;  // CURSOR-4
      if (status == "OWED_MESSAGE") return min <= next && next != from;       // MEMBERS-9
      if (status == "OFFSET_RESET" || status.contains("lost")) return true;
      return next != from && next == std::clamp(from, min, max);
  }
}

bool HasKey(const wire::StoredMessage& record, std::string_view key) {
  for (auto keys = PropertyOf(record.properties, wire::kPropertyKeys); !keys.empty();) {
    if (TakePart(keys, wire::kKeySeparator) == key) return true;
  }
  return PropertyOf(record.properties, wire::kPropertyUniqKey) == key;
}

}  // namespace

void ReadRule::Requested(const Exchange& call) {
  subscriptions_.Requested(call);
  limits_may_have_changed_ |= call.code() == wire::RequestCode::kUpdateBrokerConfig &&
                              call.request.body.text().contains("maxTransfer");
}

void ReadRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  if (call.node < 0) return;
  const Tick now = cluster_.sim().Now();
  auto& answered = answered_[call.connection];
  if (answered[1].until + kTimeToWakePull <= now) answered = {answered[1], {call.began.at, now}};

  const wire::RequestCode code = call.code();
  const bool is_view = code == wire::RequestCode::kViewMessageById;
  const bool is_query = code == wire::RequestCode::kQueryMessage;
  if (!IsPullCode(code) && !IsPopCode(code) && !is_view && !is_query) return;
  std::vector<wire::StoredMessage> records;
  const uint64_t log_version = MixBits(call.broker) + cluster_.oracle().cuts();
  for (Slice rest = response.body.view(); !rest.empty();) {
    const auto record = wire::DecodeStoredMessage(rest, {.verify_crc = true});
    if (!record.has_value()) {
      return Report("I2", call, "bytes that are no message: " + record.error().message());
    }
    const uint64_t hash = sim::HashBytes(rest.first(record->total_size), log_version);
    if (!checked_.contains(hash) && !CheckRecord(call, *record)) return;
    checked_.insert(hash);
    records.push_back(*record);
    rest = rest.subspan(record->total_size);
  }
  const bool succeeded = response.response_code() == wire::ResponseCode::kSuccess;
  if (succeeded == records.empty() && !IsPopCode(code)) {
    return Report("I2", call,
                  fmt::format("code {} and {} messages", response.code, records.size()));
  }
  if (IsPullCode(code)) CheckPull(call, response, records);
  if (IsPopCode(code)) CheckPop(call, records);
  if (is_query) CheckQuery(call, records);
  if (is_view && succeeded &&
      records.back().physical_offset.value != NumberField(call.request, "offset")) {
    Report("I2", call, fmt::format("{} from another offset", LabelOf(records.back())));
  }
}

bool ReadRule::CheckRecord(const Exchange& call, const wire::StoredMessage& record) {
  const Fingerprint print(record);
  if (!records_.CheckWasSent(call.broker, record, print, "read")) return false;
  const int64_t offset = record.physical_offset.value;
  if (!records_.InLog(call.broker).contains(offset)) {
    cluster_.witness().Delivered(
        {.broker = call.broker,
         .offset = offset,
         .name = LabelOf(record),
         .is_it = [&](const auto& held) { return print.IsStoredAs(Fingerprint(held)); }});
  }
  if (!IsPoppedCopy(call, record)) records_.Add(call, record, print, /*is_acknowledged=*/false);
  return true;
}

void ReadRule::CheckPull(const Exchange& call, const wire::RemotingCommand& response,
                         Records records) {
  if (!response.ext_fields.Find("nextBeginOffset").has_value()) return;  // It is refused.
  Pull pull{.call = call,
            .group = TextField(call.request, "consumerGroup"),
            .queue = {TextField(call.request, "topic"), call.broker_name(),
                      static_cast<int32_t>(NumberField(call.request, "queueId"))},
            .from = NumberField(call.request, "queueOffset"),
            .next = NumberField(response, "nextBeginOffset"),
            .min = NumberField(response, "minOffset"),
            .max = NumberField(response, "maxOffset")};
  if (const std::string lite = TextField(call.request, "liteTopic"); !lite.empty()) {
    pull.queue = {wire::LiteQueueName(pull.queue.topic, lite), pull.queue.broker_name, 0};
  }
  if (pull.min > pull.max || !FitsCode(response, pull.from, pull.next, pull.min, pull.max)) {
    return Report("I5", call,
                  fmt::format("code {} ({}) and the next offset {} in a queue from {} to {}",
                              response.code, response.remark, pull.next, pull.min, pull.max));
  }
  if (response.remark == "OWED_MESSAGE" && !subscriptions_.HaveDiffered(pull.group)) {
    return Report("I5", call, "sent back to an owed message, though its members are alike");
  }
  // A replica that has not asked the store sends no remark (HA-83, HA-84).
  if (response.remark.empty()) return;
  records_.AddStart(call, pull.queue, pull.min);
  CheckPulledRecords(pull, records);
  if (response.response_code() == wire::ResponseCode::kPullOffsetMoved) pull.next = pull.from;
  CheckAgainstKnownQueue(pull, records);
  if (records.empty()) return;
  CheckWasWoken(pull, records.front());
  Readable* const readable = ReadableAt(call);
  const int64_t last = records.back().physical_offset.value;
  if (readable != nullptr && ReadableSince(call, last) == kNever) {
    readable->since[last] = cluster_.sim().Now();
  }
}

// BROKER-17, STORE-31.
void ReadRule::CheckPulledRecords(const Pull& pull, Records records) {
  int64_t least = pull.from;
  int64_t bytes = 0;
  for (const wire::StoredMessage& record : records) {
    const int64_t offset = OffsetInQueue(record, pull.queue);
    if (offset < least || offset >= pull.next) {
      return Report("I8", pull.call,
                    fmt::format("{} of {}/{} at offset {}, and goes on at {}", LabelOf(record),
                                record.topic, record.queue_id, offset, pull.next));
    }
    least = offset + 1;
    bytes += record.total_size;
  }
  if (records.size() < 2) return;
  const store::StoreOptions usual;
  const auto exceeds = [&](int64_t amount, std::string_view key, int64_t memory, int64_t disk) {
    return !limits_may_have_changed_ &&
           amount > cluster_.NumberOfKey(fmt::format("{}OnMessageInMemory", key), memory) &&
           amount > cluster_.NumberOfKey(fmt::format("{}OnMessageInDisk", key), disk);
  };
  if (std::ssize(records) > NumberField(pull.call.request, "maxMsgNums") ||
      exceeds(std::ssize(records), "maxTransferCount", usual.max_transfer_count_in_memory,
              usual.max_transfer_count_in_disk) ||
      exceeds(bytes, "maxTransferBytes", usual.max_transfer_bytes_in_memory,
              usual.max_transfer_bytes_in_disk)) {
    Report("I2", pull.call,
           fmt::format("too much: {} messages of {} bytes", records.size(), bytes));
  }
}

void ReadRule::CheckAgainstKnownQueue(const Pull& pull, Records records) {
  const auto is_excused = [&](const KnownRecord& known, bool may_be_older) {
    Subject subject = known.subject;
    const Moment as_of = records_.AsOf(pull.call);
    if (as_of.at < subject.began.at) subject.began = as_of;
    // The request that has shown a record may have come long after its first send.
    if (may_be_older) subject.last_read = std::exchange(subject.began.at, Tick{});
    return cluster_.oracle().Excuses(Promise::kKept, subject);
  };
  const KnownRecords::Places& known = records_.InQueue(pull.queue);
  if (const auto beyond = known.lower_bound(pull.max); beyond != known.end()) {
    const KnownRecord& record = beyond->second;
    if (std::max(record.shown_at, ReadableSince(pull.call, record.subject.log_offset)) <
            pull.call.began.at &&
        !is_excused(record, /*may_be_older=*/false)) {
      Report("I1", pull.call,
             fmt::format("a queue that ends at {}, though {} is at offset {}", pull.max,
                         record.label, beyond->first));
    }
  }
  // The queue entries of a waiting topic have times in place of tags.
  if (pull.next == pull.from || IsWaitingTopic(pull.queue.topic)) return;
  const PossibleFilters filters = subscriptions_.OfPull(pull.call.request);
  for (const wire::StoredMessage& record : records) {
    if (!filters.AllReject(record.properties)) continue;
    Report("I2", pull.call, fmt::format("{}, which its filter rejects", LabelOf(record)));
  }
  const int64_t first = records.empty() ? pull.next : records.front().queue_offset.value;
  for (const auto& [offset, record] :
       std::ranges::subrange(known.lower_bound(pull.from), known.lower_bound(pull.next))) {
    while (!records.empty() && records.front().queue_offset.value < offset) {
      records = records.subspan(1);
    }
    if (!records.empty() && records.front().queue_offset.value == offset) continue;
    if (!filters.AllSelect(record.properties) || MaySkip(pull, record.properties) ||
        is_excused(record, /*may_be_older=*/offset < first))
      continue;
    return Report(
        "I6", pull.call,
        fmt::format("the next offset {}, and not {} at {}", pull.next, record.label, offset));
  }
}

// Where members differ, a pull leaves out what another set owns (MEMBERS-7), and the retries that
// its member does not select (MEMBERS-11).
bool ReadRule::MaySkip(const Pull& pull, std::string_view properties) const {
  return subscriptions_.HaveDiffered(pull.group) &&
         (wire::IsRetryTopic(pull.queue.topic) ||
          subscriptions_.CountSelecting(pull.group, pull.queue.topic, properties) > 1);
}

// BROKER-15. A pull that misses its message still gets it when its time is over. No fault explains
// that if the broker has had the pull and the message, and has answered a later call in time.
void ReadRule::CheckWasWoken(const Pull& pull, const wire::StoredMessage& first) {
  const Exchange& call = pull.call;
  const Tick now = cluster_.sim().Now();
  const Tick over =
      call.began.at + milliseconds(std::clamp<int64_t>(
                          NumberField(call.request, "suspendTimeoutMillis"), 0, 1 << 30));
  if (now < over || now > over + kTimeToWakePull) return;
  const Tick readable = ReadableSince(call, first.physical_offset.value);
  if (readable == kNever || readable <= call.began.at) return;
  for (const Interval& later : answered_[call.connection]) {
    if (later.from <= readable || later.until + kTimeToWakePull > over) continue;
    return Report("I7", call,
                  fmt::format("{} only when its time is over, {} ms after it was readable",
                              LabelOf(first), (now - readable) / milliseconds(1)));
  }
}

// POP-4, POP-19, POP-20, LITE-6.
void ReadRule::CheckPop(const Exchange& call, Records records) {
  if (records.empty()) return;
  constexpr int32_t kFirstRetryQueue = 1'000'000;
  const std::string topic = TextField(call.request, "topic");
  const bool is_pop = call.code() == wire::RequestCode::kPopMessage;
  const int64_t queue_id = is_pop ? NumberField(call.request, "queueId") : -1;
  const PossibleFilters filters = subscriptions_.OfPop(call.request);
  int64_t bytes = 0;
  for (const wire::StoredMessage& record : records) {
    bytes += std::ssize(record.body);
    if (record.queue_id >= kFirstRetryQueue || !is_pop) continue;
    if (record.topic != topic || (queue_id >= 0 && record.queue_id != queue_id)) {
      return Report("I2", call,
                    fmt::format("{} of {}/{}", LabelOf(record), record.topic, record.queue_id));
    }
    if (filters.AllReject(record.properties)) {
      return Report("I2", call, fmt::format("{}, which its filter rejects", LabelOf(record)));
    }
  }
  const int64_t most_bytes = NumberField(call.request, "maxBytes");
  const int64_t most =
      std::max(NumberField(call.request, "maxMsgNums"), NumberField(call.request, "maxMsgNum"));
  if (records.size() > 1 &&
      (std::ssize(records) > most || (most_bytes > 0 && bytes > most_bytes))) {
    Report("I2", call, fmt::format("too much: {} messages of {} bytes", records.size(), bytes));
  }
}

// BROKER-24, STORE-44.
void ReadRule::CheckQuery(const Exchange& call, Records records) {
  const wire::RemotingCommand& query = call.request;
  std::set<int64_t> offsets;
  for (const wire::StoredMessage& record : records) {
    if (record.topic == TextField(query, "topic") && HasKey(record, TextField(query, "key")) &&
        NumberField(query, "beginTimestamp") <= record.store_time.ms &&
        record.store_time.ms <= NumberField(query, "endTimestamp") &&
        offsets.insert(record.physical_offset.value).second) {
      continue;
    }
    return Report("I3", call,
                  fmt::format("{} twice, or though it does not match", LabelOf(record)));
  }
  if (!records.empty() && TextField(query, "_UNIQUE_KEY_QUERY") != "true" &&
      std::ssize(records) > NumberField(query, "maxNum")) {
    Report("I3", call, fmt::format("too much: {} messages", records.size()));
  }
}

void ReadRule::Report(const char* invariant, const Exchange& call, std::string_view fault) {
  std::string asked;
  for (const char* name : {"consumerGroup", "topic", "queueId", "queueOffset", "offset", "key"}) {
    const auto value = call.request.ext_fields.Find(name);
    if (value.has_value()) asked += fmt::format(" {}={:?}", name, *value);
  }
  cluster_.oracle().Report(
      invariant, fmt::format("{}{} at {} gets {}", wire::RequestCodeName(call.request.code), asked,
                             cluster_.broker_machine(call.node).name(), fault));
}

ReadRule::Readable* ReadRule::ReadableAt(const Exchange& call) {
  if (call.node != cluster_.MasterOf(call.broker)) {
    readable_.erase(call.node);
    return nullptr;
  }
  const std::pair present(cluster_.LifeOf(call.node), cluster_.oracle().cuts());
  Readable& readable = readable_[call.node];
  if (readable.life_and_cuts != present) readable = {.life_and_cuts = present};
  return &readable;
}

Tick ReadRule::ReadableSince(const Exchange& call, int64_t log_offset) {
  const Readable* const readable = ReadableAt(call);
  if (readable == nullptr) return kNever;
  const auto later = readable->since.lower_bound(log_offset);
  return later == readable->since.end() ? kNever : later->second;
}

}  // namespace rmq::simtest
