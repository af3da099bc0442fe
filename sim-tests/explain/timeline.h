// Timeline collects what a simulated run does, for people to look at: lives of processes, requests
// and their answers, file operations, faults, log lines, and what the oracle found.
// timeline_files.h writes it.
//
// Give it to a Simulation as log sink and as trace sink; read it after the run.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "explain/frame_tracker.h"
#include "sim/simulation.h"

namespace rmq::simtest {

class Timeline final : public sim::LogSink, public sim::TraceSink {
 public:
  static constexpr int kNobody = -1;
  static constexpr size_t kMostEvents = 300'000;

  enum class Kind { kLog, kFile, kFrame, kFault, kClient };
  struct Event {
    Kind kind = Kind::kLog;
    Tick at;
    std::optional<Tick> until;  // none: it takes no time, or its end was not seen
    int lane = kNobody;
    int target = kNobody;  // of a frame: who reads it
    std::string text;
    std::vector<std::string> about;  // messages

    uint64_t bytes = 0;                                  // of files and frames
    bool failed = false;                                 // of files
    bool reply = false;                                  // of frames
    uint64_t exchange = 0;                               // of a request and its answer
    runtime::LogLevel level = runtime::LogLevel::kInfo;  // of log lines
    std::string area;                                    // of log lines
  };
  struct Life {
    Tick from;
    std::optional<Tick> to;
    std::string end;  // "killed"
  };
  // A process, through all its lives.
  struct Lane {
    std::string name;
    std::vector<Life> lives;
  };
  struct Finding {
    Tick at;
    std::string text;  // "I1: …"
  };

  Timeline() = default;
  explicit Timeline(MessageNaming naming) : frames_(naming) {}

  const std::vector<Lane>& lanes() const { return lanes_; }
  // By their begin. A long run keeps its last ones. If it fails, it keeps those that lead up to its
  // first finding, as many later ones as there is room for, and the very last one.
  const std::deque<Event>& events() const { return events_; }
  // All faults and the begin of the storm, however long the run is.
  const std::vector<Event>& faults() const { return faults_; }
  // The first few of each checker.
  const std::vector<Finding>& findings() const { return findings_; }
  // "broker-a/broker /store/abort: open", or "the start".
  std::string LastInWords() const;

  // --- sim::LogSink ---
  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override;

  // --- sim::TraceSink ---
  void ProcessChanged(Tick at, std::string_view process, std::string_view what) override;
  uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                              uint64_t bytes) override;
  void FileOperationEnded(Tick at, uint64_t number, bool failed) override;
  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override;
  void BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) override;

 private:
  int LaneOf(std::string_view process);
  int LaneOnMachine(std::string_view machine) const;
  // Returns its number among all, from 0.
  uint64_t Add(Event event);
  // Null: it has been forgotten.
  Event* Find(uint64_t number);

  std::vector<Lane> lanes_;
  std::deque<Event> events_;
  uint64_t forgotten_ = 0;  // before the first of events_
  std::vector<Event> faults_;
  std::vector<Finding> findings_;
  std::map<std::string, int> counts_of_checkers_;
  FrameTracker frames_;
  std::map<uint64_t, uint64_t> events_of_frames_;  // that have not been read
};

}  // namespace rmq::simtest
