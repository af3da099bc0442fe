// The JSON header: one object, whose keys may come in any order. WIRE-3, WIRE-4.
//
// Clients write it compactly, and CompactText reads such members in one step each. A member in any
// other form is read token by token (WIRE-19).
#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "base/parse_integer.h"
#include "wire/byte_scan.h"
#include "wire/compact_text.h"
#include "wire/header_encoding.h"
#include "wire/json_cursor.h"
#include "wire/json_text.h"

namespace rmq::wire {
namespace {

constexpr int kMaxDepth = 16;

enum class HeaderKey {
  kCode,
  kFlag,
  kOpaque,
  kVersion,
  kLanguage,
  kRemark,
  kExtFields,
  kSerializeType,  // says what the frame has said already
  kUnknown
};
constexpr std::array<std::string_view, 8> kPropertyNames = {
    "code",     "flag",   "opaque",    "version",
    "language", "remark", "extFields", "serializeTypeCurrentRPC"};

// Nearly everybody spells them exactly so, and that is quick to find out.
HeaderKey PropertyNamed(std::string_view key) {
#pragma GCC unroll 8  // With constants to compare with there is nothing to call.
  for (size_t i = 0; i < kPropertyNames.size(); ++i) {
    if (kPropertyNames[i] == key) return static_cast<HeaderKey>(i);
  }
  for (size_t i = 0; i < kPropertyNames.size(); ++i) {
    if (SamePropertyName(key, kPropertyNames[i])) return static_cast<HeaderKey>(i);
  }
  return HeaderKey::kUnknown;
}

class Decoder {
 public:
  Decoder(const Bytes& frame, size_t at, size_t size, bool shortcuts, RemotingCommand& command)
      : at_(at), shortcuts_(shortcuts), cursor_(frame.text().substr(at, size)), command_(command) {
    command.ext_fields.Reset(frame);
  }

  Result<void> Decode() {
    RMQ_TRY(cursor_.Expect('{'));
    while (!cursor_.Consume('}')) {
      if (CompactText text = Rest(); shortcuts_ && text.Pass("\"extFields\":")) {
        MoveTo(text);
        RMQ_TRY(ReadFields());
      } else if (shortcuts_ && TakeCompactProperty(text)) {
        MoveTo(text);
      } else {
        RMQ_TRY(const std::string_view key, ReadKey());
        RMQ_TRY(cursor_.Expect(':'));
        RMQ_TRY(DecodeProperty(key));
      }
      if (!cursor_.Consume(',') && cursor_.Peek() != '}') return cursor_.Fault("expected ','");
    }
    return cursor_.ExpectEnd();
  }

 private:
  CompactText Rest() const {
    const std::string_view text = cursor_.text();
    return {.at = text.data() + cursor_.position(), .end = text.data() + text.size()};
  }
  void MoveTo(const CompactText& text) {
    cursor_.MoveTo(static_cast<size_t>(text.at - cursor_.text().data()));
  }

  bool TakeCompactProperty(CompactText& text) {
    if (text.Pass("\"code\":")) return text.TakeNumber(command_.code);
    if (text.Pass("\"flag\":")) return text.TakeNumber(command_.flag);
    if (text.Pass("\"opaque\":")) return text.TakeNumber(command_.opaque);
    if (text.Pass("\"version\":")) return text.TakeNumber(command_.version);
    if (!text.Pass("\"language\":\"")) return text.Pass("\"serializeTypeCurrentRPC\":\"JSON\"");
    const std::string_view name = text.TakeUpToQuoteOrEscape();
    if (!text.Pass("\"") || name.empty() || name.front() < 'A') return false;
    command_.language = LanguageCodeFromName(name);
    return true;
  }

  // Reads as many fields as are compact; whether there was one. Stops behind a field's value.
  [[gnu::flatten]] bool TakeCompactFields() {
    CompactText text = Rest();
    const size_t before = field_count_;
    while (field_count_ < kMaxExtFields && TakeCompactField(text)) {
      ++field_count_;
      MoveTo(text);
      if (!text.Pass(",")) break;
    }
    return field_count_ > before;
  }

  bool TakeCompactField(CompactText& text) {
    if (!text.Pass("\"")) return false;
    const std::string_view key = text.TakeUpToQuoteOrEscape();
    if (!text.Pass("\":\"")) return false;
    const std::string_view plain = text.TakeUpToQuoteOrEscape();
    ExtFields::Piece value = PieceOf(plain);
    if (!text.Pass("\"")) {
      std::string& side = command_.ext_fields.side();
      const size_t at = side.size();
      if (!text.TakeEscaped(plain, side)) return false;
      value = {.at = static_cast<uint32_t>(at),
               .size = static_cast<uint32_t>(side.size() - at),
               .in_side = true};
    }
    command_.ext_fields.Add(PieceOf(key), value);
    return true;
  }

