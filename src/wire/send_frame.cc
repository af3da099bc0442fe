#include "wire/send_frame.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "wire/binary_reader.h"
#include "wire/compact_text.h"
#include "wire/header_encoding.h"

namespace rmq::wire {
namespace {

constexpr size_t kLongestHeaderInPlace = 64 << 10;
constexpr std::string_view kJsonBeginning = "{\"code\":";
constexpr size_t kNoSendField = kLongSendFields.size();

bool IsSendCode(int32_t code) {
  return IsSend(static_cast<RequestCode>(code));
}

std::string_view HeaderOfFrame(Slice frame) {
  return AsText(frame.subspan(kFramePrefixSize, HeaderLength(frame.data())));
}

bool HasHeaderType(Slice frame, HeaderType type) {
  return frame[kLengthWordSize] == static_cast<std::byte>(type);
}

// A sign and up to 18 digits, and nothing else.
template <typename T>
[[gnu::always_inline]] inline bool ParsePlainNumber(std::string_view text, T& into) {
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  if (text.empty() || text.size() > 18) return false;
  int64_t number = 0;
  for (const char letter : text) {
    const auto digit = static_cast<unsigned>(letter - '0');
    if (digit > 9) return false;
    number = number * 10 + digit;
  }
  if (is_negative) number = -number;
  into = static_cast<T>(number);
  return std::in_range<T>(number);
}

[[gnu::always_inline]] inline bool ParsePlainBool(std::string_view text, bool& into) {
  into = text == "true";
  return into || text == "false";
}

// `field` counts as in kLongSendFields. False: the value has an unusual form.
[[gnu::always_inline]] inline bool SetSendField(size_t field, std::string_view value,
                                                SendHeaderView& header) {
  const auto set = [&](std::string_view& member) {
    member = value;
    return true;
  };
  switch ('a' + field) {
    case 'a':
      return set(header.producer_group);
    case 'b':
      return set(header.topic);
    case 'c':
      return set(header.default_topic);
    case 'd':
      return ParsePlainNumber(value, header.default_topic_queue_nums);
    case 'e':
      return ParsePlainNumber(value, header.queue_id);
    case 'f':
      return ParsePlainNumber(value, header.sys_flag);
    case 'g':
      return ParsePlainNumber(value, header.born_timestamp);
    case 'h':
      return ParsePlainNumber(value, header.flag);
    case 'i':
      return set(header.properties);
    case 'j':
      return ParsePlainNumber(value, header.reconsume_times);
    case 'k':
      return ParsePlainBool(value, header.unit_mode);
    case 'l':
      return ParsePlainNumber(value, header.max_reconsume_times.emplace());
    case 'm':
      return ParsePlainBool(value, header.batch);
    default:
      return set(header.broker_name);
  }
}

// Takes the fields of a header, in either encoding.
class SendFields {
 public:
  explicit SendFields(Send& send) : send_(send) {}

  [[gnu::always_inline]] bool Take(std::string_view key, std::string_view value) {
    if (++count_ > kMaxExtFields) return false;
    const size_t field = FieldNamed(key);
    if (field >= kNoSendField) {
      send_.is_proxied |= key == kProxiedField;
      return true;
    }
    seen_ |= 1U << field;
    return SetSendField(field, value, send_.header);
  }
  [[nodiscard]] bool has_required() const {
    constexpr unsigned kRequired = 0b1111'0010;  // b, e, f, g, h
    return (seen_ & kRequired) == kRequired;
  }

 private:
  [[nodiscard, gnu::always_inline]] size_t FieldNamed(std::string_view key) const {
    if (send_.code == RequestCode::kSendMessage) {
      return static_cast<size_t>(std::ranges::find(kLongSendFields, key) - kLongSendFields.begin());
    }
    return key.size() == 1 ? static_cast<size_t>(key.front() - 'a') : kNoSendField;
  }

