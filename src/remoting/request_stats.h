// RequestStats counts requests by code: how many there were, how many were refused, and how long
// they took. One executor.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "base/histogram.h"
#include "base/time.h"
#include "wire/response_code.h"

namespace rmq::remoting {

class Request;

class RequestStats {
 public:
  struct Kind {
    int32_t request_code = 0;
    wire::ResponseCode answer{};
    bool oneway = false;
    bool held = false;  // in a long poll
    auto operator<=>(const Kind&) const = default;
  };
  // In µs, with Apache's bounds.
  using Times = Histogram<1000, 3000, 5000, 7000, 10'000, 100'000, 1'000'000, 2'000'000, 3'000'000>;

  // `request` is being answered.
  void Add(const Request& request, wire::ResponseCode answer, Tick now);
  // `count` requests that were not held have each taken `took`.
  void Add(const Kind& kind, nanoseconds took, int64_t count) { Add(kind, took, {}, count); }

  // Unlike those of Describe, these include the time for which a request was held.
  const std::map<Kind, Times>& times() const { return times_; }

  // A row for each code that was asked for: "request_310_SEND_MESSAGE_V2" is
  // "count=7 failed=1 p50=0.12ms p99=3ms max=3.2ms".
  void Describe(std::map<std::string, std::string>& table) const;

 private:
  // Each class of times reaches to twice the one before; the first to 1 µs.
  static constexpr size_t kClassCount = 40;

  struct Counters {
    uint64_t count = 0;
    uint64_t failed = 0;
    nanoseconds longest{};
    std::array<uint64_t, kClassCount> by_time{};

    // The upper bound of the class that `quantile` of all requests lie in or below.
    nanoseconds Quantile(double quantile) const;
  };
  void Add(const Kind& kind, nanoseconds took, nanoseconds held, int64_t count);

  std::map<int32_t, Counters> by_code_;
  std::map<Kind, Times> times_;
};

}  // namespace rmq::remoting
