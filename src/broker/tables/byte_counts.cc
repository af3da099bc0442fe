#include "broker/tables/byte_counts.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "base/text.h"

namespace rmq::broker {
namespace {

// What a name stores in one file within such a period is one portion.
constexpr int64_t kPortionPeriodMs = 600'000;
// No log has more, and sums of such numbers do not overflow.
constexpr int64_t kLargestPortion = int64_t{1} << 50;

std::pair<int64_t, int64_t> PlaceOfPortion(const ByteCounts::Portion& portion) {
  return {portion.file, portion.time_ms / kPortionPeriodMs};
}

void JoinPortions(const ByteCounts::Portion& earlier, ByteCounts::Portion& later) {
  later.time_ms = std::max(later.time_ms, earlier.time_ms);
  later.bytes = std::min(later.bytes + earlier.bytes, kLargestPortion);
}

// Joins the two neighbours for which that makes the smallest error. The bytes of the earlier one
// then count for longer, unless both have expired and lie in one file.
void JoinCheapestPortions(ByteCounts::Portions& portions, const ByteCounts::Horizon& horizon) {
  const auto cost = [&](size_t at) {
    const ByteCounts::Portion& earlier = portions[at];
    const ByteCounts::Portion& later = portions[at + 1];
    const bool is_free = earlier.file == later.file && later.time_ms <= horizon.expired_ms;
    return is_free ? 0 : earlier.bytes + later.bytes;
  };
  size_t cheapest = 0;
  for (size_t at = 1; at + 1 < portions.size(); ++at) {
    if (cost(at) < cost(cheapest)) cheapest = at;
  }
  JoinPortions(portions[cheapest], portions[cheapest + 1]);
  portions.erase(portions.begin() + static_cast<ptrdiff_t>(cheapest));
}

// -1 if the text up to the next colon is no number.
int64_t TakePortionNumber(std::string_view& text) {
  return ParseInteger(TakePart(text, ':')).value_or(-1);
}

}  // namespace

ByteCounts::Sums ByteCounts::SumsOf(std::string_view name, const Horizon& horizon) const {
  Sums sums;
  const auto found = names_.find(name);
  if (found == names_.end()) return sums;
  for (const Portion& portion : found->second) {
    if (portion.file < horizon.log_begin) continue;
    sums.on_disk += portion.bytes;
    if (portion.time_ms > horizon.expired_ms) sums.retained += portion.bytes;
  }
  return sums;
}

void ByteCounts::Add(std::string_view name, const Portion& portion, const Horizon& horizon) {
  if (portion.file < horizon.log_begin) return;
  auto found = names_.find(name);
  if (found == names_.end()) found = names_.try_emplace(std::string(name)).first;
  Portions& portions = found->second;
  const auto next = std::ranges::lower_bound(portions, PlaceOfPortion(portion), {}, PlaceOfPortion);
  if (next != portions.end() && PlaceOfPortion(*next) == PlaceOfPortion(portion)) {
    JoinPortions(portion, *next);
    return;
  }
  portions.insert(next, portion);
  if (portions.size() > kMostPortions) JoinCheapestPortions(portions, horizon);
  RMQ_SIM_ASSERT(portions.size() <= kMostPortions);
  RMQ_SIM_ASSERT(std::ranges::is_sorted(portions, {}, &Portion::file));
}

void ByteCounts::Add(const Texts& texts, const Horizon& horizon) {
  for (const auto& [name, text] : texts) {
    for (std::string_view rest = text; !rest.empty();) {
      std::string_view numbers = TakePart(rest, ' ');
      const Portion portion{.file = TakePortionNumber(numbers),
                            .time_ms = TakePortionNumber(numbers),
                            .bytes = TakePortionNumber(numbers)};
      if (portion.bytes > 0 && portion.bytes <= kLargestPortion) Add(name, portion, horizon);
    }
  }
}

void ByteCounts::DropBefore(int64_t log_begin) {
  if (std::exchange(dropped_before_, log_begin) == log_begin) return;
  for (auto& [name, portions] : names_) {
    std::erase_if(portions, [&](const Portion& portion) { return portion.file < log_begin; });
  }
  std::erase_if(names_, [](const auto& entry) { return entry.second.empty(); });
}

ByteCounts::Texts ByteCounts::ToTexts() const {
  Texts texts;
  for (const auto& [name, portions] : names_) {
    std::string& text = texts.emplace_hint(texts.end(), name, "")->second;
    for (const Portion& portion : portions) {
      fmt::format_to(std::back_inserter(text), "{}{}:{}:{}", text.empty() ? "" : " ", portion.file,
                     portion.time_ms, portion.bytes);
    }
  }
  return texts;
}

}  // namespace rmq::broker
