#include "console/history.h"

#include <cmath>
#include <limits>
#include <ranges>

namespace rmq::console {
namespace {

constexpr uint32_t kTenthsOfMinute = 600;
constexpr size_t kPointsBetweenMerges = 64;

std::string SeriesKey(History::Of of, std::string_view name, std::string_view series) {
  return std::string(1, static_cast<char>(of)).append(name).append(" ").append(series);
}

std::optional<double> AsReal(std::optional<int64_t> count) {
  return count.has_value() ? std::optional(static_cast<double>(*count)) : std::nullopt;
}

}  // namespace

void History::Add(const State& state) {
  if (round_++ == 0) begin_ = state.at;
  now_ = static_cast<uint32_t>(std::clamp<int64_t>((state.at - begin_) / 100, now_, UINT32_MAX));
  states_.points.push_back({now_, 0});
  if (states_.points.size() >= states_.merged_size + kPointsBetweenMerges) Merge(states_);
  auto next = series_.begin();  // Topics and groups come in the order of their keys.
  Note(next, Of::kCluster, "", "inRate", state.in_rate);
  Note(next, Of::kCluster, "", "outRate", state.out_rate);
  Note(next, Of::kCluster, "", "lag", AsReal(state.lag));
  for (const BrokerState& broker : state.brokers) {
    Note(next, Of::kBroker, broker.address, "inRate", broker.in_rate);
    Note(next, Of::kBroker, broker.address, "outRate", broker.out_rate);
    Note(next, Of::kBroker, broker.address, "behindBytes", AsReal(broker.behind_bytes));
    Note(next, Of::kBroker, broker.address, "inBytesRate", broker.load.in_bytes_rate);
    Note(next, Of::kBroker, broker.address, "sendMs", broker.load.send_ms);
    Note(next, Of::kBroker, broker.address, "sendP99Ms", broker.load.send_p99_ms);
    Note(next, Of::kBroker, broker.address, "cpuCores", broker.load.cpu_cores);
    Note(next, Of::kBroker, broker.address, "memoryBytes", broker.load.memory_bytes);
  }
  for (const TopicState& topic : state.topics) {
    Note(next, Of::kTopic, topic.name, "inBytesRate", topic.in_bytes_rate);
    Note(next, Of::kTopic, topic.name, "inRate", topic.in_rate);
  }
  for (const GroupState& group : state.groups) {
    Note(next, Of::kGroup, group.name, "lag", AsReal(group.lag));
    Note(next, Of::kGroup, group.name, "lagSeconds", group.lag_seconds);
    Note(next, Of::kGroup, group.name, "outRate", group.out_rate);
  }
  std::erase_if(series_, [this](const auto& entry) { return entry.second.round != round_; });
}

void History::Note(SeriesByKey::iterator& next, Of of, std::string_view name,
                   std::string_view which, std::optional<double> value) {
  next = series_.try_emplace(next, SeriesKey(of, name, which));
  Series& series = (next++)->second;
  series.round = round_;
  std::vector<Point>& points = series.points;
  const float now = value ? static_cast<float>(*value) : std::numeric_limits<float>::quiet_NaN();
  if (!points.empty() && points.back().tenths == now_) points.pop_back();
  const bool was_unknown = points.empty() || std::isnan(points.back().value);
  if (was_unknown ? !value.has_value() : points.back().value == now) return;
  points.push_back({now_, now});
  if (points.size() >= series.merged_size + kPointsBetweenMerges) Merge(series);
}

// Of the points of one stretch the last stays, since its value holds until the next stretch.
void History::Merge(Series& series) const {
  const auto stretch = [this](const Point& point) -> int64_t {
    const int64_t age = now_ - point.tenths;
    if (age * 100 > kLongestMs) return 0;
    const uint32_t length = age > 360 * kTenthsOfMinute  ? 60 * kTenthsOfMinute
                            : age > 10 * kTenthsOfMinute ? 2 * kTenthsOfMinute
                                                         : 1;
    return point.tenths / length * length;
  };
  std::vector<Point> merged;
  for (const Point& point : series.points) {
    if (!merged.empty() && stretch(merged.back()) == stretch(point)) merged.pop_back();
    merged.push_back(point);
  }
  series.merged_size = merged.size();
  series.points = std::move(merged);
}

std::vector<std::optional<double>> History::Read(Of of, std::string_view name,
                                                 std::string_view series,
                                                 const std::vector<int64_t>& times) const {
  std::vector<std::optional<double>> values(times.size());
  const auto found = series_.find(SeriesKey(of, name, series));
  if (found == series_.end()) return values;
  const std::vector<Point>& points = found->second.points;
  for (size_t i = 0; i < times.size(); ++i) {
    if (times[i] < begin_) continue;
    const auto behind = std::ranges::upper_bound(points, (times[i] - begin_) / 100, {},
                                                 [](const Point& p) { return int64_t{p.tenths}; });
    if (behind != points.begin() && !std::isnan(behind[-1].value)) values[i] = behind[-1].value;
  }
  return values;
}

std::vector<int64_t> History::Times(int64_t from, int64_t to, int64_t most) const {
  const int64_t step = std::max<int64_t>((to - std::max(from, begin_)) / (most - 1) + 1, 100);
  std::vector<int64_t> times = {to};
  for (const Point& point : states_.points | std::views::reverse) {
    const int64_t time = begin_ + int64_t{point.tenths} * 100;
    if (time >= from && time <= times.back() - step) times.push_back(time);
  }
  std::ranges::reverse(times);
  return times;
}

size_t History::point_count() const {
  size_t count = 0;
  for (const auto& [key, series] : series_) count += series.points.size();
  return count;
}

}  // namespace rmq::console
