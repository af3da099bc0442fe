#include "broker/common/answers.h"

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

}  // namespace rmq::broker
