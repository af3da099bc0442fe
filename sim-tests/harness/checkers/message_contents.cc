#include "harness/checkers/message_contents.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace rmq::simtest {
namespace {

constexpr uint64_t kUsualPaddingBytes = 200;
constexpr uint64_t kLargeOneIn = 64;
// A large body has up to twice as much. Producers try to compress above 4096 bytes.
constexpr uint64_t kLeastLargeBytes = 6000;

// A number that depends on the id alone, and is another one for each `purpose`.
uint64_t Derived(std::string_view id, std::string_view purpose) {
  return MixBits(StableHash(id) ^ StableHash(purpose));
}

// Half of the bodies are noise, which does not compress. The others repeat eight letters.
std::string DerivedBody(std::string_view id, const MessageChoices& choices) {
  const bool is_large = choices.may_be_large && Derived(id, "larger") % kLargeOneIn == 0;
  const size_t padding = is_large
                             ? kLeastLargeBytes + Derived(id, "size") % kLeastLargeBytes
                             : choices.padding.value_or(Derived(id, "size") % kUsualPaddingBytes);
  const size_t size = id.size() + 1 + padding;
  const bool is_noise = Derived(id, "noise") % 2 == 0;
  const uint64_t start = Derived(id, "body");
  const uint64_t letters = (start & 0x0f0f0f0f0f0f0f0f) + 0x6161616161616161;
  std::string body(id);
  body.resize(size + sizeof(uint64_t), ' ');
  auto* const bytes = reinterpret_cast<std::byte*>(body.data());
  for (size_t at = id.size() + 1; at < size; at += sizeof(uint64_t)) {
    StoreBigEndian(bytes + at, is_noise ? MixBits(start + at) : letters);
  }
  body.resize(size);
  return body;
}

// All but topic and body.
client::Message DerivedFields(const std::string& id, const MessageChoices& choices) {
  const auto word = [&](std::string_view purpose) {
    return fmt::format("{:08x}", Derived(id, purpose) >> 32);
  };
  client::Message message;
  message.tags = choices.tag.value_or(Derived(id, "tag") % 2 == 0 ? "" : word("tag"));
  message.keys = {id};
  if (Derived(id, "key") % 4 == 0) message.keys.push_back(word("key"));
  message.sharding_key = choices.message_group;
  if (choices.sent_by == ClientProtocol::kRemoting) {
    message.flag = static_cast<int32_t>(Derived(id, "flag"));
  }
  message.properties.Set("mark", word("mark"));
  // A JSON header escapes two of these characters, and one has two bytes in UTF-8.
  if (Derived(id, "note") % 2 == 0) message.properties.Set("note", "\"\\ \xc3\xa9" + word("note"));
  if (choices.price > 0) message.properties.Set("price", fmt::to_string(choices.price));
  return message;
}

std::string TextDifference(std::string_view what, std::string_view received,
                           std::string_view sent) {
  if (received == sent) return {};
  return fmt::format("{} is '{}', and was '{}'", what, received, sent);
}

std::string PropertyDifference(const wire::Properties& received, const wire::Properties& sent) {
  for (const auto& [name, value] : sent) {
    const std::string_view found = received.Find(name).value_or("");
    if (found != value) return TextDifference(fmt::format("its property '{}'", name), found, value);
  }
  for (const auto& [name, value] : received) {
    const bool is_of_a_sender = name.front() >= 'a' && name.front() <= 'z';
    if (!is_of_a_sender || sent.Find(name).has_value()) continue;
    return TextDifference(fmt::format("its property '{}'", name), value, "");
  }
  return {};
}

}  // namespace

client::Message MessageContents::Make(const std::string& id, std::string topic,
                                      MessageChoices choices) {
  client::Message message = DerivedFields(id, choices);
  message.topic = std::move(topic);
  message.body = Bytes::Copy(DerivedBody(id, choices));
  choices_.insert_or_assign(id, std::move(choices));
  return message;
}

std::string MessageContents::BodyDifference(const std::string& id, std::string_view body) const {
  const auto choices = choices_.find(id);
  if (choices == choices_.end()) return {};
  const std::string sent = DerivedBody(id, choices->second);
  if (body == sent) return {};
  if (body.size() != sent.size()) {
    return fmt::format("its body has {} bytes, and had {}", body.size(), sent.size());
  }
  return fmt::format("its body differs at byte {}",
                     std::ranges::mismatch(body, sent).in1 - body.begin());
}

std::string MessageContents::FieldDifference(const std::string& id,
                                             const client::MessageExt& received,
                                             ClientProtocol received_by) const {
  const auto choices = choices_.find(id);
  if (choices == choices_.end()) return {};
  const client::Message sent = DerivedFields(id, choices->second);
  if (received_by == ClientProtocol::kRemoting && received.flag != sent.flag) {
    return fmt::format("its flag is {}, and was {}", received.flag, sent.flag);
  }
  const std::string differences[] = {
      TextDifference("its tag", received.tags(), sent.tags),
      TextDifference("its list of keys", received.keys(),
                     fmt::format("{}", fmt::join(sent.keys, " "))),
      TextDifference("its message group",
                     received.properties.Find(wire::kPropertyShardingKey).value_or(""),
                     sent.sharding_key),
      PropertyDifference(received.properties, sent.properties)};
  for (const std::string& difference : differences) {
    if (!difference.empty()) return difference;
  }
  return {};
}

}  // namespace rmq::simtest
