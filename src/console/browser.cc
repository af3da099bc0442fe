#include "console/browser.h"

#include <fmt/format.h>

#include <deque>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::console {
namespace {

constexpr size_t kMostQueuesBrowsed = 256;
constexpr int64_t kMostScanned = 20'000;
constexpr seconds kTimeOfPage{2};
constexpr int64_t kMessagesOfRead = 32;
constexpr size_t kReadsAtOnce = 8;
constexpr int64_t kMostScannedOfTailEvent = 1000;

struct Seen {
  int64_t stored = 0;
  int64_t offset = 0;
  std::optional<Json> row;  // none: the filter leaves it out
};

struct Lane {
  const BrokerState* broker = nullptr;
  MessageQueue queue;
  int64_t min = 0;
  int64_t max = 0;
  int64_t last_write = 0;  // 0: not known
  int64_t read_to = 0;     // where reading goes on: forwards from it, backwards before it
  std::deque<Seen> ahead;
  bool failed = false;
};

// The messages of [from, to), in order.
Result<std::deque<Seen>> ReadRange(Context& ctx, client::ClientInstance& client, const Lane& lane,
                                   const RowOf& row_of, int64_t from, int64_t to) {
  std::deque<Seen> seen;
  while (from < to) {
    const auto count = static_cast<int32_t>(std::min(to - from, kMessagesOfRead));
    RMQ_TRY(const auto slice,
            client::ReadQueueSlice(ctx, client, lane.broker->address, lane.queue, {from}, count));
    for (const client::MessagePtr& message : slice.messages) {
      if (message->queue_offset.value >= to) break;
      seen.push_back({message->store_time.ms, message->queue_offset.value, row_of(*message)});
    }
    if (slice.next.value <= from) break;
    from = slice.next.value;
  }
  return seen;
}

// A lane for each readable queue, with its bounds of this moment.
std::vector<Lane> LanesOf(Context& ctx, client::ClientInstance& client, const TopicState& topic,
                          const std::optional<std::string>& only_broker, Missing& missing) {
  std::vector<const TopicState::Part*> parts;
  for (const TopicState::Part& part : topic.parts) {
    if (only_broker.value_or(part.broker->name) != part.broker->name) continue;
    if (missing.Answers(*part.broker)) parts.push_back(&part);
  }
  const auto stats = client::AskEach(ctx, parts, [&](Context& own, const TopicState::Part* part) {
    return client::FetchTopicStats(own, client, part->broker->address, part->row->name);
  });
  std::vector<Lane> lanes;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (!stats[i].has_value()) {
      missing.Add(*parts[i]->broker, stats[i].error());
      continue;
    }
    for (const auto& [queue, bounds] : stats[i]->offset_table) {
      if (queue.queue_id >= parts[i]->row->read_queues) continue;
      const int64_t max = std::max<int64_t>(bounds.max_offset, 0);
      lanes.push_back({parts[i]->broker, queue, std::clamp<int64_t>(bounds.min_offset, 0, max), max,
                       bounds.last_update_timestamp});
    }
  }
  return lanes;
}

// The lanes of all topics that may have a message of `time` or later.
std::vector<Lane> LanesSince(Context& ctx, client::ClientInstance& client,
                             const std::vector<const TopicState*>& topics, int64_t time,
                             Missing& missing) {
  auto of_topics = client::AskEach(ctx, topics, [&](Context& own, const TopicState* topic) {
    return Result<std::vector<Lane>>(LanesOf(own, client, *topic, std::nullopt, missing));
  });
  std::vector<Lane> lanes;
  for (Result<std::vector<Lane>>& some : of_topics) {
    for (Lane& lane : std::move(some).value_or(std::vector<Lane>())) {
      const bool older = lane.last_write > 0 && lane.last_write < time;
      if (lane.min < lane.max && !older) lanes.push_back(std::move(lane));
    }
  }
  return lanes;
}

// Runs `read` for some lanes at a time. A broker that has failed once is not waited for again.
void ForLanes(Context& ctx, std::vector<Lane>& lanes, Missing& missing,
              const std::function<Result<void>(Context&, Lane&)>& read) {
  std::set<std::string_view> failed;
  size_t next = 0;
  runtime::TaskGroup readers(ctx);
  for (size_t i = 0; i < kReadsAtOnce; ++i) {
    readers.Spawn("read queues", [&](Context& own) {
      while (next < lanes.size()) {
        Lane& lane = lanes[next++];
        lane.failed |= failed.contains(lane.broker->address);
        const Result<void> done = lane.failed ? Result<void>() : read(own, lane);
        if (done.has_value()) continue;
        lane.failed = true;
        failed.insert(lane.broker->address);
        missing.Add(*lane.broker, done.error());
      }
    });
  }
  readers.Wait();
}

// "f:broker-a.0.17,broker-a.1.12": the direction, and the position in each queue that has more.
struct Cursor {
  bool forwards = false;
  std::map<std::pair<std::string, int32_t>, int64_t> positions;

