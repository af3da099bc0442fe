// What clients hand back: receipt handles (POP-7) and ids of transactions (PROXY-12). What is read
// is written and read again.
#include <string_view>

#include "base/assert.h"
#include "proxy/transaction_id.h"
#include "wire/receipt_handle.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto handle = rmq::wire::ReceiptHandle::Parse(text); handle.has_value()) {
    RMQ_ASSERT(rmq::wire::ReceiptHandle::Parse(handle->ToString()).value() == *handle);
  }
  if (const auto id = rmq::proxy::TransactionId::Parse(text); id.has_value()) {
    const std::string written = id->ToString();
    RMQ_ASSERT(rmq::proxy::TransactionId::Parse(written).value().ToString() == written);
  }
  return 0;
}
