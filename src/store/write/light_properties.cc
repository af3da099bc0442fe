#include "store/write/light_properties.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <iterator>

#include "base/assert.h"
#include "store/queue/dispatch.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"

namespace rmq::store {

LightProperties::LightProperties(std::string_view topic, std::string_view properties,
                                 bool multi_dispatch)
    : queues_(wire::LightQueuesAskedFor(topic, properties, multi_dispatch)) {
  if (queues_.empty()) return;
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name != wire::kPropertyInnerMultiDispatch) wire::AppendProperty(text_, name, value);
  }
  wire::AppendProperty(text_, wire::kPropertyInnerMultiDispatch,
                       fmt::to_string(fmt::join(queues_, ",")));
  text_.append(wire::kPropertyInnerMultiQueueOffset).push_back(wire::kNameValueSeparator);
  offsets_at_ = text_.size();
  SetOffsets(std::vector(queues_.size(), kNoQueueOffset));
}

void LightProperties::SetOffsets(std::span<const QueueOffset> offsets) {
  RMQ_ASSERT(offsets.size() == queues_.size());
  text_.resize(offsets_at_);
  for (const QueueOffset offset : offsets) {
    RMQ_ASSERT(offset <= kNoQueueOffset);
    fmt::format_to(std::back_inserter(text_), "{}{}", offset.value, wire::kMultiDispatchSeparator);
  }
  text_.back() = wire::kPropertySeparator;
}

}  // namespace rmq::store