  // The view holds until the next read.
  Result<std::string_view> ReadKey() {
    if (const auto plain = cursor_.TryPlainString()) return *plain;
    if (cursor_.Peek() != '"' && cursor_.Peek() != '\'') return cursor_.ReadBareWord();
    return ReadText();
  }
  Result<std::string_view> ReadText() {
    scratch_.clear();
    RMQ_TRY(const auto token, cursor_.ReadString(scratch_));
    return cursor_.View(token, scratch_);
  }

  Result<void> DecodeProperty(std::string_view key) {
    switch (PropertyNamed(key)) {
      case HeaderKey::kCode:
        return ReadInt(command_.code);
      case HeaderKey::kFlag:
        return ReadInt(command_.flag);
      case HeaderKey::kOpaque:
        return ReadInt(command_.opaque);
      case HeaderKey::kVersion:
        return ReadInt(command_.version);
      case HeaderKey::kLanguage:
        return ReadLanguage();
      case HeaderKey::kRemark:
        return ReadRemark();
      case HeaderKey::kExtFields:
        return ReadFields();
      case HeaderKey::kSerializeType:
      case HeaderKey::kUnknown:
        break;
    }
    return cursor_.SkipValue(kMaxDepth);
  }

  // A number, bare or quoted; null leaves what was there.
  Result<void> ReadInt(int32_t& into) {
    RMQ_TRY(const std::string_view text, ReadKey());
    if (text == "null") return {};
    const auto value = ParseInteger<int32_t>(text);
    if (!value.has_value()) return cursor_.Fault("expected an integer");
    into = *value;
    return {};
  }

  // Its name or, from a few clients, its number.
  Result<void> ReadLanguage() {
    RMQ_TRY(const std::string_view text, ReadKey());
    const auto number = ParseInteger<uint8_t>(text);
    command_.language =
        number.has_value() ? static_cast<LanguageCode>(*number) : LanguageCodeFromName(text);
    return {};
  }

  Result<void> ReadRemark() {
    const char first = cursor_.Peek();
    if (first != '"' && first != '\'') return cursor_.SkipValue(kMaxDepth);
    RMQ_TRY(const std::string_view text, ReadText());
    command_.remark = text;
    return {};
  }

  Result<void> ReadFields() {
    if (!cursor_.Consume('{')) return cursor_.SkipValue(kMaxDepth);
    while (!cursor_.Consume('}')) {
      if (!shortcuts_ || !TakeCompactFields()) RMQ_TRY(ReadField());
      if (!cursor_.Consume(',') && cursor_.Peek() != '}') return cursor_.Fault("expected ','");
    }
    return {};
  }

  Result<void> ReadField() {
    if (field_count_++ == kMaxExtFields) return cursor_.Fault("too many ext fields");
    RMQ_TRY(const ExtFields::Piece key, ReadPiece());
    RMQ_TRY(cursor_.Expect(':'));
    const char first = cursor_.Peek();
    if (first == '{' || first == '[') return cursor_.SkipValue(kMaxDepth);
    RMQ_TRY(const ExtFields::Piece value, ReadPiece());
    const bool bare = first != '"' && first != '\'';
    const std::string_view text = cursor_.text();
    if (bare && text.substr(value.at - at_, value.size) == "null") return {};
    command_.ext_fields.Add(key, value);
    return {};
  }

  // A string or a bare word, as a piece of the frame or of the side string.
  Result<ExtFields::Piece> ReadPiece() {
    if (const auto plain = cursor_.TryPlainString()) return PieceOf(*plain);
    const char first = cursor_.Peek();
    if (first != '"' && first != '\'') {
      RMQ_TRY(const std::string_view word, cursor_.ReadBareWord());
      return PieceOf(word);
    }
    RMQ_TRY(const auto token, cursor_.ReadString(command_.ext_fields.side()));
    return ExtFields::Piece{
        .at = static_cast<uint32_t>(token.unescaped ? token.at : at_ + token.at),
        .size = static_cast<uint32_t>(token.size),
        .in_side = token.unescaped};
  }

  // REQUIRES: `text` is a part of the header.
  ExtFields::Piece PieceOf(std::string_view text) const {
    const auto at = static_cast<size_t>(text.data() - cursor_.text().data());
    return {.at = static_cast<uint32_t>(at_ + at), .size = static_cast<uint32_t>(text.size())};
  }

