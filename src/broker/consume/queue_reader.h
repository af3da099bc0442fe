// QueueReader is a consumer in one queue, as a pull or a commit names it.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/endpoint.h"

namespace rmq::broker {

struct QueueReader {
  uint64_t connection = 0;
  Endpoint peer;
  std::string_view group;
  std::string_view topic;
  int32_t queue_id = 0;
  bool is_operator = false;  // The request says that an operator has sent it.
};

}  // namespace rmq::broker
