#include "explain/frame_tracker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <set>

#include "base/parse_integer.h"
#include "wire/client_bodies.h"
#include "wire/json_bean.h"
#include "wire/message_properties.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

using wire::RemotingCommand;

constexpr char kTlsHandshakeRecord = 0x16;
constexpr size_t kLongestId = 56;

// " orders/3", from the fields that say what a request is about. V2 has short names.
std::string PlaceOf(const RemotingCommand& request) {
  const bool is_short = request.request_code() == wire::RequestCode::kSendMessageV2 ||
                        request.request_code() == wire::RequestCode::kSendBatchMessage;
  const auto topic = request.ext_fields.Find(is_short ? "b" : "topic");
  const auto queue = request.ext_fields.Find(is_short ? "e" : "queueId");
  std::string text;
  if (topic.has_value()) text += fmt::format(" {}", *topic);
  if (topic.has_value() && queue.has_value()) text += fmt::format("/{}", *queue);
  for (const char* field : {"queueOffset", "commitOffset", "offset", "consumerGroup"}) {
    const auto value = request.ext_fields.Find(field);
    if (value.has_value()) text += fmt::format(" {}={}", field, *value);
  }
  return text;
}

std::string QueuesIn(const std::set<MessageQueue>& queues) {
  std::string text;
  for (const MessageQueue& queue : queues) {
    text += fmt::format(" {}/{}", queue.topic, queue.queue_id);
  }
  return text;
}

// " orders/3 orders/4 consumerGroup=bills": locks are told in the body.
std::string LocksOf(const RemotingCommand& request) {
  if (request.request_code() != wire::RequestCode::kLockBatchMq &&
      request.request_code() != wire::RequestCode::kUnlockBatchMq) {
    return "";
  }
  const auto body = wire::FromJson<wire::LockBatchRequestBody>(request.body);
  if (!body.has_value()) return "";
  return fmt::format("{} consumerGroup={}", QueuesIn(body->mq_set), body->consumer_group);
}

// " logOffset=40240" of the answer to a send: the end of the first offset message id.
std::string LogOffsetOf(const RemotingCommand& answer) {
  constexpr size_t kDigits = 16;
  std::string_view id = answer.ext_fields.Find("msgId").value_or("");
  id = id.substr(0, id.find(','));
  if (id.size() < kDigits) return "";
  const uint64_t offset =
      ParseLeadingInteger<uint64_t>(id.substr(id.size() - kDigits), 16).value_or(0);
  return fmt::format(" logOffset={}", offset);
}

std::string Describe(const RemotingCommand& command) {
  if (!command.IsResponse()) {
    return fmt::format("{}{}{}", wire::RequestCodeName(command.code), PlaceOf(command),
                       LocksOf(command));
  }
  std::string text(wire::ResponseCodeName(command.code));
  if (!command.remark.empty()) text += fmt::format(" {}", command.remark);
  for (const char* field : {"queueId", "queueOffset", "nextBeginOffset", "offset"}) {
    const auto value = command.ext_fields.Find(field);
    if (value.has_value()) text += fmt::format(" {}={}", field, *value);
  }
  text += LogOffsetOf(command);
  if (command.body.text().starts_with(R"({"lockOKMQSet")")) {
    const auto locked = wire::FromJson<wire::LockBatchResponseBody>(command.body);
    if (locked.has_value()) text += " locked:" + QueuesIn(locked->lock_ok_mq_set);
  }
  return text;
}

// The values of UNIQ_KEY in the properties that `text` holds.
std::vector<std::string> IdsIn(std::string_view text) {
  const std::string name = fmt::format("{}\x01", wire::kPropertyUniqKey);
  const auto ends_id = [](unsigned char c) { return std::isgraph(c) == 0; };
  std::vector<std::string> ids;
  for (size_t at = text.find(name); at != text.npos; at = text.find(name, at + 1)) {
    const std::string_view rest = text.substr(at + name.size(), kLongestId);
    ids.emplace_back(rest.begin(), std::ranges::find_if(rest, ends_id));
  }
  return ids;
}

