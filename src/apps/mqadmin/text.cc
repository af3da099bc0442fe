#include "apps/mqadmin/text.h"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <numeric>

#include "base/text.h"
#include "wire/json_text.h"

namespace rmq::mqadmin {
namespace {

struct Character {
  uint32_t value = 0;
  size_t bytes = 0;  // 0: no UTF-8
};

Character FirstCharacter(std::string_view text) {
  const auto first = static_cast<uint8_t>(text[0]);
  if (first < 0x80) return {first, 1};
  const size_t bytes = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || text.size() < bytes) return {};
  uint32_t value = first & (0x7fU >> bytes);
  for (const char next : text.substr(1, bytes - 1)) {
    if ((next & 0xc0) != 0x80) return {};
    value = value << 6 | (next & 0x3fU);
  }
  constexpr std::array<uint32_t, 5> kLeast = {0, 0, 0x80, 0x800, 0x10000};
  if (value < kLeast[bytes] || value > 0x10ffff || (value >= 0xd800 && value < 0xe000)) return {};
  return {value, bytes};
}

// C1 controls, line separators, and the marks that reverse the direction of what follows.
bool SteersBeyondAscii(uint32_t value) {
  return (value >= 0x80 && value < 0xa0) || (value >= 0x2028 && value <= 0x202e) ||
         (value >= 0x2066 && value <= 0x2069);
}

size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const char c : a) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (c == b[i - 1] ? 0 : 1);
      diagonal = row[i];
      row[i] = std::min({replaced, row[i] + 1, row[i - 1] + 1});
    }
  }
  return row.back();
}

}  // namespace

std::string Printable(std::string_view text) {
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const auto [value, bytes] = FirstCharacter(text);
    if (value == '\n' || value == '\r') {
      shown += value == '\n' ? "\\n" : "\\r";
    } else if (bytes == 0 || (value < 0x20 && value != '\t') || value == 0x7f) {
      shown += fmt::format("\\x{:02x}", static_cast<uint8_t>(text[0]));
    } else if (SteersBeyondAscii(value)) {
      shown += fmt::format("\\u{:04x}", value);
    } else {
      shown += text.substr(0, bytes);
    }
    text.remove_prefix(std::max<size_t>(bytes, 1));
  }
  return shown;
}

std::string_view Trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::vector<std::string> SplitList(std::string_view list, char separator) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    const std::string_view part = Trimmed(TakePart(list, separator));
    if (!part.empty()) parts.emplace_back(part);
  }
  return parts;
}

Result<std::string> FromCharset(std::string_view text, const std::string& charset) {
  if (SameIgnoringCase(charset, "UTF-8")) return std::string(text);
  iconv_t converter = iconv_open("UTF-8", charset.c_str());
  if (reinterpret_cast<intptr_t>(converter) == -1) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("there is no charset {}", charset));
  }
  std::string source(text);
  std::string converted(text.size() * 4, '\0');
  char* from = source.data();
  char* to = converted.data();
  size_t left = source.size();
  size_t room = converted.size();
  // A byte that the charset lacks stays as it is.
  while (iconv(converter, &from, &left, &to, &room) == static_cast<size_t>(-1) && left > 0 &&
         room > 0) {
    *to++ = *from++;
    --left;
    --room;
  }
  iconv_close(converter);
  converted.resize(converted.size() - room);
  return converted;
}

std::string DidYouMean(std::string_view wrong, const std::vector<std::string>& known) {
  const std::string typed = LowerCase(wrong.substr(0, 256));
  const size_t most = typed.size() / 3 + 1;
  size_t least = most + 1;
  std::string_view closest;
  for (const std::string& name : known) {
    const std::string lower = LowerCase(name);
    size_t distance = EditDistance(typed, lower);
    if (typed.size() >= 4 && lower.contains(typed)) distance = std::min(distance, most);
    if (distance >= least) continue;
    least = distance;
    closest = name;
  }
  return closest.empty() ? std::string() : fmt::format("; did you mean {}?", closest);
}

std::string SecondText(const runtime::Clock& clock, int64_t ms) {
  ms = std::clamp<int64_t>(ms, 0, kLastMsOfYear9999);
  const std::chrono::sys_seconds local(seconds(ms / 1000) + clock.LocalOffset(WallTime{ms}));
  const auto day = std::chrono::floor<std::chrono::days>(local);
  const std::chrono::year_month_day date(day);
  const int64_t second = (local - day).count();
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     second / 3600, second / 60 % 60, second % 60);
}

std::string MillisecondText(const runtime::Clock& clock, int64_t ms) {
  return fmt::format("{},{:03}", SecondText(clock, ms), std::max<int64_t>(ms, 0) % 1000);
}

std::string JavaPretty(std::string_view json) {
  std::string text;
  size_t depth = 0;
  bool in_string = false;
  bool escaped = false;
  char before = 0;
  for (const char c : json) {
    const bool closes = !in_string && (c == '}' || c == ']');
    const bool opened = !in_string && (before == '{' || before == '[');
    depth = depth + (opened ? 1 : 0) - (closes ? 1 : 0);
    if (opened != closes || (!in_string && before == ',')) text += '\n' + std::string(depth, '\t');
    text += c;
    if (c == '"' && !escaped) in_string = !in_string;
    escaped = c == '\\' && !escaped;
    before = c;
  }
  return text;
}

std::string JavaDouble(double value) {
  std::string text;
  wire::AppendJsonDouble(text, value);
  return text;
}

std::string JavaQueue(const MessageQueue& queue) {
  return fmt::format("MessageQueue [topic={}, brokerName={}, queueId={}]", queue.topic,
                     queue.broker_name, queue.queue_id);
}

}  // namespace rmq::mqadmin
