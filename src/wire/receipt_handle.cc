#include "wire/receipt_handle.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include "base/text.h"
#include "wire/from_chars.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

Error MalformedHandle(std::string_view field) {
  return {ErrorCode::kInvalidArgument,
          fmt::format("receipt handle: {} is missing or malformed", field)};
}

template <typename Number>
Result<void> TakeHandleField(std::string_view& text, std::string_view field, Number& number) {
  const std::string_view part = TakePart(text, ' ');
  const char* const end = part.data() + part.size();
  const auto [stop, error] = FromChars(part.data(), end, number);
  if (error != std::errc() || stop != end) return Fail(MalformedHandle(field));
  return {};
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
  RMQ_TRY(TakeHandleField(text, "startOffset", handle.start_offset));
  RMQ_TRY(TakeHandleField(text, "popTime", handle.pop_time));
  RMQ_TRY(TakeHandleField(text, "invisibleTime", handle.invisible_time));
  RMQ_TRY(TakeHandleField(text, "reviveQid", handle.revive_qid));
  const std::optional<PopSource> source = ParsePopSource(TakePart(text, ' '));
  if (!source.has_value()) return Fail(MalformedHandle("retry"));
  handle.retry = *source;
  handle.broker_name = TakePart(text, ' ');
  if (handle.broker_name.empty()) return Fail(MalformedHandle("brokerName"));
  RMQ_TRY(TakeHandleField(text, "queueId", handle.queue_id));
  RMQ_TRY(TakeHandleField(text, "offset", handle.offset));
  if (!text.empty()) {
    RMQ_TRY(TakeHandleField(text, "commitLogOffset", handle.commit_log_offset.emplace()));
  }
  return handle;
}

std::string ReceiptHandle::ToString() const {
  std::string text =
      fmt::format(FMT_COMPILE("{} {} {} {} {} {} {} {}"), start_offset, pop_time, invisible_time,
                  revive_qid, static_cast<int>(retry), broker_name, queue_id, offset);
  if (commit_log_offset.has_value()) text += fmt::format(FMT_COMPILE(" {}"), *commit_log_offset);
  return text;
}

}  // namespace rmq::wire
