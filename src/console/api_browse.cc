#include <fmt/format.h>

#include "base/parse_integer.h"
#include "base/text.h"
#include "console/browser.h"
#include "console/dead_letter_file.h"
#include "console/handlers.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr int64_t kMostMessagesOfPage = 500;
constexpr size_t kMostTopicsTailed = 16;
constexpr milliseconds kTailPause{500};
constexpr size_t kMostTopicsSearched = 200;
constexpr size_t kMostFound = 200;
constexpr size_t kMostFoundByTime = 50;

struct Found {
  std::string_view as;
  std::vector<client::MessagePtr> messages;
  std::string hint;
};

// Traces carry the ids and keys of other messages.
std::vector<const TopicState*> TopicsToSearch(const State& state) {
  std::vector<const TopicState*> topics;
  for (const TopicState& topic : state.topics) {
    if (topic.name != wire::kTraceTopic) topics.push_back(&topic);
  }
  const size_t count = std::min(topics.size(), kMostTopicsSearched);
  std::ranges::stable_sort(topics, std::greater<>(), [](const TopicState* topic) {
    return std::pair(topic->last_write, topic->messages != 0);
  });
  topics.resize(count);
  return topics;
}

std::string HintOfTopicsLeftOut() {
  return fmt::format("Only the {} topics written to last were searched: name the topic.",
                     kMostTopicsSearched);
}

// "Orders/0@17" or "broker-a/Orders/0@17"; empty if `text` is none, or names no topic.
std::optional<Found> FindAtPlace(Call& call, std::string_view text, Missing& missing) {
  std::vector<std::string> place;
  for (std::string_view rest = TakePart(text, '@'); !rest.empty();)
    place.emplace_back(TakePart(rest, '/'));
  place.emplace_back(text);
  if (place.size() == 3) place.insert(place.begin(), "");
  const TopicState* topic = place.size() == 4 ? call.state->FindTopic(place[1]) : nullptr;
  if (topic == nullptr || !ParseInteger(place[2]) || !ParseInteger(place[3])) return std::nullopt;
  Found found{.as = "place", .hint = fmt::format("{} does not have that topic.", place[0])};
  const std::string only = place[0];
  for (const TopicState::Part& part : topic->parts) {
    if ((!only.empty() && only != part.broker->name) || !missing.Answers(*part.broker)) continue;
    place[0] = part.broker->name;
    const auto message = FetchMessage(call, place);
    if (message.has_value()) {
      found.messages.push_back(*message);
    } else if (message.error().status == 504) {
      missing.Add(part.broker->name, part.broker->address, message.error().cause);
    } else {
      found.hint = fmt::format("{}. {}", message.error().cause, message.error().remedy);
    }
  }
  if (!found.messages.empty()) found.hint.clear();
  return found;
}

// The address in an id is never connected to: the cluster's own brokers are asked (CONSOLE-9). A
// unique id looks like one, with a port that is none of theirs.
std::vector<client::MessagePtr> FindByOffsetId(Call& call, const std::string& id) {
  const auto parsed = wire::OffsetMessageId::Parse(id);
  if (!parsed.has_value()) return {};
  const std::string port = fmt::format(":{}", parsed->store_host.port);
  std::set<client::BrokerNode> brokers;
  for (const BrokerState& broker : call.state->brokers) {
    const BrokerState& source = *call.state->FindSource(broker.name);
    if (!broker.address.ends_with(port) || !source.up()) continue;
    brokers.insert({.name = source.name, .address = source.address});
  }
  auto found =
      client::FindMessagesById(call.ctx, *call.client, {brokers.begin(), brokers.end()}, "", id)
          .value;
  for (const client::MessagePtr& message : found) call.masks.Apply(*message);
  return found;
}

// CONSOLE-45. Of a message that is not in the topic, the newest copy that a broker holds back.
std::vector<client::MessagePtr> FindInTopic(Call& call, const TopicState& topic,
                                            const std::string& key, bool uniq_key,
                                            Missing& missing) {
  std::vector<const TopicState*> topics = WaitingTopics(*call.state);
  if (std::ranges::count(topics, &topic) == 0) topics.push_back(&topic);
  const auto copies = FindByKey(call, topics, key, uniq_key, missing);
  std::set<std::string_view> ids;
  for (const client::MessagePtr& copy : copies) {
    if (copy->queue.topic == topic.name) ids.insert(copy->msg_id);
  }
  std::vector<client::MessagePtr> found;
  for (const client::MessagePtr& copy : copies | std::views::reverse) {
    const bool waits = DestinationOf(*copy) == topic.name && !IsRecallMark(*copy);
    if (copy->queue.topic == topic.name || (waits && ids.insert(copy->msg_id).second)) {
      found.push_back(copy);
    }
  }
  std::ranges::reverse(found);
  return found;
}

