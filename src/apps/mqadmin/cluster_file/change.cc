#include "apps/mqadmin/cluster_file/change.h"

#include <fmt/format.h>

#include <array>

namespace rmq::mqadmin::cluster_file {

Change Surplus(Step step, std::string_view kind, const std::string& name, bool is_pruned,
               wire::RemotingCommand request) {
  Change change{.step = step, .verb = Verb::kExtra, .kind = kind, .name = name};
  if (!is_pruned) return change;
  change.verb = Verb::kDelete;
  change.request = std::move(request);
  return change;
}

std::string_view NameOf(Verb verb) {
  static constexpr std::array<std::string_view, 4> kNames = {"create", "update", "delete", "extra"};
  return kNames.at(static_cast<size_t>(verb));
}

std::string Describe(const Change& change) {
  const bool is_part =
      change.kind != "topic" && change.kind != "consumerGroup" && change.kind != "user";
  return fmt::format("{} {}{} {}{}", NameOf(change.verb), change.kind, is_part ? " of" : "",
                     change.name, change.detail.empty() ? "" : " (" + change.detail + ")");
}

}  // namespace rmq::mqadmin::cluster_file
