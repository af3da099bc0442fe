#include "access/refusal_log.h"

#include <fmt/format.h>

#include <utility>

namespace rmq::access {
namespace {

constexpr seconds kRefusalPeriod{10};
constexpr int kMostRefusalLines = 20;  // in a period
constexpr size_t kLongestPrintable = 500;

bool IsBeyondLoopback(std::string_view bind_address) {
  const Result<IpAddress> address = IpAddress::Parse(bind_address);
  return address.has_value() && !IsLoopback(*address);
}

}  // namespace

std::string Printable(std::string_view text) {
  std::string printable(text.substr(0, kLongestPrintable));
  for (char& c : printable) {
    if (c < ' ' || c > '~') c = '?';
  }
  return printable;
}

void RefusalLog::Note(std::string_view request, const IpAddress& source, std::string_view why) {
  ++count_;
  const Tick now = runtime_.clock().Now();
  if (now >= period_end_) {
    period_end_ = now + kRefusalPeriod;
    lines_in_period_ = 0;
  }
  if (lines_in_period_ == kMostRefusalLines) {
    ++unlogged_;
    return;
  }
  ++lines_in_period_;
  const int64_t unlogged = std::exchange(unlogged_, 0);
  RMQ_LOG(runtime_.log(), kWarn, area_, "{} {} from {}: {}{}",
          log_only_ ? "would refuse" : "refused", request, source.ToString(), Printable(why),
          unlogged == 0 ? "" : fmt::format(" (and {} more since the last such line)", unlogged));
}

void WarnIfOpen(runtime::Log& log, std::string_view area, std::string_view bind_address) {
  if (!IsBeyondLoopback(bind_address)) return;
  RMQ_LOG(log, kWarn, area,
          "access control is off: anyone who can reach {} can use and change this server. See "
          "authenticationEnabled in docs/security.md",
          bind_address);
}

void WarnIfLeftToBrokers(runtime::Log& log, std::string_view area, std::string_view bind_address) {
  if (!IsBeyondLoopback(bind_address)) return;
  RMQ_LOG(log, kWarn, area,
          "authenticationEnabled is off here: unless the brokers have it on, anyone who can reach "
          "{} can use this server. See docs/security.md",
          bind_address);
}

}  // namespace rmq::access
