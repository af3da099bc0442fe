#include "wire/frame_decoder.h"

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
constexpr size_t kOtherField = 30;
constexpr size_t kOpaqueField = 31;
// The usual fields that no View has. Their numbers follow those of a send's fields.
constexpr std::array<std::string_view, 12> kOtherUsualKeys = {
    "AccessKey", "Signature", "SecurityToken", "bname",       "ns",        "nsd",
    "oway",      "lo",        "ReqT",          kProxiedField, kProofField, kBindingField};
static_assert(kLongSendFields.size() + kOtherUsualKeys.size() <= UsualFields::kMostCount);

std::optional<size_t> NumberOfOtherKey(std::string_view key) {
  const auto* found = std::ranges::find(kOtherUsualKeys, key);
  if (found == kOtherUsualKeys.end()) return std::nullopt;
  return kLongSendFields.size() + static_cast<size_t>(found - kOtherUsualKeys.begin());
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

[[gnu::always_inline]] inline bool TakeText(std::string_view text, std::string_view& into) {
  into = text;
  return true;
}

// The header fields of a View, by number.
//   Named   the number of a key, or kOtherField
//   Set     false: the value has an unusual form
//   Varies  whether it often differs between requests in a row, as a signature does
template <typename View>
struct FieldsOfView;

// The numbers are those of kLongSendFields.
template <>
struct FieldsOfView<Send> {
  static constexpr unsigned kRequired = 0b1111'0010;  // b, e, f, g, h

  static bool IsCode(RequestCode code) { return IsSend(code); }
  static bool PassCode(CompactText& json) {
    return json.Pass("310,") || json.Pass("10,") || json.Pass("320,");
  }
  [[gnu::always_inline]] static size_t Named(RequestCode code, std::string_view key) {
    size_t field = key.size() == 1 ? static_cast<size_t>(key.front() - 'a') : kOtherField;
    if (code == RequestCode::kSendMessage) {
      field =
          static_cast<size_t>(std::ranges::find(kLongSendFields, key) - kLongSendFields.begin());
    }
    return field < kLongSendFields.size() ? field : kOtherField;
  }
  // The queue, the time and the properties.
  static bool Varies(size_t field) {
    return field == 'e' - 'a' || field == 'g' - 'a' || field == 'i' - 'a';
  }
  [[gnu::always_inline]] static bool Set(size_t field, std::string_view value,
                                         SendHeaderView& header) {
    switch ('a' + field) {
      case 'a':
        return TakeText(value, header.producer_group);
      case 'b':
        return TakeText(value, header.topic);
      case 'c':
        return TakeText(value, header.default_topic);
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
        return TakeText(value, header.properties);
      case 'j':
        return ParsePlainNumber(value, header.reconsume_times);
      case 'k':
        return ParsePlainBool(value, header.unit_mode);
      case 'l':
        return ParsePlainNumber(value, header.max_reconsume_times.emplace());
      case 'm':
        return ParsePlainBool(value, header.batch);
      case 'n':
        return TakeText(value, header.broker_name);
      default:
        return true;
    }
  }
};

template <>
struct FieldsOfView<Ack> {
  enum Field : uint8_t { kGroup, kTopic, kQueueId, kHandle, kOffset, kLiteTopic };
  static constexpr unsigned kRequired = 0b1'1111;

  static bool IsCode(RequestCode code) { return code == RequestCode::kAckMessage; }
  static bool PassCode(CompactText& json) { return json.Pass("200051,"); }
  static size_t Named(RequestCode /*code*/, std::string_view key) {
    if (key == "consumerGroup") return kGroup;
    if (key == "topic") return kTopic;
    if (key == "queueId") return kQueueId;
    if (key == "extraInfo") return kHandle;
    if (key == "offset") return kOffset;
    if (key == "liteTopic") return kLiteTopic;
    return kOtherField;
  }
  static bool Varies(size_t field) { return field >= kQueueId; }
  static bool Set(size_t field, std::string_view value, AckHeaderView& header) {
    switch (field) {
      case kGroup:
        return TakeText(value, header.consumer_group);
      case kTopic:
        return TakeText(value, header.topic);
      case kQueueId:
        return ParsePlainNumber(value, header.queue_id);
      case kHandle:
        return TakeText(value, header.extra_info);
      case kOffset:
        return ParsePlainNumber(value, header.offset);
      case kLiteTopic:
        return TakeText(value, header.lite_topic);
      default:
        return true;
    }
  }
};

}  // namespace

