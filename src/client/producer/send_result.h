// What a Producer says of a message that a broker has stored.
#pragma once

#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "base/unique_function.h"

namespace rmq::client {

enum class SendStatus {
  kSendOk,
  // Stored, but not yet as safely as the broker is configured to: it may be lost with the master.
  kFlushDiskTimeout,
  kFlushSlaveTimeout,
  kSlaveNotAvailable,
};

struct SendResult {
  SendStatus status = SendStatus::kSendOk;
  std::string msg_id;         // UNIQ_KEY; of a batch all of them, separated by ','
  std::string offset_msg_id;  // likewise
  MessageQueue queue;
  QueueOffset queue_offset;  // of a batch's first message
  std::string transaction_id;
  std::string recall_handle;  // of a timed message, if the broker can take it back
};

using SendCallback = UniqueFunction<void(Result<SendResult>)>;

}  // namespace rmq::client
