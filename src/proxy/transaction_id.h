// The id of a transaction as gRPC clients get it. It says where the half message is, so that any
// proxy can end the transaction (PROXY-12). Pure.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::proxy {

struct TransactionId {
  std::string broker;
  int64_t queue_offset = 0;  // in the queue of half messages
  int64_t commit_log_offset = 0;

  [[nodiscard]] std::string ToString() const {
    return fmt::format("{}:{}:{}", queue_offset, commit_log_offset, broker);
  }

  static std::optional<TransactionId> Parse(std::string_view text) {
    TransactionId id;
    for (int64_t* offset : {&id.queue_offset, &id.commit_log_offset}) {
      *offset = ParseInteger(TakePart(text, ':')).value_or(-1);
      if (*offset < 0) return std::nullopt;
    }
    id.broker = text;
    return text.empty() ? std::nullopt : std::optional(id);
  }
};

}  // namespace rmq::proxy
