#include "explain/timeline.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/from_chars.h"

namespace rmq::simtest {
namespace {

constexpr uint64_t kNotKept = UINT64_MAX;
// One lost disk breaks an invariant for each of its messages.
constexpr int kMostFindingsOfChecker = 5;

// "fault: kill broker, broker-a, 0.250 s"
std::optional<nanoseconds> DurationIn(std::string_view fault) {
  const size_t comma = fault.rfind(", ");
  if (comma == std::string_view::npos) return std::nullopt;
  double number = 0;
  const char* end = fault.data() + fault.size();
  const std::string_view unit(wire::FromChars(fault.data() + comma + 2, end, number).ptr, end);
  if (unit != " s") return std::nullopt;
  return nanoseconds(static_cast<int64_t>(number * 1e9));
}

bool EndsALife(std::string_view what) {
  return what == "returned" || what == "killed" || what == "lost power";
}

}  // namespace

int Timeline::LaneOf(std::string_view process) {
  const auto found = std::ranges::find(lanes_, process, &Lane::name);
  if (found != lanes_.end()) return static_cast<int>(found - lanes_.begin());
  lanes_.push_back({.name = std::string(process), .lives = {}});
  return static_cast<int>(lanes_.size()) - 1;
}

int Timeline::LaneOnMachine(std::string_view machine) const {
  const auto found = std::ranges::find_if(lanes_, [machine](const Lane& lane) {
    return lane.name.starts_with(machine) && lane.name[machine.size()] == '/';
  });
  return found == lanes_.end() ? kNobody : static_cast<int>(found - lanes_.begin());
}

std::string Timeline::LastInWords() const {
  if (events_.empty()) return "the start";
  const Event& event = events_.back();
  const bool is_of_somebody = event.lane != kNobody;
  const std::string who = is_of_somebody ? lanes_.at(static_cast<size_t>(event.lane)).name : "";
  return fmt::format("{} {}", who, event.text);
}

uint64_t Timeline::Add(Event event) {
  if (events_.size() == kMostEvents && !findings_.empty()) {
    events_.back() = std::move(event);
    return kNotKept;
  }
  events_.push_back(std::move(event));
  if (events_.size() > kMostEvents) {
    events_.pop_front();
    ++forgotten_;
  }
  return forgotten_ + events_.size() - 1;
}

Timeline::Event* Timeline::Find(uint64_t number) {
  return number < forgotten_ || number == kNotKept ? nullptr : &events_[number - forgotten_];
}

void Timeline::Write(Tick at, std::string_view process, runtime::LogLevel level,
                     std::string_view area, std::string_view line) {
  if (area == "oracle") {
    if (++counts_of_checkers_[std::string(line.substr(0, line.find(':')))] <=
        kMostFindingsOfChecker)
      findings_.push_back({at, std::string(line)});
    return;
  }
  Event event{
      .at = at, .lane = LaneOf(process), .text = std::string(line), .about = MessagesIn(line)};
  event.level = level;
  event.area = area;
  if (area == "swarm") event.kind = Kind::kClient;
  if (line.starts_with("fault: ")) {
    event.kind = Kind::kFault;
    const auto duration = DurationIn(line);
    if (duration.has_value()) event.until = at + *duration;
  }
  if (event.kind == Kind::kFault || area == "storm") faults_.push_back(event);
  Add(std::move(event));
}

void Timeline::ProcessChanged(Tick at, std::string_view process, std::string_view what) {
  std::vector<Life>& lives = lanes_[static_cast<size_t>(LaneOf(process))].lives;
  if (what == "started") {
    return lives.push_back({.from = at, .to = {}, .end = {}});
  }
  if (EndsALife(what)) {
    if (lives.empty()) return;  // The test's own process.
    lives.back().to = at;
    lives.back().end = what;
    return;
  }
  Event event{.at = at, .lane = LaneOf(process), .text = std::string(what), .about = {}};
  event.area = "process";
  Add(std::move(event));
}

uint64_t Timeline::FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                                      uint64_t bytes) {
  return Add({.kind = Kind::kFile,
              .at = at,
              .until = {},
              .lane = LaneOf(process),
              .text = std::string(what),
              .about = {},
              .bytes = bytes,
              .area = {}});
}

void Timeline::FileOperationEnded(Tick at, uint64_t number, bool failed) {
  Event* event = Find(number);
  if (event == nullptr) return;
  event->until = at;
  event->failed = failed;
}

void Timeline::BytesWritten(Tick at, std::string_view process, std::string_view to_machine,
                            uint64_t pipe, Slice bytes) {
  for (FrameTracker::Frame& frame : frames_.Written(pipe, bytes)) {
    const int lane = LaneOf(process);
    const int target = LaneOnMachine(to_machine);
    const bool between_brokers = process.ends_with("/broker") && target != kNobody &&
                                 lanes_[static_cast<size_t>(target)].name.ends_with("/broker");
    if (between_brokers && frame.exchange == 0) frame.text = "replication";
    events_of_frames_[frame.number] = Add({.kind = Kind::kFrame,
                                           .at = at,
                                           .until = {},
                                           .lane = lane,
                                           .target = target,
                                           .text = std::move(frame.text),
                                           .about = std::move(frame.about),
                                           .bytes = frame.size,
                                           .reply = frame.reply,
                                           .exchange = frame.exchange,
                                           .area = {}});
  }
}

void Timeline::BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) {
  for (const uint64_t frame : frames_.Read(pipe, count)) {
    const auto number = events_of_frames_.extract(frame);
    Event* event = Find(number.mapped());
    if (event == nullptr) continue;
    event->until = at;
    event->target = LaneOf(process);
  }
}

}  // namespace rmq::simtest