Found FindByText(Call& call, const std::string& text, const TopicState* topic, Missing& missing) {
  if (auto found = FindAtPlace(call, text, missing)) return *std::move(found);
  if (auto messages = FindByOffsetId(call, text); !messages.empty()) {
    return {"offsetId", std::move(messages)};
  }
  const auto find = [&](const std::string& key, bool uniq_key) {
    return topic != nullptr ? FindInTopic(call, *topic, key, uniq_key, missing)
                            : FindByKey(call, TopicsToSearch(*call.state), key, uniq_key, missing);
  };
  constexpr size_t kShortestId = 32;
  const bool like_id = text.size() >= kShortestId &&
                       text.find_first_not_of("0123456789ABCDEFabcdef") == std::string::npos;
  if (like_id) {
    auto messages = find(UpperCase(text), /*uniq_key=*/true);
    if (!messages.empty()) return {"id", std::move(messages)};
  }
  Found found{"key", find(text, /*uniq_key=*/false)};
  if (found.messages.empty() && like_id) found.as = "id";
  if (std::ssize(found.messages) >= kMostFoundAtBroker) {
    found.hint =
        "There may be more, because a broker returns only the newest 64 of a topic. Browse the "
        "topic with a filter.";
  } else if (!found.messages.empty()) {
    return found;
  } else if (topic == nullptr && call.state->topics.size() > kMostTopicsSearched) {
    found.hint = HintOfTopicsLeftOut();
  } else {
    found.hint =
        "Keys must match in full and in case. The message may have expired, or its broker may "
        "have messageIndexEnable=false.";
  }
  return found;
}

// Without a topic, those of the system are left out: they hold copies and traces.
Json FindByTime(Call& call, int64_t time, const TopicState* topic, Missing& missing) {
  auto topics = topic != nullptr ? std::vector{topic} : TopicsToSearch(*call.state);
  std::string hint;
  if (topic == nullptr) {
    if (topics.size() == kMostTopicsSearched && topics.back()->last_write >= time)
      hint = HintOfTopicsLeftOut();
    std::erase_if(topics, [](const TopicState* one) { return one->kind == TopicKind::kSystem; });
  }
  const BrowsedPage page =
      FirstSince(call.ctx, *call.client, call.masks, topics, time, kMostFoundByTime, missing);
  if (page.count == 0 && hint.empty()) hint = "Nothing has been stored since then.";
  return Json::Object({{"missing", missing.ToJson()},
                       {"as", "time"},
                       {"items", page.items},
                       {"hint", Json::TextOrNull(hint)}});
}

// Adds its mark to each row, and leaves out those with another than `only`.
RowOf MarkedRows(RowOf rows, const DeadLetterFile& file, std::optional<DeadLetterMark> only) {
  return [rows = std::move(rows), &file, only](client::MessageExt& message) -> std::optional<Json> {
    const DeadLetterMark mark = file.Find(message);
    std::optional<Json> row = only.value_or(mark) == mark ? rows(message) : std::nullopt;
    if (row.has_value()) row->Set("mark", MarkName(mark));
    return row;
  };
}

}  // namespace

Reply GetMessages(Call& call) {
  RMQ_TRY(const TopicState* topic, call.Topic(call.names[0]));
  Input& input = call.input;
  RMQ_TRY(const Filter filter, Filter::WithBodyFrom(input));
  const auto mark = input.OneOf("mark", {"open", "resent", "dismissed"});
  const bool dead = topic->kind == TopicKind::kDlq;
  if (mark.has_value() && !dead) input.Refuse("mark", "is only for dead letters");
  BrowseRequest request{
      .topic = *topic,
      .row_of = MaskedRows(call.masks, filter),
      .broker = input.Text("broker"),
      .queue = input.Int32("queue", 0, INT32_MAX),
      .offset = input.Int("offset", 0, INT64_MAX - 1),
      .cursor = input.Text("cursor"),
      .limit = static_cast<size_t>(input.Int("limit", 1, kMostMessagesOfPage).value_or(50))};
  if (const std::string from = input.Text("from").value_or("newest"); from != "newest") {
    request.time = from == "oldest" ? 0 : ParseTime(from);
    if (!request.time.has_value()) input.Refuse("from", "must be newest, oldest or a time");
  }
  if (request.offset && !request.queue) input.Refuse("offset", "needs a queue");
  RMQ_TRY(input.Check());
  if (request.broker.has_value()) RMQ_TRY(call.Source(*request.broker));
  if (dead) {
    RMQ_TRY(call.dead_letters->Lock(call.ctx, *call.state, topic->name));  // Drops outdated marks.
    request.row_of = MarkedRows(request.row_of, *call.dead_letters, MarkNamed(mark.value_or("")));
  }
  Missing missing = Missing::Unseen(*call.state);
  RMQ_TRY(const BrowsedPage page, Browse(call.ctx, *call.client, request, missing));
  return Json::Object({{"missing", missing.ToJson()},
                       {"items", page.items},
                       {"scanned", page.scanned},
                       {"remaining", page.remaining},
                       {"next", Json::TextOrNull(page.next)}});
}

