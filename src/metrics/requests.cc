#include "metrics/requests.h"

#include "base/text.h"
#include "wire/request_code.h"

namespace rmq::metrics {

void MeasureRequests(const remoting::RequestStats& stats, Page& page) {
  Family& latency = page.Distribution("rocketmq_rpc_latency_milliseconds",
                                      "The time from the arrival of a request to its response.");
  for (const auto& [kind, times] : stats.times()) {
    latency.Add(times,
                Labels({{"is_long_polling", TrueOrFalse(kind.held)},
                        {"protocol_type", "remoting"},
                        {"request_code", LowerCase(wire::RequestCodeName(kind.request_code))},
                        {"response_code", LowerCase(wire::ResponseCodeName(kind.answer))},
                        {"result", kind.oneway ? "oneway" : "success"}}),
                /*divisor=*/1000);
  }
}

}  // namespace rmq::metrics
