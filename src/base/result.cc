#include "base/result.h"

#include <fmt/format.h>

namespace rmq {

std::string_view ErrorCodeName(ErrorCode code) {
  switch (code) {
    case ErrorCode::kCancelled:
      return "Cancelled";
    case ErrorCode::kDeadlineExceeded:
      return "DeadlineExceeded";
    case ErrorCode::kWouldBlock:
      return "WouldBlock";
    case ErrorCode::kClosed:
      return "Closed";
    case ErrorCode::kConnectionRefused:
      return "ConnectionRefused";
    case ErrorCode::kConnectionReset:
      return "ConnectionReset";
    case ErrorCode::kNotFound:
      return "NotFound";
    case ErrorCode::kAlreadyExists:
      return "AlreadyExists";
    case ErrorCode::kInvalidArgument:
      return "InvalidArgument";
    case ErrorCode::kCorruption:
      return "Corruption";
    case ErrorCode::kIoError:
      return "IoError";
    case ErrorCode::kNoSpace:
      return "NoSpace";
    case ErrorCode::kResourceExhausted:
      return "ResourceExhausted";
    case ErrorCode::kUnavailable:
      return "Unavailable";
    case ErrorCode::kRejected:
      return "Rejected";
  }
  return "Unknown";
}

Error::Error(ErrorCode code) : code_(code) {}
Error::Error(ErrorCode code, std::string message) : code_(code), message_(std::move(message)) {}
Error::Error(const Error& other) = default;
Error::Error(Error&& other) noexcept = default;
Error& Error::operator=(const Error& other) = default;
Error& Error::operator=(Error&& other) noexcept = default;
Error::~Error() = default;

std::unexpected<Error> Fail(ErrorCode code, std::string message) {
  return std::unexpected<Error>(Error(code, std::move(message)));
}
std::unexpected<Error> Fail(Error error) {
  return std::unexpected<Error>(std::move(error));
}

std::string Error::ToString() const {
  if (message_.empty()) return std::string(ErrorCodeName(code_));
  return fmt::format("{}: {}", ErrorCodeName(code_), message_);
}

Error WithContext(Error error, std::string_view what) {
  if (error.message().empty()) return Error(error.code(), std::string(what));
  return Error(error.code(), fmt::format("{}: {}", what, error.message()));
}

}  // namespace rmq
