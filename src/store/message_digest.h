// A MessageDigest is what the store derives from a message before it knows its place in the log.
// It can be computed on any executor, which takes that work off the store's (CONN-21).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace rmq::store {

struct MessageDigest {
  int64_t tags_code = 0;
  uint32_t body_crc = 0;
  uint32_t key_count = 0;
  std::array<uint32_t, 4> key_hashes{};  // for the index
};

// Empty if the store has to read the message itself: it has too many keys, or a topic or a property
// that the store treats specially. Properties that the store does not read may be added afterwards.
std::optional<MessageDigest> DigestOf(std::string_view topic, std::string_view properties,
                                      Slice body);

}  // namespace rmq::store
