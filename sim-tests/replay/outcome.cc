#include "replay/outcome.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "harness/checkers/invariants.h"
#include "replay/run_record.h"

namespace rmq::simtest {
namespace {

// In the order of their first violations.
std::vector<std::string_view> CheckersOf(const std::vector<Violation>& violations) {
  std::vector<std::string_view> checkers;
  for (const Violation& violation : violations) {
    if (std::ranges::count(checkers, violation.checker) == 0) checkers.push_back(violation.checker);
  }
  return checkers;
}

std::string DescribeChecker(std::string_view checker, const std::vector<Violation>& violations) {
  std::string text = fmt::format("The run broke {}", CheckerInWords(checker));
  if (const Invariant* const invariant = FindInvariant(checker)) {
    text += fmt::format(":\n  \"{}\"\n  See {} in {}. The oracle saw this", invariant->promise,
                        invariant->id, invariant->spec);
  }
  text += ":\n";
  std::set<std::string> causes;
  int repeats = 0;
  for (const Violation& violation : violations) {
    if (violation.checker != checker) continue;
    if (causes.insert(CauseOf(violation)).second) {
      text += fmt::format("  - {}\n", violation.text);
    } else {
      ++repeats;
    }
  }
  if (repeats > 0) text += fmt::format("  - and {} more of the same kind\n", repeats);
  return text;
}

// The most frequent kind comes first, and the lines are filled up to the width of a terminal.
std::string DescribeFaults(const SwarmReport& report) {
  constexpr size_t kWidth = 80;
  std::vector<std::pair<std::string, int>> faults(report.faults.begin(), report.faults.end());
  std::ranges::stable_sort(faults, std::greater(), &std::pair<std::string, int>::second);
  std::string text = fmt::format("faults: {}", report.fault_count);
  size_t column = kWidth;
  for (const auto& fault : faults) {
    const std::string item = fmt::format(" {}{}{}", fault.first,
                                         fault.second > 1 ? fmt::format(" x{}", fault.second) : "",
                                         &fault == &faults.back() ? "" : ",");
    if (column + item.size() > kWidth) {
      text += "\n ";
      column = 1;
    }
    text += item;
    column += item.size();
  }
  return text + "\n";
}

}  // namespace

std::string VerdictInWords(const SwarmReport& report) {
  if (report.ok()) return "passed";
  std::vector<std::string> names;
  for (const std::string_view checker : CheckersOf(report.violations)) {
    names.push_back(CheckerInWords(checker));
  }
  return fmt::format("FAILED: {}", fmt::join(names, ", "));
}

std::string DescribeViolations(const std::vector<Violation>& violations) {
  std::string text;
  for (const std::string_view checker : CheckersOf(violations)) {
    text += DescribeChecker(checker, violations);
  }
  return text;
}

std::string DescribeOutcome(const SwarmReport& report, std::string_view remark) {
  std::string text = fmt::format("{}{}\n", VerdictInWords(report), remark);
  if (!report.ok()) text += fmt::format("\n{}\n", DescribeViolations(report.violations));
  // Scripts look for the start of this line.
  text += fmt::format("seed {} hash {} events {} time {:.1f} s\n", report.seed,
                      report.run.hash.ToString(), report.run.steps,
                      static_cast<double>(report.run.time.ns) / 1e9);
  text += fmt::format(
      "messages: {} sent, {} acknowledged, {} delivered\n  {} removed, {} lost ({} excused)\n",
      report.sent, report.acked, report.delivered, report.removed, report.lost,
      report.lost_within_promise);
  return text + DescribeFaults(report);
}

}  // namespace rmq::simtest
