#include "client/answer_error.h"

#include <fmt/format.h>

namespace rmq::client {

Error AnswerError(std::string_view what, const wire::RemotingCommand& answer) {
  return Error(ErrorCode::kRejected,
               fmt::format("{}: {}({}): {}", what, wire::ResponseCodeName(answer.code), answer.code,
                           answer.remark));
}

bool IsAnswer(const Error& error, wire::ResponseCode code) {
  const auto number = static_cast<int32_t>(code);
  return error.code() == ErrorCode::kRejected &&
         error.message().contains(
             fmt::format(": {}({}): ", wire::ResponseCodeName(number), number));
}

}  // namespace rmq::client
