#include "store/message_digest.h"

#include "store/index/index_keys.h"
#include "wire/checksum.h"
#include "wire/java_hash.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::store {

std::optional<MessageDigest> DigestOf(std::string_view topic, std::string_view properties,
                                      Slice body) {
  const wire::PropertiesView view(properties);
  if (topic == wire::kScheduleTopic || view.Find(wire::kPropertyInnerNum).has_value() ||
      view.Find(wire::kPropertyInnerMultiQueueOffset).has_value()) {
    return std::nullopt;
  }
  MessageDigest digest;
  ForEachIndexKey(properties, [&](std::string_view key) {
    if (digest.key_count < digest.key_hashes.size()) {
      digest.key_hashes[digest.key_count] = wire::IndexKeyHash(topic, key);
    }
    ++digest.key_count;
  });
  if (digest.key_count > digest.key_hashes.size()) return std::nullopt;
  digest.tags_code = wire::TagsCode(view.Find(wire::kPropertyTags).value_or(""));
  digest.body_crc = wire::MessageBodyCrc(body);
  return digest;
}

}  // namespace rmq::store