Reply GetTail(Call& call) {
  RMQ_TRY(Filter filter, Filter::WithBodyFrom(call.input));
  const int64_t rate = call.input.Int("rate", 2, 1000).value_or(100);
  RMQ_TRY(call.input.Check());
  std::set<std::string> topics;
  for (std::string_view rest = call.names[0]; !rest.empty();) topics.emplace(TakePart(rest, ','));
  if (topics.size() > kMostTopicsTailed) {
    return Refuse(400, fmt::format("{} topics are too many", topics.size()),
                  fmt::format("Follow {} at most.", kMostTopicsTailed));
  }
  for (const std::string& topic : topics) RMQ_TRY(call.Topic(topic));
  Tail tail(*call.client, call.masks, {topics.begin(), topics.end()}, std::move(filter),
            static_cast<size_t>(rate * kTailPause / seconds(1)));
  call.response = http::EventResponse(
      [&source = call.source, tail = std::move(tail)](Context& ctx, http::EventSink& sink) mutable {
        do {
          const auto state = source.At(ctx, std::nullopt);
          if (!sink.Send(ctx, "messages", tail.Next(ctx, *state).text()).has_value()) return;
        } while (ctx.SleepFor(kTailPause).has_value());
      });
  return Json();
}

Reply GetMessage(Call& call) {
  RMQ_TRY(const client::MessagePtr message, FetchMessage(call, call.names));
  Json properties = Json::Object({});
  for (const auto [name, value] : OwnPropertiesOf(*message)) properties.Set(name, value);
  const auto group = message->properties.Find(wire::kPropertyShardingKey);
  const Json copy = Json::Object(
      {{"topic", OriginOf(*message)}, {"messageGroup", group}, {"properties", properties}});
  return MessageJson(*message, kBodyAlone).Set("copy", copy);
}

// A body may be a page with scripts: browsers must save it, not show it.
Reply GetBody(Call& call) {
  RMQ_TRY(const client::MessagePtr message, FetchMessage(call, call.names));
  call.response = http::Response{
      .headers = {{"Content-Type", "application/octet-stream"},
                  {"Content-Disposition",
                   fmt::format("attachment; filename=\"{}.bin\"", message->offset_msg_id)}},
      .body = std::string(message->body.text())};
  return Json();
}

Reply GetSearch(Call& call) {
  std::string text = call.input.RequiredText("q");
  const auto only = call.input.Text("topic");
  RMQ_TRY(call.input.Check());
  text.erase(text.find_last_not_of(" \t\r\n") + 1).erase(0, text.find_first_not_of(" \t\r\n"));
  const TopicState* topic = nullptr;
  if (only.has_value()) {
    RMQ_TRY(topic, call.Topic(*only));
  }
  Missing missing = Missing::Unseen(*call.state);
  const auto time = text.contains(':') ? ParseTime(text) : std::nullopt;
  if (time.has_value() && topic != nullptr) return FindByTime(call, *time, topic, missing);
  const Found found = FindByText(call, text, topic, missing);  // A key may look like a time.
  if (time.has_value() && found.messages.empty()) return FindByTime(call, *time, nullptr, missing);
  Json items = Json::Array();
  for (const auto& message : found.messages | std::views::reverse | std::views::take(kMostFound)) {
    items.Push(MessageJson(*message, kBodyInLists));
  }
  return Json::Object({{"missing", missing.ToJson()},
                       {"as", found.as},
                       {"items", items},
                       {"hint", Json::TextOrNull(found.hint)}});
}

}  // namespace rmq::console