// Takes the fields of a header, in either encoding.
template <typename View>
class FieldTaker {
 public:
  FieldTaker(View& request, UsualFields& usual) : request_(request), usual_(usual) {
    usual.Clear();
  }

  // Returns the field's number. Empty: the frame is not usual.
  [[gnu::always_inline]] std::optional<size_t> Take(std::string_view key, std::string_view value) {
    const size_t field = FieldsOfView<View>::Named(request_.code, key);
    request_.is_proxied |= field == kOtherField && key == kProxiedField;
    seen_ |= 1U << field;
    last_position_ = usual_.Add(field == kOtherField ? NumberOfOtherKey(key) : field,
                                {.key = key, .value = value});
    if (++count_ > kMaxExtFields || !FieldsOfView<View>::Set(field, value, request_.header)) {
      return std::nullopt;
    }
    return field;
  }
  [[nodiscard]] bool has_required() const {
    return (seen_ & FieldsOfView<View>::kRequired) == FieldsOfView<View>::kRequired;
  }
  // Among the usual fields.
  [[nodiscard]] size_t last_position() const { return last_position_; }

 private:
  View& request_;
  UsualFields& usual_;
  size_t last_position_ = 0;
  size_t count_ = 0;
  unsigned seen_ = 0;
};

namespace {

template <typename View>
bool TakeRequestFlag(int32_t flag, View& request) {
  request.is_oneway = (flag & RemotingCommand::kOnewayFlag) != 0;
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

template <typename View>
[[gnu::flatten]] bool DecodeBinaryInPlace(std::string_view header, View& request,
                                          UsualFields& usual) {
  const std::byte* const base = AsBytes(header).data();
  BinaryReader reader(base, 0, header.size());
  request.code = static_cast<RequestCode>(RestoreRequestCode(reader.Read<int16_t>()));
  reader.Read<uint8_t>();  // language
  reader.Read<int16_t>();  // version
  request.opaque = reader.Read<int32_t>();
  const bool is_request = TakeRequestFlag(reader.Read<int32_t>(), request);
  reader.ReadCounted<int32_t>();  // remark
  const ExtFields::Piece all = reader.ReadCounted<int32_t>();
  if (reader.broken() || !is_request) return false;
  FieldTaker<View> fields(request, usual);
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
template <typename View>
class FrameDecoder<View>::Parser {
 public:
  Parser(FrameDecoder& decoder, std::string_view header, View& request)
      : decoder_(decoder),
        json_{.at = header.data(), .end = header.data() + header.size()},
        constant_from_(json_.at),
        request_(request),
        fields_(request, decoder.fields_) {}

  [[gnu::flatten]] bool Parse() {
    decoder_.has_model_ = false;
    decoder_.variable_count_ = 0;
    int32_t code = 0;
    if (!json_.Pass(kJsonBeginning) || !json_.TakeNumber(code)) return false;
    request_.code = static_cast<RequestCode>(code);
    while (json_.Pass(",")) {
      if (!TakeMember()) return false;
    }
    if (!json_.Pass("}") || json_.at != json_.end || !fields_.has_required()) return false;
    decoder_.has_model_ = decoder_.variable_count_ <= kMostVariables;
    decoder_.model_ = request_.header;
    decoder_.model_code_ = request_.code;
    decoder_.model_is_oneway_ = request_.is_oneway;
    decoder_.model_is_proxied_ = request_.is_proxied;
    decoder_.model_end_ = {constant_from_, json_.end};
    return true;
  }

 private:
  bool TakeMember() {
    int32_t number = 0;
    if (json_.Pass("\"extFields\":{")) return TakeFields();
    if (json_.Pass("\"flag\":"))
      return json_.TakeNumber(number) && TakeRequestFlag(number, request_);
    if (json_.Pass("\"opaque\":")) {
      const char* const begin = json_.at;
      const bool is_number = json_.TakeNumber(request_.opaque);
      NoteVariable(begin, kOpaqueField);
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
      if (*field == kOtherField || FieldsOfView<View>::Varies(*field)) NoteVariable(begin, *field);
    } while (json_.Pass(","));
    return json_.Pass("}");
  }

  // Its value has just been passed.
  void NoteVariable(const char* begin, size_t field) {
    if (const size_t index = decoder_.variable_count_++; index < kMostVariables) {
      decoder_.variables_[index] = {
          .before = {constant_from_, begin}, .field = field, .position = fields_.last_position()};
    }
    constant_from_ = json_.at;
  }

  FrameDecoder& decoder_;
  CompactText json_;
  const char* constant_from_;
  View& request_;
  FieldTaker<View> fields_;
};

template <typename View>
[[gnu::flatten]] bool FrameDecoder<View>::DecodeLikeModel(std::string_view header, View& request) {
  CompactText json{.at = header.data(), .end = header.data() + header.size()};
  char* text = text_;
  request.header = model_;
  for (const Variable& variable : std::span(variables_).first(variable_count_)) {
    if (!json.Pass(variable.before)) return false;
    std::string_view value;
    if (variable.field == kOpaqueField) {
      if (!json.TakeNumber(request.opaque)) return false;
      continue;
    }
    if (!TakeJsonString(json, text, value) ||
        !FieldsOfView<View>::Set(variable.field, value, request.header)) {
      return false;
    }
    fields_.Replace(variable.position, value);
  }
  if (!json.Pass(model_end_) || json.at != json.end) return false;
  text_ = text;
  request.code = model_code_;
  request.is_oneway = model_is_oneway_;
  request.is_proxied = model_is_proxied_;
  return true;
}

template <typename View>
bool FrameDecoder<View>::HasItsCode(Slice frame) {
  const std::string_view header = HeaderOfFrame(frame);
  if (header.size() > kLongestHeaderInPlace) return false;
  if (HasHeaderType(frame, HeaderType::kRocketmq)) {
    return header.size() >= 2 &&
           FieldsOfView<View>::IsCode(static_cast<RequestCode>(
               RestoreRequestCode(LoadBigEndian<int16_t>(AsBytes(header).data()))));
  }
  CompactText json{.at = header.data(), .end = header.data() + header.size()};
  return HasHeaderType(frame, HeaderType::kJson) && json.Pass(kJsonBeginning) &&
         FieldsOfView<View>::PassCode(json);
}

size_t MostUnescapedBytes(Slice frame) {
  return HasHeaderType(frame, HeaderType::kJson) ? HeaderLength(frame.data()) : 0;
}

template <typename View>
bool FrameDecoder<View>::Decode(Slice frame, View& request) {
  const std::string_view header = HeaderOfFrame(frame);
  request.frame = frame;
  request.body = frame.subspan(kFramePrefixSize + header.size());
  if (HasHeaderType(frame, HeaderType::kRocketmq)) {
    request.header_type = HeaderType::kRocketmq;
    has_model_ = false;  // Its fields are about to be overwritten.
    return DecodeBinaryInPlace(header, request, fields_);
  }
  if (has_model_) {
    if (DecodeLikeModel(header, request)) return true;
    request.header = {};
    request.opaque = 0;
  }
  return Parser(*this, header, request).Parse();
}

template class FrameDecoder<Send>;
template class FrameDecoder<Ack>;

}  // namespace rmq::wire
