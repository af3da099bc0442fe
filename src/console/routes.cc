#include "console/routes.h"

#include <fmt/format.h>

#include "base/text.h"
#include "console/handlers.h"

namespace rmq::console {
namespace {

bool PathFits(std::string_view pattern, std::string_view path, std::vector<std::string>& names) {
  names.clear();
  while (!pattern.empty()) {
    const std::string_view wanted = TakePart(pattern, '/');
    const std::string_view part = TakePart(path, '/');
    if (wanted == "*" ? part.empty() : wanted != part) return false;
    if (wanted == "*") names.push_back(http::PercentDecode(part));
  }
  return path.empty();
}

}  // namespace

const std::vector<Route>& Routes() {
  using enum Route::Needs;
  static const std::vector<Route> routes = {
      {"GET", "stream", GetStream},
      {"GET", "overview", GetOverview},
      {"GET", "history", GetHistory},
      {"GET", "names", GetNames},
      {"GET", "search", GetSearch, kCluster},
      {"GET", "waiting", GetWaiting, kCluster},

      {"GET", "brokers", GetBrokers},
      {"GET", "brokers/*", GetBroker},
      {"GET", "brokers/*/producers", GetProducers, kCluster},
      {"PUT", "brokers/*/writable", PutWritable, kOperator, "broker.writable"},
      {"GET", "config/*", GetConfig, kCluster},
      {"PATCH", "config/*", PatchConfig, kOperator, "config.change"},

      {"GET", "topics", GetTopics},
      {"POST", "topics", PostTopic, kOperator, "topic.create"},
      {"GET", "topics/*", GetTopic},
      {"PATCH", "topics/*", PatchTopic, kOperator, "topic.change"},
      {"DELETE", "topics/*", DeleteTopic, kOperator, "topic.delete"},
      {"GET", "topics/*/messages", GetMessages, kCluster},
      {"POST", "topics/*/messages", PostMessage, kOperator, "message.send"},
      {"GET", "topics/*/tail", GetTail, kCluster},

      {"GET", "messages/*/*/*/*", GetMessage, kCluster},
      {"GET", "messages/*/*/*/*/body", GetBody, kCluster},
      {"GET", "messages/*/*/*/*/life", GetLife, kCluster},
      {"GET", "messages/*/*/*/*/explain", GetExplanation, kCluster},
      {"POST", "messages/*/*/*/*/copy", PostCopy, kOperator, "message.copy"},
      {"POST", "messages/*/*/*/*/consume", PostConsume, kOperator, "message.consume"},

      {"GET", "groups", GetGroups},
      {"POST", "groups", PostGroup, kOperator, "group.create"},
      {"GET", "groups/*", GetGroup},
      {"PATCH", "groups/*", PatchGroup, kOperator, "group.change"},
      {"DELETE", "groups/*", DeleteGroup, kOperator, "group.delete"},
      {"GET", "groups/*/members/*", GetMember, kCluster},
      {"POST", "groups/*/reset", PostResetPreview, kCluster},
      {"PUT", "groups/*/offsets", PutOffsets, kOperator, "group.reset"},
      {"POST", "groups/*/resend", PostResend, kOperator, "group.resend"},
  };
  return routes;
}

Checked<const Route*> FindRoute(std::string_view method, std::string_view path,
                                std::vector<std::string>& names) {
  for (const Route& route : Routes()) {
    if (route.method == method && PathFits(route.path, path, names)) return &route;
  }
  return Refuse(404, fmt::format("the API has no {} {}", method, path), "See spec/console/api.md.");
}

}  // namespace rmq::console
