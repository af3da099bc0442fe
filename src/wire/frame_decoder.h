// Decodes the frame of a send or an ack in place: into views, without a RemotingCommand and without
// an allocation. It reads the spellings of Apache's clients and ours, and leaves all others to
// DecodeFrame. No I/O. Rule WIRE-20.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "base/bytes.h"
#include "wire/request_views.h"

namespace rmq::wire {

// The most that a FrameDecoder writes for the frame. REQUIRES: it is one whole frame.
size_t MostUnescapedBytes(Slice frame);

// For frames that follow each other. Their JSON headers differ in a few values, so it compares the
// rest with the header before, and does not parse it again. `View` is Send or Ack.
template <typename View>
class FrameDecoder {
 public:
  // Values with escapes are written from `text` on.
  explicit FrameDecoder(char* text) : text_(text) {}

  // Judges by the first bytes of the header. REQUIRES: `frame` is one whole frame (PeekFrameSize).
  static bool HasItsCode(Slice frame);

  // Fills a new `request` with views of `frame`, of earlier frames, and of the text. False: the
  // frame is left to DecodeFrame. REQUIRES: HasItsCode(frame); the earlier frames are still there.
  bool Decode(Slice frame, View& request);

 private:
  class Parser;
  // A value that may differ, with the text in front of it that may not.
  struct Variable {
    std::string_view before;
    size_t field = 0;
  };
  static constexpr size_t kMostVariables = 12;

  bool DecodeLikeModel(std::string_view header, View& request);

  char* text_;
  // The last header that was parsed.
  bool has_model_ = false;
  decltype(View::header) model_;
  RequestCode model_code_{};
  bool model_is_oneway_ = false;
  bool model_is_proxied_ = false;
  size_t variable_count_ = 0;
  std::array<Variable, kMostVariables> variables_;
  std::string_view model_end_;  // behind the last variable
};

extern template class FrameDecoder<Send>;
extern template class FrameDecoder<Ack>;

}  // namespace rmq::wire
