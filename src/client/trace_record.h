// The records of a trace topic, as Apache's clients and ours (tracer.h) write them: fields
// separated by \x01, each record ended by \x02. CLIENT-92.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace rmq::client {

enum class TraceType : uint8_t { kPub, kEndTransaction, kRecall, kSubBefore, kSubAfter };
constexpr auto JsonNames(TraceType) {
  return std::array<std::string_view, 5>{"Pub", "EndTransaction", "Recall", "SubBefore",
                                         "SubAfter"};
}

// A field that a record's type or its client's version lacks keeps its default.
struct TraceRecord {
  TraceType type = TraceType::kPub;
  WallTime time;       // by the client's clock
  std::string group;   // of the producer or the consumer
  std::string msg_id;  // the uniq id
  std::string keys;
  std::string client_host;
  bool success = true;
  int64_t cost_ms = 0;  // of the send (kPub) or the listener's call (kSubAfter)

  // Of a producer.
  std::string topic;
  std::string tags;
  std::string store_host;
  std::string offset_msg_id;
  int64_t body_bytes = 0;
  int64_t message_type = 0;       // 0 normal, 1 half, 2 commit, 3 delayed, 4 ordered
  std::string transaction_state;  // COMMIT_MESSAGE, ROLLBACK_MESSAGE or UNKNOW
  bool from_transaction_check = false;

  // Of a consumer.
  std::string request_id;    // the same in the kSubBefore and the kSubAfter of one call
  int64_t retry_times = 0;   // kSubBefore
  int64_t context_code = 0;  // kSubAfter: 0 success, 1 time out, 2 exception, 3 null, 4 failed
};

// The records in the body of a trace message. Anybody may send to the topic: what is no record is
// left out.
std::vector<TraceRecord> DecodeTraceRecords(std::string_view body);

}  // namespace rmq::client
