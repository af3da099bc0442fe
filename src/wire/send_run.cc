#include "wire/send_run.h"

#include <cstring>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "wire/header_encoding.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

// The first frame, if it is whole and looks like a send. Otherwise empty.
Slice SendFrameAt(Slice received, uint32_t max_frame_size) {
  if (received.size() < kFramePrefixSize) return {};
  const size_t size = kLengthWordSize + LoadBigEndian<uint32_t>(received.data());
  const bool is_whole = size <= received.size() && size <= max_frame_size &&
                        size >= kFramePrefixSize + HeaderLength(received.data());
  return is_whole && LooksLikeSend(received.first(size)) ? received.first(size) : Slice();
}

[[gnu::flatten]] void ReadPropertiesOf(Send& send) {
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
  run.first_ = request.body;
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

bool SendRun::Fill(Bytes& first_frame, Slice& received, uint32_t max_frame_size) {
  RMQ_ASSERT(sends_.empty());
  if (!first_frame.empty() && !LooksLikeSend(first_frame.view())) return true;
  size_t count = first_frame.empty() ? 0 : 1;
  size_t text_size = first_frame.empty() ? 0 : MostUnescapedBytes(first_frame.view());
  size_t frames_size = 0;
  for (Slice frame; !(frame = SendFrameAt(received.subspan(frames_size), max_frame_size)).empty();
       ++count) {
    frames_size += frame.size();
    text_size += MostUnescapedBytes(frame);
  }
  if (count == 0) return true;
  sends_.reserve(count);
  std::byte* to = nullptr;
  others_ = Bytes::Make(frames_size + text_size, [&](auto room) { to = room.data(); });
  SendFrameDecoder decoder(reinterpret_cast<char*>(to + frames_size));
  if (!first_frame.empty()) {
    if (!Add(decoder, first_frame.view())) return false;
    first_ = std::exchange(first_frame, Bytes());
  }
  while (sends_.size() < count) {
    const size_t size = kLengthWordSize + LoadBigEndian<uint32_t>(received.data());
    std::memcpy(to, received.data(), size);
    if (!Add(decoder, {to, size})) return false;
    to += size;
    received = received.subspan(size);
  }
  return true;
}

bool SendRun::Add(SendFrameDecoder& decoder, Slice frame) {
  Send& send = sends_.emplace_back();
  if (!decoder.Decode(frame, send)) {
    sends_.pop_back();
    return false;
  }
  ReadPropertiesOf(send);
  size_bytes_ += frame.size();
  return true;
}

Bytes SendRun::Share(Slice part) const {
  if (part.empty()) return {};
  const bool is_in_first = std::less_equal()(first_.data(), part.data()) &&
                           std::less()(part.data(), first_.data() + first_.size());
  const Bytes& block = is_in_first ? first_ : others_;
  return block.Sub(static_cast<size_t>(part.data() - block.data()), part.size());
}

}  // namespace rmq::wire
