#include "console/recording.h"

#include <fmt/format.h>

#include "console/json.h"
#include "wire/json_bean.h"
#include "wire/saved_text.h"

namespace rmq::console {
namespace {

// A simulated storm lasts less than a minute.
constexpr int64_t kRecordedRateWindowMs = 2000;
constexpr int64_t kLatestRecordedMs = 100'000'000'000'000;

// Recognizes the simulator's other files (REPLAY-15). Empty: it is none of them.
std::string_view OtherSimulatorFile(std::string_view text) {
  if (text.starts_with("rmq-sim served run\n")) return "a served run";
  const bool is_binary_script = text.starts_with('\x08');
  return is_binary_script || text.starts_with("seed ") || text.contains("\nseed ") ? "a script"
                                                                                   : "";
}

}  // namespace

std::string Recording::ToText() const {
  Json all = Json::Raw(wire::ToJson(*this, {.quote_keys = true}));
  if (!timeline.empty()) all.Set("timeline", Json::Raw(timeline));
  return all.text();
}

Result<Recording> Recording::FromText(std::string_view text) {
  const auto wrong = [](std::string_view why) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("not a recording ({}); `rmq-sim recording` writes one", why));
  };
  std::string converted;
  text = wire::SavedText(text, converted);
  const auto document = wire::ParseJson(text, {.max_value_count = 50'000'000});
  if (!document.has_value()) {
    const std::string_view kind = OtherSimulatorFile(text);
    if (kind.empty()) return wrong(document.error().message());
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format("this is {}, not a recording; `rmq-sim recording FILE` makes one of it", kind));
  }
  Result<Recording> recording;
  wire::JsonFault fault;
  if (!wire::ReadJson(document->root(), *recording, fault))
    return wrong(wire::JsonFaultError(fault).message());
  if (const wire::JsonValue* timeline = document->root().Find("timeline"))
    recording->timeline = Json::Of(*timeline).text();
  if (recording->format != kFormat) return wrong(fmt::format("its format is not {}", kFormat));
  if (recording->frames.empty()) return wrong("it has no frames");
  int64_t last = 0;
  for (RecordedFrame& frame : recording->frames) {
    if (frame.at < last || frame.at > kLatestRecordedMs) return wrong("its times are out of order");
    last = frame.at;
    for (Observation& observation : frame.observations) observation.at = frame.at;
  }
  return recording;
}

Playback::Playback(Recording recording)
    : recording_(std::move(recording)), model_(kRecordedRateWindowMs) {
  for (size_t count = 1; count <= recording_.frames.size(); ++count) {
    PlayUntil(count);
    history_.Add(*state_);
  }
}

std::shared_ptr<const State> Playback::At(Context&, std::optional<int64_t> time) {
  const auto& frames = recording_.frames;
  const auto behind =
      std::ranges::upper_bound(frames, time.value_or(INT64_MAX), {}, &RecordedFrame::at);
  PlayUntil(std::max<size_t>(behind - frames.begin(), 1));
  return state_;
}

void Playback::PlayUntil(size_t frame_count) {
  if (frame_count == played_) return;
  if (frame_count < played_) {
    model_ = Model(kRecordedRateWindowMs);
    played_ = 0;
  }
  for (; played_ < frame_count; ++played_) {
    for (const Observation& seen : recording_.frames[played_].observations) model_.Apply(seen);
  }
  state_ = model_.StateAt(recording_.frames[frame_count - 1].at);
}

}  // namespace rmq::console
