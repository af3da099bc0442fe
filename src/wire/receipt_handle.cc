#include "wire/receipt_handle.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

Error MalformedHandle(std::string_view field) {
  return {ErrorCode::kInvalidArgument,
          fmt::format("receipt handle: {} is missing or malformed", field)};
}

// With the blank behind it.
template <typename Number>
bool TakeHandleNumber(std::string_view& text, Number& number) {
  const auto value = ParseInteger<Number>(TakePart(text, ' '));
  number = value.value_or(number);
  return value.has_value();
}

}  // namespace

std::optional<PopSource> ParsePopSource(std::string_view text) {
  if (text == "0") return PopSource::kTopic;
  if (text == "1") return PopSource::kRetryV1;
  if (text == "2") return PopSource::kRetryV2;
  return std::nullopt;
}

std::string TopicOfSource(PopSource source, std::string_view topic, std::string_view group) {
  if (source == PopSource::kTopic) return std::string(topic);
  return PopRetryTopic(topic, group, /*version2=*/source == PopSource::kRetryV2);
}

Result<ReceiptHandle> ReceiptHandle::Parse(std::string_view text) {
  ReceiptHandle handle;
  if (!TakeHandleNumber(text, handle.start_offset)) return Fail(MalformedHandle("startOffset"));
  if (!TakeHandleNumber(text, handle.pop_time)) return Fail(MalformedHandle("popTime"));
  if (!TakeHandleNumber(text, handle.invisible_time)) return Fail(MalformedHandle("invisibleTime"));
  if (!TakeHandleNumber(text, handle.revive_qid)) return Fail(MalformedHandle("reviveQid"));
  const std::optional<PopSource> source = ParsePopSource(TakePart(text, ' '));
  if (!source.has_value()) return Fail(MalformedHandle("retry"));
  handle.retry = *source;
  handle.broker_name = TakePart(text, ' ');
  if (handle.broker_name.empty()) return Fail(MalformedHandle("brokerName"));
  if (!TakeHandleNumber(text, handle.queue_id)) return Fail(MalformedHandle("queueId"));
  if (!TakeHandleNumber(text, handle.offset)) return Fail(MalformedHandle("offset"));
  if (!text.empty() && !TakeHandleNumber(text, handle.commit_log_offset.emplace())) {
    return Fail(MalformedHandle("commitLogOffset"));
  }
  handle.lite_topic = TakePart(text, ' ');
  return handle;
}

std::string ReceiptHandle::ToString() const {
  constexpr size_t kRoomForNumbers = size_t{8} * 21;
  std::string text;
  text.resize_and_overwrite(
      kRoomForNumbers + broker_name.size(), [&](char* begin, size_t /*room*/) {
        char* end = fmt::format_to(begin, FMT_COMPILE("{} {} {} {} {} {} {} {}"), start_offset,
                                   pop_time, invisible_time, revive_qid, static_cast<int>(retry),
                                   broker_name, queue_id, offset);
        if (commit_log_offset.has_value()) {
          end = fmt::format_to(end, FMT_COMPILE(" {}"), *commit_log_offset);
        }
        return static_cast<size_t>(end - begin);
      });
  if (commit_log_offset.has_value() && !lite_topic.empty()) text.append(" ").append(lite_topic);
  return text;
}

}  // namespace rmq::wire
