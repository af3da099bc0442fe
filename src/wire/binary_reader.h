// Reads the integers and counted strings of a binary header, and remembers that it once ran out of
// bytes.
#pragma once

#include "base/bytes.h"
#include "wire/ext_fields.h"

namespace rmq::wire {

class BinaryReader {
 public:
  BinaryReader(const std::byte* base, size_t at, size_t end) : base_(base), at_(at), end_(end) {}

  template <std::integral T>
  T Read() {
    if (end_ - at_ < sizeof(T)) {
      Break();
      return T{};
    }
    const T value = LoadBigEndian<T>(base_ + at_);
    at_ += sizeof(T);
    return value;
  }
  template <std::integral Length>
  ExtFields::Piece ReadCounted() {
    const auto length = Read<Length>();
    if (length < 0 || static_cast<size_t>(length) > end_ - at_) {
      Break();
      return {};
    }
    const ExtFields::Piece piece{.at = static_cast<uint32_t>(at_),
                                 .size = static_cast<uint32_t>(length)};
    at_ += piece.size;
    return piece;
  }
  [[nodiscard]] bool done() const { return at_ == end_; }
  [[nodiscard]] bool broken() const { return broken_; }

 private:
  void Break() {
    broken_ = true;
    at_ = end_;
  }

  const std::byte* base_;
  size_t at_;
  size_t end_;
  bool broken_ = false;
};

}  // namespace rmq::wire