  static std::optional<Cursor> Parse(std::string_view text) {
    if (!text.starts_with("f:") && !text.starts_with("b:")) return std::nullopt;
    Cursor cursor{.forwards = text[0] == 'f'};
    for (text.remove_prefix(2); !text.empty();) {
      std::string_view broker = TakePart(text, ',');
      const auto take_last = [&broker] {
        const size_t dot = std::min(broker.rfind('.'), broker.size());
        const auto number = ParseInteger(broker.substr(std::min(dot + 1, broker.size())));
        broker = broker.substr(0, dot);
        return number.value_or(-1);
      };
      const int64_t position = take_last();
      const int64_t queue = take_last();
      if (position < 0 || queue < 0 || queue > INT32_MAX) return std::nullopt;
      cursor.positions[{std::string(broker), static_cast<int32_t>(queue)}] = position;
    }
    return cursor;
  }

  std::string ToText() const {
    std::string text;
    for (const auto& [queue, position] : positions) {
      text += text.empty() ? (forwards ? "f:" : "b:") : ",";
      text += fmt::format("{}.{}.{}", queue.first, queue.second, position);
    }
    return text;
  }
};

class PageReader {
 public:
  PageReader(client::ClientInstance& client, const BrowseRequest& request, Cursor cursor,
             Missing& missing)
      : client_(client), request_(request), cursor_(std::move(cursor)), missing_(missing) {}

  Result<BrowsedPage> Read(Context& ctx) {
    lanes_ = LanesOf(ctx, client_, request_.topic, request_.broker, missing_);
    std::erase_if(lanes_, [this](const Lane& lane) {
      if (request_.cursor.has_value()) return !cursor_.positions.contains(KeyOf(lane));
      return lane.min == lane.max ||
             request_.queue.value_or(lane.queue.queue_id) != lane.queue.queue_id;
    });
    if (lanes_.size() > kMostQueuesBrowsed) {
      return Fail(
          ErrorCode::kInvalidArgument,
          fmt::format(
              "{} queues have messages, and {} can be browsed at once: choose a broker or a queue",
              lanes_.size(), kMostQueuesBrowsed));
    }
    ForLanes(ctx, lanes_, missing_, [this](Context& own, Lane& lane) -> Result<void> {
      RMQ_TRY(const int64_t start, StartOf(own, lane));
      lane.read_to = std::clamp(start, lane.min, lane.max);
      cursor_.positions[KeyOf(lane)] = lane.read_to;
      return Fill(own, lane);
    });
    BrowsedPage page = Merge(ctx);
    for (const Lane& lane : lanes_) {
      page.remaining += std::ssize(lane.ahead);
      if (!lane.failed)
        page.remaining += cursor_.forwards ? lane.max - lane.read_to : lane.read_to - lane.min;
      if (lane.ahead.empty() && !lane.failed) cursor_.positions.erase(KeyOf(lane));
    }
    page.next = cursor_.ToText();
    return page;
  }

 private:
  static std::pair<std::string, int32_t> KeyOf(const Lane& lane) {
    return {lane.broker->name, lane.queue.queue_id};
  }

  Result<int64_t> StartOf(Context& ctx, const Lane& lane) {
    if (request_.cursor.has_value()) return cursor_.positions.at(KeyOf(lane));
    if (request_.offset.has_value()) return *request_.offset + (cursor_.forwards ? 0 : 1);
    if (!cursor_.forwards) return lane.max;
    if (request_.time == 0) return lane.min;
    RMQ_TRY(const QueueOffset found, client::FetchOffsetByTime(ctx, client_, lane.broker->address,
                                                               lane.queue, {*request_.time}));
    return found.value;
  }

  // Afterwards the lane has a message ahead, or is at its end.
  Result<void> Fill(Context& ctx, Lane& lane) {
    while (lane.ahead.empty() && lane.read_to != (cursor_.forwards ? lane.max : lane.min)) {
      const int64_t step = cursor_.forwards ? kMessagesOfRead : -kMessagesOfRead;
      const int64_t end = std::clamp(lane.read_to + step, lane.min, lane.max);
      RMQ_TRY(lane.ahead, ReadRange(ctx, client_, lane, request_.row_of,
                                    std::min(lane.read_to, end), std::max(lane.read_to, end)));
      if (!cursor_.forwards) std::ranges::reverse(lane.ahead);
      lane.read_to = end;
    }
    return {};
  }

  Lane* NextLane() {
    Lane* next = nullptr;
    for (Lane& lane : lanes_) {
      if (lane.ahead.empty()) continue;
      if (next == nullptr ||
          (lane.ahead.front().stored < next->ahead.front().stored) == cursor_.forwards) {
        next = &lane;
      }
    }
    return next;
  }

  BrowsedPage Merge(Context& ctx) {
    BrowsedPage page;
    const Tick until = ctx.Now() + kTimeOfPage;
    while (page.count < request_.limit && page.scanned < kMostScanned && ctx.Now() < until) {
      Lane* lane = NextLane();
      if (lane == nullptr) break;
      const Seen& seen = lane->ahead.front();
      ++page.scanned;
      if (seen.row.has_value()) {
        page.items.Push(*seen.row);
        ++page.count;
      }
      cursor_.positions[KeyOf(*lane)] = seen.offset + (cursor_.forwards ? 1 : 0);
      lane->ahead.pop_front();
      const Result<void> filled = Fill(ctx, *lane);
      lane->failed = !filled.has_value();
      if (lane->failed) missing_.Add(*lane->broker, filled.error());
    }
    return page;
  }

