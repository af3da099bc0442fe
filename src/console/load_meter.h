// LoadMeter turns the totals in a broker's status into its BrokerLoad. Pure. Rule CONSOLE-60.
#pragma once

#include "console/meter.h"
#include "console/state.h"

namespace rmq::console {

class LoadMeter {
 public:
  // Takes the status that the broker has reported `at`.
  BrokerLoad Add(int64_t at, const BrokerState& broker, int64_t window_ms) {
    const auto rate = [&](Total& total, const std::string& key) {
      return total.Add(at, broker.Number(key), window_ms);
    };
    const auto sends = rate(sends_, "sendRequestsTotal");
    const auto send_micros = rate(send_micros_, "sendMicrosTotal");
    const auto cpu_micros = rate(cpu_micros_, "processCpuMicros");
    BrokerLoad load{.in_bytes_rate = rate(bytes_, "putMessageSizeTotal"),
                    .memory_bytes = broker.Number("processResidentBytes")};
    if (sends && send_micros && *sends > 0) load.send_ms = *send_micros / *sends / 1000;
    if (const auto p99 = broker.Number("sendMicrosP99")) load.send_p99_ms = *p99 / 1000;
    if (cpu_micros) load.cpu_cores = *cpu_micros / 1e6;
    return load;
  }

 private:
  struct Total {
    // The growth per second. A total that is absent or has gone back starts the meter again.
    std::optional<double> Add(int64_t at, std::optional<double> now, int64_t window_ms) {
      const double step = now && last ? *now - *last : -1;
      const bool grows = step >= 0 && step < 1e15;
      last = now;
      if (!grows) meter = {};
      meter.Add(at, grows ? static_cast<int64_t>(step) : 0, window_ms);
      return meter.PerSecond();
    }

    std::optional<double> last;
    Meter meter;
  };

  Total bytes_;
  Total sends_;
  Total send_micros_;
  Total cpu_micros_;
};

}  // namespace rmq::console
