#include "wire/message_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "wire/byte_scan.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

// What the Java client refuses to set; some names that only the system writes are not in it.
constexpr std::array kReservedNames = {
    kPropertyTraceSwitch,
    kPropertyMsgRegion,
    kPropertyKeys,
    kPropertyTags,
    kPropertyWaitStoreMsgOk,
    kPropertyDelayTimeLevel,
    kPropertyRetryTopic,
    kPropertyRealTopic,
    kPropertyRealQueueId,
    kPropertyTransactionPrepared,
    kPropertyProducerGroup,
    kPropertyMinOffset,
    kPropertyMaxOffset,
    kPropertyBuyerId,
    kPropertyOriginMessageId,
    kPropertyTransferFlag,
    kPropertyCorrectionFlag,
    kPropertyMq2Flag,
    kPropertyReconsumeTime,
    kPropertyUniqKey,
    kPropertyMaxReconsumeTimes,
    kPropertyConsumeStartTime,
    kPropertyPopCk,
    kPropertyPopCkOffset,
    kPropertyFirstPopTime,
    kPropertyTransactionPreparedQueueOffset,
    kPropertyDupInfo,
    kPropertyExtendUniqInfo,
    kPropertyInstanceId,
    kPropertyCorrelationId,
    kPropertyReplyToClient,
    kPropertyTtl,
    kPropertyReplyArriveTime,
    kPropertyPushReplyTime,
    kPropertyCluster,
    kPropertyMessageType,
    kPropertyInnerMultiQueueOffset,
    kPropertyTimerDelayMs,
    kPropertyTimerDelaySec,
    kPropertyTimerDeliverMs,
    kPropertyTimerEnqueueMs,
    kPropertyTimerDequeueMs,
    kPropertyTimerRollTimes,
    kPropertyTimerOutMs,
    kPropertyTimerDelUniqKey,
    kPropertyTimerDelayLevel,
    kPropertyBornHost,
    kPropertyBornTimestamp,
    kPropertyDlqOriginTopic,
    kPropertyDlqOriginMessageId,
    kPropertyCrc32,
};

void AppendPair(std::string& text, std::string_view name, std::string_view value) {
  const size_t at = text.size();
  const size_t size = at + name.size() + value.size() + 2;
  text.resize_and_overwrite(size, [&](char* begin, size_t) {
    char* const to = CopyShort(name.data(), name.size(), begin + at);
    *to = kNameValueSeparator;
    *CopyShort(value.data(), value.size(), to + 1) = kPropertySeparator;
    return size;
  });
}

const char* EndOfPair(const char* at, const char* end) {
  return FindEither(at, end, kPropertySeparator, kPropertySeparator);
}

}  // namespace

void PropertiesView::Iterator::Advance() {
  const char* const end = rest_.data() + rest_.size();
  for (const char* at = rest_.data(); at < end;) {
    const char* const name = at;
    const char* const separator = FindEither(at, end, kNameValueSeparator, kPropertySeparator);
    const char* const pair_end = EndOfPair(separator, end);
    at = pair_end == end ? end : pair_end + 1;

    // MSG-21: a pair without a name or without a value does not exist.
    if (separator == name || pair_end - separator < 2) continue;
    property_ = {.name = {name, separator}, .value = {separator + 1, pair_end}};
    rest_ = {at, end};
    return;
  }
  property_ = {};
  rest_ = {};
}

// Only the pairs whose name has the right first byte and length are looked at.
std::optional<std::string_view> PropertiesView::Find(std::string_view name) const {
  std::optional<std::string_view> found;
  if (name.empty()) return found;
  const char* const end = text_.data() + text_.size();
  for (const char* at = text_.data();; ++at) {
    at = FindSpaced(at, end, name.front(), kNameValueSeparator, name.size());
    if (at == end) return found;
    if (at != text_.data() && at[-1] != kPropertySeparator) continue;
    const char* const value = at + name.size() + 1;
    const char* const pair_end = EndOfPair(at, end);
    if (pair_end > value && std::string_view(at, name.size()) == name)
      found.emplace(value, pair_end);
  }
}

Properties Properties::Parse(std::string_view text) {
  RMQ_ASSERT(text.size() <= UINT32_MAX);
  constexpr size_t kUsualCount = 8;
  Properties properties;
  properties.text_ = text;
  properties.entries_.reserve(kUsualCount);
  const auto range_of = [&](std::string_view part) {
    return Range{static_cast<uint32_t>(part.data() - text.data()),
                 static_cast<uint32_t>(part.size())};
  };
  for (const auto& [name, value] : PropertiesView(text)) {
    properties.Put(name, {.name = range_of(name), .value = range_of(value)});
  }
  return properties;
}

Properties::Range Properties::Store(std::string_view text) {
  const size_t at = text_.size();
  RMQ_ASSERT(at + text.size() <= UINT32_MAX);
  text_.append(text);
  return {.at = static_cast<uint32_t>(at), .size = static_cast<uint32_t>(text.size())};
}

size_t Properties::IndexOf(std::string_view name) const {
  size_t i = 0;
  while (i < size() && View(entries_[i].name) != name) ++i;
  return i;
}

void Properties::Put(std::string_view name, const Entry& entry) {
  const size_t i = IndexOf(name);
  if (i < size()) {
    entries_[i] = entry;
  } else {
    entries_.push_back(entry);
  }
}

void Properties::Set(std::string_view name, std::string_view value) {
  if (name.empty() || value.empty()) {
    Remove(name);
    return;
  }
  const Range name_range = Store(name);
  Put(name, {.name = name_range, .value = Store(value)});
}

bool Properties::Remove(std::string_view name) {
  const size_t i = IndexOf(name);
  if (i == size()) return false;
  entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(i));
  return true;
}

std::optional<std::string_view> Properties::Find(std::string_view name) const {
  const size_t i = IndexOf(name);
  if (i == size()) return std::nullopt;
  return View(entries_[i].value);
}

std::string Properties::ToString() const {
  std::string text;
  text.reserve(text_.size() + 2 * size());
  for (const auto& [name, value] : *this) AppendPair(text, name, value);
  return text;
}

bool Properties::operator==(const Properties& other) const {
  if (size() != other.size()) return false;
  for (size_t i = 0; i < size(); ++i) {
    if (At(i) != other.At(i)) return false;
  }
  return true;
}

void AppendProperty(std::string& text, std::string_view name, std::string_view value) {
  if (!text.empty() && text.back() != kPropertySeparator) text.push_back(kPropertySeparator);
  AppendPair(text, name, value);
}

bool IsReservedProperty(std::string_view name) {
  return std::ranges::find(kReservedNames, name) != kReservedNames.end();
}

Result<void> CheckUserProperty(std::string_view name, std::string_view value) {
  if (IsReservedProperty(name)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("The Property<{}> is used by system, input another please", name));
  }
  if (IsBlank(name) || IsBlank(value)) {
    return Fail(ErrorCode::kInvalidArgument,
                "The name or value of property can not be null or blank string!");
  }
  constexpr std::string_view kSeparators = "\x01\x02";
  if (name.find_first_of(kSeparators) != std::string_view::npos ||
      value.find_first_of(kSeparators) != std::string_view::npos) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("The Property<{}> contains a separator, 0x01 or 0x02",
                            name.substr(0, name.find_first_of(kSeparators))));
  }
  return {};
}

}  // namespace rmq::wire
