// What tests see of a daemon's port for monitoring.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "runtime/runtime.h"

namespace rmq::metrics {

struct Scraped {
  // The sum of the series of `name` that have all of `labels`: {R"(topic="T")"}. Empty: none has.
  std::optional<double> Sum(std::string_view name,
                            std::initializer_list<std::string_view> labels = {}) const;

  std::map<std::string, double> series;  // by name and labels, as they are written
  std::set<std::string> families;        // also those without a series
};

// Fails the test unless the answer is 200 and has each series once, behind the TYPE of its name.
Scraped Scrape(Context& ctx, runtime::Runtime& runtime, Endpoint at);

// "200 ready: master"; "no answer".
std::string Probe(Context& ctx, runtime::Runtime& runtime, Endpoint at, std::string_view path);

}  // namespace rmq::metrics
