// Decodes the frame of a send or an ack in place: into views, without a RemotingCommand and without
// an allocation. It reads the spellings of Apache's clients and ours, and leaves all others to
// DecodeFrame. No I/O. Rule WIRE-20.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "wire/request_views.h"

namespace rmq::wire {

// The most that a FrameDecoder writes for the frame. REQUIRES: it is one whole frame.
size_t MostUnescapedBytes(Slice frame);

// The fields of a header, if a client or a proxy usually sends each of them to a broker, and none
// comes twice. The fields that name a server's target, or another user to act for, are not usual.
class UsualFields {
 public:
  // `number` tells the usual fields apart. Returns the position for Replace.
  size_t Add(std::optional<size_t> number, ExtFields::Field field) {
    const uint32_t bit = number.has_value() ? 1U << *number : 0;
    is_usual_ &= bit != 0 && (seen_ & bit) == 0;
    if (!is_usual_) return 0;
    seen_ |= bit;
    fields_[count_] = field;
    return count_++;
  }
  void Replace(size_t position, std::string_view value) { fields_[position].value = value; }
  void Clear() {
    is_usual_ = true;
    seen_ = 0;
    count_ = 0;
  }
  // Empty: the header has a field that is not usual.
  [[nodiscard]] std::span<const ExtFields::Field> all() const {
    return std::span(fields_).first(is_usual_ ? count_ : 0);
  }

  static constexpr size_t kMostCount = 26;

 private:
  bool is_usual_ = true;
  uint32_t seen_ = 0;
  size_t count_ = 0;
  std::array<ExtFields::Field, kMostCount> fields_;
};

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
  // Those of the frame that Decode has just accepted.
  [[nodiscard]] std::span<const ExtFields::Field> usual_fields() const { return fields_.all(); }

 private:
  class Parser;
  // A value that may differ, with the text in front of it that may not.
  struct Variable {
    std::string_view before;
    size_t field = 0;
    size_t position = 0;  // in `fields_`
  };
  static constexpr size_t kMostVariables = 12;

  bool DecodeLikeModel(std::string_view header, View& request);

  char* text_;
  UsualFields fields_;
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
