// Decodes the frame of a send in place: into views, without a RemotingCommand and without an
// allocation. It reads the spellings of Apache's clients and ours, and leaves all others to
// DecodeFrame. No I/O. Rule WIRE-20.
#pragma once

#include <array>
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

// The most that a SendFrameDecoder writes for the frame. REQUIRES: as above.
size_t MostUnescapedBytes(Slice frame);

// For frames that follow each other. Their JSON headers differ in a few values, so it compares the
// rest with the header before, and does not parse it again.
class SendFrameDecoder {
 public:
  // Values with escapes are written from `text` on.
  explicit SendFrameDecoder(char* text) : text_(text) {}

  // Fills a new `send` with views of `frame`, of earlier frames, and of the text. False: the frame
  // is left to DecodeFrame. REQUIRES: LooksLikeSend(frame); the earlier frames are still there.
  bool Decode(Slice frame, Send& send);

 private:
  class Parser;
  // A value that may differ, with the text in front of it that may not.
  struct Variable {
    std::string_view before;
    size_t field = 0;
  };
  static constexpr size_t kMostVariables = 12;

  bool DecodeLikeModel(std::string_view header, Send& send);

  char* text_;
  // The last header that was parsed.
  bool has_model_ = false;
  SendHeaderView model_;
  RequestCode model_code_{};
  bool model_is_oneway_ = false;
  bool model_is_proxied_ = false;
  size_t variable_count_ = 0;
  std::array<Variable, kMostVariables> variables_;
  std::string_view model_end_;  // behind the last variable
};

}  // namespace rmq::wire