  client::ClientInstance& client_;
  const BrowseRequest& request_;
  Cursor cursor_;
  Missing& missing_;
  std::vector<Lane> lanes_;
};

}  // namespace

RowOf MaskedRows(const Masks& masks, const Filter& filter) {
  return [&masks, &filter](client::MessageExt& message) -> std::optional<Json> {
    masks.Apply(message);
    if (!filter.Matches(message)) return std::nullopt;
    return MessageJson(message, kBodyInLists);
  };
}

Result<BrowsedPage> Browse(Context& ctx, client::ClientInstance& client,
                           const BrowseRequest& request, Missing& missing) {
  std::optional<Cursor> cursor = Cursor{.forwards = request.time.has_value()};
  if (request.cursor.has_value()) cursor = Cursor::Parse(*request.cursor);
  if (!cursor.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, "cursor is not the `next` of an earlier page");
  }
  return PageReader(client, request, *std::move(cursor), missing).Read(ctx);
}

// Only the `limit` queues whose first message is earliest can have a part in the page, so the
// others are read for one message alone.
BrowsedPage FirstSince(Context& ctx, client::ClientInstance& client, const Masks& masks,
                       const std::vector<const TopicState*>& topics, int64_t time, size_t limit,
                       Missing& missing) {
  const Filter all = Filter::Parse(filter::kTagType, "*").value();
  const auto read = [&](Context& own, Lane& lane, int64_t count) -> Result<void> {
    const int64_t end = std::min(lane.read_to + count, lane.max);
    RMQ_TRY(lane.ahead, ReadRange(own, client, lane, MaskedRows(masks, all), lane.read_to, end));
    return {};
  };
  std::vector<Lane> lanes = LanesSince(ctx, client, topics, time, missing);
  ForLanes(ctx, lanes, missing, [&](Context& own, Lane& lane) -> Result<void> {
    RMQ_TRY(const QueueOffset first,
            client::FetchOffsetByTime(own, client, lane.broker->address, lane.queue, {time}));
    lane.read_to = std::clamp(first.value, lane.min, lane.max);
    return read(own, lane, 1);
  });
  std::erase_if(lanes, [](const Lane& lane) { return lane.ahead.empty(); });
  std::ranges::stable_sort(lanes, {}, [](const Lane& lane) { return lane.ahead.front().stored; });
  lanes.resize(std::min(lanes.size(), limit));
  ForLanes(ctx, lanes, missing,
           [&](Context& own, Lane& lane) { return read(own, lane, static_cast<int64_t>(limit)); });
  std::vector<const Seen*> found;
  for (const Lane& lane : lanes) {
    for (const Seen& seen : lane.ahead) {
      if (seen.stored >= time) found.push_back(&seen);
    }
  }
  std::ranges::stable_sort(found, {}, &Seen::stored);
  BrowsedPage page{.count = std::min(found.size(), limit), .scanned = std::ssize(found)};
  for (size_t i = 0; i < page.count; ++i) page.items.Push(found[i]->row);
  return page;
}

Json Tail::Next(Context& ctx, const State& state) {
  Missing missing;
  std::vector<Lane> lanes;
  for (const std::string& name : topics_) {
    const TopicState* topic = state.FindTopic(name);
    if (topic == nullptr) continue;
    for (Lane& lane : LanesOf(ctx, client_, *topic, std::nullopt, missing)) {
      int64_t& position = positions_.try_emplace(lane.queue, lane.max).first->second;
      lane.read_to = position = std::min(position, lane.max);  // The topic may have begun anew.
      if (lane.read_to < lane.max) lanes.push_back(std::move(lane));
    }
  }
  const int64_t share = kMostScannedOfTailEvent / std::max<int64_t>(std::ssize(lanes), 1) + 1;
  std::vector<Seen> news;
  ForLanes(ctx, lanes, missing, [&](Context& own, Lane& lane) -> Result<void> {
    const int64_t from = std::max({lane.read_to, lane.min, lane.max - share});
    RMQ_TRY(std::deque<Seen> seen,
            ReadRange(own, client_, lane, MaskedRows(masks_, filter_), from, lane.max));
    skipped_ += from - lane.read_to;
    scanned_ += std::ssize(seen);
    positions_[lane.queue] = lane.max;
    for (Seen& one : seen) {
      if (one.row.has_value()) news.push_back(std::move(one));
    }
    return {};
  });
  matched_ += std::ssize(news);
  std::ranges::stable_sort(news, {}, &Seen::stored);
  Json items = Json::Array();
  for (size_t i = news.size() - std::min(news.size(), most_items_); i < news.size(); ++i) {
    items.Push(*news[i].row);
  }
  return Json::Object({{"items", items},
                       {"scanned", scanned_},
                       {"matched", matched_},
                       {"skipped", skipped_},
                       {"missing", missing.ToJson()}});
}

}  // namespace rmq::console
