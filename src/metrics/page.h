// A Page is one answer to Prometheus. There is no registry: a daemon's parts keep plain counters,
// and copy them into a new Page for each scrape. Filling is cheap and happens on the daemon's
// executor; Text does the formatting, and may run on any thread. Rules: spec/metrics.md.
#pragma once

#include <cstdint>
#include <deque>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/histogram.h"
#include "base/time.h"

namespace rmq::metrics {

// `a="1",b="2"`. A value may be any bytes: those that are no UTF-8 become %XX (METRICS-2).
std::string Labels(std::initializer_list<std::pair<std::string_view, std::string_view>> labels);
inline std::string_view TrueOrFalse(bool value) {
  return value ? "true" : "false";
}

// The series of one name. Each has labels of its own, made by Labels.
class Family {
 public:
  Family(std::string_view name, std::string_view type, std::string_view help)
      : name_(name), type_(type), help_(help) {}

  // Of a gauge or a counter.
  void Add(int64_t value, std::string labels = {}) {
    labels_.push_back(std::move(labels));
    values_.push_back(value);
  }
  // Of a gauge or a counter in seconds. REQUIRES: all its series are added this way.
  void AddSeconds(nanoseconds time, std::string labels = {}) {
    divisor_ = nanoseconds(seconds(1)).count();
    Add(time.count(), std::move(labels));
  }
  // Of a histogram, whose values are divided by `divisor`. REQUIRES: all series are alike in both.
  template <int64_t... kUpper>
  void Add(const Histogram<kUpper...>& histogram, std::string labels, int64_t divisor = 1) {
    bounds_ = histogram.kBounds;
    divisor_ = divisor;
    values_.insert(values_.end(), histogram.counts.begin(), histogram.counts.end());
    Add(histogram.sum, std::move(labels));
  }

  void AppendText(std::string_view common_labels, std::string& text) const;

 private:
  const std::string_view name_;
  const std::string_view type_;
  const std::string_view help_;
  std::span<const int64_t> bounds_;
  int64_t divisor_ = 1;
  std::deque<std::string> labels_;
  std::deque<int64_t> values_;  // of a histogram: for each series its counts, then its sum
};

class Page {
 public:
  // REQUIRES: `common_labels` is not empty.
  explicit Page(std::string common_labels) : common_labels_(std::move(common_labels)) {}

  // The family lives as long as the page. REQUIRES: a new name; both texts have static storage.
  Family& Gauge(std::string_view name, std::string_view help) {
    return families_.emplace_back(name, "gauge", help);
  }
  Family& Counter(std::string_view name, std::string_view help) {
    return families_.emplace_back(name, "counter", help);
  }
  Family& Distribution(std::string_view name, std::string_view help) {
    return families_.emplace_back(name, "histogram", help);
  }

  // Prometheus' text format 0.0.4.
  std::string Text() const;

 private:
  const std::string common_labels_;
  std::deque<Family> families_;
};

}  // namespace rmq::metrics
