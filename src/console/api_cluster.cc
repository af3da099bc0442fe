#include <fmt/format.h>

#include "console/handlers.h"
#include "console/incidents.h"

namespace rmq::console {
namespace {

constexpr size_t kTopRows = 5;
constexpr size_t kMostAlarms = 50;
constexpr int64_t kMostPoints = 400;
constexpr size_t kMostNames = 20;

Json AlarmRow(const Alarm& alarm) {
  return ToJson(alarm.finding).Set("kind", alarm.kind).Set("name", alarm.name);
}

Json AlarmRows(const std::vector<Alarm>& alarms) {
  Json list = Json::Array();
  for (const Alarm& alarm : alarms | std::views::take(kMostAlarms)) list.Push(AlarmRow(alarm));
  return list;
}

Json IncidentRows(const std::vector<Incident>& incidents) {
  Json list = Json::Array();
  for (const Incident& incident : incidents | std::views::take(kMostAlarms)) {
    list.Push(Json::Object({{"cause", AlarmRow(incident.cause)},
                            {"consequences", AlarmRows(incident.consequences)},
                            {"consequenceCount", incident.consequences.size()}}));
  }
  return list;
}

Json ControllerRows(const State& state) {
  Json list = Json::Array();
  for (const ControllerState& controller : state.controllers) {
    list.Push(Json::Object({{"address", controller.address},
                            {"id", Json::TextOrNull(controller.id)},
                            {"up", controller.is_unknown ? Json() : Json(controller.up())},
                            {"why", Json::TextOrNull(controller.why)}}));
  }
  return list;
}

}  // namespace

Reply GetOverview(Call& call) {
  const State& state = *call.state;
  Json name_servers = Json::Array();
  for (const NameServerState& server : state.name_servers) {
    name_servers.Push(Json::Object({{"address", server.address},
                                    {"up", server.why.empty()},
                                    {"refused", server.refuses_console},
                                    {"why", Json::TextOrNull(server.why)}}));
  }
  int64_t topics = 0;
  int64_t messages = 0;
  for (const TopicState& topic : state.topics) {
    if (topic.kind != TopicKind::kNormal) continue;
    ++topics;
    messages += topic.messages.value_or(0);
  }
  constexpr std::string_view kWhy = "no broker has responded twice yet";
  Unknown unknown;
  const Json overview =
      Json::Object({{"topics", topics},
                    {"groups", std::ranges::count(state.groups, false, &GroupState::system)},
                    {"messages", messages},
                    {"inRate", unknown("inRate", state.in_rate, kWhy)},
                    {"outRate", unknown("outRate", state.out_rate, kWhy)},
                    {"lag", unknown("lag", state.lag, "no broker is known")},
                    {"nameServers", name_servers},
                    {"controllers", ControllerRows(state)},
                    {"brokers", BrokerListing(state).Top("", state.brokers.size())},
                    {"proxies", ProxyListing(state).Top("", state.proxies.size())},
                    {"laggards", GroupListing(state, false).Top("-lag", kTopRows)},
                    {"busiest", TopicListing(call, TopicKind::kNormal).Top("-inRate", kTopRows)},
                    {"alarms", AlarmRows(AlarmsOf(state))},
                    {"incidents", IncidentRows(IncidentsOf(state))}});
  return WithState(state, unknown.Into(overview));
}

Reply GetHistory(Call& call) {
  using Of = History::Of;
  const std::string kind =
      call.input.OneOf("of", {"cluster", "broker", "topic", "group"}).value_or("cluster");
  const std::string name = kind == "cluster" ? "" : call.input.RequiredText("name");
  const int64_t span = 1000 * call.input.Int("span", 1, History::kLongestMs / 1000).value_or(600);
  RMQ_TRY(call.input.Check());
  const std::map<std::string, std::pair<Of, std::vector<std::string_view>>> kinds = {
      {"cluster", {Of::kCluster, {"inRate", "outRate", "lag"}}},
      {"broker",
       {Of::kBroker,
        {"inRate", "outRate", "behindBytes", "inBytesRate", "sendMs", "sendP99Ms", "cpuCores",
         "memoryBytes"}}},
      {"topic", {Of::kTopic, {"inRate", "inBytesRate"}}},
      {"group", {Of::kGroup, {"outRate", "lag", "lagSeconds"}}}};
  const History& history = call.source.history();
  const int64_t end = call.state->at;
  const std::vector<int64_t> times = history.Times(end - span, end, kMostPoints);
  Json series = Json::Object({});
  const auto& [of, names] = kinds.at(kind);
  for (const std::string_view one : names) {
    series.Set(one, Json::Array(history.Read(of, name, one, times)));
  }
  return WithState(*call.state, Json::Object({{"times", Json::Array(times)}, {"series", series}}));
}

Reply GetNames(Call& call) {
  const std::string part = call.input.Text("q").value_or("");
  struct Hit {
    std::string_view kind;
    std::string_view name;
    std::string label;
    int rank = 0;
  };
  std::vector<Hit> hits;
  const auto add = [&](std::string_view kind, std::string_view name, std::string_view label,
                       bool usual) {
    if (!ContainsIgnoringCase(label, part)) return;
    const int closeness = label.size() == part.size() ? 0 : label.starts_with(part) ? 1 : 2;
    hits.push_back({kind, name, std::string(label), closeness + (usual || closeness == 0 ? 0 : 2)});
  };
  for (const BrokerState& broker : call.state->brokers) {
    add("broker", broker.address, fmt::format("{} {}", broker.name, broker.address), true);
  }
  for (const GroupState& group : call.state->groups)
    add("group", group.name, group.name, !group.system);
  for (const TopicState& topic : call.state->topics) {
    add("topic", topic.name, topic.name, topic.kind == TopicKind::kNormal);
  }
  std::ranges::stable_sort(hits, {}, &Hit::rank);
  Json items = Json::Array();
  for (const Hit& hit : hits | std::views::take(kMostNames)) {
    items.Push(Json::Object({{"kind", hit.kind}, {"name", hit.name}, {"label", hit.label}}));
  }
  return WithState(*call.state, Json::Object({{"items", items}}));
}

Reply GetStream(Call& call) {
  call.response = http::EventResponse([&source = call.source](Context& ctx, http::EventSink& sink) {
    do {
      const Json news = Json::Object({{"at", source.At(ctx, std::nullopt)->at}});
      if (!sink.Send(ctx, "state", news.text()).has_value()) return;
    } while (source.WaitForNews(ctx).has_value());
  });
  return Json();
}

}  // namespace rmq::console
