#include "remoting/frame_admission.h"

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/marks.h"

namespace rmq::remoting {
namespace {

// Heartbeats wait behind the frame, and a broker forgets a client after 120 s without them.
constexpr seconds kLongestWaitForMemory{60};
// After the grace period, while others wait, one of so many parts has to arrive in each interval.
constexpr seconds kProgressInterval{2};
constexpr size_t kProgressParts = 16;
// While frames wait, reads are shorter by this factor: many more connections may come to wait.
constexpr size_t kShorterReads = 4;

struct AttachedCharge final : Bytes::Attachment {
  explicit AttachedCharge(MemoryShare::Charge own) : charge(std::move(own)) {}
  MemoryShare::Charge charge;
};

}  // namespace

FrameAdmission::FrameAdmission(runtime::Executor& executor,
                               std::shared_ptr<const FrameShares> shares, FrameReader& reader,
                               Decided decided)
    : executor_(executor),
      shares_(std::move(shares)),
      reader_(reader),
      decided_(std::move(decided)),
      frame_began_(executor.Now()),
      timer_(executor) {
  if (reader_.is_charged()) WatchProgress();
}

size_t FrameAdmission::most_read_bytes() const {
  const bool is_tight = shares_->waiting_count() > 0;
  return is_tight ? shares_->small_frame_bytes / kShorterReads : shares_->small_frame_bytes;
}

MemoryShare& FrameAdmission::ShareOfFrame() const {
  return reader_.frame_size() <= shares_->medium_frame_bytes ? *shares_->medium : *shares_->large;
}

void FrameAdmission::ChargeOrWait() {
  RMQ_ASSERT(!waits());
  frame_began_ = executor_.Now();
  MemoryShare& share = ShareOfFrame();
  if (auto charge = share.TryCharge(reader_.frame_size())) return BeginReading(*std::move(charge));
  RMQ_REACHED("remoting: a frame waits for memory");
  reader_.ShrinkToFit();
  ticket_ = share.Enqueue(reader_.frame_size(), executor_,
                          [admission = weak_from_this()](MemoryShare::Charge charge) {
                            if (const auto keep = admission.lock())
                              keep->Granted(std::move(charge));
                          });
  timer_.Arm(frame_began_ + kLongestWaitForMemory, [this] {
    decided_(Fail(ErrorCode::kResourceExhausted,
                  fmt::format("its request of {} bytes has waited {} s for memory",
                              reader_.frame_size(), kLongestWaitForMemory.count())));
  });
}

void FrameAdmission::Granted(MemoryShare::Charge charge) {
  if (!waits()) return;  // The grant has crossed a Stop.
  ticket_.reset();
  BeginReading(std::move(charge));
  decided_({});
}

void FrameAdmission::BeginReading(MemoryShare::Charge charge) {
  reader_.Charge(std::make_unique<AttachedCharge>(std::move(charge)));
  WatchProgress();
}

void FrameAdmission::WatchProgress() {
  timer_.Arm(executor_.Now() + kProgressInterval,
             [this, before = reader_.pending_bytes()] { CheckProgress(before); });
}

// CONN-29. Each charge arms the timer anew, so a frame that is charged is the one of
// `bytes_before`.
void FrameAdmission::CheckProgress(size_t bytes_before) {
  if (!reader_.is_charged()) return;
  const nanoseconds taken = executor_.Now() - frame_began_;
  const bool is_slow =
      (reader_.pending_bytes() - bytes_before) * kProgressParts < reader_.frame_size();
  if (!is_slow || taken < kFrameGracePeriod || ShareOfFrame().waiting_count() == 0) {
    return WatchProgress();
  }
  RMQ_REACHED("remoting: a slow frame keeps others from memory");
  decided_(Fail(ErrorCode::kResourceExhausted,
                fmt::format("it has sent {} of a request's {} bytes in {} s, and other clients "
                            "need the memory",
                            reader_.pending_bytes(), reader_.frame_size(), taken / seconds(1))));
}

void FrameAdmission::Stop() {
  timer_.Disarm();
  if (const auto ticket = std::exchange(ticket_, std::nullopt)) ShareOfFrame().Cancel(*ticket);
}

}  // namespace rmq::remoting
