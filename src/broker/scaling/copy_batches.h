// CopyBatches stores batches of copies and marks durably, one batch at a time. A request that is
// repeated calls Settle first, and then finds in the log all that its earlier attempt has stored.
// One executor.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/common/wait_until_readable.h"
#include "broker/intake/message_intake.h"
#include "broker/intake/waiting_message.h"
#include "runtime/mutex.h"

namespace rmq::broker {

class CopyBatches {
 public:
  // Both outlive it.
  CopyBatches(store::MessageStore& store, MessageIntake& intake) : store_(store), intake_(intake) {}

  // Waits for the requests before the caller's, and until their messages are readable.
  Result<runtime::Mutex::Guard> Settle(Context& ctx) {
    RMQ_TRY(runtime::Mutex::Guard turn, turns_.Lock(ctx));
    while (last_->unanswered > 0) RMQ_TRY(last_->answered.Wait(ctx));
    RMQ_TRY(WaitUntilReadable(ctx, store_));
    return turn;
  }

  // Returns when all are synced and replicated. After an error any of them may be stored.
  // REQUIRES: the caller holds the guard of Settle.
  Result<void> Store(Context& ctx, std::vector<store::MessageToStore> messages) {
    last_ = std::make_shared<Batch>();
    last_->unanswered = messages.size();
    for (store::MessageToStore& message : messages) {
      message.needs_sync = true;
      intake_.PutDueAsync(std::move(message), [batch = last_](const Result<IntakeResult>& put) {
        if (!put.has_value()) {
          batch->failure = put.error();
        } else if (const std::string_view why = WhyNotDelivered(*put); !why.empty()) {
          batch->failure.emplace(ErrorCode::kRejected, std::string(why));
        } else if (put->status != store::PutStatus::kPutOk) {
          batch->failure.emplace(ErrorCode::kUnavailable, "the disk or a replica is too slow");
        }
        if (--batch->unanswered == 0) batch->answered.NotifyAll();
      });
    }
    while (last_->unanswered > 0) RMQ_TRY(last_->answered.Wait(ctx));
    if (last_->failure.has_value()) return Fail(*last_->failure);
    return {};
  }

 private:
  // Its answers may come after the request has ended.
  struct Batch {
    size_t unanswered = 0;
    std::optional<Error> failure;
    runtime::Condition answered;
  };

  store::MessageStore& store_;
  MessageIntake& intake_;
  runtime::Mutex turns_;
  std::shared_ptr<Batch> last_ = std::make_shared<Batch>();
};

}  // namespace rmq::broker
