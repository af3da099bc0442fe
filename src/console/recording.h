// A Recording is a run of a cluster as the Console would have seen it: Observations over time, and
// what happened to its machines. Its file is the JSON of this bean, with one more member,
// "timeline". A Playback serves it as a StateSource. Rule CONSOLE-20.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "console/model.h"
#include "console/state_source.h"

namespace rmq::console {

struct RecordedEvent {
  int64_t at = 0;
  std::string kind;  // spec/console/api.md, "Recordings"
  std::string node;
  std::string text;

  template <typename V>
  void Fields(V& v) {
    v.Field("at", at);
    v.Field("kind", kind);
    v.Field("node", node);
    v.Field("text", text);
  }
};

// All that was observed at one time.
struct RecordedFrame {
  int64_t at = 0;
  std::vector<Observation> observations;

  template <typename V>
  void Fields(V& v) {
    v.Field("at", at);
    v.Field("observations", observations);
  }
};

struct Recording {
  static constexpr int32_t kFormat = 1;

  int32_t format = 0;
  std::string title;
  std::vector<RecordedFrame> frames;  // by time
  std::vector<RecordedEvent> events;
  // The Console passes these two on without reading them. Either may be empty.
  std::string script;    // that replays the run (REPLAY-9)
  std::string timeline;  // JSON, as web/run/events.js reads it

  template <typename V>
  void Fields(V& v) {
    v.Field("consoleRecording", format);
    v.Field("title", title);
    v.Field("frames", frames);
    v.Field("events", events);
    v.Field("script", script);
  }

  std::string ToText() const;
  // kInvalidArgument says what is wrong. The result has a frame.
  static Result<Recording> FromText(std::string_view text);
};

class Playback final : public StateSource {
 public:
  // REQUIRES: it has a frame.
  explicit Playback(Recording recording);

  // That of the last frame until `time`, or of the first.
  std::shared_ptr<const State> At(Context& ctx, std::optional<int64_t> time) override;
  Result<void> WaitForNews(Context& ctx) override { return ctx.SleepUntil(kNever); }
  const History& history() const override { return history_; }
  const Recording& recording() const { return recording_; }

 private:
  void PlayUntil(size_t frame_count);

  Recording recording_;
  History history_;
  Model model_;
  size_t played_ = 0;
  std::shared_ptr<const State> state_;
};

}  // namespace rmq::console
