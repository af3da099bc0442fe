// How far a consumer group is in lite topics. Lag, expiry and drains count by this. One executor.
// Rule: LITE-10.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/metadata.h"
#include "store/message_store.h"
#include "wire/table_rules.h"

namespace rmq::broker {

struct LiteProgress {
  QueueOffset floor;      // the first message that is not acknowledged
  QueueOffset next;       // the first that was never handed out
  int64_t in_flight = 0;  // handed out, and not acknowledged
  int64_t lag = 0;        // not acknowledged
};

// Empty: the group neither subscribes to the lite topic of `queue` nor has an offset there.
std::optional<LiteProgress> LiteProgressIn(Metadata& metadata, const std::string& group,
                                           const wire::LiteGroup& settings,
                                           const store::QueueInfo& queue);

// The settings of `group`, if it may consume the lite topics of `parent`. Else kInvalidArgument
// says which attribute is missing.
Result<wire::LiteGroup> CheckLiteGroup(Metadata& metadata, std::string_view group,
                                       std::string_view parent);

struct BoundGroup {
  std::string name;
  wire::LiteGroup settings;
};
// The groups that are bound to `parent`; to any topic, if that is empty.
std::vector<BoundGroup> BoundGroups(Metadata& metadata, std::string_view parent);

// Calls `visit` for the queue of each lite topic of `parent`; of all parents, if that is empty.
// With a `ctx` others are served in between. `visit` must not suspend.
Result<void> ForEachLiteQueue(Context* ctx, const store::MessageStore& store,
                              std::string_view parent,
                              const std::function<void(const store::QueueInfo&)>& visit);

}  // namespace rmq::broker
