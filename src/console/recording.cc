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
  const auto document =
      wire::ParseJson(wire::SavedText(text, converted), {.max_value_count = 50'000'000});
  if (!document.has_value()) return wrong(document.error().message());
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
