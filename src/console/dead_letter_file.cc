#include "console/dead_letter_file.h"

#include <fmt/format.h>

#include <ranges>

#include "client/admin/admin.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

DeadLetterMarks::Key MarkKeyOf(const client::MessageExt& message) {
  return {message.queue.topic, message.queue.broker_name, message.queue.queue_id};
}

// Null if that broker lacks the topic.
const wire::SurveyedTopic* MarkedTopicIn(const State& state, const DeadLetterMarks::Key& key) {
  const TopicState* topic = state.FindTopic(key.topic);
  if (topic == nullptr) return nullptr;
  for (const auto& [broker, row] : topic->parts) {
    if (broker->name == key.broker) return row.get();
  }
  return nullptr;
}

}  // namespace

DeadLetterFile::DeadLetterFile(client::ClientInstance& client, const std::string& cluster,
                               std::string directory)
    : client_(client),
      directory_(std::move(directory)),
      file_(cluster.empty() ? "dead-letters.json" : fmt::format("dead-letters-{}.json", cluster)) {}

Result<void> DeadLetterFile::Load(Context& ctx) {
  if (directory_.empty()) return {};
  const std::string path = fmt::format("{}/{}", directory_, file_);
  const auto text = runtime::ReadWholeFile(ctx, client_.runtime().files(), path);
  if (!text.has_value() && text.error().code() == ErrorCode::kNotFound) return {};
  Result<DeadLetterMarks> marks =
      text.has_value() ? DeadLetterMarks::FromText(*text) : Fail(text.error());
  if (!marks.has_value())
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, marks.error().message()));
  marks_ = *std::move(marks);
  for (const auto& [key, queue] : marks_.queues()) unverified_.insert(key);
  return {};
}

std::vector<DeadLetterMarks::Key> DeadLetterFile::Keys() const {
  const auto keys = marks_.queues() | std::views::keys;
  return {keys.begin(), keys.end()};
}

void DeadLetterFile::Tidy(Context& ctx, const State& state) {
  const auto alone = changing_.Lock(ctx);
  if (!alone.has_value()) return;
  for (const DeadLetterMarks::Key& key : Keys()) {
    const wire::SurveyedTopic* topic = MarkedTopicIn(state, key);
    if (topic != nullptr && !topic->counted) continue;
    const auto held = topic == nullptr ? wire::SurveyedQueue() : QueueOf(*topic, key.queue);
    const int64_t anchor = marks_.queues().at(key).anchor.offset;
    if (unverified_.contains(key) || anchor >= held.max) Verify(ctx, state, key);
    marks_.DropBefore(key, held.min);
  }
  static_cast<void>(Save(ctx));  // The next call tries again.
}

// A replica may lag, and an error may pass: neither shows that a message is gone.
void DeadLetterFile::Verify(Context& ctx, const State& state, const DeadLetterMarks::Key& key) {
  const BrokerState* broker = state.FindSource(key.broker);
  if (broker == nullptr || !broker->up() || !broker->master()) return;
  const DeadLetterMarks::Anchor anchor = marks_.queues().at(key).anchor;
  const auto slice = client::ReadQueueSlice(ctx, client_, broker->address,
                                            {key.topic, key.broker, key.queue}, {anchor.offset}, 1);
  if (!slice.has_value() && slice.error().code() != ErrorCode::kNotFound) return;
  const bool withheld = slice.has_value() && slice->messages.empty() &&
                        slice->min.value <= anchor.offset && anchor.offset < slice->max.value;
  if (withheld) return;
  unverified_.erase(key);
  const auto is_anchor = [&](const client::MessagePtr& message) {
    return message->queue_offset.value == anchor.offset && message->store_time.ms == anchor.stored;
  };
  if (slice.has_value() && std::ranges::any_of(slice->messages, is_anchor)) return;
  marks_.Drop(key);
  unsaved_ = true;
}

Result<runtime::Mutex::Guard> DeadLetterFile::Lock(Context& ctx, const State& state,
                                                   std::string_view topic) {
  auto alone = changing_.Lock(ctx);
  if (!alone.has_value()) return alone;
  for (const DeadLetterMarks::Key& key : Keys()) {
    if (key.topic == topic) Verify(ctx, state, key);
  }
  return alone;
}

DeadLetterMark DeadLetterFile::Find(const client::MessageExt& message) const {
  return marks_.Find(MarkKeyOf(message), message.queue_offset.value);
}

void DeadLetterFile::Set(const client::MessageExt& message, DeadLetterMark mark) {
  marks_.Set(MarkKeyOf(message), {message.queue_offset.value, message.store_time.ms}, mark);
  unsaved_ = true;
}

Result<void> DeadLetterFile::Save(Context& ctx) {
  if (!unsaved_ || directory_.empty()) return {};
  RMQ_TRY(const auto directory, client_.runtime().files().OpenDirectory(ctx, directory_, true));
  RMQ_TRY(runtime::ReplaceFile(ctx, *directory, file_, marks_.ToText(), runtime::OldFile::kGoes));
  unsaved_ = false;
  return {};
}

}  // namespace rmq::console
