// ExtFields: the string-to-string header fields of a RemotingCommand, in the order they came.
//
// Decoding does not allocate per field: a field is a pair of ranges, either in the received frame
// (which is kept alive) or in one side string that holds what was unescaped or set by us. Keys are
// unique: a later field with the same key replaces the earlier one (rule WIRE-6). Lookups are
// linear, for there are about ten fields.
//
// Views handed out stay valid until the next Set, and not longer than the ExtFields or, for a
// decoded field, its copies.
#pragma once

#include <fmt/format.h>

#include <concepts>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace rmq::wire {

class ExtFields {
 public:
  struct Field {
    std::string_view key;
    std::string_view value;
    bool operator==(const Field&) const = default;
  };
  // A range of the frame or of the side string.
  struct Piece {
    uint32_t at = 0;
    uint32_t size = 0;
    bool in_side = false;
  };
  class Iterator;

  // Removes all fields, and keeps their memory. The pieces added later point into `frame`.
  void Reset(Bytes frame) {
    entries_.clear();
    seen_ = 0;
    frame_ = std::move(frame);
    side_.clear();
  }

  size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  // REQUIRES: i < size().
  Field operator[](size_t i) const {
    return {View(entries_[i].key, entries_[i].key_size),
            View(entries_[i].value, entries_[i].value_size)};
  }
  Iterator begin() const;
  Iterator end() const;

  std::optional<std::string_view> Find(std::string_view key) const;
  // The same, but looks first at field `hint` and goes round; leaves `hint` behind the field it
  // found. Whoever asks in about the order of the fields pays for each only once.
  std::optional<std::string_view> FindNear(std::string_view key, size_t& hint) const {
    if ((seen_ & KeyBit(key)) == 0) return std::nullopt;
    const size_t i = hint < size() && (*this)[hint].key == key ? hint : IndexOf(key, hint);
    if (i == kNone) return std::nullopt;
    hint = i + 1;
    return View(entries_[i].value, entries_[i].value_size);
  }

  // REQUIRES: neither is a view of this object.
  void Set(std::string_view key, std::string_view value);
  template <std::integral T>
  void Set(std::string_view key, T value) {
    if constexpr (std::same_as<T, bool>) {
      Set(key, std::string_view(value ? "true" : "false"));  // As Java writes it.
    } else {
      const fmt::format_int text(value);
      Set(key, std::string_view(text.data(), text.size()));
    }
  }
  // Does nothing when there is no such field.
  void Remove(std::string_view key);

  // For decoders: the side string to unescape into, and a field made of pieces.
  std::string& side() { return side_; }
  void Add(Piece key, Piece value) {
    const uint32_t key_at = key.at | (key.in_side ? kInSide : 0);
    Entry& entry = EntryFor(View(key_at, key.size));
    entry.key = key_at;
    entry.key_size = key.size;
    entry.value = value.at | (value.in_side ? kInSide : 0);
    entry.value_size = value.size;
  }

  // Same fields in the same order.
  bool operator==(const ExtFields& other) const;

 private:
  // Positions with this bit lie in side_, others in frame_.
  static constexpr uint32_t kInSide = 1U << 31;
  static constexpr size_t kNone = ~size_t{0};
  static constexpr size_t kUsualFieldCount = 20;
  struct Entry {
    uint32_t key;
    uint32_t key_size;
    uint32_t value;
    uint32_t value_size;
  };

  std::string_view View(uint32_t at, uint32_t size) const {
    const char* base = (at & kInSide) != 0 ? side_.data() : frame_.text().data();
    return {base + (at & ~kInSide), size};
  }
  size_t IndexOf(std::string_view key, size_t first) const;
  static uint64_t KeyBit(std::string_view key) {
    if (key.empty()) return 1;
    const auto first = static_cast<unsigned char>(key.front());
    const auto last = static_cast<unsigned char>(key.back());
    return uint64_t{1} << ((key.size() * 7 + first + last * 2U) & 63);
  }
  // The entry of that key, or a new one at the end. The caller fills it.
  Entry& EntryFor(std::string_view key) {
    const uint64_t bit = KeyBit(key);
    const size_t old = (seen_ & bit) == 0 ? kNone : IndexOf(key, 0);
    if (old != kNone) return entries_[old];
    seen_ |= bit;
    if (entries_.empty()) entries_.reserve(kUsualFieldCount);
    return entries_.emplace_back();
  }

  std::vector<Entry> entries_;
  uint64_t seen_ = 0;  // One bit for each hash of a key: tells most new keys without a search.
  Bytes frame_;
  std::string side_;
};

class ExtFields::Iterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = Field;
  using difference_type = std::ptrdiff_t;
  using reference = Field;
  using pointer = void;

  Iterator(const ExtFields* fields, size_t at) : fields_(fields), at_(at) {}
  Field operator*() const { return (*fields_)[at_]; }
  Iterator& operator++() {
    ++at_;
    return *this;
  }
  Iterator operator++(int) {
    const Iterator before = *this;
    ++at_;
    return before;
  }
  bool operator==(const Iterator& other) const { return at_ == other.at_; }

 private:
  const ExtFields* fields_;
  size_t at_;
};

inline ExtFields::Iterator ExtFields::begin() const {
  return {this, 0};
}
inline ExtFields::Iterator ExtFields::end() const {
  return {this, size()};
}

}  // namespace rmq::wire
