#include "apps/mqadmin/cluster_file/plan_limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "config/limit_lists.h"
#include "config/yaml_file.h"
#include "wire/properties_text.h"
#include "wire/remoting_command.h"

namespace rmq::mqadmin::cluster_file {
namespace {

// Gives `name` the limits of `wanted` in `lists`. The request of the change has whole lists, so it
// includes the changes before it. A change without a detail changes nothing.
Change ChangeLimits(const std::string& name, const LimitEntry& wanted, LimitLists& lists) {
  Texts settings;
  std::vector<std::string> details;
  bool had_any = false;
  for (const config::LimitKind& kind : config::kLimitKinds) {
    const std::string setting(kind.setting);
    config::Limits& list = lists[setting];
    const auto text_of = [&](const int64_t* limit) {
      return limit == nullptr ? "none" : config::LimitText(kind, *limit);
    };
    const int64_t* limit = Find(wanted.limits, setting);
    const std::string before = text_of(Find(list, name));
    had_any |= list.contains(name);
    if (before == text_of(limit)) continue;
    details.push_back(fmt::format("{}: {}{}", kind.key_in_cluster_file,
                                  list.contains(name) ? before + " -> " : "", text_of(limit)));
    list.erase(name);
    if (limit != nullptr) list[name] = *limit;
    settings[setting] = config::LimitsText(kind, list);
  }
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig);
  request.body = Bytes::Copy(wire::PropertyLines(settings));
  return {.verb = had_any ? Verb::kUpdate : Verb::kCreate,
          .kind = "limits",
          .name = name,
          .detail = fmt::to_string(fmt::join(details, ", ")),
          .request = std::move(request)};
}

}  // namespace

void PlanLimits(const ClusterFile& file, const Kinds& prune, const BrokerState& broker,
                Changes& plan) {
  LimitLists lists = broker.limits;
  for (const auto& [name, entry] : *file.limits) {
    Change change = ChangeLimits(name, entry, lists);
    for (const config::LimitKind& kind : config::kLimitKinds) {
      const std::string setting(kind.setting);
      if (!entry.limits.contains(setting) || broker.limits.contains(setting)) continue;
      change.refusal = config::YamlRefusal(
          file.path, entry.origin.LineOf(kind.key_in_cluster_file), kind.key_in_cluster_file,
          fmt::format("{} has no setting {}: it is Apache's, or of an earlier release", broker.name,
                      setting));
    }
    if (!change.detail.empty()) plan.push_back(std::move(change));
  }
  std::set<std::string> extras;
  for (const auto& [setting, list] : broker.limits) {
    for (const auto& [name, limit] : list) {
      if (!file.limits->contains(name)) extras.insert(name);
    }
  }
  for (const std::string& name : extras) {
    plan.push_back(Surplus(Step::kDelete, "limits", name, prune.limits,
                           std::get<wire::RemotingCommand>(ChangeLimits(name, {}, lists).request)));
  }
}

}  // namespace rmq::mqadmin::cluster_file