  size_t at_;
  bool shortcuts_;
  JsonCursor cursor_;
  RemotingCommand& command_;
  size_t field_count_ = 0;  // of all "extFields": nothing says that there is only one
  std::string scratch_;
};

// Whether a byte of `word` may need an escape, or is part of a longer character.
bool HasSpecialByte(uint64_t word) {
  const uint64_t from_0x7f = (word | (word + kEachByte)) & (kEachByte << 7);
  return (BytesBelow(word, ' ') | BytesEqual(word, '"') | BytesEqual(word, '\\') | from_0x7f) != 0;
}

// Fills the constant text of a header with its values. They gather on the stack, and reach the
// string in one piece unless the header is large.
class HeaderText {
 public:
  explicit HeaderText(std::string& out) : out_(out) {}

  [[gnu::always_inline]] void Constant(std::string_view text) {
    MakeRoom(text.size());
    size_ = static_cast<size_t>(CopyShort(text.data(), text.size(), next()) - buffer_.data());
  }
  void Number(int32_t value) {
    constexpr size_t kLongest = 11;
    MakeRoom(kLongest);
    size_ =
        static_cast<size_t>(std::to_chars(next(), next() + kLongest, value).ptr - buffer_.data());
  }
  // `before`, then `text` as AppendJsonString writes it.
  void String(char before, std::string_view text) {
    if (const size_t most = kLongestEscape * text.size() + 3; most <= buffer_.size()) {
      MakeRoom(most);
      if (TryString(before, text)) return;
    }
    Flush();
    out_ += before;
    AppendJsonString(out_, text);
  }
  void Flush() { out_.append(buffer_.data(), std::exchange(size_, 0)); }

 private:
  static constexpr size_t kLongestEscape = 6;

  char* next() { return buffer_.data() + size_; }
  void MakeRoom(size_t size) {
    if (size > buffer_.size() - size_) Flush();
  }
  // False: a byte is neither plain nor a separator of properties.
  bool TryString(char before, std::string_view text) {
    char* to = next();
    *to++ = before;
    *to++ = '"';
    const char* const end = text.data() + text.size();
    for (const char* at = text.data(); at < end;) {
      if (end - at >= 8 && !HasSpecialByte(LoadWord(at))) {
        to = CopyShort(std::exchange(at, at + 8), 8, to);
        continue;
      }
      for (const char* const stop = at + std::min<ptrdiff_t>(8, end - at); at < stop; ++at) {
        const auto byte = static_cast<unsigned char>(*at);
        if (byte >= ' ' && byte < 0x7f && byte != '"' && byte != '\\') {
          *to++ = *at;
        } else if (byte == 1 || byte == 2) {
          to = CopyShort(byte == 1 ? "\\u0001" : "\\u0002", kLongestEscape, to);
        } else {
          return false;
        }
      }
    }
    *to++ = '"';
    size_ = static_cast<size_t>(to - buffer_.data());
    return true;
  }

  std::string& out_;
  size_t size_ = 0;
  std::array<char, 2048> buffer_;
};

}  // namespace

Result<void> DecodeJsonHeader(const Bytes& frame, size_t at, size_t size,
                              RemotingCommand& command) {
  return Decoder(frame, at, size, /*shortcuts=*/true, command).Decode();
}

Result<void> DecodeJsonHeaderByTokens(const Bytes& frame, size_t at, size_t size,
                                      RemotingCommand& command) {
  return Decoder(frame, at, size, /*shortcuts=*/false, command).Decode();
}

void EncodeJsonHeader(const RemotingCommand& command, std::string& out) {
  HeaderText text(out);
  text.Constant("{\"code\":");
  text.Number(command.code);
  if (!command.ext_fields.empty()) {
    text.Constant(",\"extFields\":");
    char separator = '{';
    for (const auto [key, value] : command.ext_fields) {
      text.String(std::exchange(separator, ','), key);
      text.String(':', value);
    }
    text.Constant("}");
  }
  text.Constant(",\"flag\":");
  text.Number(command.flag);
  text.Constant(",\"language\":\"");
  text.Constant(LanguageCodeName(command.language));
  text.Constant("\",\"opaque\":");
  text.Number(command.opaque);
  if (!command.remark.empty()) {
    text.Constant(",\"remark\"");
    text.String(':', command.remark);
  }
  text.Constant(",\"serializeTypeCurrentRPC\":\"JSON\",\"version\":");
  text.Number(command.version);
  text.Constant("}");
  text.Flush();
}

}  // namespace rmq::wire
