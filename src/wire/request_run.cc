#include "wire/request_run.h"

#include <cstring>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "wire/frame_decoder.h"
#include "wire/header_codec.h"
#include "wire/header_encoding.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

// The first frame, if it is whole and has the code of a View. Otherwise empty.
template <typename View>
Slice WholeFrameAt(Slice received, uint32_t max_frame_size) {
  if (received.size() < kFramePrefixSize) return {};
  const size_t size = kLengthWordSize + LoadBigEndian<uint32_t>(received.data());
  const bool is_whole = size <= received.size() && size <= max_frame_size &&
                        size >= kFramePrefixSize + HeaderLength(received.data());
  return is_whole && FrameDecoder<View>::HasItsCode(received.first(size)) ? received.first(size)
                                                                          : Slice();
}

[[gnu::flatten]] void DeriveFromHeader(Send& send) {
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

void DeriveFromHeader(Ack& /*ack*/) {}

ProxyFields ProxyFieldsOf(std::span<const ExtFields::Field> fields) {
  ProxyFields found;
  for (const auto& [key, value] : fields) {
    if (key == kProxiedField) found.proxied_for = value;
    if (key == kProofField) found.client_proof = value;
  }
  return found;
}

Result<void> ViewHeader(const RemotingCommand& request, SendHeaderView& header) {
  RMQ_ASSERT(IsSend(request.request_code()));
  RMQ_TRY(header, ViewSendMessageHeader(request));
  return {};
}

Result<void> ViewHeader(const RemotingCommand& request, AckHeaderView& header) {
  RMQ_TRY(header, DecodeHeader<AckHeaderView>(request));
  return {};
}

}  // namespace

template <typename View>
Result<RequestRun<View>> RequestRun<View>::Of(const RemotingCommand& request) {
  RequestRun run;
  run.command_ = std::make_unique<RemotingCommand>(request);
  decltype(View::header) header;
  RMQ_TRY(ViewHeader(*run.command_, header));
  run.first_ = request.body;
  run.requests_.push_back({.header = header,
                           .body = request.body.view(),
                           .code = request.request_code(),
                           .opaque = request.opaque,
                           .header_type = request.header_type,
                           .is_oneway = request.IsOneway(),
                           .is_proxied = request.ext_fields.Find(kProxiedField).has_value()});
  DeriveFromHeader(run.requests_.back());
  return run;
}

template <typename View>
bool RequestRun<View>::Fill(Bytes& first_frame, Slice& received, uint32_t max_frame_size,
                            const SignatureCheckPtr& check) {
  RMQ_ASSERT(requests_.empty());
  if (!first_frame.empty() && !FrameDecoder<View>::HasItsCode(first_frame.view())) return true;
  size_t count = first_frame.empty() ? 0 : 1;
  size_t text_size = first_frame.empty() ? 0 : MostUnescapedBytes(first_frame.view());
  size_t frames_size = 0;
  for (Slice frame;
       !(frame = WholeFrameAt<View>(received.subspan(frames_size), max_frame_size)).empty();
       ++count) {
    frames_size += frame.size();
    text_size += MostUnescapedBytes(frame);
  }
  if (count == 0) return true;
  check_ = check;
  requests_.reserve(count);
  std::byte* to = nullptr;
  others_ = Bytes::Make(frames_size + text_size, [&](auto room) { to = room.data(); });
  FrameDecoder<View> decoder(reinterpret_cast<char*>(to + frames_size));
  if (!first_frame.empty()) {
    if (!Add(decoder, first_frame.view())) return false;
    first_ = std::exchange(first_frame, Bytes());
  }
  while (requests_.size() < count) {
    const size_t size = kLengthWordSize + LoadBigEndian<uint32_t>(received.data());
    std::memcpy(to, received.data(), size);
    if (!Add(decoder, {to, size})) return false;
    to += size;
    received = received.subspan(size);
  }
  return true;
}

template <typename View>
bool RequestRun<View>::Add(FrameDecoder<View>& decoder, Slice frame) {
  View& request = requests_.emplace_back();
  if (!decoder.Decode(frame, request)) {
    requests_.pop_back();
    return false;
  }
  DeriveFromHeader(request);
  request.is_verified = check_ != nullptr && !decoder.usual_fields().empty() &&
                        check_->Accepts(request.code, decoder.usual_fields(), request.body);
  if (request.is_verified && request.is_proxied) {
    request.proxy_fields = ProxyFieldsOf(decoder.usual_fields());
  }
  size_bytes_ += frame.size();
  return true;
}

template <typename View>
Bytes RequestRun<View>::Share(Slice part) const {
  if (part.empty()) return {};
  const bool is_in_first = std::less_equal()(first_.data(), part.data()) &&
                           std::less()(part.data(), first_.data() + first_.size());
  const Bytes& block = is_in_first ? first_ : others_;
  return block.Sub(static_cast<size_t>(part.data() - block.data()), part.size());
}

template class RequestRun<Send>;
template class RequestRun<Ack>;

}  // namespace rmq::wire