size_t DigitsAt(std::string_view text, size_t at) {
  size_t end = at;
  while (end < text.size() && std::isdigit(static_cast<unsigned char>(text[end])) != 0) ++end;
  return end - at;
}

// The length of "p0/1#17" at the beginning of `text`, or 0.
size_t NameLength(std::string_view text) {
  size_t at = 0;
  for (const char mark : {'p', '/', '#'}) {
    if (at >= text.size() || text[at] != mark) return 0;
    const size_t digits = DigitsAt(text, at + 1);
    if (digits == 0) return 0;
    at += 1 + digits;
  }
  return at;
}

}  // namespace

std::vector<std::string> MessagesIn(std::string_view text) {
  std::vector<std::string> found;
  for (size_t at = text.find('p'); at != std::string_view::npos; at = text.find('p', at + 1)) {
    const size_t length = NameLength(text.substr(at));
    if (length == 0) continue;
    std::string name(text.substr(at, length));
    if (std::ranges::find(found, name) == found.end()) found.push_back(std::move(name));
  }
  return found;
}

std::vector<FrameTracker::Frame> FrameTracker::Written(uint64_t pipe, Slice bytes) {
  Pipe& p = pipes_[pipe];
  if (p.written == 0) p.encrypted = AsText(bytes).starts_with(kTlsHandshakeRecord);
  p.written += bytes.size();
  if (p.encrypted) return {};
  std::vector<Frame> frames;
  const auto add = [&](Frame frame, uint64_t end) {
    frame.number = frame_count_++;
    p.unread.emplace_back(end, frame.number);
    frames.push_back(std::move(frame));
  };
  const std::string others = p.cutter.Add(AsText(bytes), [&](const Bytes& whole) {
    p.cut += whole.size();
    add(Describe(pipe, whole), p.cut);
  });
  if (!others.empty()) {
    add({.text = "bytes that are no frame", .size = others.size(), .about = NamesIn(others)},
        p.written);
  }
  return frames;
}

std::vector<uint64_t> FrameTracker::Read(uint64_t pipe, size_t count) {
  Pipe& p = pipes_[pipe];
  p.read += count;
  std::vector<uint64_t> numbers;
  while (!p.unread.empty() && p.unread.front().first <= p.read) {
    numbers.push_back(p.unread.front().second);
    p.unread.pop_front();
  }
  return numbers;
}

FrameTracker::Frame FrameTracker::Describe(uint64_t pipe, Bytes bytes) {
  const uint64_t size = bytes.size();
  const Result<RemotingCommand> command = wire::DecodeFrame(bytes);
  if (!command.has_value())
    return {.text = "a frame that can't be decoded", .size = size, .about = NamesIn(bytes.text())};
  std::vector<std::string> about = NamesIn(command->body.text());
  if (about.empty() && naming_ == MessageNaming::kById && wire::IsSend(command->request_code())) {
    const auto send = wire::ViewSendMessageHeader(*command);
    if (send.has_value()) about = IdsIn(send->properties);
  }
  return {.text = simtest::Describe(*command),
          .size = size,
          .reply = command->IsResponse(),
          .exchange = ExchangeOf(pipe, command->opaque, command->IsResponse()),
          .about = std::move(about)};
}

std::vector<std::string> FrameTracker::NamesIn(std::string_view text) const {
  return naming_ == MessageNaming::kById ? IdsIn(text) : MessagesIn(text);
}

// An opaque may be used again when it has been answered.
uint64_t FrameTracker::ExchangeOf(uint64_t pipe, int32_t opaque, bool reply) {
  uint64_t& exchange = exchanges_[{pipe / 2, opaque}];
  if (!reply || exchange == 0) exchange = ++exchange_count_;
  return exchange;
}

}  // namespace rmq::simtest
