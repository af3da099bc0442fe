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
constexpr size_t kOpaqueOfSend = kNoSendField + 1;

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
    case 'n':
      return set(header.broker_name);
    default:
      return true;
  }
}

}  // namespace

// Takes the fields of a header, in either encoding.
class SendFields {
 public:
  explicit SendFields(Send& send) : send_(send) {}

  // Returns the field's number, or kNoSendField for another key. Empty: the frame is not usual.
  [[gnu::always_inline]] std::optional<size_t> Take(std::string_view key, std::string_view value) {
    const size_t field = std::min(FieldNamed(key), kNoSendField);
    send_.is_proxied |= field == kNoSendField && key == kProxiedField;
    seen_ |= 1U << field;
    if (++count_ > kMaxExtFields || !SetSendField(field, value, send_.header)) return std::nullopt;
    return field;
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

namespace {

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
        !fields.Take({header.data() + key.at, key_size}, {header.data() + value.at, value.size})
             .has_value()) {
      return false;
    }
  }
  return fields.has_required();
}

}  // namespace

// Parses a JSON header, and makes it the decoder's model.
class SendFrameDecoder::Parser {
 public:
  Parser(SendFrameDecoder& decoder, std::string_view header, Send& send)
      : decoder_(decoder),
        json_{.at = header.data(), .end = header.data() + header.size()},
        constant_from_(json_.at),
        send_(send),
        fields_(send) {}

  [[gnu::flatten]] bool Parse() {
    decoder_.has_model_ = false;
    decoder_.variable_count_ = 0;
    int32_t code = 0;
    if (!json_.Pass(kJsonBeginning) || !json_.TakeNumber(code)) return false;
    send_.code = static_cast<RequestCode>(code);
    while (json_.Pass(",")) {
      if (!TakeMember()) return false;
    }
    if (!json_.Pass("}") || json_.at != json_.end || !fields_.has_required()) return false;
    decoder_.has_model_ = decoder_.variable_count_ <= kMostVariables;
    decoder_.model_ = send_.header;
    decoder_.model_code_ = send_.code;
    decoder_.model_is_oneway_ = send_.is_oneway;
    decoder_.model_is_proxied_ = send_.is_proxied;
    decoder_.model_end_ = {constant_from_, json_.end};
    return true;
  }

 private:
  bool TakeMember() {
    int32_t number = 0;
    if (json_.Pass("\"extFields\":{")) return TakeFields();
    if (json_.Pass("\"flag\":")) return json_.TakeNumber(number) && TakeSendFlag(number, send_);
    if (json_.Pass("\"opaque\":")) {
      const char* const begin = json_.at;
      const bool is_number = json_.TakeNumber(send_.opaque);
      NoteVariable(begin, kOpaqueOfSend);
      return is_number;
    }
    if (json_.Pass("\"version\":")) return json_.TakeNumber(number);
    if (json_.Pass(R"("serializeTypeCurrentRPC":"JSON")")) return true;
    if (!json_.Pass(R"("language":")") && !json_.Pass(R"("remark":")")) return false;
    json_.TakeUpToQuoteOrEscape();
    return json_.Pass("\"");
  }

  bool TakeFields() {
    do {
      std::string_view key;
      std::string_view value;
      if (!TakeJsonKey(json_, key)) return false;
      const char* const begin = json_.at;
      if (!TakeJsonString(json_, decoder_.text_, value)) return false;
      const std::optional<size_t> field = fields_.Take(key, value);
      if (!field.has_value()) return false;
      // The queue, the time, the properties, and others such as a signature.
      const char letter = static_cast<char>('a' + *field);
      if (letter == 'e' || letter == 'g' || letter == 'i' || *field == kNoSendField) {
        NoteVariable(begin, *field);
      }
    } while (json_.Pass(","));
    return json_.Pass("}");
  }

  // Its value has just been passed.
  void NoteVariable(const char* begin, size_t field) {
    if (const size_t index = decoder_.variable_count_++; index < kMostVariables) {
      decoder_.variables_[index] = {.before = {constant_from_, begin}, .field = field};
    }
    constant_from_ = json_.at;
  }

  SendFrameDecoder& decoder_;
  CompactText json_;
  const char* constant_from_;
  Send& send_;
  SendFields fields_;
};

[[gnu::flatten]] bool SendFrameDecoder::DecodeLikeModel(std::string_view header, Send& send) {
  CompactText json{.at = header.data(), .end = header.data() + header.size()};
  char* text = text_;
  send.header = model_;
  for (const Variable& variable : std::span(variables_).first(variable_count_)) {
    if (!json.Pass(variable.before)) return false;
    std::string_view value;
    if (variable.field == kOpaqueOfSend) {
      if (!json.TakeNumber(send.opaque)) return false;
    } else if (!TakeJsonString(json, text, value) ||
               !SetSendField(variable.field, value, send.header)) {
      return false;
    }
  }
  if (!json.Pass(model_end_) || json.at != json.end) return false;
  text_ = text;
  send.code = model_code_;
  send.is_oneway = model_is_oneway_;
  send.is_proxied = model_is_proxied_;
  return true;
}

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

bool SendFrameDecoder::Decode(Slice frame, Send& send) {
  const std::string_view header = HeaderOfFrame(frame);
  send.frame = frame;
  send.body = frame.subspan(kFramePrefixSize + header.size());
  if (HasHeaderType(frame, HeaderType::kRocketmq)) {
    send.header_type = HeaderType::kRocketmq;
    return DecodeBinarySend(header, send);
  }
  if (has_model_) {
    if (DecodeLikeModel(header, send)) return true;
    send.header = {};
    send.opaque = 0;
  }
  return Parser(*this, header, send).Parse();
}

}  // namespace rmq::wire
