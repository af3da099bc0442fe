// The lag of a group in all lite topics of its parent. One executor. Rule: LITE-10.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/tables/lite_progress.h"
#include "wire/lite_headers.h"

namespace rmq::broker {

struct LiteLag {
  int64_t end_sum = 0;  // of the maximum offsets of the lite topics that the group consumes
  int64_t lag = 0;
  int64_t in_flight = 0;
  int64_t topic_count = 0;                 // of those lite topics
  std::vector<wire::LiteLagInfo> deepest;  // by lag; without their times
};

// Others are served in between. `deepest` gets at most `top_count` lite topics.
Result<LiteLag> MeasureLiteLag(Context& ctx, const store::MessageStore& store, Metadata& metadata,
                               const BoundGroup& group, size_t top_count);

}  // namespace rmq::broker
