// Recognises what Apache's broker has left in a store's directory that this broker does not read
// (BROKER-107, BROKER-114 to BROKER-116). It works on the closed store, and changes nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/config/broker_config.h"
#include "runtime/file_system.h"

namespace rmq::broker {

struct Leftover {
  enum class Kind : uint8_t {
    kFormat,    // The log, the queues or the tables can't be used as they are.
    kMessages,  // Some messages would not be delivered, or be delivered again.
    kNotice,    // The broker works without it, and leaves it alone.
  };
  Kind kind = Kind::kNotice;
  std::string what;  // a sentence for the operator, without its full stop
  std::string way_out;
  std::string topic;       // empty if that is not known
  int64_t lost_count = 0;  // messages that would never come, as far as they can be counted
};

struct StoreOrigin {
  // The checkpoint is Apache's, or the store is marked with kTakeoverFile.
  bool awaits_takeover = false;
  // In a store that this broker has served, they are notices.
  std::vector<Leftover> leftovers;
};

// Opening a store makes its checkpoint ours. So this empty file in the store's root says that the
// takeover is not finished.
inline constexpr std::string_view kTakeoverFile = "takeover";

// kCorruption: files of Apache's log are missing, and acceptDataLoss is off. Other errors are those
// of the disk. In a store of ours, what can't be read is left for the store to report.
Result<StoreOrigin> InspectStore(Context& ctx, runtime::FileSystem& files,
                                 const BrokerConfig& config);

}  // namespace rmq::broker
