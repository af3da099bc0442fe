// ByteCursor reads big-endian numbers and byte strings one after another from bytes of a file.
// Behind the end everything is 0 or empty, and ok() is false.
#pragma once

#include <concepts>
#include <cstddef>
#include <string_view>

#include "base/bytes.h"

namespace rmq::store {

class ByteCursor {
 public:
  explicit ByteCursor(Slice bytes) : bytes_(bytes) {}

  Slice TakeBytes(size_t size) {
    ok_ = ok_ && size <= bytes_.size();
    const Slice taken = ok_ ? bytes_.first(size) : Slice();
    bytes_ = ok_ ? bytes_.subspan(size) : Slice();
    return taken;
  }
  template <std::integral T>
  T Take() {
    const Slice taken = TakeBytes(sizeof(T));
    return ok_ ? LoadBigEndian<T>(taken.data()) : T{};
  }
  std::string_view TakeText(size_t size) { return AsText(TakeBytes(size)); }

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool done() const { return bytes_.empty(); }

 private:
  Slice bytes_;
  bool ok_ = true;
};

}  // namespace rmq::store
