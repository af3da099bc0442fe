#include "console/recordings.h"

#include <fmt/format.h>

#include <algorithm>

#include "console/handlers.h"
#include "runtime/executor.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

constexpr size_t kMostRuns = 16;
constexpr int64_t kLongestRunMs = 6 * 3'600'000;
constexpr std::string_view kRecordingSuffix = ".recording";

Checked<Recordings::Run*> ChosenRun(Call& call) {
  if (call.recordings == nullptr)
    return Refuse(404, "this is no recording", "See mqconsole --recording.");
  return call.recordings->Choose(call.input);
}

// The name becomes a part of a path, and comes from a file.
bool HasNode(const Recording& recording, std::string_view name) {
  return !name.empty() && !name.starts_with('-') && !name.contains('/') &&
         std::ranges::find(recording.events, name, &RecordedEvent::node) != recording.events.end();
}

// A part that is empty in a recording of an older rmq-sim.
Reply SendPart(Call& call, std::string Recording::* part, http::Fields headers) {
  RMQ_TRY(const Recordings::Run* run, ChosenRun(call));
  const std::string& text = run->playback.recording().*part;
  if (text.empty()) {
    return Refuse(404, fmt::format("{} has states alone", run->path),
                  "Write it again with `rmq-sim recording`.");
  }
  headers.emplace_back("Cache-Control", "no-store");
  call.response = http::Response{.headers = std::move(headers), .body = text};
  return Json();
}

}  // namespace

Result<void> Recordings::Open(Context& ctx, const std::string& path) {
  const auto text = runtime::ReadWholeFile(ctx, files_, path);
  Result<Recording> recording;
  ctx.executor().Offload(ctx, [&] { recording = text.and_then(Recording::FromText); });
  if (!recording.has_value()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: {}", path, recording.error().message()));
  }
  runs_.emplace_back(path, Playback(*std::move(recording)));
  return {};
}

Checked<Recordings::Run*> Recordings::Choose(Input& input) {
  const int64_t number = input.Int("run", 0, std::ssize(runs_) - 1).value_or(0);
  RMQ_TRY(input.Check());
  return &runs_[static_cast<size_t>(number)];
}

Checked<size_t> Recordings::Fork(Context& ctx, Input& input) {
  const auto fault = input.OneOf("fault", {"crash", "power-cut", "partition", "pause", "slow-disk",
                                           "clock-skew", "lose-disk"});
  const std::string broker = input.RequiredText("broker");
  const auto after = input.Int("after", 0, kLongestRunMs);
  const int64_t lasts = input.Int("lasts", 0, kLongestRunMs).value_or(3000);
  if (!fault.has_value()) input.Refuse("fault", "is needed");
  if (!after.has_value()) input.Refuse("after", "is needed");
  RMQ_TRY(const Run* parent, Choose(input));
  if (!HasNode(parent->playback.recording(), broker))
    return Refuse(400, fmt::format("the run has no broker {}", broker), "Name one of its lanes.");

  const std::string from = (parent->path.starts_with('-') ? "./" : "") + parent->path;
  const size_t stem =
      from.size() - (from.ends_with(kRecordingSuffix) ? kRecordingSuffix.size() : 0);
  const std::string out = fmt::format("{}.{}-{}-{}-{}{}", from.substr(0, stem), *fault, broker,
                                      *after, lasts, kRecordingSuffix);
  const auto known = std::ranges::find(runs_, out, &Run::path);
  if (known != runs_.end()) return static_cast<size_t>(known - runs_.begin());
  if (runs_.size() >= kMostRuns) {
    return Refuse(429, fmt::format("{} runs are open", kMostRuns),
                  "Start the Console again; the forks stay as files.");
  }
  if (std::exchange(forking_, true))
    return Refuse(429, "another fork is being made", "Try again in some seconds.");
  const auto in_seconds = [](int64_t ms) { return fmt::format("{}.{:03}", ms / 1000, ms % 1000); };
  Result<void> made = simulator_(ctx, {"fork", from, "--at", in_seconds(*after), "--fault", *fault,
                                       "--on", broker, "--for", in_seconds(lasts), "--out", out});
  if (made.has_value()) made = Open(ctx, out);
  forking_ = false;
  if (!made.has_value()) {
    return Refuse(
        409, std::string(made.error().message()),
        "Choose a moment of the fault phase at which that broker runs, or try the command.");
  }
  return runs_.size() - 1;
}

Json HeadOf(const Recording& recording) {
  return Json::Object({{"title", recording.title},
                       {"begin", recording.frames.front().at},
                       {"end", recording.frames.back().at}});
}

Reply GetRecording(Call& call) {
  RMQ_TRY(const Recordings::Run* run, ChosenRun(call));
  const Recording& recording = run->playback.recording();
  Json times = Json::Array();
  for (const RecordedFrame& frame : recording.frames) times.Push(frame.at);
  Json events = Json::Array();
  for (const RecordedEvent& event : recording.events) {
    events.Push(Json::Object(
        {{"at", event.at}, {"kind", event.kind}, {"node", event.node}, {"text", event.text}}));
  }
  Json runs = Json::Array();
  for (const Recordings::Run& one : call.recordings->runs()) {
    runs.Push(HeadOf(one.playback.recording()).Set("file", one.path));
  }
  return HeadOf(recording)
      .Set("times", times)
      .Set("events", events)
      .Set("runs", runs)
      .Set("mayFork", call.may_fork && call.recordings->can_fork());
}

Reply GetTimeline(Call& call) {
  return SendPart(call, &Recording::timeline, {{"Content-Type", "application/json"}});
}

Reply GetScript(Call& call) {
  return SendPart(call, &Recording::script, {{"Content-Type", "application/octet-stream"}});
}

Reply PostFork(Call& call) {
  if (call.recordings == nullptr || !call.recordings->can_fork()) {
    return Refuse(409, "this Console has no simulator",
                  "Start it with --recording FILE --simulator rmq-sim.");
  }
  RMQ_TRY(const size_t number, call.recordings->Fork(call.ctx, call.input));
  return Json::Object({{"run", number}});
}

}  // namespace rmq::console
