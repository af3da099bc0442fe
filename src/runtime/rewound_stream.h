// A RewoundStream is a stream whose first bytes have been read already, to see what it is. It gives
// them again, and passes everything else on.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "runtime/network.h"

namespace rmq::runtime {

class RewoundStream : public Stream {
 public:
  // `rest` belongs to `executor`.
  RewoundStream(Executor& executor, std::string first, std::unique_ptr<Stream> rest)
      : executor_(&executor), first_(std::move(first)), rest_(std::move(rest)) {}

  Result<size_t> TryRead(std::span<std::byte> into) override;
  void WhenReadable(UniqueFunction<void()> ready) override;
  void Abort() override;
  void Leave() override;
  Result<void> Join(Executor& executor) override;

  Result<size_t> TryWrite(std::span<const Slice> from) override { return rest_->TryWrite(from); }
  void WhenWritable(UniqueFunction<void()> ready) override {
    rest_->WhenWritable(std::move(ready));
  }
  void CloseWrite() override { rest_->CloseWrite(); }
  [[nodiscard]] Endpoint local() const override { return rest_->local(); }
  [[nodiscard]] Endpoint peer() const override { return rest_->peer(); }

 protected:
  // The next reads give `bytes`. REQUIRES: all earlier ones have been read again.
  void Rewind(std::string bytes);
  [[nodiscard]] Tick Now() const { return executor_->Now(); }

 private:
  Executor* executor_;
  std::string first_;
  const std::unique_ptr<Stream> rest_;
  std::optional<Timer> soon_;  // Calls the owner while first_ has bytes.
};

}  // namespace rmq::runtime
