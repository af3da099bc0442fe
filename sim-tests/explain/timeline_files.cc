#include "explain/timeline_files.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "explain/timeline_page.h"
#include "wire/json.h"

namespace rmq::simtest {
namespace {

using wire::JsonWriter;

std::string_view NameOf(Timeline::Kind kind) {
  constexpr std::string_view kNames[] = {"log", "file", "frame", "fault", "client"};
  return kNames[static_cast<size_t>(kind)];
}

std::string_view NameOf(runtime::LogLevel level) {
  constexpr std::string_view kNames[] = {"debug", "info", "warn", "error"};
  return kNames[static_cast<size_t>(level)];
}

void Field(JsonWriter& json, std::string_view key, std::string_view value) {
  json.Key(key);
  json.String(value);
}
void Field(JsonWriter& json, std::string_view key, int64_t value) {
  json.Key(key);
  json.Int(value);
}

template <typename Items, typename Write>
void List(JsonWriter& json, std::string_view key, const Items& items, Write write) {
  json.Key(key);
  json.BeginList();
  for (const auto& item : items) write(item);
  json.EndArray();
}

template <typename Items, typename Write>
void Objects(JsonWriter& json, std::string_view key, const Items& items, Write write) {
  List(json, key, items, [&](const auto& item) {
    json.BeginObject();
    write(item);
    json.EndObject();
  });
}

// --- the page: src/console/web/run/events.js says what it reads ---

void WriteLane(JsonWriter& json, const Timeline::Lane& lane) {
  Field(json, "name", lane.name);
  Objects(json, "lives", lane.lives, [&](const Timeline::Life& life) {
    Field(json, "from", life.from.ns);
    if (!life.to.has_value()) return;
    Field(json, "to", life.to->ns);
    Field(json, "end", life.end);
  });
}

void WriteEvent(JsonWriter& json, const Timeline::Event& event) {
  using Kind = Timeline::Kind;
  Field(json, "kind", NameOf(event.kind));
  Field(json, "t", event.at.ns);
  if (event.until.has_value()) Field(json, "until", event.until->ns);
  if (event.kind != Kind::kFault) Field(json, "lane", event.lane);
  Field(json, "text", event.text);
  if (event.kind == Kind::kLog) {
    Field(json, "level", NameOf(event.level));
    Field(json, "area", event.area);
  }
  if (event.kind == Kind::kFile || event.kind == Kind::kFrame) {
    Field(json, "bytes", static_cast<int64_t>(event.bytes));
  }
  if (event.kind == Kind::kFile) {
    json.Key("failed");
    json.Bool(event.failed);
  }
  if (event.kind == Kind::kFrame) {
    Field(json, "target", event.target);
    Field(json, "id", static_cast<int64_t>(event.exchange));
    json.Key("reply");
    json.Bool(event.reply);
  }
  if (event.about.empty()) return;
  List(json, "about", event.about, [&](const std::string& message) { json.String(message); });
}

// --- Perfetto: the Trace Event Format; times are microseconds ---

class PerfettoWriter {
 public:
  explicit PerfettoWriter(std::string& out) : json_(out, wire::kStandardJson) {}

  void Write(const Timeline& timeline) {
    json_.BeginObject();
    json_.Key("traceEvents");
    json_.BeginList();
    for (size_t i = 0; i < timeline.lanes().size(); ++i) {
      NameLane(static_cast<int>(i), timeline.lanes()[i].name);
    }
    for (const Timeline::Event& event : timeline.events()) {
      event.kind == Kind::kFrame ? WriteFrame(event) : WriteOther(event);
    }
    for (const Timeline::Finding& finding : timeline.findings()) {
      WriteInstant(0, Kind::kLog, finding.at, finding.text, "g");
    }
    json_.EndArray();
    json_.EndObject();
  }

 private:
  using Kind = Timeline::Kind;

  // A lane is a process there, and each kind of event a thread of it.
  static int64_t ThreadOf(Kind kind) { return static_cast<int64_t>(kind) + 1; }

  void NameLane(int lane, std::string_view name) {
    Metadata("process_name", lane, 0, name);
    for (const Kind kind : {Kind::kLog, Kind::kFile, Kind::kFrame, Kind::kFault, Kind::kClient}) {
      Metadata("thread_name", lane, ThreadOf(kind), NameOf(kind));
    }
  }
  void Metadata(std::string_view what, int lane, int64_t thread, std::string_view name) {
    json_.BeginObject();
    Field(json_, "ph", "M");
    Field(json_, "name", what);
    Field(json_, "pid", lane);
    Field(json_, "tid", thread);
    json_.Key("args");
    json_.BeginObject();
    Field(json_, "name", name);
    json_.EndObject();
    json_.EndObject();
  }

