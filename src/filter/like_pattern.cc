#include "filter/like_pattern.h"

#include <cstdint>
#include <cstring>

namespace rmq::filter {
namespace {

constexpr size_t kNoMatch = std::string_view::npos;
constexpr size_t kMaxCharacterBytes = 4;

bool ContinuesCharacter(char byte) {
  return (static_cast<uint8_t>(byte) & 0xc0U) == 0x80;
}

size_t EndOfCharacter(std::string_view text, size_t begin) {
  size_t end = begin + 1;
  while (end < text.size() && end - begin < kMaxCharacterBytes && ContinuesCharacter(text[end])) {
    ++end;
  }
  return end;
}

size_t BeginOfCharacter(std::string_view text, size_t end) {
  size_t begin = end - 1;
  while (begin > 0 && end - begin < kMaxCharacterBytes && ContinuesCharacter(text[begin])) --begin;
  return begin;
}

}  // namespace

size_t FindText(std::string_view text, std::string_view wanted) {
  if (text.size() < wanted.size()) return kNoMatch;
  if (wanted.empty()) return 0;
  const void* const found = ::memmem(text.data(), text.size(), wanted.data(), wanted.size());
  if (found == nullptr) return kNoMatch;
  return static_cast<size_t>(static_cast<const char*>(found) - text.data());
}

LikePattern::LikePattern(std::string_view pattern, std::string_view escape) : parts_(1) {
  while (!pattern.empty()) {
    const bool escaped =
        !escape.empty() && pattern.size() > escape.size() && pattern.starts_with(escape);
    if (escaped) pattern.remove_prefix(escape.size());
    const char byte = pattern.front();
    pattern.remove_prefix(1);
    if (byte == '%' && !escaped) {
      if (parts_.size() == 1 || !parts_.back().bytes.empty()) parts_.emplace_back();
      continue;
    }
    Part& part = parts_.back();
    const bool wildcard = byte == '_' && !escaped;
    part.bytes += byte;
    part.wildcard.push_back(wildcard);
    part.has_wildcard = part.has_wildcard || wildcard;
  }
}

// The first occurrence of a part leaves most room for the next, so no other needs to be tried.
bool LikePattern::Matches(std::string_view text) const {
  const size_t begin = parts_.front().MatchAtBegin(text);
  if (begin == kNoMatch) return false;
  text.remove_prefix(begin);
  if (parts_.size() == 1) return text.empty();
  const size_t end = parts_.back().MatchAtEnd(text);
  if (end == kNoMatch) return false;
  text = text.substr(0, end);
  for (size_t i = 1; i + 1 < parts_.size(); ++i) {
    const size_t behind = parts_[i].Search(text);
    if (behind == kNoMatch) return false;
    text.remove_prefix(behind);
  }
  return true;
}

size_t LikePattern::Part::MatchAtBegin(std::string_view text) const {
  size_t at = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (at == text.size() || (!wildcard[i] && text[at] != bytes[i])) return kNoMatch;
    at = wildcard[i] ? EndOfCharacter(text, at) : at + 1;
  }
  return at;
}

size_t LikePattern::Part::MatchAtEnd(std::string_view text) const {
  size_t at = text.size();
  for (size_t i = bytes.size(); i-- > 0;) {
    if (at == 0 || (!wildcard[i] && text[at - 1] != bytes[i])) return kNoMatch;
    at = wildcard[i] ? BeginOfCharacter(text, at) : at - 1;
  }
  return at;
}

size_t LikePattern::Part::Search(std::string_view text) const {
  if (text.size() < bytes.size()) return kNoMatch;
  if (has_wildcard) return SearchWithWildcards(text);
  const size_t begin = FindText(text, bytes);
  return begin == kNoMatch ? kNoMatch : begin + bytes.size();
}

// The shift-and algorithm. Bit i of the state says that the text read so far ends with the first
// i + 1 places of the part. A wildcard takes the first byte of a character, and keeps its bit
// during the others.
size_t LikePattern::Part::SearchWithWildcards(std::string_view text) const {
  const size_t words = (bytes.size() + 63) / 64;
  // A row of bits for each value of a byte, one for the wildcards, and the state.
  std::vector<uint64_t> rows(258 * words);
  const size_t wildcards = 256 * words;
  const size_t state = 257 * words;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const size_t row = wildcard[i] ? wildcards : static_cast<uint8_t>(bytes[i]) * words;
    rows[row + (i / 64)] |= uint64_t{1} << (i % 64);
  }
  const uint64_t complete = uint64_t{1} << ((bytes.size() - 1) % 64);
  for (size_t at = 0; at < text.size(); ++at) {
    const size_t row = static_cast<uint8_t>(text[at]) * words;
    const bool continues = ContinuesCharacter(text[at]);
    uint64_t carry = 1;
    for (size_t word = 0; word < words; ++word) {
      const uint64_t before = rows[state + word];
      const uint64_t shifted = (before << 1U) | carry;
      rows[state + word] =
          (shifted & rows[row + word]) | ((continues ? before : shifted) & rows[wildcards + word]);
      carry = before >> 63U;
    }
    if ((rows.back() & complete) != 0) return wildcard.back() ? EndOfCharacter(text, at) : at + 1;
  }
  return kNoMatch;
}

}  // namespace rmq::filter
