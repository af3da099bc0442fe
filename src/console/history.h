// History keeps the rates and lags of past States, for charts. A series holds a point only where
// its value changes, so an idle topic costs one. Old points are merged: all of the last 10 minutes,
// one for 2 minutes until 6 hours, one an hour until 14 days. A series goes with its topic, group
// or broker. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "console/state.h"

namespace rmq::console {

class History {
 public:
  enum class Of : char { kCluster, kBroker, kTopic, kGroup };
  static constexpr int64_t kLongestMs = int64_t{14} * 24 * 3600 * 1000;

  // A State that is older than the last one counts as of the same time.
  void Add(const State& state);

  // The value that the series had at each of `times`; empty where it had none.
  std::vector<std::optional<double>> Read(Of of, std::string_view name, std::string_view series,
                                          const std::vector<int64_t>& times) const;
  // The times of States from `from` until `to`, which is one and comes last; thinned out to `most`.
  std::vector<int64_t> Times(int64_t from, int64_t to, int64_t most) const;
  size_t point_count() const;

 private:
  struct Point {
    uint32_t tenths;  // of a second, since begin_
    float value;      // NaN: not known
  };
  struct Series {
    std::vector<Point> points;
    size_t merged_size = 0;
    int64_t round = 0;
  };
  using SeriesByKey = std::map<std::string, Series>;
  // Is fastest if `next` is where that series is; leaves it behind the series.
  void Note(SeriesByKey::iterator& next, Of of, std::string_view name, std::string_view series,
            std::optional<double> value);
  void Merge(Series& series) const;

  int64_t begin_ = 0;
  uint32_t now_ = 0;
  int64_t round_ = 0;
  SeriesByKey series_;
  Series states_;  // a point for each
};

}  // namespace rmq::console
