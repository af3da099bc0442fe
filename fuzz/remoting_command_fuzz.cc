// Frames from the network. Whatever decodes is encoded and decoded again; from then on nothing may
// change. (The first time bytes that are no UTF-8 are replaced, which can make two keys one.)
#include <algorithm>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/assert.h"
#include "wire/header_encoding.h"
#include "wire/pull_headers.h"
#include "wire/remoting_command.h"
#include "wire/request_run.h"

namespace {

using rmq::AsBytes;
using rmq::Bytes;
using namespace rmq::wire;  // NOLINT: a fuzz target speaks of nothing else.

void CheckRoundTrip(const RemotingCommand& command) {
  const std::string frame = EncodeFrame(command);
  RMQ_ASSERT(PeekFrameSize(AsBytes(frame)).value() == frame.size());
  const auto again = DecodeFrame(Bytes::Copy(frame));
  RMQ_ASSERT(again.has_value());
  RMQ_ASSERT(again->code == command.code || !command.IsResponse());
  RMQ_ASSERT(again->opaque == command.opaque);
  RMQ_ASSERT(again->ext_fields.size() <= command.ext_fields.size());
  const std::string second = EncodeFrame(*again);
  RMQ_ASSERT(EncodeFrame(DecodeFrame(Bytes::Copy(second)).value()) == second);
}

// WIRE-19.
void CheckShortcuts(const Bytes& frame) {
  constexpr size_t kHeaderAt = 8;
  if (frame.size() < kHeaderAt) return;
  const size_t size = std::min<size_t>(rmq::LoadBigEndian<uint32_t>(frame.data() + 4) & 0xffffff,
                                       frame.size() - kHeaderAt);
  RemotingCommand quick;
  RemotingCommand slow;
  const bool read = DecodeJsonHeader(frame, kHeaderAt, size, quick).has_value();
  RMQ_ASSERT(DecodeJsonHeaderByTokens(frame, kHeaderAt, size, slow).has_value() == read);
  if (!read) return;
  RMQ_ASSERT(quick.ext_fields == slow.ext_fields);
  RMQ_ASSERT(EncodeFrame(quick) == EncodeFrame(slow));
}

// Accepts each request, and keeps its fields.
class FieldKeeper final : public SignatureCheck {
 public:
  explicit FieldKeeper(std::deque<std::vector<ExtFields::Field>>& kept) : kept_(kept) {}
  [[nodiscard]] std::string_view user_name() const override { return "any"; }
  [[nodiscard]] bool Accepts(RequestCode /*code*/, std::span<const ExtFields::Field> fields,
                             rmq::Slice /*body*/) const override {
    kept_.emplace_back(fields.begin(), fields.end());
    return true;
  }

 private:
  std::deque<std::vector<ExtFields::Field>>& kept_;
};

// WIRE-20, ACCESS-45.
template <typename View>
void CheckInPlace(rmq::Slice input) {
  RequestRun<View> run;
  Bytes first_frame;
  std::deque<std::vector<ExtFields::Field>> verified;
  run.Fill(first_frame, input, kMaxFrameSize, std::make_shared<FieldKeeper>(verified));
  for (const View& view : run.requests()) {
    const RemotingCommand command = DecodeFrame(run.Share(view.frame)).value();
    if (view.is_verified) {
      const ExtFields& fields = command.ext_fields;
      RMQ_ASSERT(view.proxy_fields.proxied_for == fields.Find(kProxiedField));
      RMQ_ASSERT(!view.is_proxied || view.proxy_fields.client_proof == fields.Find(kProofField));
      RMQ_ASSERT(verified.front() == std::vector(fields.begin(), fields.end()));
      verified.pop_front();
    }
    RMQ_ASSERT(!command.IsResponse());
    RMQ_ASSERT(command.request_code() == view.code);
    RMQ_ASSERT(command.opaque == view.opaque);
    RMQ_ASSERT(command.ext_fields.Find(kProxiedField).has_value() == view.is_proxied);
    RMQ_ASSERT(RequestRun<View>::Of(command).value().requests().front().header == view.header);
  }
}

void ReadHeaders(const RemotingCommand& command) {
  if (const auto send = DecodeSendMessageHeader(command)) {
    ExtFields fields;
    EncodeSendMessageHeader(*send, fields);
    RMQ_ASSERT(fields.Find("b") == send->topic);
  }
  if (const auto pull = DecodeHeader<PullMessageRequestHeader>(command)) {
    ExtFields fields;
    EncodeHeader(*pull, fields);
    RMQ_ASSERT(DecodeHeader<PullMessageRequestHeader>(fields).value() == *pull);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const rmq::Slice input(reinterpret_cast<const std::byte*>(data), size);
  CheckShortcuts(Bytes::Copy(input));
  CheckInPlace<Send>(input);
  CheckInPlace<Ack>(input);
  const auto frame_size = PeekFrameSize(input);
  const auto command = DecodeFrame(Bytes::Copy(input));
  if (!command.has_value()) return 0;
  RMQ_ASSERT(frame_size.has_value() && *frame_size == size);
  CheckRoundTrip(*command);
  ReadHeaders(*command);
  return 0;
}
