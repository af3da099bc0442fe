// Decodes the frame of a send in place: into views, without a RemotingCommand and without an
// allocation. It reads the spellings of Apache's clients and ours, and leaves all others to
// DecodeFrame. No I/O. Rule WIRE-20.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "wire/remoting_command.h"
#include "wire/send_headers.h"
#include "wire/sent_properties.h"

namespace rmq::wire {

// One request of SEND_MESSAGE (10, 310) or SEND_BATCH_MESSAGE (320).
struct Send {
  SendHeaderView header;
  Slice body;
  Slice frame;  // empty if it was not decoded in place
  RequestCode code = RequestCode::kSendMessageV2;
  int32_t opaque = 0;
  HeaderType header_type = HeaderType::kJson;
  bool is_oneway = false;
  bool is_proxied = false;  // It has the field kProxiedField.

  // The SendRun fills these. There is a digest only for a single message that is stored under its
  // own topic, with its own properties.
  SentProperties sent;
  std::optional<MessageDigest> digest;

  [[nodiscard]] bool is_batch() const {
    return header.batch || code == RequestCode::kSendBatchMessage;
  }
};

// Judges by the first bytes of the header. REQUIRES: `frame` is one whole frame (PeekFrameSize).
bool LooksLikeSend(Slice frame);

// The most that DecodeSendFrame writes at `text`. REQUIRES: as above.
size_t MostUnescapedBytes(Slice frame);

// Fills a new `send` with views of `frame`. Values with escapes are written at `text`, which moves
// on. False: the frame is left to DecodeFrame. REQUIRES: LooksLikeSend(frame).
bool DecodeSendFrame(Slice frame, char*& text, Send& send);

}  // namespace rmq::wire
