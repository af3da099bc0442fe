// The settings that keep strangers out. One that would do nothing where it is written stops the
// start, because its author would believe in it (CONFIG-19). Pure.
#pragma once

#include <string_view>

#include "base/result.h"

namespace rmq::config {

struct Protection {
  std::string_view key;     // the one that turns it on, in the daemons that have it
  std::string_view advice;  // where to write what
};

// The protection that `name` with this value is meant to turn on; null if there is none.
// REQUIRES: the program takes no notice of `name` in this place.
const Protection* ProtectionMeantBy(std::string_view name, std::string_view value);

// kInvalidArgument with the advice if there is such a protection.
Result<void> RefuseIdleProtection(std::string_view name, std::string_view value);

}  // namespace rmq::config
