#include "wire/send_answers.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/assert.h"
#include "wire/byte_scan.h"
#include "wire/header_encoding.h"
#include "wire/json_text.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"

namespace rmq::wire {
namespace {

constexpr size_t kLongestUsualId = 128;
constexpr size_t kOffsetDigits = 16;
// Keys, numbers and lengths.
constexpr size_t kRoomForConstants = 256;
constexpr size_t kLongestNumber = 20;

[[gnu::always_inline]] inline char* PutText(std::string_view text, char* to) {
  return CopyShort(text.data(), text.size(), to);
}

[[gnu::always_inline]] inline char* PutDecimal(int64_t number, char* to) {
  return std::to_chars(to, to + kLongestNumber, number).ptr;
}

template <std::integral T>
char* PutBigEndian(T value, char* to) {
  StoreBigEndian(reinterpret_cast<std::byte*>(to), value);
  return to + sizeof(T);
}

// Eight upper-case digits.
char* PutHexWord(uint32_t bits, char* to) {
  uint64_t digits = bits;
  digits = (digits | digits << 16) & 0x0000ffff0000ffff;
  digits = (digits | digits << 8) & 0x00ff00ff00ff00ff;
  digits = (digits | digits << 4) & 0x0f0f0f0f0f0f0f0f;
  const uint64_t letters = (digits + 6 * kEachByte) >> 4 & kEachByte;
  return PutBigEndian(digits + '0' * kEachByte + ('A' - '0' - 10) * letters, to);
}

char* PutOffsetDigits(CommitLogOffset offset, char* to) {
  const auto bits = static_cast<uint64_t>(offset.value);
  return PutHexWord(static_cast<uint32_t>(bits), PutHexWord(static_cast<uint32_t>(bits >> 32), to));
}

// A field of the binary header. `put_value` writes the value, and returns its end.
template <typename PutValue>
char* PutBinaryField(std::string_view key, char* to, const PutValue& put_value) {
  char* const size_at = PutText(key, PutBigEndian(static_cast<int16_t>(key.size()), to));
  char* const value_at = size_at + sizeof(int32_t);
  char* const end = put_value(value_at);
  PutBigEndian(static_cast<int32_t>(end - value_at), size_at);
  return end;
}

// False also for a text that is too short to tell quickly.
bool NeedsNoEscape(std::string_view text) {
  if (std::ssize(text) < kLanes) return false;
  const char* const last = text.data() + text.size() - kLanes;
  for (const char* at = text.data();; at = std::min(at + kLanes, last)) {
    const Lanes lanes = LoadLanes(at);  // Bytes from 0x80 on are negative.
    if (FirstLane((lanes < ' ') | (lanes == 0x7f) | (lanes == '"') | (lanes == '\\')) < kLanes) {
      return false;
    }
    if (at == last) return true;
  }
}

}  // namespace

SendAnswers::SendAnswers(Endpoint store_host, std::string region_id, bool trace_on)
    : store_host_(store_host),
      region_id_(std::move(region_id)),
      trace_on_(trace_on),
      host_digits_(OffsetMessageId{store_host, {}}.ToString()),
      json_fields_(fmt::format(R"(,"extFields":{{"{}":)", kPropertyMsgRegion)),
      json_end_(fmt::format(R"(,"serializeTypeCurrentRPC":"JSON","version":{}}})", kOurVersion)) {
  host_digits_.resize(host_digits_.size() - kOffsetDigits);
  AppendJsonString(json_fields_, region_id_);
  json_fields_ +=
      fmt::format(R"(,"{}":"{}","msgId":"{})", kPropertyTraceSwitch, trace_on, host_digits_);
  const auto add_binary = [this](std::string_view key, std::string_view value, size_t size) {
    AppendBigEndian(binary_fields_, static_cast<int16_t>(key.size()));
    binary_fields_ += key;
    AppendBigEndian(binary_fields_, static_cast<int32_t>(size));
    binary_fields_ += value;
  };
  const std::string_view trace = trace_on ? "true" : "false";
  add_binary(kPropertyMsgRegion, region_id_, region_id_.size());
  add_binary(kPropertyTraceSwitch, trace, trace.size());
  add_binary("msgId", host_digits_, host_digits_.size() + kOffsetDigits);
}

RemotingCommand SendAnswers::Refused(const Send& send, ResponseCode code,
                                     std::string remark) const {
  RemotingCommand answer = MakeResponse(RequestWithoutFields(send), code, std::move(remark));
  answer.ext_fields.Set(kPropertyMsgRegion, region_id_);
  answer.ext_fields.Set(kPropertyTraceSwitch, trace_on_);
  return answer;
}

// No batchUniqId: with it, clients take a batch for one message.
RemotingCommand SendAnswers::Stored(const Send& send, const Place& place) const {
  SendMessageResponseHeader header{
      .queue_id = send.header.queue_id,
      .queue_offset = place.queue_offset.value,
      .transaction_id = std::string(send.is_batch() ? "" : send.sent.uniq_id),
      .recall_handle = std::string(place.recall_handle)};
  for (const CommitLogOffset offset : place.offsets) {
    if (!header.msg_id.empty()) header.msg_id += ',';
    OffsetMessageId{store_host_, offset}.AppendTo(header.msg_id);
  }
  RemotingCommand answer = Refused(send, place.code, {});
  EncodeHeader(header, answer.ext_fields);
  return answer;
}

bool SendAnswers::IsUsual(const Send& send, const Place& place) {
  const std::string_view id = send.sent.uniq_id;
  return !send.is_batch() && place.recall_handle.empty() && id.size() <= kLongestUsualId &&
         NeedsNoEscape(id);
}

size_t SendAnswers::most_frame_size() const {
  return std::max(json_fields_.size() + json_end_.size(), binary_fields_.size()) +
         kRoomForConstants + kLongestUsualId;
}

void SendAnswers::AppendStored(const Send& send, const Place& place, std::string& out) const {
  RMQ_ASSERT(place.offsets.size() == 1);
  const size_t begin = out.size();
  out.resize_and_overwrite(begin + most_frame_size(), [&](char* text, size_t /*room*/) {
    char* const header = text + begin + kFramePrefixSize;
    const char* const end = send.header_type == HeaderType::kJson
                                ? WriteJson(send, place, header)
                                : WriteBinary(send, place, header);
    StoreFramePrefix(reinterpret_cast<std::byte*>(text + begin), send.header_type,
                     static_cast<size_t>(end - header), /*body_size=*/0);
    return static_cast<size_t>(end - text);
  });
}

[[gnu::flatten]] char* SendAnswers::WriteJson(const Send& send, const Place& place,
                                              char* to) const {
  to = PutDecimal(static_cast<int32_t>(place.code), PutText(R"({"code":)", to));
  to = PutOffsetDigits(place.offsets.front(), PutText(json_fields_, to));
  to = PutDecimal(send.header.queue_id, PutText(R"(","queueId":")", to));
  to = PutDecimal(place.queue_offset.value, PutText(R"(","queueOffset":")", to));
  to = PutText(send.sent.uniq_id, PutText(R"(","transactionId":")", to));
  to = PutDecimal(send.opaque, PutText(R"("},"flag":1,"language":"CPP","opaque":)", to));
  return PutText(json_end_, to);
}

[[gnu::flatten]] char* SendAnswers::WriteBinary(const Send& send, const Place& place,
                                                char* to) const {
  to = PutBigEndian(static_cast<int16_t>(place.code), to);
  to = PutBigEndian(static_cast<uint8_t>(LanguageCode::kCpp), to);
  to = PutBigEndian(static_cast<int16_t>(kOurVersion), to);
  to = PutBigEndian(send.opaque, to);
  to = PutBigEndian(RemotingCommand::kResponseFlag, to);
  char* const size_at = PutBigEndian(int32_t{0}, to);  // no remark
  char* const fields = size_at + sizeof(int32_t);
  to = PutOffsetDigits(place.offsets.front(), PutText(binary_fields_, fields));
  to =
      PutBinaryField("queueId", to, [&](char* at) { return PutDecimal(send.header.queue_id, at); });
  to = PutBinaryField("queueOffset", to,
                      [&](char* at) { return PutDecimal(place.queue_offset.value, at); });
  to =
      PutBinaryField("transactionId", to, [&](char* at) { return PutText(send.sent.uniq_id, at); });
  PutBigEndian(static_cast<int32_t>(to - fields), size_at);
  return to;
}

}  // namespace rmq::wire