  void Begin(std::string_view phase, int lane, Kind kind, Tick at, std::string_view name) {
    json_.BeginObject();
    Field(json_, "ph", phase);
    Field(json_, "pid", lane);
    Field(json_, "tid", ThreadOf(kind));
    json_.Key("ts");
    json_.Double(static_cast<double>(at.ns) / 1000);
    Field(json_, "name", name);
  }
  void WriteSlice(int lane, Kind kind, Tick at, Tick until, std::string_view name) {
    Begin("X", lane, kind, at, name);
    json_.Key("dur");
    json_.Double(static_cast<double>((until - at).count()) / 1000);
    json_.EndObject();
  }
  // `scope` "t" is its thread, "g" everything.
  void WriteInstant(int lane, Kind kind, Tick at, std::string_view name, std::string_view scope) {
    Begin("i", lane, kind, at, name);
    Field(json_, "s", scope);
    json_.EndObject();
  }
  void WriteArrowEnd(std::string_view phase, int lane, Tick at) {
    Begin(phase, lane, Kind::kFrame, at, "frame");
    Field(json_, "id", arrows_);
    if (phase == "f") Field(json_, "bp", "e");
    json_.EndObject();
  }

  // A short slice where it is sent and one where it is read, with an arrow between.
  void WriteFrame(const Timeline::Event& frame) {
    constexpr nanoseconds kVisible = microseconds(1);
    WriteSlice(frame.lane, frame.kind, frame.at, frame.at + kVisible, frame.text);
    if (!frame.until.has_value()) return;
    WriteSlice(frame.target, frame.kind, *frame.until, *frame.until + kVisible, frame.text);
    ++arrows_;
    WriteArrowEnd("s", frame.lane, frame.at);
    WriteArrowEnd("f", frame.target, *frame.until);
  }

  void WriteOther(const Timeline::Event& event) {
    if (event.until.has_value()) {
      WriteSlice(event.lane, event.kind, event.at, *event.until, event.text);
    } else {
      WriteInstant(event.lane, event.kind, event.at, event.text, "t");
    }
  }

  JsonWriter json_;
  int64_t arrows_ = 0;
};

}  // namespace

std::string TimelineAsJson(const Timeline& timeline, const RunFacts& facts) {
  std::string text;
  JsonWriter json(text, wire::kStandardJson);
  json.BeginObject();
  Field(json, "title", facts.title);
  Field(json, "summary", facts.summary);
  json.Key("replicas");
  json.Bool(facts.has_replicas);
  if (facts.is_served) {
    json.Key("served");
    json.Bool(true);
  }
  Objects(json, "odds", facts.odds, [&](const Odds& odds) {
    Field(json, "t", odds.at.ns);
    Field(json, "runs", odds.runs);
    Field(json, "failed", odds.failed);
  });
  Objects(json, "verdict", timeline.findings(), [&](const Timeline::Finding& finding) {
    const size_t colon = std::min(finding.text.find(": "), finding.text.size());
    Field(json, "t", finding.at.ns);
    Field(json, "checker", std::string_view(finding.text).substr(0, colon));
    Field(json, "text",
          std::string_view(finding.text).substr(std::min(colon + 2, finding.text.size())));
  });
  Objects(json, "lanes", timeline.lanes(),
          [&](const Timeline::Lane& lane) { WriteLane(json, lane); });
  Objects(json, "events", timeline.events(),
          [&](const Timeline::Event& event) { WriteEvent(json, event); });
  json.EndObject();
  return text;
}

std::string TimelineAsPage(const Timeline& timeline, const RunFacts& facts) {
  constexpr std::string_view kPlace = "/*RUN*/null";
  const size_t at = kTimelinePage.find(kPlace);
  RMQ_ASSERT(at != std::string_view::npos);
  std::string page(kTimelinePage.substr(0, at));
  // Of '<' a text could make the end of the script.
  for (const char c : TimelineAsJson(timeline, facts)) c == '<' ? page += "\\u003c" : page += c;
  page += kTimelinePage.substr(at + kPlace.size());
  return page;
}

std::string TimelineForPerfetto(const Timeline& timeline) {
  std::string text;
  PerfettoWriter(text).Write(timeline);
  return text;
}

}  // namespace rmq::simtest
