#include "wire/send_run.h"

#include <functional>

#include "base/assert.h"
#include "wire/header_encoding.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

// The frames and the unescaped texts of two parts: the end of one read, and the next read.
constexpr size_t kUsualBlockCount = 4;

Slice FirstFrameOf(Slice frames) {
  return frames.first(kLengthWordSize + LoadBigEndian<uint32_t>(frames.data()));
}

void ReadPropertiesOf(Send& send) {
  const SendHeaderView& header = send.header;
  // The broker refuses such properties unread (BROKER-8).
  if (header.properties.size() > kMaxPropertiesSize) return;
  send.sent = SentProperties::Read(header.properties);
  const bool is_stored_as_sent = !send.is_batch() && !send.sent.may_wait && !send.sent.prepared &&
                                 !send.sent.uniq_id.empty() &&
                                 EntersConsumeQueue(header.sys_flag) &&
                                 !IsRetryOrDlqTopic(header.topic);
  if (is_stored_as_sent) send.digest = DigestOf(header.topic, send.sent, send.body);
}

}  // namespace

Result<SendRun> SendRun::Of(const RemotingCommand& request) {
  RMQ_ASSERT(IsSend(request.request_code()));
  SendRun run;
  run.command_ = std::make_unique<RemotingCommand>(request);
  RMQ_TRY(const SendHeaderView header, ViewSendMessageHeader(*run.command_));
  run.blocks_.push_back(request.body);
  run.sends_.push_back({.header = header,
                        .body = request.body.view(),
                        .code = request.request_code(),
                        .opaque = request.opaque,
                        .header_type = request.header_type,
                        .is_oneway = request.IsOneway(),
                        .is_proxied = request.ext_fields.Find(kProxiedField).has_value()});
  ReadPropertiesOf(run.sends_.back());
  return run;
}

size_t SendRun::SizeOfSendsIn(Slice received, uint32_t max_frame_size) {
  Slice rest = received;
  while (rest.size() >= kFramePrefixSize) {
    const size_t size = kLengthWordSize + LoadBigEndian<uint32_t>(rest.data());
    if (size > rest.size() || size > max_frame_size ||
        size < kFramePrefixSize + HeaderLength(rest.data()) || !LooksLikeSend(rest.first(size))) {
      break;
    }
    rest = rest.subspan(size);
  }
  return received.size() - rest.size();
}

size_t SendRun::Add(const Bytes& frames) {
  size_t count = 0;
  size_t text_size = 0;
  for (Slice rest = frames.view(); !rest.empty(); ++count) {
    const Slice frame = FirstFrameOf(rest);
    text_size += MostUnescapedBytes(frame);
    rest = rest.subspan(frame.size());
  }
  sends_.reserve(sends_.size() + count);
  blocks_.reserve(kUsualBlockCount);
  blocks_.push_back(frames);
  Slice rest = frames.view();
  blocks_.push_back(Bytes::Make(text_size, [&](std::span<std::byte> room) {
    char* text = reinterpret_cast<char*>(room.data());
    while (!rest.empty()) {
      const Slice frame = FirstFrameOf(rest);
      if (!DecodeSendFrame(frame, text, sends_.emplace_back())) {
        sends_.pop_back();
        return;
      }
      ReadPropertiesOf(sends_.back());
      rest = rest.subspan(frame.size());
    }
  }));
  size_bytes_ += frames.size() - rest.size();
  return frames.size() - rest.size();
}

Bytes SendRun::Share(Slice part) const {
  if (part.empty()) return {};
  const auto block = std::ranges::find_if(blocks_, [&](const Bytes& one) {
    return std::less_equal()(one.data(), part.data()) &&
           std::less()(part.data(), one.data() + one.size());
  });
  RMQ_ASSERT(block != blocks_.end());
  return block->Sub(static_cast<size_t>(part.data() - block->data()), part.size());
}

}  // namespace rmq::wire
