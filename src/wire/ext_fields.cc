#include "wire/ext_fields.h"

#include <algorithm>

#include "base/assert.h"
#include "wire/byte_scan.h"

namespace rmq::wire {
namespace {

constexpr size_t kUsualText = 400;

// The keys of a send have one letter, and need no call of memcmp.
bool SameKey(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  return one.empty() || (one[0] == other[0] && (one.size() == 1 || one == other));
}

}  // namespace

size_t ExtFields::IndexOf(std::string_view key, size_t first) const {
  const size_t count = entries_.size();
  if (first >= count) first = 0;
  for (size_t step = 0, i = first; step < count; ++step) {
    const Entry& entry = entries_[i];
    if (SameKey(View(entry.key, entry.key_size), key)) return i;
    if (++i == count) i = 0;
  }
  return kNone;
}

std::optional<std::string_view> ExtFields::Find(std::string_view key) const {
  size_t hint = 0;
  return FindNear(key, hint);
}

[[gnu::flatten]] void ExtFields::Set(std::string_view key, std::string_view value) {
  const size_t at = side_.size();
  const size_t size = at + key.size() + value.size();
  RMQ_ASSERT(size < kInSide);
  if (at == 0) side_.reserve(std::max(size, kUsualText));
  Entry& entry = EntryFor(key);
  side_.resize_and_overwrite(size, [&](char* text, size_t) {
    CopyShort(value.data(), value.size(), CopyShort(key.data(), key.size(), text + at));
    return size;
  });
  entry.key = static_cast<uint32_t>(at) | kInSide;
  entry.key_size = static_cast<uint32_t>(key.size());
  entry.value = static_cast<uint32_t>(at + key.size()) | kInSide;
  entry.value_size = static_cast<uint32_t>(value.size());
}

void ExtFields::Remove(std::string_view key) {
  const size_t i = IndexOf(key, 0);
  if (i != kNone) entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(i));
}

bool ExtFields::operator==(const ExtFields& other) const {
  if (size() != other.size()) return false;
  for (size_t i = 0; i < size(); ++i) {
    if ((*this)[i] != other[i]) return false;
  }
  return true;
}

}  // namespace rmq::wire
