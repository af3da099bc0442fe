// What a failed sync means.
#pragma once

#include "base/result.h"

namespace rmq::store {

// Whether data may be lost although a later sync succeeds (STORE-12). A cancelled call never
// reached the disk.
inline bool MayHaveLostData(const Result<void>& synced) {
  return !synced.has_value() && synced.error().code() != ErrorCode::kCancelled &&
         synced.error().code() != ErrorCode::kDeadlineExceeded;
}

}  // namespace rmq::store
