#include "explain/recorder.h"

#include <fmt/format.h>

#include "base/text.h"
#include "harness/cluster/glance_sink.h"
#include "sim/sim_clock.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kShortestFrame{250};
// Frames of a long run get longer: its storm is at its begin.
constexpr int64_t kFramesOfTimeSoFar = 300;

int64_t RecordedTime(Tick at) {
  return sim::MachineClock::kEpochMs + at.ns / 1'000'000;
}

// Of a fault's words. Those that end a process have the event of that.
std::string KindOfFault(std::string_view fault) {
  if (fault.contains("disk") || fault.contains("sync")) return "disk";
  if (fault.contains("clock")) return "clock";
  for (const std::string_view word : {"isolate", "one-way", "connection", "partition", "lose-"}) {
    if (fault.contains(word)) return "network";
  }
  return "note";
}

// A glance has no store times, since reading them would change the run: a message counts as stored
// in the frame that first shows it.
class StoreTimes {
 public:
  void Complete(wire::BrokerSurvey& survey) {
    for (wire::SurveyedTopic& topic : survey.topics) {
      for (wire::SurveyedQueue& queue : topic.queues) {
        Ends& ends = ends_[{topic.name, queue.id}];
        ends.erase(ends.upper_bound(queue.max), ends.end());  // The log may have been cut.
        queue.last_write = ends.try_emplace(queue.max, survey.now).first->second;
      }
    }
    if (survey.whole) groups_.clear();
    for (const std::string& name : survey.gone_groups) groups_.erase(name);
    std::set<std::string> changed;
    for (wire::SurveyedGroup& group : std::exchange(survey.groups, {})) {
      groups_[*changed.insert(group.name).first] = group;
    }
    for (auto& [name, group] : groups_) {
      if (SetOldest(group) || changed.contains(name)) survey.groups.push_back(group);
    }
  }

 private:
  using Ends = std::map<int64_t, int64_t>;  // when each end of a queue was first seen

  bool SetOldest(wire::SurveyedGroup& group) {
    bool changed = false;
    for (auto& [topic, queues] : group.progress) {
      for (wire::SurveyedProgress& queue : queues) {
        const Ends& ends = ends_[{topic, queue.queue}];
        const auto first = ends.upper_bound(std::max<int64_t>(queue.committed, 0));
        const int64_t oldest = first == ends.end() ? 0 : first->second;
        changed |= std::exchange(queue.oldest, oldest) != oldest;
      }
    }
    return changed;
  }

  std::map<std::pair<std::string, int32_t>, Ends> ends_;
  std::map<std::string, wire::SurveyedGroup> groups_;
};

class Recorder final : public GlanceSink, public sim::LogSink {
 public:
  explicit Recorder(MessageNaming naming) : timeline(naming) {}

  void Passed(Tick now) {
    if (now < next_frame_) return;
    next_frame_ =
        now + std::max<nanoseconds>(kShortestFrame, nanoseconds(now.ns / kFramesOfTimeSoFar));
    AddFrame(now);
  }

  void Offered(const std::string& machine, broker::Glance glance) override {
    Watched& broker = brokers_[machine];
    broker.glance = std::move(glance);
    broker.version.clear();
    broker.why = broker.glance ? "it is changing its role, or recovering" : "it has stopped";
  }

  void ProcessChanged(Tick at, std::string_view process, std::string_view what) override {
    timeline.ProcessChanged(at, process, what);
    const std::string machine(process.substr(0, process.find('/')));
    const bool is_broker = process.ends_with("/broker");
    if (!is_broker && !process.ends_with("/namesrv")) return;
    const bool crashed = what == "killed" || what == "lost power";
    if (!crashed && what != "started" && what != "returned") return;
    const std::string words = what == "killed"     ? "was killed"
                              : what == "returned" ? "has stopped"
                                                   : std::string(what);
    recording.events.push_back({RecordedTime(at),
                                crashed             ? "crash"
                                : what == "started" ? "start"
                                                    : "stop",
                                machine, fmt::format("{} {}", machine, words)});
    if (is_broker) {
      brokers_[machine].glance = nullptr;
      brokers_[machine].why = what == "started" ? "it is recovering" : "it " + words;
    } else {
      name_servers_[machine] = what == "started" ? "" : "it " + words;
    }
  }

  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override {
    constexpr std::string_view kFault = "fault: ";
    const size_t findings = timeline.findings().size();
    timeline.Write(at, process, level, area, line);
    if (timeline.findings().size() > findings) {
      recording.events.push_back({RecordedTime(at), "violation", "", std::string(line)});
      AddFrame(at);  // The run may end here.
    } else if (area == "swarm" && line.starts_with(kFault)) {
      line.remove_prefix(kFault.size());
      std::string_view rest = line;
      const std::string_view kind = TakePart(rest, ',');
      TakePart(rest, ' ');
      recording.events.push_back({RecordedTime(at), KindOfFault(kind),
                                  std::string(TakePart(rest, " ,")), std::string(line)});
    }
  }

  uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                              uint64_t bytes) override {
    return timeline.FileOperationBegan(at, process, what, bytes);
  }
  void FileOperationEnded(Tick at, uint64_t number, bool failed) override {
    timeline.FileOperationEnded(at, number, failed);
  }
  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override {
    timeline.BytesWritten(at, process, to_machine, pipe, bytes);
  }
  void BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) override {
    timeline.BytesRead(at, process, pipe, count);
  }

  Timeline timeline;
  console::Recording recording{.format = console::Recording::kFormat};
  bool has_brokers = false;

 private:
  struct Watched {
    broker::Glance glance;
    std::string why;  // there is no survey
    std::string address;
    std::string version;
    StoreTimes times;
  };

  void AddFrame(Tick now) {
    console::RecordedFrame frame{.at = RecordedTime(now)};
    for (const auto& [machine, why] : name_servers_) {
      frame.observations.push_back({.address = machine, .name_server = true, .why = why});
    }
    for (auto& [machine, broker] : brokers_) {
      auto survey = broker.glance ? broker.glance(broker.version) : std::nullopt;
      if (survey.has_value()) {
        has_brokers = true;
        broker.address = survey->address;
        broker.version = survey->version;
        survey->now = frame.at;
        broker.times.Complete(*survey);
        frame.observations.push_back({.address = broker.address, .survey = std::move(survey)});
      } else {
        frame.observations.push_back({.address = broker.address, .why = broker.why});
      }
    }
    recording.frames.push_back(std::move(frame));
  }

  Tick next_frame_;
  std::map<std::string, Watched> brokers_;           // by machine
  std::map<std::string, std::string> name_servers_;  // by machine: why it is down
};

}  // namespace

RecordedRun RunAndRecord(SwarmOptions options, const World& world, MessageNaming naming) {
  Recorder recorder(naming);
  options.log_sink = &recorder;
  options.log_level = runtime::LogLevel::kDebug;
  options.trace_sink = &recorder;
  options.watch = [&recorder, given = options.watch](Tick now, const sim::TraceEvent& event) {
    recorder.Passed(now);
    if (given) given(now, event);
  };
  SwarmReport report = world(options);
  recorder.recording.title = fmt::format("seed {}", options.seed);
  return {std::move(report), std::move(recorder.recording), std::move(recorder.timeline),
          recorder.has_brokers};
}

}  // namespace rmq::simtest
