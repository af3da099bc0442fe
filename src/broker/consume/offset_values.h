// The old and new values of an operator's change of consumer offsets. Rule CHANGE-3.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>

#include "broker/tables/cursors.h"
#include "remoting/request.h"

namespace rmq::broker {

// To be called before `wanted` is put into `table`.
inline void NoteOffsetValues(remoting::Request& request, const Cursors& table,
                             const OffsetTable& wanted) {
  for (const auto& [key, offsets] : wanted) {
    for (const auto& [queue_id, offset] : offsets) {
      const std::optional<std::string> before =
          table.OffsetOf(GroupOfKey(key), TopicOfKey(key), queue_id).transform([](QueueOffset old) {
            return fmt::to_string(old.value);
          });
      request.changed_values().Note(fmt::format("Offset:{} queue {}", key, queue_id), before,
                                    fmt::to_string(offset));
    }
  }
}

}  // namespace rmq::broker
