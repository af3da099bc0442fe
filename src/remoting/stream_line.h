// StreamLine is the Line that reads and writes its Stream itself: a state machine on the run queue
// of the stream's executor, with bounded work in each turn. Rules CONN-1, CONN-2, CONN-6, CONN-7
// and CONN-28 of spec/wire/connection.md.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "remoting/frame_admission.h"
#include "remoting/frame_reader.h"
#include "remoting/line.h"
#include "remoting/outbound_queue.h"
#include "runtime/executor.h"
#include "runtime/network.h"

namespace rmq::remoting {

class StreamLine final : public Line, public std::enable_shared_from_this<StreamLine> {
 public:
  // All that another StreamLine needs to go on where this one is.
  struct State {
    std::unique_ptr<runtime::Stream> stream;
    seconds idle_timeout{};                               // 0: none
    std::shared_ptr<const FrameShares> shares = nullptr;  // Null: frames never wait for memory.
    FrameReader reader = {};
    OutboundQueue outbound = {};
  };

  // The stream belongs to `executor`. `owner` lives until Close or Leave.
  static std::shared_ptr<StreamLine> Start(runtime::Executor& executor, State state, Owner& owner);

  void Send(wire::RemotingCommand&& command, std::vector<Bytes>&& body) override;
  std::string& Tail() override { return state_.outbound.Tail(); }
  void Appended(size_t size) override;
  void SetPaused(bool paused) override;
  void EndAfterWrites() override;
  void Close() override;
  size_t outbound_bytes() const override { return state_.outbound.bytes(); }
  size_t inbound_bytes() const override { return state_.reader.block_size(); }
  Tick last_received() const override { return last_received_; }

  bool may_leave() const { return reads() && !ending_ && unread_.empty() && !write_error_; }
  bool encrypted() const { return state_.stream->encrypted(); }
  // Ends this line and returns its state, with a stream that has left its executor.
  // REQUIRES: may_leave(), and the owner is not being called.
  State Leave();

 private:
  StreamLine(runtime::Executor& executor, State state, Owner& owner);

  bool waits_for_memory() const { return admission_ != nullptr && admission_->waits(); }
  bool reads() const { return !closed_ && !paused_ && !waits_for_memory(); }
  void Decided(const Result<void>& admitted);
  void ArmRead();
  void ScheduleRead();
  void Read();
  bool ReadOnce();
  void Take(Bytes first_frame, Slice received);
  void Deliver(const Bytes& frame);

  void ScheduleFlush();
  void WriteAhead();
  size_t WriteOnce();
  void Flush();
  void ArmWrite();
  void UnshareLater();
  void ArmIdle();
  void CheckIdle();

  runtime::Executor& executor_;
  Owner& owner_;
  State state_;
  std::shared_ptr<FrameAdmission> admission_;  // null without shares
  Bytes unread_;                               // received while reading was paused
  size_t unflushed_requests_ = 0;
  std::optional<Error> write_error_;
  bool paused_ = false;
  bool ending_ = false;
  bool closed_ = false;
  bool flush_scheduled_ = false;
  bool write_blocked_ = false;
  bool write_closed_ = false;
  runtime::Timer idle_;
  runtime::Timer unshare_;
  Tick last_activity_;
  Tick last_received_;
};

}  // namespace rmq::remoting
