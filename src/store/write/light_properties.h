// LightProperties writes into the properties of a new message where it lies in light queues
// (STORE-92). The Appender measures a message before its offsets are known, so the text first has
// the widest offsets.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace rmq::store {

class LightProperties {
 public:
  LightProperties(std::string_view topic, std::string_view properties, bool multi_dispatch);

  // Empty: the message enters none, and keeps its properties.
  [[nodiscard]] const std::vector<std::string>& queues() const { return queues_; }
  // Valid until SetOffsets. REQUIRES: there are queues.
  [[nodiscard]] std::string_view text() const { return text_; }
  // One for each queue. The text does not grow.
  void SetOffsets(std::span<const QueueOffset> offsets);

 private:
  std::vector<std::string> queues_;
  std::string text_;
  size_t offsets_at_ = 0;
};

}  // namespace rmq::store
