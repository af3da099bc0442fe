// Loot is what the intruder knows of the other users of one closed broker: the newest offsets, ids
// and handles that the broker has given them. The workloads write it. SWARM-50.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/half_message.h"
#include "wire/recall_handle.h"
#include "wire/receipt_handle.h"

namespace rmq::simtest {

struct Loot {
  struct Consumed {
    std::string group;
    MessageQueue queue;
    QueueOffset queue_offset;
    CommitLogOffset commit_log_offset;
    std::string key;
    std::string msg_id;
    std::string offset_msg_id;
  };
  struct Popped {
    std::string group;
    std::string topic;  // Only this broker has it.
    wire::ReceiptHandle handle;
  };

  std::optional<Consumed> consumed;
  std::optional<Popped> popped;
  std::optional<client::HalfMessage> half;
  std::optional<wire::RecallHandle> timer;  // Its sender does not recall it.
};

}  // namespace rmq::simtest
