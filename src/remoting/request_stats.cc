#include "remoting/request_stats.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "remoting/request.h"
#include "wire/request_code.h"

namespace rmq::remoting {
namespace {

// Answers that mean "there is nothing for you now", not "something went wrong".
bool IsFailure(wire::ResponseCode code) {
  switch (code) {
    case wire::ResponseCode::kSuccess:
    case wire::ResponseCode::kPullNotFound:
    case wire::ResponseCode::kPullRetryImmediately:
    case wire::ResponseCode::kPullOffsetMoved:
    case wire::ResponseCode::kQueryNotFound:
      return false;
    default:
      return true;
  }
}

std::string InMilliseconds(nanoseconds time) {
  return fmt::format("{:.3g}ms", std::chrono::duration<double, std::milli>(time).count());
}

}  // namespace

void RequestStats::Add(const Request& request, wire::ResponseCode answer, Tick now) {
  const Kind kind{.request_code = request.command().code,
                  .answer = answer,
                  .oneway = request.command().IsOneway(),
                  .held = request.held() > nanoseconds(0)};
  Add(kind, now - request.arrived(), request.held(), 1);
}

void RequestStats::Add(const Kind& kind, nanoseconds took, nanoseconds held, int64_t count) {
  times_[kind].Add((took + held) / microseconds(1) * count, count);

  Counters& counters = by_code_[kind.request_code];
  counters.count += count;
  if (IsFailure(kind.answer)) counters.failed += count;
  counters.longest = std::max(counters.longest, took);
  const auto us = static_cast<uint64_t>(std::max<int64_t>(took / microseconds(1), 0));
  counters.by_time[std::min<size_t>(std::bit_width(us), kClassCount - 1)] += count;
}

nanoseconds RequestStats::Counters::Quantile(double quantile) const {
  auto left = static_cast<uint64_t>(quantile * static_cast<double>(count));
  for (size_t i = 0; i < by_time.size(); ++i) {
    if (by_time[i] > left) return std::min<nanoseconds>(microseconds(int64_t{1} << i), longest);
    left -= by_time[i];
  }
  return longest;
}

void RequestStats::Describe(std::map<std::string, std::string>& table) const {
  for (const auto& [code, counters] : by_code_) {
    table[fmt::format("request_{}_{}", code, wire::RequestCodeName(code))] =
        fmt::format("count={} failed={} p50={} p99={} max={}", counters.count, counters.failed,
                    InMilliseconds(counters.Quantile(0.5)), InMilliseconds(counters.Quantile(0.99)),
                    InMilliseconds(counters.longest));
  }
}

}  // namespace rmq::remoting
