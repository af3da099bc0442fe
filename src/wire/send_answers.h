// SendAnswers makes a broker's answers to sends. The usual one is written straight as a frame, from
// parts that are encoded once. No I/O. Rule WIRE-21.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/ids.h"
#include "wire/request_views.h"

namespace rmq::wire {

class SendAnswers {
 public:
  SendAnswers(Endpoint store_host, std::string region_id, bool trace_on);
  [[nodiscard]] bool IsFor(Endpoint store_host, std::string_view region_id, bool trace_on) const {
    return store_host == store_host_ && region_id == region_id_ && trace_on == trace_on_;
  }

  // Where the message of a send is, or its messages.
  struct Place {
    ResponseCode code = ResponseCode::kSuccess;
    QueueOffset queue_offset;
    std::span<const CommitLogOffset> offsets;
    std::string_view recall_handle;
  };
  [[nodiscard]] RemotingCommand Stored(const Send& send, const Place& place) const;
  [[nodiscard]] RemotingCommand Refused(const Send& send, ResponseCode code,
                                        std::string remark) const;

  // Whether AppendStored can write the answer.
  static bool IsUsual(const Send& send, const Place& place);
  // Appends the frame of Stored(send, place). REQUIRES: IsUsual(send, place).
  void AppendStored(const Send& send, const Place& place, std::string& out) const;
  // No frame of AppendStored is larger.
  [[nodiscard]] size_t most_frame_size() const;

 private:
  char* WriteJson(const Send& send, const Place& place, char* to) const;
  char* WriteBinary(const Send& send, const Place& place, char* to) const;

  Endpoint store_host_;
  std::string region_id_;
  bool trace_on_;
  std::string host_digits_;    // those of a message id in front of its offset
  std::string json_fields_;    // from behind the code to the digits of the offset
  std::string json_end_;       // from behind the opaque
  std::string binary_fields_;  // up to the digits of the offset
};

}  // namespace rmq::wire
