// The attributes of topics and groups: values that Apache's tools change with +key=value and -key.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "runtime/log.h"
#include "wire/table_rules.h"

namespace rmq::broker {

using wire::kGroupAttributes;
using wire::KnownAttribute;
using wire::kTopicAttributes;

using wire::Attributes;

// Warns of each attribute without effect that `changes` set for `owner`, such as "topic orders".
// `remark` becomes the last such line.
void NoteIdleAttributes(runtime::Log& log, std::span<const KnownAttribute> known,
                        std::string_view owner, const Attributes& changes, std::string& remark);

// "+key=value,-key": values by +key and -key, as lists of topics and groups have them in JSON.
Result<Attributes> ParseAttributeChanges(std::string_view changes);
Result<Attributes> ChangedAttributes(std::span<const KnownAttribute> known, Attributes attributes,
                                     const Attributes& changes);
// What `existing`, a topic or a group, has after the changes; null: it is new. Fails if a key is
// unknown or isn't there to be taken away, or can't have the value.
template <typename Config>
Result<Attributes> ChangedAttributes(std::span<const KnownAttribute> known, const Config* existing,
                                     const Attributes& changes) {
  return ChangedAttributes(known, existing == nullptr ? Attributes() : existing->attributes,
                           changes);
}

}  // namespace rmq::broker
