#include "broker/common/answers.h"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace rmq::broker {

using wire::ResponseCode;

ResponseCode ResponseCodeOf(const Error& error) {
  switch (error.code()) {
    case ErrorCode::kUnavailable:
    case ErrorCode::kNoSpace:
    case ErrorCode::kIoError:
    case ErrorCode::kClosed:
      return ResponseCode::kServiceNotAvailable;
    case ErrorCode::kResourceExhausted:
      return ResponseCode::kSystemBusy;
    default:
      return ResponseCode::kSystemError;
  }
}

wire::RemotingCommand RefuseFor(const Request& request, const Error& error) {
  return request.Refuse(ResponseCodeOf(error), error.ToString());
}

wire::RemotingCommand RefuseWithoutMessage(const Request& request, CommitLogOffset offset,
                                           const Error& error) {
  std::string remark = fmt::format("can not find message by the offset, {}", offset.value);
  if (error.code() != ErrorCode::kNotFound) remark += ": " + error.ToString();
  return request.Refuse(ResponseCode::kSystemError, std::move(remark));
}

}  // namespace rmq::broker
