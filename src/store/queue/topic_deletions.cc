#include "store/queue/topic_deletions.h"

#include <ranges>
#include <utility>

#include "base/marks.h"
#include "store/files/state_file_peek.h"
#include "wire/json.h"

namespace rmq::store {

std::string EncodeTopicDeletions(const TopicDeletions::Positions& positions) {
  std::string text;
  wire::JsonWriter json(text, wire::kStandardJson);
  json.BeginObject();
  json.Key("topics");
  json.BeginList();
  for (const auto& [topic, places] : positions) {
    // Version 0.1 reads only the first entry of a topic.
    for (const CommitLogOffset before : std::views::reverse(places)) {
      json.BeginObject();
      json.Key("topic");
      json.String(topic);
      json.Key("before");
      json.Int(before.value);
      json.EndObject();
    }
  }
  json.EndArray();
  json.EndObject();
  return text;
}

Result<TopicDeletions::Positions> DecodeTopicDeletions(std::string_view text) {
  RMQ_TRY(const wire::JsonDocument document, wire::ParseJson(text));
  const wire::JsonValue* list = document.root().Find("topics");
  if (list == nullptr) return Fail(ErrorCode::kCorruption, "deletions: no topics");
  TopicDeletions::Positions positions;
  for (const wire::JsonValue& item : list->items()) {
    const wire::JsonValue* topic = item.Find("topic");
    const wire::JsonValue* before = item.Find("before");
    const auto position = before == nullptr ? std::nullopt : before->AsInt();
    if (topic == nullptr || !position.has_value() || *position < 0) {
      return Fail(ErrorCode::kCorruption, "deletions: no topic");
    }
    positions[std::string(topic->text())].insert(CommitLogOffset{*position});
  }
  return positions;
}

Result<TopicDeletions> TopicDeletions::Load(Context& ctx, runtime::Log& log,
                                            runtime::Directory& directory) {
  TopicDeletions deletions;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(deletions.positions_, DecodeTopicDeletions(text));
    return {};
  };
  RMQ_TRY(Peek(ctx, log, directory, kDeletionsFile, parse));
  return deletions;
}

Result<void> TopicDeletions::Save(Context& ctx, runtime::Directory& directory) {
  if (!std::exchange(changed_, false)) return {};
  Result<void> saved = kDeletionsFile.Save(ctx, directory, EncodeTopicDeletions(positions_));
  if (!saved.has_value()) changed_ = true;
  return saved;
}

std::optional<CommitLogOffset> TopicDeletions::Find(std::string_view topic) const {
  const auto found = positions_.find(topic);
  return found == positions_.end() ? std::nullopt : std::optional(*found->second.rbegin());
}

void TopicDeletions::Add(std::string_view topic, CommitLogOffset before) {
  positions_[std::string(topic)].insert(before);
  changed_ = true;
}

void TopicDeletions::UndoAfter(std::string_view topic, CommitLogOffset at) {
  const auto found = positions_.find(topic);
  if (found == positions_.end()) return;
  found->second.erase(found->second.upper_bound(at), found->second.end());
  if (found->second.empty()) positions_.erase(found);
  changed_ = true;
}

void TopicDeletions::Keep(CommitLogOffset begin, CommitLogOffset end) {
  for (auto& [topic, places] : positions_) {
    if (std::erase_if(places, [&](CommitLogOffset at) { return at <= begin; }) > 0) changed_ = true;
    if (std::erase_if(places, [&](CommitLogOffset at) { return at > end; }) == 0) continue;
    RMQ_REACHED("store: the log was cut in front of the deletion of a topic");
    places.insert(end);
    changed_ = true;
  }
  std::erase_if(positions_, [](const auto& topic) { return topic.second.empty(); });
}

}  // namespace rmq::store
