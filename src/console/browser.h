// Reading the queues of a topic as one list in the order of store times: page by page, or as they
// grow. Messages are kept as their rows of JSON, so that large bodies don't pile up. Rules:
// CONSOLE-7, CONSOLE-8.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "console/messages.h"

namespace rmq::console {

// The row of a message in a list; empty if the list leaves it out.
using RowOf = std::function<std::optional<Json>(client::MessageExt&)>;
// Masks each message, and takes those that match then. Both arguments outlive the result.
RowOf MaskedRows(const Masks& masks, const Filter& filter);

struct BrowseRequest {
  const TopicState& topic;
  RowOf row_of;
  std::optional<std::string> broker;
  std::optional<int32_t> queue;
  std::optional<int64_t> offset;
  std::optional<int64_t> time;  // forwards from then; none: backwards from the newest
  std::optional<std::string> cursor;
  size_t limit = 50;
};

struct BrowsedPage {
  Json items = Json::Array();
  size_t count = 0;
  int64_t scanned = 0;
  int64_t remaining = 0;  // not scanned yet, in the queues that could be read
  std::string next;       // empty: the end
};

// kInvalidArgument: the cursor, or too many queues.
Result<BrowsedPage> Browse(Context& ctx, client::ClientInstance& client,
                           const BrowseRequest& request, Missing& missing);

// The first `limit` messages that were stored in any of the topics at or after `time`, the oldest
// first. The page has no `next`.
BrowsedPage FirstSince(Context& ctx, client::ClientInstance& client, const Masks& masks,
                       const std::vector<const TopicState*>& topics, int64_t time, size_t limit,
                       Missing& missing);

class Tail {
 public:
  // An event has the newest `most_items` of what has matched.
  Tail(client::ClientInstance& client, const Masks& masks, std::vector<std::string> topics,
       Filter filter, size_t most_items)
      : client_(client),
        masks_(masks),
        topics_(std::move(topics)),
        filter_(std::move(filter)),
        most_items_(most_items) {}

  // What has come since the last call, as an event's data. A queue counts from when it is first
  // seen.
  Json Next(Context& ctx, const State& state);

 private:
  client::ClientInstance& client_;
  const Masks& masks_;
  const std::vector<std::string> topics_;
  const Filter filter_;
  const size_t most_items_;
  std::map<MessageQueue, int64_t> positions_;
  int64_t scanned_ = 0;
  int64_t matched_ = 0;
  int64_t skipped_ = 0;
};

}  // namespace rmq::console
