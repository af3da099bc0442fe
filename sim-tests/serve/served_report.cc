#include "serve/served_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "replay/outcome.h"

namespace rmq::simtest {
namespace {

constexpr size_t kFindingsForPeople = 5;
constexpr size_t kLongestKeysForPeople = 100;

double RoundedSeconds(nanoseconds duration) {
  return std::round(InSeconds(duration) * 1000) / 1000;
}

std::string Counted(size_t count, std::string_view one, std::string_view many) {
  return fmt::format("{} {}", count, count == 1 ? one : many);
}

std::string FindingLines(const Finding& finding, const std::vector<Fault>& faults) {
  std::string text = fmt::format("  message {:?} of topic {}", finding.id, finding.topic);
  if (!finding.keys.empty()) {
    text += fmt::format(", keys {:?}", finding.keys.substr(0, kLongestKeysForPeople));
  }
  if (!finding.group.empty()) text += fmt::format(", group {}", finding.group);
  if (finding.count > 1) text += fmt::format(", {} times", finding.count);
  text += fmt::format("\n    {}", finding.reason.text);
  const auto fault = std::ranges::lower_bound(faults, finding.reason.fault, {}, &Fault::number);
  if (fault != faults.end() && fault->number == finding.reason.fault) {
    text += ", after " + fault->ToString();
  }
  return text + "\n";
}

}  // namespace

std::string FaultLine(const Fault& fault) {
  return fmt::format(
      "{:>10.3f} s  fault {}: {}, {}{}", InSeconds(fault.at - Tick{}), fault.number,
      NameOf(fault.kind), fault.on,
      fault.lasts.count() == 0 ? "" : fmt::format(", for {:.3f} s", InSeconds(fault.lasts)));
}

std::string ServedReport::ToText() const {
  std::string text = fmt::format("{} sent, {} acknowledged; {} stored, {}; {}\n",
                                 Counted(messages.sent, "message", "messages"),
                                 messages.acknowledged, Counted(messages.stored, "copy", "copies"),
                                 Counted(messages.delivered, "delivery", "deliveries"),
                                 Counted(faults.size(), "fault", "faults"));
  for (const FindingList* list : messages.lists()) {
    if (list->findings.empty()) continue;
    text += fmt::format("{}: {}\n", list->title, list->findings.size());
    std::vector<Finding> first = list->findings;
    std::ranges::stable_partition(first, [](const Finding& one) { return one.reason.fault != 0; });
    first.resize(std::min(first.size(), kFindingsForPeople));
    for (const Finding& finding : first) text += FindingLines(finding, faults);
    if (first.size() < list->findings.size()) {
      text +=
          fmt::format("  and {} more, which --json lists\n", list->findings.size() - first.size());
    }
  }
  text += DescribeViolations(run.violations);
  return text + fmt::format("the checks of the servers: {}; seed {} hash {}\n", VerdictInWords(run),
                            run.seed, run.run.hash.ToString());
}

void ServedReport::PutInto(Results& results) const {
  results.Put("seed", run.seed);
  results.Put("hash", run.run.hash.ToString());
  results.Put("verdict", run.Verdict());
  results.Put("seconds", RoundedSeconds(run.run.time - Tick{}));
  results.Put("sent", messages.sent);
  results.Put("acknowledged", messages.acknowledged);
  results.Put("stored", messages.stored);
  results.Put("delivered", messages.delivered);
  results.PutEach("faults", faults, [&](const Fault& fault) {
    results.Put("number", fault.number);
    results.Put("kind", NameOf(fault.kind));
    results.Put("on", fault.on);
    results.Put("at", RoundedSeconds(fault.at - Tick{}));
    results.Put("seconds", RoundedSeconds(fault.lasts));
  });
  for (const FindingList* list : messages.lists()) {
    results.PutEach(list->name, list->findings, [&](const Finding& finding) {
      results.Put("id", finding.id);
      results.Put("topic", finding.topic);
      results.Put("keys", finding.keys);
      if (!finding.group.empty()) results.Put("group", finding.group);
      results.Put("count", finding.count);
      results.Put("fault", finding.reason.fault);
      results.Put("cause", finding.reason.text);
    });
  }
  PutViolations(run.violations, results);
}

}  // namespace rmq::simtest
