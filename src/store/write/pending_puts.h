// Puts of one run that follow each other, and whose submitter is yet to be answered.
#pragma once

#include <memory>
#include <span>
#include <utility>

#include "store/message_store.h"

namespace rmq::store {

class PendingPuts {
 public:
  PendingPuts(std::shared_ptr<PutRun> run, std::span<PutView> puts)
      : run_(std::move(run)), puts_(puts) {}

  // Empty once they are answered.
  [[nodiscard]] std::span<PutView> puts() const { return puts_; }
  [[nodiscard]] bool is_open() const { return !puts_.empty(); }

  PendingPuts TakeFirst(size_t count) {
    const std::span<PutView> first = puts_.first(count);
    puts_ = puts_.subspan(count);
    return {is_open() ? run_ : std::exchange(run_, nullptr), first};
  }

  // These do nothing once the puts are answered.
  void SetStatus(PutStatus status) const {
    for (PutView& put : puts_) put.result->status = status;
  }
  void Answer() {
    if (is_open()) std::exchange(run_, nullptr)->Decided(std::exchange(puts_, {}));
  }
  void AnswerWith(const Error& error) {
    for (PutView& put : puts_) put.result = Fail(error);
    Answer();
  }

 private:
  std::shared_ptr<PutRun> run_;
  std::span<PutView> puts_;
};

}  // namespace rmq::store