  Send& send_;
  size_t count_ = 0;
  unsigned seen_ = 0;
};

bool TakeSendFlag(int32_t flag, Send& send) {
  send.is_oneway = (flag & RemotingCommand::kOnewayFlag) != 0;
  return (flag & RemotingCommand::kResponseFlag) == 0;
}

// Passes one of the escapes that properties and JSON inside them have.
[[gnu::always_inline]] inline bool TakeEscape(CompactText& json, char& into) {
  if (json.Pass("\\u000")) {
    if (json.at == json.end || *json.at < '0' || *json.at > '9') return false;
    into = static_cast<char>(*json.at++ - '0');
    return true;
  }
  if (!json.Pass("\\") || json.at == json.end) return false;
  into = *json.at++;
  return into == '"' || into == '\\' || into == '/';
}

// The rest of a string, and its closing quote.
[[gnu::always_inline]] inline bool TakeJsonString(CompactText& json, char*& text,
                                                  std::string_view& into) {
  into = json.TakeUpToQuoteOrEscape();
  if (json.Pass("\"")) return true;
  const char* const begin = text;
  for (std::string_view plain = into;; plain = json.TakeUpToQuoteOrEscape()) {
    text = CopyShort(plain.data(), plain.size(), text);
    if (json.Pass("\"")) break;
    if (!TakeEscape(json, *text++)) return false;
  }
  into = {begin, text};
  return true;
}

// A key with the quote that begins its value.
[[gnu::always_inline]] inline bool TakeJsonKey(CompactText& json, std::string_view& key) {
  if (!json.Pass("\"")) return false;
  const bool is_letter = json.end - json.at > 1 && json.at[1] == '"' && json.at[0] >= 'a';
  key = is_letter ? std::string_view(json.at++, 1) : json.TakeUpToQuoteOrEscape();
  return json.Pass("\":\"");
}

bool TakeJsonFields(CompactText& json, char*& text, SendFields& fields) {
  do {
    std::string_view key;
    std::string_view value;
    if (!TakeJsonKey(json, key) || !TakeJsonString(json, text, value) || !fields.Take(key, value)) {
      return false;
    }
  } while (json.Pass(","));
  return json.Pass("}");
}

bool TakeJsonMember(CompactText& json, char*& text, SendFields& fields, Send& send) {
  int32_t number = 0;
  if (json.Pass("\"extFields\":{")) return TakeJsonFields(json, text, fields);
  if (json.Pass("\"flag\":")) return json.TakeNumber(number) && TakeSendFlag(number, send);
  if (json.Pass("\"opaque\":")) return json.TakeNumber(send.opaque);
  if (json.Pass("\"version\":")) return json.TakeNumber(number);
  if (json.Pass(R"("serializeTypeCurrentRPC":"JSON")")) return true;
  if (!json.Pass(R"("language":")") && !json.Pass(R"("remark":")")) return false;
  json.TakeUpToQuoteOrEscape();
  return json.Pass("\"");
}

[[gnu::flatten]] bool DecodeJsonSend(std::string_view header, char*& text, Send& send) {
  CompactText json{.at = header.data(), .end = header.data() + header.size()};
  int32_t code = 0;
  if (!json.Pass(kJsonBeginning) || !json.TakeNumber(code)) return false;
  send.code = static_cast<RequestCode>(code);
  SendFields fields(send);
  while (json.Pass(",")) {
    if (!TakeJsonMember(json, text, fields, send)) return false;
  }
  return json.Pass("}") && json.at == json.end && fields.has_required();
}

[[gnu::flatten]] bool DecodeBinarySend(std::string_view header, Send& send) {
  const std::byte* const base = AsBytes(header).data();
  BinaryReader reader(base, 0, header.size());
  send.code = static_cast<RequestCode>(reader.Read<int16_t>());
  reader.Read<uint8_t>();  // language
  reader.Read<int16_t>();  // version
  send.opaque = reader.Read<int32_t>();
  const bool is_request = TakeSendFlag(reader.Read<int32_t>(), send);
  reader.ReadCounted<int32_t>();  // remark
  const ExtFields::Piece all = reader.ReadCounted<int32_t>();
  if (reader.broken() || !is_request) return false;
  SendFields fields(send);
  for (BinaryReader list(base, all.at, all.at + all.size); !list.done();) {
    const ExtFields::Piece key = list.ReadCounted<int16_t>();
    const ExtFields::Piece value = list.ReadCounted<int32_t>();
    // WIRE-5: a field without a value is absent.
    const size_t key_size = value.size == 0 ? 0 : key.size;
    if (list.broken() ||
        !fields.Take({header.data() + key.at, key_size}, {header.data() + value.at, value.size})) {
      return false;
    }
  }
  return fields.has_required();
}

}  // namespace

bool LooksLikeSend(Slice frame) {
  const std::string_view header = HeaderOfFrame(frame);
  if (header.size() > kLongestHeaderInPlace) return false;
  if (HasHeaderType(frame, HeaderType::kRocketmq)) {
    return header.size() >= 2 && IsSendCode(LoadBigEndian<int16_t>(AsBytes(header).data()));
  }
  CompactText json{.at = header.data(), .end = header.data() + header.size()};
  return HasHeaderType(frame, HeaderType::kJson) && json.Pass(kJsonBeginning) &&
         (json.Pass("310,") || json.Pass("10,") || json.Pass("320,"));
}

size_t MostUnescapedBytes(Slice frame) {
  return HasHeaderType(frame, HeaderType::kJson) ? HeaderLength(frame.data()) : 0;
}

bool DecodeSendFrame(Slice frame, char*& text, Send& send) {
  const std::string_view header = HeaderOfFrame(frame);
  send.frame = frame;
  send.body = frame.subspan(kFramePrefixSize + header.size());
  if (HasHeaderType(frame, HeaderType::kJson)) return DecodeJsonSend(header, text, send);
  send.header_type = HeaderType::kRocketmq;
  return DecodeBinarySend(header, send);
}

}  // namespace rmq::wire
