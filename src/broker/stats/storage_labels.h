// The labels that Apache's broker puts on all metrics of the store and its timers.
#pragma once

#include <string>
#include <string_view>

namespace rmq::broker {

inline std::string StorageLabels(std::string_view more = {}) {
  std::string labels = R"(storage_medium="disk",storage_type="local")";
  return more.empty() ? labels : labels.append(",").append(more);
}

}  // namespace rmq::broker
